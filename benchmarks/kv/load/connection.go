// SPDX-License-Identifier: BSL-1.0

package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// A connection takes requests from several goroutines at once. Reads are linearizable.
type connection interface {
	put(key, value string)
	get(key string) []byte
	// expireAfter returns a function that writes keys which all expire at one moment, so many seconds from now.
	expireAfter(seconds int) func(keys []string)
}

type grpcConnection struct{ client *clientv3.Client }

func dialGrpc(address string) connection {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{address}})
	check(err)
	return grpcConnection{client}
}

// etcd may shed writes while it deletes many keys. They are retried, and the wait counts as their latency.
func (c grpcConnection) put(key, value string) {
	for {
		_, err := c.client.Put(context.Background(), key, value)
		if err == nil || !isOverload(err) {
			check(err)
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// etcd 3.4 sends some of these without a status code.
func isOverload(err error) bool {
	return strings.Contains(err.Error(), "too many requests") || strings.Contains(err.Error(), "request timed out")
}

func (c grpcConnection) get(key string) []byte {
	response, err := c.client.Get(context.Background(), key)
	check(err)
	if len(response.Kvs) == 0 {
		return nil
	}
	return response.Kvs[0].Value
}

func (c grpcConnection) expireAfter(seconds int) func(keys []string) {
	lease, err := c.client.Grant(context.Background(), int64(seconds))
	check(err)
	return func(keys []string) {
		var puts []clientv3.Op
		for _, key := range keys {
			puts = append(puts, clientv3.OpPut(key, "v", clientv3.WithLease(lease.ID)))
		}
		_, err := c.client.Txn(context.Background()).Then(puts...).Commit()
		check(err)
	}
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

func (c *respConnection) expireAfter(seconds int) func(keys []string) {
	deadline := strconv.FormatInt(time.Now().UnixMilli()+1000*int64(seconds), 10)
	return func(keys []string) {
		inParallel(len(keys), func(i int) { c.call("SET", keys[i], "v", "PXAT", deadline) })
	}
}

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
