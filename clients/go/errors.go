package client

import (
	"errors"
	"io/fs"
)

// An Outcome says what became of an operation that gave no result. Test for one with errors.Is.
type Outcome int

const (
	// Unknown means that the operation may have taken effect, or may still do so.
	Unknown Outcome = iota
	// NotExecuted means that the operation was not executed and never will be, so it is safe to call again.
	NotExecuted
	// Failed means that the operation was refused, and changed nothing. Calling again does not help by itself.
	Failed
	// ResultLost means that the operation was executed, but its result cannot be decoded.
	ResultLost
)

func (o Outcome) Error() string {
	switch o {
	case NotExecuted:
		return "the operation was not executed"
	case Failed:
		return "the operation failed and changed nothing"
	case ResultLost:
		return "the operation was executed, but its result is lost"
	}
	return "the outcome of the operation is unknown"
}

// Error is the type of every error that a call or a read returns.
type Error struct {
	Outcome Outcome
	Cause   error
}

func (e *Error) Error() string { return e.Outcome.Error() + ": " + e.Cause.Error() }

// Unwrap lets errors.Is and errors.As find both the outcome and the cause.
func (e *Error) Unwrap() []error { return []error{e.Outcome, e.Cause} }

// FileError is the type of every error that [Open] returns.
type FileError struct {
	Path  string // The file that cannot be used.
	Cause error
}

func (e *FileError) Error() string { return e.Path + ": " + e.Cause.Error() }

// Unwrap lets errors.Is find the cause, such as [fs.ErrNotExist] or [ErrExposed].
func (e *FileError) Unwrap() error { return e.Cause }

func fileError(path string, cause error) error {
	// The system's error would name the path a second time.
	if system, found := errors.AsType[*fs.PathError](cause); found {
		cause = system.Err
	}
	return &FileError{path, cause}
}

var (
	// ErrClosed is the cause if the client is closed before or during a call.
	ErrClosed = errors.New("the client is closed")
	// ErrLimit is the cause if a request is beyond its limits.
	ErrLimit = errors.New("a request has 1 to 1,024 operations, with at most 1.5 MiB together")
	// ErrChanged is the cause if a store that keeps only its newest revision is written between two pages of All.
	ErrChanged = errors.New("the store has changed between two pages, so the entries would not be of one revision")
	// ErrSuspended is the cause if an operator has suspended this client and the request is too large for that. The
	// replicas order a smaller request, and the service refuses it.
	ErrSuspended = errors.New("this client is suspended, so the replicas drop its requests of more than 2,048 bytes")
)
