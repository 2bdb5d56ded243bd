package client

import (
	"context"
	"fmt"
	"iter"
	"strings"
)

const (
	tagEtcdRange = 16
	// The options of such a range, which filter and sort nothing if they are zero.
	etcdRangeOptionBytes = 36
)

// All yields the entries of a range as they were at one revision, and ends after an error.
//
// A store with etcd's data model is read at the revision of the first page, whoever writes meanwhile. The key-value
// store keeps only its newest revision, so a write between two pages ends the range with [ErrChanged].
func (s Store) All(ctx context.Context, from, to []byte) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		page, err := s.Range(ctx, from, to, 0)
		for ; err == nil; page, err = s.pageAfter(ctx, page, to) {
			for _, entry := range page.Entries {
				if !yield(entry, nil) {
					return
				}
			}
			if page.Next == nil {
				return
			}
		}
		yield(Entry{}, err)
	}
}

// pageAfter returns the next page of the same revision.
func (s Store) pageAfter(ctx context.Context, last Page, to []byte) (Page, error) {
	if name := s.client.ServiceName(); name == "etcd" || strings.HasPrefix(name, "etcd/") {
		return s.pageAt(ctx, last.Next, to, last.Revision)
	}
	page, err := s.Range(ctx, last.Next, to, 0)
	if err == nil && page.Revision != last.Revision {
		return Page{}, &Error{Failed, ErrChanged}
	}
	return page, err
}

// pageAt reads a page of etcd's data model at an earlier revision.
func (s Store) pageAt(ctx context.Context, from, to []byte, revision uint64) (Page, error) {
	if to == nil {
		to = []byte{0} // In etcd's notation this range has no end.
	}
	e := keyOperation(tagEtcdRange, from)
	e.bytes(to)
	e.u64(0) // There is no limit.
	e.u64(revision)
	e.fixed(make([]byte, etcdRangeOptionBytes))
	result, err := repeating(s.client.Read)(ctx, e)
	if err != nil {
		return Page{}, err
	}
	if refusal := decodeRefusal(result); refusal != nil {
		return Page{}, &Error{Failed, refusal}
	}
	d := decoder{rest: result}
	tag := d.u8()
	d.u64() // The store's newest revision.
	page := Page{Revision: revision, Entries: decodeList(&d, maxResult, func() Entry { return decodeEtcdEntry(&d) })}
	isCutByLimit := d.flag()
	d.u64() // The number of keys.
	if d.flag() {
		page.Next = d.bytes(maxResult)
	}
	if tag != tagEtcdRange || isCutByLimit || d.finish() != nil {
		return Page{}, &Error{ResultLost, fmt.Errorf("this is no answer of the store: %.32x", result)}
	}
	return page, s.checkIncoming(ctx, page.Entries)
}

func decodeEtcdEntry(d *decoder) Entry {
	entry := Entry{Key: d.bytes(maxResult), CreateRevision: d.u64(), ModRevision: d.u64(), Version: d.u64()}
	entry.Value = d.bytes(maxResult)
	d.u64() // The lease.
	return entry
}
