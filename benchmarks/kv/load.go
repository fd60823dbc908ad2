// SPDX-License-Identifier: BSL-1.0

// Puts one closed-loop load on kv or on etcd, and prints what it measured as JSON. compare.py runs it.
//
//	load -protocol resp|grpc [-connections N] [-depth N] [-seconds S] [-reads] HOST:PORT...
//
// Each store is spoken to in its native protocol, etcd by its own gRPC client. Everything above the protocol is shared, so
// both get the same keys, values, connections and requests in flight. A request that fails ends the program.
package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand"
	"net"
	"os"
	"runtime/debug"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	writtenKeys = 100000
	readKeys    = 1000 // The warm-up writes all of them, so that a read finds a value however slow the store is.
	valueSize   = 100
	patience    = 60 * time.Second
)

// A connection takes requests from several goroutines at once. Reads are linearizable.
type connection interface {
	put(key, value string)
	get(key string) []byte
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

type grpcConnection struct{ client *clientv3.Client }

func dialGrpc(address string) connection {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{address}})
	check(err)
	return grpcConnection{client}
}

func (c grpcConnection) put(key, value string) {
	_, err := c.client.Put(context.Background(), key, value)
	check(err)
}

func (c grpcConnection) get(key string) []byte {
	response, err := c.client.Get(context.Background(), key)
	check(err)
	if len(response.Kvs) == 0 {
		return nil
	}
	return response.Kvs[0].Value
}

// Responses come in the order of the requests, so each caller reads after the one that wrote before it.
type respConnection struct {
	socket   net.Conn
	reader   *bufio.Reader
	writing  sync.Mutex
	lastRead chan struct{} // Closed when the response to the latest request has been read.
}

func dialResp(address string) connection {
	socket, err := net.Dial("tcp", address)
	check(err)
	c := &respConnection{socket: socket, reader: bufio.NewReader(socket), lastRead: make(chan struct{})}
	close(c.lastRead)
	return c
}

func (c *respConnection) put(key, value string) { c.call("SET", key, value) }
func (c *respConnection) get(key string) []byte { return c.call("GET", key) }

func (c *respConnection) call(words ...string) []byte {
	var request bytes.Buffer
	fmt.Fprintf(&request, "*%d\r\n", len(words))
	for _, word := range words {
		fmt.Fprintf(&request, "$%d\r\n%s\r\n", len(word), word)
	}
	read := make(chan struct{})
	defer close(read)
	c.writing.Lock()
	turn := c.lastRead
	c.lastRead = read
	_, err := c.socket.Write(request.Bytes())
	c.writing.Unlock()
	check(err)

	<-turn
	line, err := c.reader.ReadString('\n')
	check(err)
	if line == "+OK\r\n" || line == "$-1\r\n" {
		return nil
	}
	size, err := strconv.Atoi(strings.TrimSpace(line[1:]))
	if line[0] != '$' || err != nil || size < 0 {
		log.Fatalf("%s: the response was %q", words[0], line)
	}
	value := make([]byte, size+2)
	_, err = io.ReadFull(c.reader, value)
	check(err)
	return value[:size]
}

func keyOf(number int) string { return fmt.Sprintf("key:%012d", number) }

// inParallel calls work(0) to work(count-1) at once, and waits for all of them.
func inParallel(count int, work func(worker int)) {
	var running sync.WaitGroup
	running.Add(count)
	for i := 0; i < count; i++ {
		go func(worker int) {
			defer running.Done()
			work(worker)
		}(i)
	}
	running.Wait()
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("load: ")
	log.SetOutput(os.Stderr) // A package of etcd redirects the standard logger.
	protocol := flag.String("protocol", "", "resp or grpc")
	count := flag.Int("connections", 50, "in all; they are spread evenly over the nodes")
	depth := flag.Int("depth", 1, "requests in flight on each connection")
	seconds := flag.Float64("seconds", 5, "of the measurement, after the warm-up")
	reads := flag.Bool("reads", false, "measure reads instead of writes")
	flag.Parse()
	dial := map[string]func(string) connection{"resp": dialResp, "grpc": dialGrpc}[*protocol]
	if dial == nil || *count < 1 || *depth < 1 || !(*seconds > 0) || flag.NArg() == 0 {
		log.Fatal("expected -protocol resp or grpc, numbers above 0, and at least one HOST:PORT")
	}
	// The client shares the processors with the store. Frequent collections would slow gRPC most, which allocates more.
	debug.SetGCPercent(800)
	duration := time.Duration(*seconds * float64(time.Second))
	time.AfterFunc(duration+patience, func() { log.Fatal("the store does not respond") })

	connections := make([]connection, *count)
	for i := range connections {
		connections[i] = dial(flag.Arg(i % flag.NArg()))
	}
	workers := *count * *depth
	value := strings.Repeat("v", valueSize)
	warmUp := readKeys
	if warmUp < workers {
		warmUp = workers // Each connection is established before the clock starts.
	}
	inParallel(workers, func(worker int) {
		for key := worker; key < warmUp; key += workers {
			connections[worker%*count].put(keyOf(key), value)
		}
	})

	latencies := make([][]float64, workers)
	start := time.Now()
	inParallel(workers, func(worker int) {
		c := connections[worker%*count]
		random := rand.New(rand.NewSource(int64(worker)))
		for sent := time.Now(); sent.Sub(start) < duration; sent = time.Now() {
			if !*reads {
				c.put(keyOf(random.Intn(writtenKeys)), value)
			} else if key := keyOf(random.Intn(readKeys)); string(c.get(key)) != value {
				log.Fatalf("%s does not hold what was written", key)
			}
			latencies[worker] = append(latencies[worker], time.Since(sent).Seconds())
		}
	})
	took := time.Since(start).Seconds()

	var all []float64
	for _, some := range latencies {
		all = append(all, some...)
	}
	if len(all) == 0 {
		log.Fatal("no request was sent: expected more -seconds")
	}
	sort.Float64s(all)
	check(json.NewEncoder(os.Stdout).Encode(map[string]float64{
		"rate":      float64(len(all)) / took,
		"median_ms": 1000 * all[len(all)/2],
		"requests":  float64(warmUp + len(all)),
	}))
}
