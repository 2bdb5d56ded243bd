// Makes one kind of call with etcd's own client for some time, and prints how many have ended in a second.
//
// Usage: calls -endpoints ADDRESS,... -call NAME [-callers 64] [-warmup 1s] [-duration 2s]
//
// The call "fill" writes the keys that the others read, and has to come first.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
)

const (
	keys = 10_000
	// One of so many callers writes beside those that read.
	callersPerWriter = 4
)

var (
	ctx    = context.Background()
	client *etcd.Client
	small  = strings.Repeat("v", 256)
	large  = strings.Repeat("v", 64<<10)
)

// Each makes the call for one caller. A call says whether it counts.
var calls = map[string]func(caller int) func() bool{
	"get":              alike(func() { expect(1, get(anyKey()).Count) }),
	"serializable get": alike(func() { expect(1, get(anyKey(), etcd.WithSerializable()).Count) }),
	"get of a new key": alike(func() { expect(0, get(fmt.Sprint("new/", rand.Uint64())).Count) }),
	"list of 100 keys": alike(func() {
		first := 100 * rand.N(keys/100)
		expect(100, int64(len(get(key(first), etcd.WithRange(key(first+100))).Kvs)))
	}),
	"count of 5,000 keys": alike(func() { expect(5000, get(key(0), etcd.WithRange(key(5000)), etcd.WithCountOnly()).Count) }),
	"put":                 alike(func() { must(client.Put(ctx, anyKey(), small)) }),
	"put of 64 KiB":       alike(func() { must(client.Put(ctx, fmt.Sprint("large/", rand.N(100)), large)) }),
	"get, compare and put": alike(func() {
		key := anyKey()
		isUnchanged := etcd.Compare(etcd.ModRevision(key), "=", get(key).Kvs[0].ModRevision)
		must(client.Txn(ctx).If(isUnchanged).Then(etcd.OpPut(key, small)).Commit())
	}),
	"get beside writers": func(caller int) func() bool {
		return func() bool {
			if caller%callersPerWriter == callersPerWriter-1 {
				must(client.Put(ctx, anyKey(), small))
				return false
			}
			expect(1, get(anyKey()).Count)
			return true
		}
	},
	"renewal": func(int) func() bool {
		lease := must(client.Grant(ctx, 60)).ID
		return func() bool { return must(client.KeepAliveOnce(ctx, lease)).TTL > 0 }
	},
}

func main() {
	endpoints := flag.String("endpoints", "", "the addresses of the servers, with commas between")
	name := flag.String("call", "", "what is called")
	callers := flag.Int("callers", 64, "how many calls are under way")
	warmup := flag.Duration("warmup", time.Second, "for how long calls do not count")
	duration := flag.Duration("duration", 2*time.Second, "for how long they count")
	flag.Parse()
	client = must(etcd.New(etcd.Config{Endpoints: strings.Split(*endpoints, ",")}))
	// A store that does not answer must not keep the benchmark waiting.
	time.AfterFunc(*warmup+*duration+time.Minute, func() { log.Fatal("the calls have not ended") })
	if *name == "fill" {
		fill()
		return
	}
	if calls[*name] == nil {
		log.Fatalf("there is no call %q", *name)
	}

	var counted atomic.Int64
	var group sync.WaitGroup
	begin := time.Now().Add(*warmup)
	end := begin.Add(*duration)
	for caller := range *callers {
		call := calls[*name](caller)
		group.Go(func() {
			for now := time.Now(); now.Before(end); {
				counts := call()
				now = time.Now()
				if counts && now.After(begin) && now.Before(end) {
					counted.Add(1)
				}
			}
		})
	}
	group.Wait()
	fmt.Println(float64(counted.Load()) / duration.Seconds())
}

// A call that is the same for all callers, and always counts.
func alike(call func()) func(int) func() bool {
	return func(int) func() bool {
		return func() bool {
			call()
			return true
		}
	}
}

func fill() {
	for first := 0; first < keys; first += 100 {
		var puts []etcd.Op
		for number := first; number < first+100; number++ {
			puts = append(puts, etcd.OpPut(key(number), small))
		}
		must(client.Txn(ctx).Then(puts...).Commit())
	}
}

func key(number int) string {
	return fmt.Sprintf("key/%08d", number)
}

func anyKey() string {
	return key(rand.N(keys))
}

func get(key string, options ...etcd.OpOption) *etcd.GetResponse {
	return must(client.Get(ctx, key, options...))
}

func expect(wanted, got int64) {
	if got != wanted {
		log.Fatalf("%d keys instead of %d", got, wanted)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
