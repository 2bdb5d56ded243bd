//go:build !(linux || darwin || dragonfly || freebsd || netbsd || openbsd)

package client

import "os"

// awaitTurn does nothing on a system without flock. Of two processes that write at once, the later one wins.
func awaitTurn(*os.File) {}
