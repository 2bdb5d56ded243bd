//go:build !unix

package client

import "io/fs"

// isExposed takes every file on a system whose modes say nothing about other users.
func isExposed(fs.FileInfo) bool { return false }
