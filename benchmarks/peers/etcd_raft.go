// SPDX-License-Identifier: BSL-1.0

// What a committed entry costs with etcd's Raft core. It prints the processor time of an entry as JSON.
//
//	etcd_raft [-batch N] [-payload BYTES] [-seconds S]
//
// The work is that of "commits" in consensus/raft_bench.cpp, on the cluster of tests/consensus/busy_cluster.hpp. Three nodes
// run on one thread, with their logs in memory. Each message is encoded into a reused buffer, copied and decoded. All nodes
// apply a batch before the next one is proposed. Neither side encodes what it would write to a disk.
package main

import (
	"encoding/binary"
	"encoding/json"
	"flag"
	"io"
	"log"
	"os"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
	"go.etcd.io/etcd/version"
)

const (
	entryCount = 1024 // between two looks at the clock
	kept       = 4096 // entries between two snapshots, and those that stay in the log after one

	maxMessageSize = 64 << 10
)

var voters = raftpb.ConfState{Voters: []uint64{1, 2, 3}}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

type node struct {
	*raft.RawNode
	storage *raft.MemoryStorage
	applied uint64 // the index of the last entry
	effect  uint64 // the sum of the numbers that the commands begin with
}

type cluster struct {
	nodes     []*node // The first one leads.
	compacted uint64
	packet    []byte
	bytes     []byte // of all packets in flight
	sizes     []int
	arrived   []raftpb.Entry
}

func newCluster() *cluster {
	c := &cluster{packet: make([]byte, 2*maxMessageSize)}
	for _, id := range voters.Voters {
		storage := raft.NewMemoryStorage()
		first := raftpb.SnapshotMetadata{ConfState: voters, Index: 1, Term: 1}
		check(storage.ApplySnapshot(raftpb.Snapshot{Metadata: first}))
		// The limits and switches are the defaults of raft_options.
		raw, err := raft.NewRawNode(&raft.Config{
			ID: id, Storage: storage, ElectionTick: 10, HeartbeatTick: 1, PreVote: true, CheckQuorum: true,
			MaxSizePerMsg: maxMessageSize, MaxInflightMsgs: 256, MaxUncommittedEntriesSize: 32 << 20,
			Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
		})
		check(err)
		c.nodes = append(c.nodes, &node{RawNode: raw, storage: storage})
	}
	check(c.nodes[0].Campaign())
	c.settle()
	return c
}

// carryOut does what a host does after each call. The disk is done at once.
func (c *cluster) carryOut(n *node) {
	for n.HasReady() {
		ready := n.Ready()
		if !raft.IsEmptyHardState(ready.HardState) {
			check(n.storage.SetHardState(ready.HardState))
		}
		check(n.storage.Append(ready.Entries))
		for i := range ready.Messages {
			size, err := ready.Messages[i].MarshalTo(c.packet)
			check(err)
			c.bytes = append(c.bytes, c.packet[:size]...)
			c.sizes = append(c.sizes, size)
		}
		for i := range ready.CommittedEntries {
			entry := &ready.CommittedEntries[i]
			n.applied = entry.Index
			if len(entry.Data) > 0 {
				n.effect += binary.LittleEndian.Uint64(entry.Data)
			}
		}
		n.Advance(ready)
	}
}

// settle delivers the leader's messages in order, and those that are sent meanwhile.
func (c *cluster) settle() {
	c.carryOut(c.nodes[0])
	at := 0
	for i := 0; i < len(c.sizes); i++ {
		// The slice may be reused, because a follower copies entries that extend its log.
		message := raftpb.Message{Entries: c.arrived[:0]}
		check(message.Unmarshal(c.bytes[at : at+c.sizes[i]]))
		c.arrived = message.Entries
		at += c.sizes[i]
		to := c.nodes[message.To-1]
		check(to.Step(message))
		c.carryOut(to)
	}
	c.bytes, c.sizes = c.bytes[:0], c.sizes[:0]
}

// commitAll proposes the commands in batches, each batch in one call.
func (c *cluster) commitAll(commands []raftpb.Entry, batch int) {
	leader := c.nodes[0]
	for i := 0; i < len(commands); i += batch {
		check(leader.Step(raftpb.Message{Type: raftpb.MsgProp, From: 1, Entries: commands[i : i+batch]}))
		c.settle()
	}
	if leader.applied-c.compacted < kept {
		return
	}
	c.compacted = leader.applied
	for _, n := range c.nodes {
		_, err := n.storage.CreateSnapshot(n.applied, &voters, nil)
		check(err)
		check(n.storage.Compact(n.applied - kept))
	}
}

// processorTime is that of all threads, so the garbage collector counts.
func processorTime() time.Duration {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("etcd_raft: ")
	batch := flag.Int("batch", 1, "commands in a proposal; a divisor of 1024")
	payload := flag.Int("payload", 16, "bytes of a command; 8 to 1024")
	seconds := flag.Float64("seconds", 1, "of processor time to measure")
	flag.Parse()
	if *batch < 1 || entryCount%*batch != 0 || *payload < 8 || *payload > 1024 || !(*seconds > 0) {
		log.Fatal("expected a -batch that divides 1024, a -payload of 8 to 1024, and -seconds above 0")
	}
	runtime.GOMAXPROCS(1)
	// The live heap is a few megabytes. At the default of 100 the collector would run far more often than in a server.
	debug.SetGCPercent(800)

	commands := make([]raftpb.Entry, entryCount)
	var sum uint64
	for i := range commands {
		commands[i].Data = make([]byte, *payload)
		binary.LittleEndian.PutUint64(commands[i].Data, uint64(i))
		sum += uint64(i)
	}
	c := newCluster()
	var rounds uint64
	run := func(seconds float64) float64 {
		first, start := rounds, processorTime()
		for {
			c.commitAll(commands, *batch)
			rounds++
			if took := processorTime() - start; took.Seconds() >= seconds {
				return float64(took.Nanoseconds()) / float64((rounds-first)*entryCount)
			}
		}
	}
	run(*seconds / 2) // The heap reaches its size.
	ns := run(*seconds)
	for i, n := range c.nodes {
		if n.effect != rounds*sum {
			log.Fatalf("node %d has not applied each command once", i+1)
		}
	}
	check(json.NewEncoder(os.Stdout).Encode(map[string]interface{}{
		"ns": ns, "version": version.Version + ", " + runtime.Version(),
	}))
}
