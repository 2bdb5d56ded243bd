// Command server is etcd itself, of the release that synod is measured against. Its own module cannot be given to
// `go install`.
package main

import (
	"os"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() {
	etcdmain.Main(os.Args)
}
