package client

import (
	"encoding/binary"
	"errors"
)

var errMalformed = errors.New("the bytes do not keep the encoding or its limits")

// An encoder appends values in the canonical encoding.
type encoder []byte

func (e *encoder) u8(value uint8)     { *e = append(*e, value) }
func (e *encoder) u16(value uint16)   { *e = binary.LittleEndian.AppendUint16(*e, value) }
func (e *encoder) u32(value uint32)   { *e = binary.LittleEndian.AppendUint32(*e, value) }
func (e *encoder) u64(value uint64)   { *e = binary.LittleEndian.AppendUint64(*e, value) }
func (e *encoder) fixed(value []byte) { *e = append(*e, value...) }
func (e *encoder) text(value string)  { e.bytes([]byte(value)) }

func (e *encoder) bytes(value []byte) {
	e.u32(uint32(len(value)))
	e.fixed(value)
}

// flag appends a bool and returns it, so that the content of an option can follow in an if statement.
func (e *encoder) flag(value bool) bool {
	if value {
		e.u8(1)
	} else {
		e.u8(0)
	}
	return value
}

func encodeList[T any](e *encoder, items []T, encode func(T)) {
	e.u32(uint32(len(items)))
	for _, item := range items {
		encode(item)
	}
}

// A decoder reads values in the canonical encoding. After its first failure it returns only zeros, so its user checks
// once, with finish. The slices that it returns share the memory of the input.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) fail() { d.rest, d.failed = nil, true }

// fixed takes a number of bytes that the format gives. A number from the input must go through bytes instead.
func (d *decoder) fixed(length int) []byte {
	if length > len(d.rest) {
		d.fail()
		return make([]byte, length)
	}
	value := d.rest[:length:length]
	d.rest = d.rest[length:]
	return value
}

func (d *decoder) u8() uint8            { return d.fixed(1)[0] }
func (d *decoder) u16() uint16          { return binary.LittleEndian.Uint16(d.fixed(2)) }
func (d *decoder) u32() uint32          { return binary.LittleEndian.Uint32(d.fixed(4)) }
func (d *decoder) u64() uint64          { return binary.LittleEndian.Uint64(d.fixed(8)) }
func (d *decoder) digest() digest       { return digest(d.fixed(32)) }
func (d *decoder) key() publicKey       { return publicKey(d.fixed(32)) }
func (d *decoder) signature() signature { return signature(d.fixed(64)) }

func (d *decoder) flag() bool {
	value := d.u8()
	if value > 1 {
		d.fail()
	}
	return value == 1
}

// length reads a length or a count. No item is empty, so neither can exceed the rest of the input.
func (d *decoder) length(limit int) int {
	length := d.u32()
	if uint64(length) > uint64(min(limit, len(d.rest))) {
		d.fail()
		return 0
	}
	return int(length)
}

func (d *decoder) bytes(limit int) []byte { return d.fixed(d.length(limit)) }
func (d *decoder) text(limit int) string  { return string(d.bytes(limit)) }

func (d *decoder) finish() error {
	if d.failed || len(d.rest) > 0 {
		return errMalformed
	}
	return nil
}

func decodeList[T any](d *decoder, limit int, decode func() T) []T {
	var items []T
	for count := d.length(limit); count > 0 && !d.failed; count-- {
		items = append(items, decode())
	}
	return items
}
