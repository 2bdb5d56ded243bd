// Command synod-call sends one operation to a synod cluster, and prints the verified result.
package main

import (
	"context"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"synod/client"
)

const usage = `Usage: synod-call --dir FOLDER [OPTIONS] COMMAND

Commands:
  put KEY VALUE   Write a key of the store, and print the revision.
  get KEY         Print the value of a key of the store.
  call HEX        Have an operation of any service ordered, and print its result in hexadecimal digits.
  read HEX        Do the same for an operation that changes nothing, without ordering if possible.

The exit code is 0 for a result, 2 for wrong usage, 3 if the operation has or may have taken effect
but gave no result, and 1 for any other failure.

Options:
`

var errUsage = errors.New("the command or the number of its arguments is wrong")

func main() {
	folder := flag.String("dir", "", "the client's `folder`")
	service := flag.String("service", "", "the `name` of a service on the library: use an envelope, print the answer")
	timeout := flag.Duration("timeout", 30*time.Second, "how long to wait")
	flag.Usage = func() {
		fmt.Fprint(os.Stderr, usage)
		flag.PrintDefaults()
	}
	flag.Parse()
	output, err := run(*folder, *service, *timeout, flag.Args())
	switch {
	case err == nil:
		fmt.Println(output)
	case errors.Is(err, errUsage):
		flag.Usage()
		os.Exit(2)
	case errors.Is(err, client.Unknown) || errors.Is(err, client.ResultLost):
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(3)
	default:
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(folder, service string, timeout time.Duration, arguments []string) (string, error) {
	lengths := map[string]int{"put": 3, "get": 2, "call": 2, "read": 2}
	if folder == "" || len(arguments) == 0 || len(arguments) != lengths[arguments[0]] {
		return "", errUsage
	}
	cluster, err := client.Open(folder)
	if err != nil {
		return "", err
	}
	defer cluster.Close()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	switch arguments[0] {
	case "put":
		revision, err := cluster.Store().Put(ctx, []byte(arguments[1]), []byte(arguments[2]))
		return fmt.Sprint("revision ", revision), err
	case "get":
		entry, _, err := cluster.Store().Get(ctx, []byte(arguments[1]))
		if err != nil {
			return "", err
		}
		if entry == nil {
			return "", fmt.Errorf("the key %q is absent", arguments[1])
		}
		return string(entry.Value), nil
	}

	operation, err := hex.DecodeString(arguments[1])
	if err != nil {
		return "", fmt.Errorf("the operation is not in hexadecimal digits: %w", err)
	}
	call, read := cluster.Call, cluster.Read
	if service != "" {
		call, read = cluster.Service(service).Call, cluster.Service(service).Read
	}
	if arguments[0] == "read" {
		call = read
	}
	result, err := call(ctx, operation)
	return hex.EncodeToString(result), err
}
