package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

type etcdClient struct {
	*etcd.Client
	session *concurrency.Session // It holds all locks, from the first on.
}

func ofEtcd(endpoint string) (operations, error) {
	connected, err := etcd.New(etcd.Config{Endpoints: []string{endpoint}})
	e := &etcdClient{Client: connected}
	return operations{
		"get":          e.get,
		"get_at":       e.get,
		"put":          e.put,
		"delete":       e.delete,
		"delete_range": e.deleteRange,
		"list":         e.list,
		"list_at":      e.list,
		"list_pages":   e.listPages,
		"count":        e.count,
		"swap":         e.swap,
		"transaction":  e.transaction,
		"event":        e.event,
		"catch_up":     e.catchUp,
		"grant":        e.grant,
		"renew":        e.renew,
		"revoke":       e.revoke,
		"lock":         e.lock,
		"elect":        e.elect,
		"login":        e.login,
		"snapshot":     e.snapshot,
	}, err
}

func (e *etcdClient) get(ctx context.Context, c *call) (int, error) {
	answer, err := e.Get(ctx, c.Key, etcd.WithRev(c.Revision))
	if err != nil || len(answer.Kvs) == 0 {
		return 0, err
	}
	return len(answer.Kvs[0].Value), nil
}

func (e *etcdClient) put(ctx context.Context, c *call) (int, error) {
	_, err := e.Put(ctx, c.Key, c.Value)
	return 1, err
}

func (e *etcdClient) delete(ctx context.Context, c *call) (int, error) {
	return deleted(e.Delete(ctx, c.Key))
}

func (e *etcdClient) deleteRange(ctx context.Context, c *call) (int, error) {
	return deleted(e.Delete(ctx, c.Key, etcd.WithPrefix()))
}

func deleted(answer *etcd.DeleteResponse, err error) (int, error) {
	if err != nil {
		return 0, err
	}
	return int(answer.Deleted), nil
}

func (e *etcdClient) list(ctx context.Context, c *call) (int, error) {
	answer, err := e.Get(ctx, c.Key, etcd.WithPrefix(), etcd.WithRev(c.Revision))
	if err != nil {
		return 0, err
	}
	return len(answer.Kvs), nil
}

func (e *etcdClient) listPages(ctx context.Context, c *call) (int, error) {
	keys := 0
	from := c.Key
	var revision int64
	for {
		page, err := e.Get(ctx, from, etcd.WithRange(c.end()), etcd.WithLimit(int64(c.Count)), etcd.WithRev(revision))
		if err != nil {
			return 0, err
		}
		keys += len(page.Kvs)
		if !page.More {
			return keys, nil
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
		if revision == 0 {
			revision = page.Header.Revision
		}
	}
}

func (e *etcdClient) count(ctx context.Context, c *call) (int, error) {
	answer, err := e.Get(ctx, c.Key, etcd.WithPrefix(), etcd.WithCountOnly())
	if err != nil {
		return 0, err
	}
	return int(answer.Count), nil
}

func (e *etcdClient) swap(ctx context.Context, c *call) (int, error) {
	isUnchanged := etcd.Compare(etcd.ModRevision(c.Key), "=", c.Revision)
	return executed(e.Txn(ctx).If(isUnchanged).Then(etcd.OpPut(c.Key, c.Value)).Commit())
}

func (e *etcdClient) transaction(ctx context.Context, c *call) (int, error) {
	var areAbsent []etcd.Cmp
	var puts []etcd.Op
	for number := range c.Count {
		key := fmt.Sprint(c.Key, number)
		areAbsent = append(areAbsent, etcd.Compare(etcd.ModRevision(key), "=", 0))
		puts = append(puts, etcd.OpPut(key, c.Value))
	}
	return executed(e.Txn(ctx).If(areAbsent...).Then(puts...).Commit())
}

func executed(answer *etcd.TxnResponse, err error) (int, error) {
	if err != nil {
		return 0, err
	}
	return len(answer.Responses), nil
}

func (e *etcdClient) event(ctx context.Context, c *call) (int, error) {
	watch := e.Watch(ctx, c.Key, etcd.WithCreatedNotify())
	if created := <-watch; !created.Created {
		return 0, errors.Join(errors.New("the watch was not created"), created.Err())
	}
	c.begun = time.Now()
	if _, err := e.Put(ctx, c.Key, c.Value); err != nil {
		return 0, err
	}
	answer := <-watch
	if len(answer.Events) == 0 {
		return 0, answer.Err()
	}
	return len(answer.Events[0].Kv.Value), nil
}

func (e *etcdClient) catchUp(ctx context.Context, c *call) (int, error) {
	events := 0
	for answer := range e.Watch(ctx, c.Key, etcd.WithPrefix(), etcd.WithRev(c.Revision)) {
		events += len(answer.Events)
		if events >= c.Count || answer.Err() != nil {
			return events, answer.Err()
		}
	}
	return events, ctx.Err()
}

func (e *etcdClient) grant(ctx context.Context, c *call) (int, error) {
	answer, err := e.Grant(ctx, int64(c.Count))
	if err != nil {
		return 0, err
	}
	return int(answer.TTL), nil
}

func (e *etcdClient) renew(ctx context.Context, c *call) (int, error) {
	answer, err := e.KeepAliveOnce(ctx, etcd.LeaseID(c.Lease))
	if err != nil {
		return 0, err
	}
	return int(answer.TTL), nil
}

func (e *etcdClient) revoke(ctx context.Context, c *call) (int, error) {
	_, err := e.Revoke(ctx, etcd.LeaseID(c.Lease))
	return 1, err
}

// Opens the session if there is none, outside the time of the call.
func (e *etcdClient) openSession(c *call) (err error) {
	if e.session == nil {
		e.session, err = concurrency.NewSession(e.Client, concurrency.WithLease(etcd.LeaseID(c.Lease)))
		c.begun = time.Now()
	}
	return err
}

func (e *etcdClient) lock(ctx context.Context, c *call) (int, error) {
	if err := e.openSession(c); err != nil {
		return 0, err
	}
	mutex := concurrency.NewMutex(e.session, c.Key)
	if err := mutex.Lock(ctx); err != nil {
		return 0, err
	}
	return 1, mutex.Unlock(ctx)
}

func (e *etcdClient) elect(ctx context.Context, c *call) (int, error) {
	if err := e.openSession(c); err != nil {
		return 0, err
	}
	election := concurrency.NewElection(e.session, c.Key)
	if err := election.Campaign(ctx, c.Value); err != nil {
		return 0, err
	}
	return 1, election.Resign(ctx)
}

func (e *etcdClient) login(ctx context.Context, c *call) (int, error) {
	answer, err := e.Authenticate(ctx, c.Key, c.Value)
	if err != nil {
		return 0, err
	}
	return oneIf(answer.Token != ""), nil
}

func (e *etcdClient) snapshot(ctx context.Context, _ *call) (int, error) {
	stream, err := e.Snapshot(ctx)
	if err != nil {
		return 0, err
	}
	defer stream.Close()
	bytes, err := io.Copy(io.Discard, stream)
	return int(bytes), err
}
