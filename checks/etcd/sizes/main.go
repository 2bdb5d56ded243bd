// Makes one large call to etcd or to a gateway, and prints a summary of the answer that is equal for both.
//
// Usage: sizes ADDRESS CALL KEYS MEBIBYTES etcd|gateway
//
// Each call expects what the calls before it in checks/programs/etcd_sizes.py have left.
package main

import (
	"context"
	"fmt"
	"hash/crc32"
	"log"
	"math"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	etcd "go.etcd.io/etcd/client/v3"
)

const (
	lease   = 7
	writers = 16
)

var (
	ctx             context.Context
	client          *etcd.Client
	keys, mebibytes int
	small           = strings.Repeat("v", 100)
)

var calls = map[string]func() string{
	"fill a lease": func() string {
		must(pb.NewLeaseClient(client.ActiveConnection()).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: lease, TTL: 9000}))
		return fill("k", keys, 125, small, etcd.WithLease(lease))
	},
	"list a fifth":    func() string { return list("k", etcd.WithRange(key("k", keys/5))) },
	"list all":        func() string { return list("k", etcd.WithPrefix()) },
	"list a page":     func() string { return list("k", etcd.WithPrefix(), etcd.WithLimit(500)) },
	"list the last":   func() string { return list("k", etcd.WithLastKey()...) },
	"count":           func() string { return list("k", etcd.WithPrefix(), etcd.WithCountOnly()) },
	"compare, count":  compareAndCount,
	"keys of a lease": keysOfLease,
	"revoke, watch":   func() string { return watched(func() { changed(client.Revoke(ctx, lease)) }) },
	"compact": func() string {
		revision := must(client.Put(ctx, "compacted", "")).Header.Revision
		return fmt.Sprint(must(client.Compact(ctx, revision, etcd.WithCompactPhysical())).Header.Revision)
	},
	"fill":          func() string { return fill("k", keys, 125, small) },
	"delete, watch": func() string { return watched(func() { changed(client.Delete(ctx, "k", etcd.WithPrefix())) }) },
	"fill values":   func() string { return fill("v", mebibytes, 1, strings.Repeat("v", 1<<20)) },
	"list values":   func() string { return list("v", etcd.WithPrefix()) },
}

func main() {
	keys, mebibytes = must(strconv.Atoi(os.Args[3])), must(strconv.Atoi(os.Args[4]))
	client = must(etcd.New(etcd.Config{Endpoints: os.Args[1:2], MaxCallRecvMsgSize: math.MaxInt32}))
	var cancel context.CancelFunc
	ctx, cancel = context.WithTimeout(context.Background(), 20*time.Minute)
	defer cancel()
	fmt.Println(calls[os.Args[2]]())
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// etcd says after 7 s that a call has timed out, and goes on with it. The gateway has to answer.
func changed[T any](value T, err error) {
	if os.Args[5] != "etcd" {
		must(value, err)
	}
}

func key(prefix string, number int) string {
	return fmt.Sprintf("%s%08d", prefix, number)
}

// Writes keys in transactions of several writers, so the revision of a key is left to chance.
func fill(prefix string, count, atOnce int, value string, options ...etcd.OpOption) string {
	var group sync.WaitGroup
	for writer := range writers {
		group.Go(func() {
			for first := writer * atOnce; first < count; first += writers * atOnce {
				var puts []etcd.Op
				for number := first; number < min(first+atOnce, count); number++ {
					puts = append(puts, etcd.OpPut(key(prefix, number), value, options...))
				}
				must(client.Txn(ctx).Then(puts...).Commit())
			}
		})
	}
	group.Wait()
	return fmt.Sprint(must(client.Get(ctx, "none")).Header.Revision)
}

func summary(kvs []*mvccpb.KeyValue) string {
	sum := crc32.NewIEEE()
	for _, kv := range kvs {
		fmt.Fprintln(sum, string(kv.Key), kv.Version, kv.Lease, crc32.ChecksumIEEE(kv.Value))
	}
	return fmt.Sprintf("%d keys with the checksum %x", len(kvs), sum.Sum32())
}

func list(first string, options ...etcd.OpOption) string {
	answer := must(client.Get(ctx, first, options...))
	return fmt.Sprintln(answer.Header.Revision, answer.Count, answer.More, summary(answer.Kvs))
}

// Compares and counts all keys in a transaction that writes, and whose answer has up to 3.5 MB.
func compareAndCount() string {
	count := etcd.OpGet("k", etcd.WithPrefix(), etcd.WithCountOnly())
	read := etcd.OpGet("k", etcd.WithRange(key("k", min(keys/40, 25_000))))
	all := etcd.Compare(etcd.Version("k"), "=", 1).WithPrefix()
	answer := must(client.Txn(ctx).If(all).Then(count, read, etcd.OpPut("compared", "")).Commit())
	counted, found := answer.Responses[0].GetResponseRange(), answer.Responses[1].GetResponseRange()
	return fmt.Sprintln(answer.Header.Revision, answer.Succeeded, counted.Count, summary(found.Kvs))
}

// etcd lists them in any order.
func keysOfLease() string {
	var sum uint32
	answer := must(client.TimeToLive(ctx, lease, etcd.WithAttachedKeys()))
	for _, key := range answer.Keys {
		sum += crc32.ChecksumIEEE(key)
	}
	return fmt.Sprintln(len(answer.Keys), sum)
}

// The first answer to a watch of all keys, which has to hold the whole change.
func watched(change func()) string {
	watch := client.Watch(ctx, "k", etcd.WithPrefix(), etcd.WithPrevKV(), etcd.WithCreatedNotify())
	<-watch
	change()
	answer := <-watch
	must(0, answer.Err())
	var before []*mvccpb.KeyValue
	for _, event := range answer.Events {
		before = append(before, event.PrevKv)
	}
	return fmt.Sprintln(answer.Events[0].Kv.ModRevision, summary(before))
}
