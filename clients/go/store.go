package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// A Store has the operations of the key-value store, which the store with etcd's data model executes too.
//
// It neither encrypts nor decrypts. Below an encrypted prefix, it fails with an [*EncryptedError] instead of sending a
// value or returning ciphertext.
type Store struct{ client *Client }

// Store returns the operations of the key-value store. Use them only if the cluster runs one of synod's stores,
// because another service may read the same bytes as an operation of its own.
func (c *Client) Store() Store { return Store{c} }

// An Entry is a key with its value.
type Entry struct {
	Key, Value     []byte
	CreateRevision uint64 // The revision at which the key was created.
	ModRevision    uint64 // The revision at which the key was last written.
	Version        uint64 // How often the key was written since it was created.
}

// A Page is the beginning of a range, as it was at one revision.
type Page struct {
	Entries  []Entry
	Next     []byte // Where the next page begins, or nil if this is the last.
	Revision uint64
}

// A Swap is the result of CompareAndSwap.
type Swap struct {
	Swapped  bool
	Current  *Entry // The entry that was not as expected. It is nil if the key is absent or was swapped.
	Revision uint64
}

// An Expectation is the condition of CompareAndSwap. The zero value expects the key to be absent.
type Expectation struct {
	variant  uint8
	value    []byte
	revision uint64
}

// ExpectAbsent expects the key to be absent.
func ExpectAbsent() Expectation { return Expectation{} }

// ExpectValue expects the key to hold this value.
func ExpectValue(value []byte) Expectation { return Expectation{variant: 1, value: value} }

// ExpectRevision expects the key to have been written last at this revision, or to be absent if it is 0.
func ExpectRevision(revision uint64) Expectation { return Expectation{variant: 2, revision: revision} }

// The tags of operations. The answer to an operation has the same tag, or one of the last two.
const (
	tagPut = iota
	tagGet
	tagDelete
	tagRange
	tagSwap
	tagNotSwapped
	tagInvalid
)

const maxPageEntries = 1000

func keyOperation(tag uint8, key []byte) encoder {
	e := encoder{tag}
	e.bytes(key)
	return e
}

// Put writes a value, and returns the store's revision after that.
func (s Store) Put(ctx context.Context, key, value []byte) (revision uint64, err error) {
	if err := s.checkOutgoing(ctx, key, value); err != nil {
		return 0, err
	}
	e := keyOperation(tagPut, key)
	e.bytes(value)
	a, err := s.execute(ctx, s.client.Call, e)
	return a.revision, err
}

// Get returns the entry of a key, or nil if it is absent, and the store's revision.
func (s Store) Get(ctx context.Context, key []byte) (entry *Entry, revision uint64, err error) {
	a, err := s.execute(ctx, repeating(s.client.Read), keyOperation(tagGet, key))
	return a.entry, a.revision, err
}

// Delete removes a key, and returns whether it existed and the store's revision after that.
func (s Store) Delete(ctx context.Context, key []byte) (existed bool, revision uint64, err error) {
	a, err := s.execute(ctx, s.client.Call, keyOperation(tagDelete, key))
	return a.existed, a.revision, err
}

// CompareAndSwap writes a value if the key is as expected.
func (s Store) CompareAndSwap(ctx context.Context, key []byte, expected Expectation, value []byte) (Swap, error) {
	if err := s.checkOutgoing(ctx, key, expected.value, value); err != nil {
		return Swap{}, err
	}
	e := keyOperation(tagSwap, key)
	e.u8(expected.variant)
	switch expected.variant {
	case 1:
		e.bytes(expected.value)
	case 2:
		e.u64(expected.revision)
	}
	e.bytes(value)
	a, err := s.execute(ctx, s.client.Call, e)
	return Swap{a.tag == tagSwap, a.entry, a.revision}, err
}

// Range returns the first entries with from <= key < to. If to is nil, the range has no end. If limit is 0, the page
// has as many entries as fit.
func (s Store) Range(ctx context.Context, from, to []byte, limit uint32) (Page, error) {
	e := keyOperation(tagRange, from)
	if e.flag(to != nil) {
		e.bytes(to)
	}
	e.u32(limit)
	a, err := s.execute(ctx, repeating(s.client.Read), e)
	page := Page{Entries: a.entries, Revision: a.revision}
	if a.more {
		page.Next = slices.Concat(a.entries[len(a.entries)-1].Key, []byte{0})
	}
	return page, err
}

type storeAnswer struct {
	tag           uint8
	entry         *Entry
	entries       []Entry
	existed, more bool
	revision      uint64
}

type carrier func(context.Context, []byte) ([]byte, error)

const maxReadAttempts = 4

// repeating carries an operation that changes nothing again if its result is forgotten. Replicas keep no large results,
// so one that gets a request after it has executed it can only say that.
func repeating(carry carrier) carrier {
	return func(ctx context.Context, operation []byte) ([]byte, error) {
		for attempt := 1; ; attempt++ {
			result, err := carry(ctx, operation)
			if !errors.Is(err, errForgotten) || attempt == maxReadAttempts {
				return result, err
			}
		}
	}
}

func (s Store) execute(ctx context.Context, carry carrier, operation []byte) (storeAnswer, error) {
	result, err := carry(ctx, operation)
	if err != nil {
		return storeAnswer{}, err
	}
	a, err := decodeStoreAnswer(operation[0], result)
	if err != nil {
		return storeAnswer{}, err
	}
	entries := a.entries
	if a.entry != nil {
		entries = []Entry{*a.entry}
	}
	if err := s.checkIncoming(ctx, entries); err != nil {
		return storeAnswer{}, err
	}
	return a, nil
}

func decodeStoreAnswer(operation uint8, result []byte) (storeAnswer, error) {
	if refusal := decodeRefusal(result); refusal != nil {
		return storeAnswer{}, &Error{Failed, refusal}
	}
	d := decoder{rest: result}
	entry := func() Entry { return Entry{d.bytes(maxResult), d.bytes(maxResult), d.u64(), d.u64(), d.u64()} }
	a := storeAnswer{tag: d.u8()}
	switch a.tag {
	case tagGet, tagNotSwapped:
		if d.flag() {
			found := entry()
			a.entry = &found
		}
	case tagDelete:
		a.existed = d.flag()
	case tagRange:
		a.entries, a.more = decodeList(&d, maxPageEntries, entry), d.flag()
	}
	a.revision = d.u64()
	fits := a.tag == operation || a.tag == tagNotSwapped && operation == tagSwap
	if !fits || d.finish() != nil || a.more && len(a.entries) == 0 {
		return storeAnswer{}, &Error{ResultLost, fmt.Errorf("this is no answer of the store: %.32x", result)}
	}
	return a, nil
}
