// Times the calls that standard input asks for, with etcd's client in Go or with synod's.
//
// Usage: features -endpoint ADDRESS | features -dir FOLDER [-service NAME]
//
// All lines are JSON. The first line of the output lists the client's operations, and each further line answers one
// call. checks/benchmarks/interfaces.py says what each operation does and counts.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"io"
	"log"
	"maps"
	"os"
	"slices"
	"time"
)

// A store that does not answer must not keep the benchmark waiting.
const callMax = time.Minute

type call struct {
	Operation, Key, Value string
	Revision, Lease       int64
	Count                 int
	// An operation that has to prepare something first sets this anew.
	begun time.Time
}

type outcome struct {
	Seconds float64 `json:"seconds"`
	Amount  int     `json:"amount"`
	Error   string  `json:"error,omitempty"`
}

type operations map[string]func(context.Context, *call) (amount int, err error)

func main() {
	endpoint := flag.String("endpoint", "", "the address of a gateway or of etcd, for etcd's client")
	folder := flag.String("dir", "", "the folder for synod's client")
	service := flag.String("service", "", "the name of the registry, if synod's client calls that and not the store")
	flag.Parse()
	var known operations
	var err error
	if *endpoint != "" {
		known, err = ofEtcd(*endpoint)
	} else {
		known, err = ofSynod(*folder, *service)
	}
	check(err)

	input := json.NewDecoder(os.Stdin)
	output := json.NewEncoder(os.Stdout)
	check(output.Encode(slices.Sorted(maps.Keys(known))))
	for {
		var next call
		err := input.Decode(&next)
		if err == io.EOF {
			return
		}
		check(err)
		check(output.Encode(known.time(&next)))
	}
}

func (known operations) time(c *call) outcome {
	operation := known[c.Operation]
	if operation == nil {
		return outcome{Error: "there is no operation " + c.Operation}
	}
	ctx, cancel := context.WithTimeout(context.Background(), callMax)
	defer cancel()
	c.begun = time.Now()
	amount, err := operation(ctx, c)
	if err != nil {
		return outcome{Error: err.Error()}
	}
	return outcome{Seconds: time.Since(c.begun).Seconds(), Amount: amount}
}

// The first key after all that begin with the call's key, which ends in a slash.
func (c *call) end() string {
	return c.Key[:len(c.Key)-1] + "0"
}

func oneIf(holds bool) int {
	if holds {
		return 1
	}
	return 0
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
