// Begins many watches with etcd's own client, and ends when each has been created or has had its first event.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func main() {
	address := flag.String("address", "", "where the server listens")
	clients := flag.Int("clients", 1, "how many connections")
	each := flag.Int("each", 1, "how many watches on each connection")
	from := flag.Int64("from", 0, "resume the watch of the key `config` from this revision, instead of watching new keys")
	flag.Parse()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	var all sync.WaitGroup
	for number := range *clients {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{*address}})
		if err != nil {
			log.Fatal(err)
		}
		all.Go(func() {
			for watch := range *each {
				key := fmt.Sprintf("new/%d/%d", number, watch)
				option := clientv3.WithCreatedNotify()
				if *from > 0 {
					key = "config"
					option = clientv3.WithRev(*from)
				}
				answer, isOpen := <-client.Watch(ctx, key, option)
				if !isOpen || answer.Err() != nil {
					log.Fatalf("the watch of %s has ended: %v", key, answer.Err())
				}
			}
		})
	}
	all.Wait()
}
