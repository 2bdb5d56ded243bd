package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"

	"synod/client"
)

// The variants of operations and answers in crates/synod/examples/registry.rs.
const (
	orderRegister = 1
	orderLookup   = 2
	answerDone    = 0
	answerKey     = 1
	optionSome    = 1
)

func ofSynod(folder, service string) (operations, error) {
	cluster, err := client.Open(folder)
	if err != nil {
		return nil, err
	}
	if service != "" {
		return ofRegistry(cluster.Service(service)), nil
	}
	return ofStore(cluster.Store()), nil
}

func ofStore(store client.Store) operations {
	return operations{
		"get": func(ctx context.Context, c *call) (int, error) {
			entry, _, err := store.Get(ctx, []byte(c.Key))
			if entry == nil {
				return 0, err
			}
			return len(entry.Value), err
		},
		"put": func(ctx context.Context, c *call) (int, error) {
			_, err := store.Put(ctx, []byte(c.Key), []byte(c.Value))
			return 1, err
		},
		"delete": func(ctx context.Context, c *call) (int, error) {
			existed, _, err := store.Delete(ctx, []byte(c.Key))
			return oneIf(existed), err
		},
		"list": func(ctx context.Context, c *call) (int, error) {
			keys := 0
			for _, err := range store.All(ctx, []byte(c.Key), []byte(c.end())) {
				if err != nil {
					return 0, err
				}
				keys++
			}
			return keys, nil
		},
		"swap": func(ctx context.Context, c *call) (int, error) {
			isUnchanged := client.ExpectRevision(uint64(c.Revision))
			swap, err := store.CompareAndSwap(ctx, []byte(c.Key), isUnchanged, []byte(c.Value))
			return oneIf(swap.Swapped), err
		},
	}
}

func ofRegistry(registry client.Service) operations {
	return operations{
		"command": func(ctx context.Context, c *call) (int, error) {
			order := appendString([]byte{orderRegister}, c.Key)
			order = appendString(order, c.Value)
			order = binary.AppendUvarint(order, uint64(c.Count))
			answer, err := registry.Call(ctx, order)
			return oneIf(bytes.Equal(answer, []byte{answerDone})), err
		},
		"query": func(ctx context.Context, c *call) (int, error) {
			answer, err := registry.Read(ctx, appendString([]byte{orderLookup}, c.Key))
			if err != nil {
				return 0, err
			}
			key, isFound := bytes.CutPrefix(answer, []byte{answerKey, optionSome})
			if !isFound {
				return 0, fmt.Errorf("the answer %x has no key", answer)
			}
			_, lengthBytes := binary.Uvarint(key)
			return len(key) - lengthBytes, nil
		},
	}
}

// Appends a string as postcard encodes it.
func appendString(encoded []byte, text string) []byte {
	return append(binary.AppendUvarint(encoded, uint64(len(text))), text...)
}
