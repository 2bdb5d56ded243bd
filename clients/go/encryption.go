package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	// An owner's command waits for longer than this after it has declared a prefix. So no call that begins after the
	// command's end sends a plain value.
	maxRulesAge = 3 * time.Second
	// Every encrypted value begins with this, in any version.
	ciphertextMarker = "\x00synod"

	tagEncryption   = 43
	requestRules    = 0
	answerUnchanged = 0
	answerRules     = 1
	ruleEnded       = 2 // The last of the states of a rule.
	maxRules        = 2048
	maxAccepted     = 16
)

// An EncryptedError is the cause if an operation would have sent a plain value below an encrypted prefix, or returned
// ciphertext as a value. The outcome is Failed.
type EncryptedError struct {
	Key, Prefix []byte
}

func (e *EncryptedError) Error() string {
	return fmt.Sprintf("the key %q lies below the encrypted prefix %q, and the client in Go has no secrets; "+
		"use a gateway that the prefix's owner has admitted", e.Key, e.Prefix)
}

// encryptionRules are the encrypted prefixes that a store has listed. They never change once they are shared.
type encryptionRules struct {
	askedAt time.Time // When the question began. The answer has every declaration that was acknowledged by then.
	version *uint64   // It is nil if the store has no rules to list, or was not asked yet.
	list    []encryptionRule
}

type encryptionRule struct {
	prefix   []byte
	hasEnded bool
}

// checkOutgoing fails unless these values of a key may be sent in the clear.
func (s Store) checkOutgoing(ctx context.Context, key []byte, values ...[]byte) error {
	if !slices.ContainsFunc(values, func(value []byte) bool { return len(value) > 0 }) {
		return nil
	}
	rules, err := s.rulesSince(ctx, time.Now().Add(-maxRulesAge))
	if err != nil {
		return err
	}
	return rules.refusal(key, func(rule encryptionRule) bool { return !rule.hasEnded })
}

// checkIncoming fails if one of the entries that the store has just answered has an encrypted value.
func (s Store) checkIncoming(ctx context.Context, entries []Entry) error {
	// The prefix may have been declared a moment ago, so only rules from after the answer can clear a value.
	answeredAt := time.Now()
	var rules *encryptionRules
	for _, entry := range entries {
		if !bytes.HasPrefix(entry.Value, []byte(ciphertextMarker)) {
			continue
		}
		if rules == nil {
			var err error
			if rules, err = s.rulesSince(ctx, answeredAt); err != nil {
				return err
			}
		}
		// The end of a rule decrypts nothing.
		if err := rules.refusal(entry.Key, func(encryptionRule) bool { return true }); err != nil {
			return err
		}
	}
	return nil
}

// refusal names the longest prefix of a key whose rule counts. It returns nil if there is none.
func (r *encryptionRules) refusal(key []byte, counts func(encryptionRule) bool) error {
	// The list is sorted, so the longest prefix of a key is the last one.
	for _, rule := range slices.Backward(r.list) {
		if bytes.HasPrefix(key, rule.prefix) && counts(rule) {
			return &Error{Failed, &EncryptedError{Key: bytes.Clone(key), Prefix: bytes.Clone(rule.prefix)}}
		}
	}
	return nil
}

// rulesSince returns rules that were asked for after this moment. Concurrent callers share one question.
func (s Store) rulesSince(ctx context.Context, moment time.Time) (*encryptionRules, error) {
	c := s.client
	if known := c.rules.Load(); known.askedAt.After(moment) {
		return known, nil
	}
	if err := c.acquire(ctx, c.rulesTurn); err != nil {
		return nil, &Error{NotExecuted, err}
	}
	defer func() { <-c.rulesTurn }()
	known := c.rules.Load()
	if known.askedAt.After(moment) {
		return known, nil
	}
	askedAt := time.Now()
	result, err := c.Read(ctx, known.question())
	if err != nil {
		// Whatever has become of the question, the caller's operation has changed nothing.
		var failure *Error
		if errors.As(err, &failure) {
			err = failure.Cause
		}
		if _, isBehind := errors.AsType[*FallenBehindError](err); isBehind {
			return nil, &Error{Failed, err}
		}
		return nil, &Error{NotExecuted, err}
	}
	newer, err := known.after(result)
	if err != nil {
		return nil, &Error{Failed, err}
	}
	newer.askedAt = askedAt
	c.rules.Store(&newer)
	return &newer, nil
}

// question asks for the rules, unless they are still these.
func (r *encryptionRules) question() []byte {
	e := encoder{tagEncryption, requestRules}
	if e.flag(r.version != nil) {
		e.u64(*r.version)
	}
	return e
}

// after returns the rules that follow from the result of the question.
func (r *encryptionRules) after(result []byte) (encryptionRules, error) {
	switch refusal := decodeRefusal(result); refusal {
	case nil:
	case ErrNoOperation, errUnknownAtLevel:
		// A plain store has no rules, and neither has a store below level 4.
		return *r, nil
	default:
		return encryptionRules{}, refusal
	}
	d := decoder{rest: result}
	tag := d.u8()
	d.u64() // The store's revision.
	newer := *r
	switch variant := d.u8(); {
	case variant == answerRules:
		version := d.u64()
		newer.version = &version
		newer.list = decodeList(&d, maxRules, func() encryptionRule { return decodeEncryptionRule(&d) })
	case variant != answerUnchanged || r.version == nil:
		d.fail()
	}
	if tag != tagEncryption || d.finish() != nil {
		return encryptionRules{}, fmt.Errorf("these are no rules of the store: %.32x", result)
	}
	return newer, nil
}

func decodeEncryptionRule(d *decoder) encryptionRule {
	prefix := d.bytes(maxResult)
	state := d.u8()
	if state > ruleEnded {
		d.fail()
	}
	decodeList(d, maxAccepted, d.u64) // The generations that the store accepts.
	d.digest()                        // The declaration.
	d.key()                           // The owner.
	d.key()                           // The owner's transport key.
	d.key()                           // The recovery key.
	d.digest()                        // The founding of the succession.
	d.key()                           // The client that has declared the prefix first.
	d.u64()                           // The revision at that time.
	return encryptionRule{prefix, state == ruleEnded}
}
