package client

import "fmt"

// tagError begins a refusal that both stores share with etcd's data model.
const tagError = 30

// A Refusal is the reason for which the store has not carried out an operation. Test for one with errors.Is.
type Refusal uint16

// The refusals that the operations of a Store can meet. Each is the first two bytes of the answer.
const (
	ErrNoOperation      Refusal = tagInvalid<<8 | 0
	ErrEmptyKey         Refusal = tagInvalid<<8 | 1
	ErrKeyTooLong       Refusal = tagInvalid<<8 | 2
	ErrValueTooLong     Refusal = tagInvalid<<8 | 3
	ErrAnswerTooLong    Refusal = tagInvalid<<8 | 4
	ErrCompacted        Refusal = tagError<<8 | 6
	ErrNoSpace          Refusal = tagError<<8 | 8
	ErrPermissionDenied Refusal = tagError<<8 | 14
)

// errUnknownAtLevel is what the store with etcd's data model says in place of ErrNoOperation.
const errUnknownAtLevel Refusal = tagError<<8 | 15

var refusals = map[Refusal]string{
	ErrNoOperation:      "the store does not know the operation",
	ErrEmptyKey:         "the key is empty",
	ErrKeyTooLong:       "the key is too long",
	ErrValueTooLong:     "the value is too long",
	ErrAnswerTooLong:    "the answer does not fit beside the others",
	ErrCompacted:        "the revision of the first page has been compacted meanwhile",
	ErrNoSpace:          "the store has reached its quota",
	ErrPermissionDenied: "this client lacks the right",
}

func (r Refusal) Error() string {
	if text, known := refusals[r]; known {
		return text
	}
	return fmt.Sprintf("the store refuses with the answer %04x", uint16(r))
}

func decodeRefusal(result []byte) error {
	if len(result) >= 2 && (result[0] == tagInvalid || result[0] == tagError) {
		return Refusal(result[0])<<8 | Refusal(result[1])
	}
	return nil
}
