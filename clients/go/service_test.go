package client

import (
	"bytes"
	"encoding/hex"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"
)

const (
	markDigits    = "ffffffffffffffffffff 6c696231"
	auctionDigits = "09 61756374696f6e2f31"
)

func bytesOf(digits string) []byte {
	return must(hex.DecodeString(strings.ReplaceAll(digits, " ", "")))
}

// verdictOf puts all that a caller can learn from a result into words.
func verdictOf(answer []byte, err error) string {
	var failure *Failure
	var outer *Error
	switch {
	case err == nil:
		return "answer " + hex.EncodeToString(answer)
	case answer != nil || !errors.As(err, &outer):
		return "an error of the wrong shape"
	case errors.Is(err, Failed) && errors.As(err, &failure):
		return "failure " + hex.EncodeToString(append([]byte{failure.Variant}, failure.Fields...))
	}
	return outer.Outcome.Error()
}

func TestTheEnvelopeOfTheManual(t *testing.T) {
	want := regexp.MustCompile(`(?m)^(ff ){10}.*`).FindString(textOf("../../docs/reference/wire.md"))
	expect(t, "envelope", ReadEnvelope("registry/1", []byte("\x02\x04shop")), bytesOf(want))
}

func TestLengthsInAnEnvelopeAreVarintsThatCountBytes(t *testing.T) {
	for length, varint := range map[int]string{0: "00", 127: "7f", 128: "8001", 16383: "ff7f", 16384: "808001"} {
		content := strings.Repeat("é", length/2) + strings.Repeat("x", length%2)
		field := varint + hex.EncodeToString([]byte(content))
		if !bytes.Equal(CallEnvelope(content, []byte(content)), bytesOf(markDigits+"00"+field+field)) {
			t.Errorf("the envelope for %d bytes is wrong", length)
		}
	}
}

// The results are those that real replicas of a service auction/1 on the library gave for these envelopes. The fake
// replicas give them only for the same bytes.
func TestRecordedExchangesWithAService(t *testing.T) {
	const call, read, open = "00" + auctionDigits, "01" + auctionDigits, "03 02676f 00 00 00 d804"
	papers := "06 01 7d" + strings.Repeat("70", 125)
	for _, test := range []struct{ name, service, head, operation, result, want string }{
		{"a call", "auction/1", call + "09", open, "00 000301", "answer 000301"},
		{"a call of 128 bytes", "auction/1", call + "8001", papers, "00 0000", "answer 0000"},
		{"a read", "auction/1", read + "01", "0b", "00 000700", "answer 000700"},
		{"the service's own refusal", "auction/1", read + "02", "0963", "00 010263", "answer 010263"},
		{"a read that writes", "auction/1", read + "09", open, "01 06", "failure 06"},
		{"another version", "auction/2", "00 09 61756374696f6e2f32 09", open, "01 01", "failure 01"},
		{"an empty operation", "auction/1", call + "00", "", "01 01", "failure 01"},
		{"a part of an operation", "auction/1", call + "04", "03 02676f", "01 01", "failure 01"},
	} {
		t.Run(test.name, func(t *testing.T) {
			var sent encoder
			sent.bytes(bytesOf(markDigits + test.head + test.operation))
			replay := func(f fake, m message) {
				result := ""
				if bytes.Contains(m.body, sent) {
					result = string(bytesOf(test.result))
				}
				answering(9, result)(f, m)
			}
			service := fakeCluster(t, 0x20, replay, replay, replay, replay).Service(test.service)
			carry := service.Call
			if strings.HasPrefix(test.head, read) {
				carry = service.Read
			}
			expect(t, "verdict", verdictOf(carry(within(t, 10*time.Second), bytesOf(test.operation))), test.want)
		})
	}
}

func TestUnusualAndMalformedResultsOfAService(t *testing.T) {
	for result, want := range map[string]string{
		"00":         "answer ",
		"01 00":      "failure 00",
		"01 03 d804": "failure 03d804",
		"01 7f 01":   "failure 7f01",
		"":           ResultLost.Error(),
		"01":         ResultLost.Error(),
		"02 00":      ResultLost.Error(),
		markDigits:   ResultLost.Error(),
	} {
		expect(t, "the result "+result, verdictOf(ServiceAnswer(bytesOf(result))), want)
	}
}

func TestErrorsOfAServiceSayBrieflyWhatHappened(t *testing.T) {
	for result, want := range map[string]string{
		"01 01":                    "runs another service",
		"01 05":                    "lacks the right",
		"01 06":                    "but it writes",
		"01 03 d804":               "variant 3 of its failures, with the fields [d8 04]",
		strings.Repeat("ab", 1000): "library: " + strings.Repeat("ab", 32),
	} {
		if _, err := ServiceAnswer(bytesOf(result)); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAServicePassesOnTheOutcomeOfItsClient(t *testing.T) {
	c := fakeCluster(t, 0x20, silent, silent, silent, silent)
	c.Close()
	for _, carry := range []carrier{c.Service("auction/1").Call, c.Service("auction/1").Read} {
		expect(t, "verdict", verdictOf(carry(t.Context(), nil)), NotExecuted)
	}
}
