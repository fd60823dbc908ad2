// SPDX-License-Identifier: BSL-1.0

// Puts one load on kv or on etcd, and prints what it measured as JSON. compare.py and tail.py run it.
//
//	load -protocol resp|grpc [flags] HOST:PORT...
//
// Each store is spoken to in its native protocol, etcd by its own gRPC client. Everything above the protocol is shared, so
// both get the same keys, values, connections and requests in flight. Any failure but an overload ends the program.
package main

import (
	"encoding/json"
	"flag"
	"log"
	"os"
	"runtime/debug"
	"sort"
	"strings"
	"time"
)

const patience = 300 * time.Second

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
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
	keys := flag.Int("keys", 100000, "that writes choose from")
	valueBytes := flag.Int("value-bytes", 100, "of each value")
	fills := flag.Bool("fill", false, "write all keys in the warm-up")
	rate := flag.Float64("rate", 0, "requests a second; with 0, each one follows a response")
	expiring := flag.Int("expiring", 0, "further keys, which expire at once during the measurement")
	flag.Parse()
	dial := map[string]func(string) connection{"resp": dialResp, "grpc": dialGrpc}[*protocol]
	if dial == nil || *count < 1 || *depth < 1 || *keys < 1 || *valueBytes < 1 || !(*seconds > 0) || flag.NArg() == 0 {
		log.Fatal("expected -protocol resp or grpc, numbers above 0, and at least one HOST:PORT")
	}
	// The client shares the processors with the store. Frequent collections would slow gRPC most, which allocates more.
	debug.SetGCPercent(800)
	duration := time.Duration(*seconds * float64(time.Second))
	time.AfterFunc(duration+patience, func() { log.Fatal("the store does not respond") })

	w := workload{workers: *count * *depth, keys: *keys, value: strings.Repeat("v", *valueBytes), reads: *reads}
	for i := 0; i < *count; i++ {
		w.connections = append(w.connections, dial(flag.Arg(i%flag.NArg())))
	}
	warmUp := w.warmUp(*fills)
	if *expiring > 0 {
		deadline := w.writeExpiring(*expiring)
		time.Sleep(time.Until(deadline) - beforeExpiry)
		w.requireExpiringKey(true)
	}

	start := time.Now()
	var latencies []float64
	if *rate > 0 {
		latencies = w.runOpenLoop(*rate, duration)
	} else {
		latencies = w.runClosedLoop(duration)
	}
	took := time.Since(start).Seconds()
	if *expiring > 0 {
		w.requireExpiringKey(false)
	}

	if len(latencies) == 0 {
		log.Fatal("no request was sent: expected more -seconds")
	}
	sort.Float64s(latencies)
	quantile := func(q float64) float64 { return 1000 * latencies[int(q*float64(len(latencies)-1))] }
	check(json.NewEncoder(os.Stdout).Encode(map[string]float64{
		"rate":      float64(len(latencies)) / took,
		"median_ms": quantile(0.5),
		"p99_ms":    quantile(0.99),
		"p999_ms":   quantile(0.999),
		"max_ms":    quantile(1),
		"requests":  float64(warmUp + len(latencies)),
	}))
}
