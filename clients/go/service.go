package client

import (
	"context"
	"encoding/binary"
	"fmt"
)

const envelopeMark = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xfflib1"

// CallEnvelope wraps an operation so that only the service of this name executes it.
func CallEnvelope(service string, operation []byte) []byte { return envelope(0, service, operation) }

// ReadEnvelope is like CallEnvelope, but the operation fails and changes nothing if it writes.
func ReadEnvelope(service string, operation []byte) []byte { return envelope(1, service, operation) }

func envelope(variant uint8, service string, operation []byte) []byte {
	content := append([]byte(envelopeMark), variant)
	content = append(binary.AppendUvarint(content, uint64(len(service))), service...)
	return append(binary.AppendUvarint(content, uint64(len(operation))), operation...)
}

// A Service carries the operations of a service on synod's library. Operations and answers are encoded with postcard.
type Service struct {
	client *Client
	name   string
}

// Service returns the service with this name, such as "registry/1". Its operations fail if the cluster runs another
// service or version, which could misread them.
func (c *Client) Service(name string) Service { return Service{c, name} }

// Call has an operation ordered and executed, and returns the service's answer.
func (s Service) Call(ctx context.Context, operation []byte) ([]byte, error) {
	result, err := s.client.Call(ctx, CallEnvelope(s.name, operation))
	if err != nil {
		return nil, err
	}
	return ServiceAnswer(result)
}

// Read returns the service's answer to an operation that changes nothing. An operation that writes fails.
func (s Service) Read(ctx context.Context, operation []byte) ([]byte, error) {
	result, err := s.client.Read(ctx, ReadEnvelope(s.name, operation))
	if err != nil {
		return nil, err
	}
	return ServiceAnswer(result)
}

// ServiceAnswer takes the answer out of a result of a service on the library. If the result is a failure, the error
// has the outcome Failed and a *Failure as its cause.
func ServiceAnswer(result []byte) ([]byte, error) {
	switch {
	case len(result) >= 1 && result[0] == 0:
		return result[1:], nil
	case len(result) >= 2 && result[0] == 1:
		return nil, &Error{Failed, &Failure{result[1], result[2:]}}
	}
	return nil, &Error{ResultLost, fmt.Errorf("this is no result of a service on the library: %.32x", result)}
}

// A Failure is the reason for which the library has refused or undone an operation.
type Failure struct {
	Variant uint8  // The number of the variant of synod::Failure.
	Fields  []byte // Its fields in postcard.
}

func (f *Failure) Error() string {
	switch f.Variant {
	case 1:
		return "the cluster does not understand the operation, or runs another service"
	case 5:
		return "this client lacks the right"
	case 6:
		return "the operation was to be a read, but it writes"
	case 9:
		return "this client has used up its budget of history"
	}
	return fmt.Sprintf("the library reports variant %d of its failures, with the fields [% x]", f.Variant, f.Fields)
}
