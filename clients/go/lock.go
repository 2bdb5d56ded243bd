//go:build linux || darwin || dragonfly || freebsd || netbsd || openbsd

package client

import (
	"context"
	"os"
	"syscall"
	"time"
)

const (
	lockTimeout  = 5 * time.Second
	lockInterval = 5 * time.Millisecond
)

// awaitTurn locks a folder until it is closed, so that no process replaces a chain with a shorter one. It does without
// the lock if the file system has none or the holder stalls, because a shorter chain is still valid.
func awaitTurn(folder *os.File) {
	ctx, cancel := context.WithTimeout(context.Background(), lockTimeout)
	defer cancel()
	for syscall.Flock(int(folder.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == syscall.EWOULDBLOCK {
		if !pause(ctx, lockInterval) {
			return
		}
	}
}
