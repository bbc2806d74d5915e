// SPDX-License-Identifier: Apache-2.0
//
// etcd's own client for Go in tests/bench/run etcdc; suite/etcd_clients.py says what each client does.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const atOnce = 32

func must(_ interface{}, err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	// Without keep-alives it never leaves a member that hangs; gRPC allows none shorter than these.
	etcd, err := clientv3.New(clientv3.Config{Endpoints: os.Args[2:], DialKeepAliveTime: 10 * time.Second, DialKeepAliveTimeout: 2 * time.Second})
	must(nil, err)
	ctx := context.Background()
	events := etcd.Watch(ctx, "watched", clientv3.WithCreatedNotify())
	<-events
	if os.Args[1] == "follow" {
		for response := range events {
			for _, event := range response.Events {
				fmt.Println(string(event.Kv.Value))
			}
		}
		return
	}
	value := strings.Repeat("x", 100)
	calls := map[string]func(){
		"get":   func() { must(etcd.Get(ctx, "plain")) },
		"put":   func() { must(etcd.Put(ctx, "plain", value)) },
		"watch": func() { must(etcd.Put(ctx, "watched", value)); <-events },
	}
	for {
		var what string
		var count int64
		if _, err := fmt.Scan(&what, &count); err != nil {
			return
		}
		if what == "many" {
			var readers sync.WaitGroup
			for i := 0; i < atOnce; i++ {
				readers.Add(1)
				go func() {
					defer readers.Done()
					for atomic.AddInt64(&count, -1) >= 0 {
						calls["get"]()
					}
				}()
			}
			readers.Wait()
		}
		var times strings.Builder
		for ; count > 0; count-- {
			began := time.Now()
			calls[what]()
			fmt.Fprint(&times, time.Since(began).Nanoseconds(), " ")
		}
		fmt.Println(times.String())
	}
}
