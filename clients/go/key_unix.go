//go:build unix

package client

import (
	"io/fs"
	"syscall"
)

func isExposed(info fs.FileInfo) bool { return exposes(info.Mode(), info.Sys().(*syscall.Stat_t).Uid) }
