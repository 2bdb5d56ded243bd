package client

import (
	"bytes"
	"crypto/sha512"
	"encoding/hex"
	"fmt"
	"slices"

	"filippo.io/edwards25519"
	"lukechampine.com/blake3"
)

type (
	digest    [32]byte
	publicKey [32]byte
	signature [64]byte
)

func (d *digest) UnmarshalText(text []byte) error    { return parseHexadecimal(d[:], text) }
func (k *publicKey) UnmarshalText(text []byte) error { return parseHexadecimal(k[:], text) }
func (s *signature) UnmarshalText(text []byte) error { return parseHexadecimal(s[:], text) }

// parseHexadecimal fills the target. Its error does not quote the text, which may be a secret.
func parseHexadecimal(target, text []byte) error {
	if len(text) == 2*len(target) {
		if _, err := hex.Decode(target, text); err == nil {
			return nil
		}
	}
	return fmt.Errorf("expected %d hexadecimal digits", 2*len(target))
}

func digestOf(purpose string, parts ...[]byte) digest {
	var e encoder
	e.u64(uint64(len(purpose)))
	e.fixed([]byte(purpose))
	for _, part := range parts {
		e.fixed(part)
	}
	return blake3.Sum256(e)
}

// The kinds of statements.
const (
	statementRequest = 1
	statementAnswers = 3
	statementClosing = 4
)

func statement(cluster digest, epoch uint64, kind uint8, encoding []byte) digest {
	var e encoder
	e.fixed(cluster[:])
	e.u64(epoch)
	e.u8(0)
	e.u8(kind)
	return digestOf("synod statement v1", e, encoding)
}

func hasSmallOrder(point *edwards25519.Point) bool {
	return new(edwards25519.Point).MultByCofactor(point).Equal(edwards25519.NewIdentityPoint()) == 1
}

// point returns nil unless the key is the canonical encoding of a point that does not have small order.
func (k publicKey) point() *edwards25519.Point {
	point, err := new(edwards25519.Point).SetBytes(k[:])
	if err != nil || !bytes.Equal(point.Bytes(), k[:]) || hasSmallOrder(point) {
		return nil
	}
	return point
}

// hasSigned verifies by the rules of ZIP-215. The standard library is stricter, so with it one faulty replica could
// put a vote into a link that the replicas accept and this client refuses.
func (k publicKey) hasSigned(message digest, signed signature) bool {
	key := k.point()
	commitment, commitmentErr := new(edwards25519.Point).SetBytes(signed[:32])
	scalar, scalarErr := new(edwards25519.Scalar).SetCanonicalBytes(signed[32:])
	hash := sha512.Sum512(slices.Concat(signed[:32], k[:], message[:]))
	challenge, challengeErr := new(edwards25519.Scalar).SetUniformBytes(hash[:])
	if key == nil || commitmentErr != nil || scalarErr != nil || challengeErr != nil {
		return false
	}
	difference := new(edwards25519.Point).VarTimeDoubleScalarBaseMult(challenge, key.Negate(key), scalar)
	return hasSmallOrder(difference.Subtract(difference, commitment))
}
