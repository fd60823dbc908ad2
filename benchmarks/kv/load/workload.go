// SPDX-License-Identifier: BSL-1.0

package main

import (
	"fmt"
	"log"
	"math/rand"
	"sync"
	"time"
)

const (
	readKeys     = 1000 // The warm-up writes all of them, so that a read finds a value however slow the store is.
	beforeExpiry = 2 * time.Second
)

// A worker has at most one request in flight, always on the same connection.
type workload struct {
	connections []connection
	workers     int
	keys        int
	value       string
	reads       bool
}

func keyOf(number int) string         { return fmt.Sprintf("key:%012d", number) }
func expiringKeyOf(number int) string { return fmt.Sprintf("ttl:%012d", number) }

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

func (w workload) connectionOf(worker int) connection {
	return w.connections[worker%len(w.connections)]
}

// warmUp returns the number of its requests.
func (w workload) warmUp(fills bool) int {
	count := readKeys
	if count < w.workers {
		count = w.workers // Each connection is established before the clock starts.
	}
	if fills && count < w.keys {
		count = w.keys
	}
	inParallel(w.workers, func(worker int) {
		for key := worker; key < count; key += w.workers {
			w.connectionOf(worker).put(keyOf(key), w.value)
		}
	})
	return count
}

// writeExpiring writes keys with one deadline, and returns it.
func (w workload) writeExpiring(count int) time.Time {
	const (
		writers   = 8
		batch     = 100   // etcd allows 128 operations in a transaction.
		leastRate = 20000 // The deadline is chosen first, so it assumes this many keys a second.
	)
	seconds := 5 + count/leastRate
	deadline := time.Now().Add(time.Duration(seconds) * time.Second)
	write := w.connections[0].expireAfter(seconds)
	inParallel(writers, func(writer int) {
		for first := writer * batch; first < count; first += writers * batch {
			var keys []string
			for key := first; key < first+batch && key < count; key++ {
				keys = append(keys, expiringKeyOf(key))
			}
			write(keys)
		}
	})
	if time.Until(deadline) < beforeExpiry {
		log.Fatal("the expiring keys were not written before their deadline: expected fewer of them")
	}
	return deadline
}

func (w workload) requireExpiringKey(exists bool) {
	if found := w.connections[0].get(expiringKeyOf(0)) != nil; found != exists {
		log.Fatal("the keys did not expire during the measurement")
	}
}

// runClosedLoop sends each request when a worker has its response.
func (w workload) runClosedLoop(duration time.Duration) []float64 {
	end := time.Now().Add(duration)
	return w.run(func() (time.Time, bool) {
		now := time.Now()
		return now, now.Before(end)
	})
}

// runOpenLoop has requests come due at a fixed rate. The wait for a free worker counts as latency. Otherwise a pause of
// the store would hold back the very requests that reveal it (coordinated omission).
func (w workload) runOpenLoop(rate float64, duration time.Duration) []float64 {
	schedule := make(chan time.Time)
	go func() {
		defer close(schedule)
		start := time.Now()
		for i := 0.0; i < rate*duration.Seconds(); i++ {
			due := start.Add(time.Duration(i / rate * float64(time.Second)))
			time.Sleep(time.Until(due))
			schedule <- due
		}
	}()
	return w.run(func() (time.Time, bool) {
		due, hasMore := <-schedule
		return due, hasMore
	})
}

// run returns the seconds from when each request was due until its response.
func (w workload) run(next func() (due time.Time, hasMore bool)) []float64 {
	latencies := make([][]float64, w.workers)
	inParallel(w.workers, func(worker int) {
		c := w.connectionOf(worker)
		random := rand.New(rand.NewSource(int64(worker)))
		for due, hasMore := next(); hasMore; due, hasMore = next() {
			if !w.reads {
				c.put(keyOf(random.Intn(w.keys)), w.value)
			} else if key := keyOf(random.Intn(readKeys)); string(c.get(key)) != w.value {
				log.Fatalf("%s does not hold what was written", key)
			}
			latencies[worker] = append(latencies[worker], time.Since(due).Seconds())
		}
	})
	var all []float64
	for _, some := range latencies {
		all = append(all, some...)
	}
	return all
}
