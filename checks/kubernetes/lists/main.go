// Command lists has the API server's storage layer list more objects than one operation of the store can count, which
// Kubernetes' own tests never do. Its argument is the URL of an empty store.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/etcd3"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/apiserver/pkg/storage/value/encrypt/identity"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/utils/clock"
)

const objects, perWrite, perPage = 25_000, 100, 500

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	client := must(kubernetes.New(clientv3.Config{Endpoints: os.Args[1:2]}))
	recorder := storagetesting.NewKVRecorder(client.KV, storagetesting.NewKubernetesRecorder(client.Kubernetes))
	client.KV = recorder
	codec, versioner := scheme.Codecs.LegacyCodec(core.SchemeGroupVersion), storage.APIObjectVersioner{}
	store := must(etcd3.New(client, etcd3.NewCompactor(client.Client, 0, clock.RealClock{}, nil), codec,
		func() runtime.Object { return &core.Pod{} }, func() runtime.Object { return &core.PodList{} },
		nil, "", "/pods/", core.Resource("pods"), identity.NewEncryptCheckTransformer(),
		etcd3.NewDefaultLeaseManagerConfig(), etcd3.NewDefaultDecoder(codec, versioner), versioner))

	var early int64 // The revision after the first write.
	for first := 0; first < objects; first += perWrite {
		var puts []clientv3.Op
		for number := first; number < first+perWrite; number++ {
			pod := &core.Pod{ObjectMeta: meta.ObjectMeta{Name: fmt.Sprintf("%05d", number)}}
			puts = append(puts, clientv3.OpPut("/pods/"+pod.Name, string(must(runtime.Encode(codec, pod)))))
		}
		if written := must(client.Txn(ctx).Then(puts...).Commit()); early == 0 {
			early = written.Header.Revision
		}
	}

	// Follows the pages of a list, which must have the first `count` objects in order.
	expect := func(what string, count int, limit int64, options storage.ListOptions) {
		options.Recursive, options.Predicate = true, storage.Everything
		options.Predicate.Limit = limit
		for seen := 0; seen < count; {
			var page core.PodList
			if err := store.GetList(ctx, "/pods/", options, &page); err != nil {
				log.Fatalf("%s: %v", what, err)
			}
			for _, pod := range page.Items {
				if pod.Name != fmt.Sprintf("%05d", seen) {
					log.Fatalf("%s: object %d is %s", what, seen, pod.Name)
				}
				seen++
			}
			remaining := 0
			if page.RemainingItemCount != nil {
				remaining = int(*page.RemainingItemCount)
			}
			if seen+remaining != count || (page.Continue == "") != (remaining == 0) {
				log.Fatalf("%s: %d objects have come, and %d are said to remain", what, seen, remaining)
			}
			options.Predicate.Continue = page.Continue
		}
		if recorder.GetStreamReadsAndReset() == 0 {
			log.Fatalf("%s: RangeStream was not used", what)
		}
	}
	expect("a whole list", objects, 0, storage.ListOptions{})
	expect("a list in pages", objects, perPage, storage.ListOptions{})
	exact := storage.ListOptions{ResourceVersion: fmt.Sprint(early), ResourceVersionMatch: meta.ResourceVersionMatchExact}
	expect("a list of an earlier revision", perWrite, 0, exact)
}
