package client

import (
	"bytes"
	"crypto/ed25519"
	"encoding/hex"
	"encoding/json"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
)

const proofs = "../../checks/vectors/"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func seededKey(seed byte) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(bytes.Repeat([]byte{seed}, ed25519.SeedSize))
}

func frameOf(c *chain, m message) []byte { return append(c.header(m), m.body...) }

// pageVectors returns the descriptor and the vectors at the end of wire.md.
func pageVectors() (string, map[string][]byte) {
	_, section, _ := strings.Cut(string(must(os.ReadFile("../../docs/reference/wire.md"))), "## Test vectors")
	block := func(language string) string {
		return regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(section)[1]
	}
	vectors := map[string][]byte{}
	pattern := regexp.MustCompile(`(?m)^(.+), \d+ bytes\n((?:  .+\n)+)`)
	for _, match := range pattern.FindAllStringSubmatch(block("vectors"), -1) {
		vectors[match[1]] = must(hex.DecodeString(strings.Join(strings.Fields(match[2]), "")))
	}
	return block("toml"), vectors
}

func TestVectors(t *testing.T) {
	text, vectors := pageVectors()
	trusted := must(parseChain(text))
	put := keyOperation(tagPut, []byte("hello"))
	put.text("world")
	request, requestDigest := signRequest(trusted.cluster, seededKey(2), requestName{7, 1}, [][]byte{put})
	nothing := digestOf("synod")
	m, _, err := trusted.readFrame(bytes.NewReader(vectors["reply frame"]))
	r := must(decodeReply(must(m, err).body))
	for name, computed := range map[string][]byte{
		"digest of nothing for the purpose synod": nothing[:],

		"descriptor":         trusted.encode(),
		"cluster":            trusted.cluster[:],
		"put operation":      put,
		"request digest":     requestDigest[:],
		"request frame":      frameOf(trusted, request),
		"put answer":         r.resolution.results[0],
		"status query frame": trusted.header(message{kind: 4}),
	} {
		if !bytes.Equal(computed, vectors[name]) {
			t.Errorf("%s: got %x, want %x", name, computed, vectors[name])
		}
	}
	want := answer{publicHalf(seededKey(2)), requestName{7, 1}, 5, digestOf("synod result v1", vectors["resolution"])}
	if r.answer != want || r.resolution.request != requestDigest || !r.isFrom(trusted, 2) || r.isFrom(trusted, 1) {
		t.Errorf("the reply is %+v", r)
	}
	if a := must(decodeStoreAnswer(tagPut, vectors["put answer"])); a.revision != 2 {
		t.Errorf("the revision is %d", a.revision)
	}
}

// Each proof has a cluster's name and links, which must get the same verdict here as from synod.
func TestDescriptorsAndLinksOfTheProofs(t *testing.T) {
	var cases []struct {
		Descriptor, Proof string
		Report            struct {
			Cause string
			Epoch uint64
		}
	}
	if err := json.Unmarshal(must(os.ReadFile(proofs+"expected.json")), &cases); err != nil {
		t.Fatal(err)
	}
	for _, test := range cases {
		if test.Report.Cause != "" && test.Report.Cause != "link" {
			continue
		}
		t.Run(test.Proof, func(t *testing.T) {
			text := string(must(os.ReadFile(proofs + test.Descriptor)))
			whole := must(parseChain(text))
			d := decoder{rest: must(os.ReadFile(proofs + test.Proof))[14:]}
			if name := d.digest(); name != whole.cluster {
				t.Fatalf("the cluster's name is %x, want %x", whole.cluster, name)
			}
			if successors := strings.Count(text, "[[successor]]"); whole.Epoch != uint64(successors) {
				t.Fatalf("the file's epoch is %d, want %d", whole.Epoch, successors)
			}
			first, _, _ := strings.Cut(text, "[[successor]]")
			current, err := parseChain(first)
			for _, l := range decodeList(&d, maxEntries, d.link) {
				if err == nil {
					current, err = current.follow(l)
				}
				if err == nil && len(current.links[l.Epoch-1].Possessions) < len(l.Possessions) {
					err = errors.New("a needless possession is bad, which only a proof forbids")
				}
			}
			if d.failed || (err != nil) != (test.Report.Cause == "link") {
				t.Fatalf("malformed: %v, error: %v, want the cause %q", d.failed, err, test.Report.Cause)
			}
			if err == nil && current.Epoch != test.Report.Epoch {
				t.Fatalf("the epoch is %d, want %d", current.Epoch, test.Report.Epoch)
			}
		})
	}
}

func TestChangedDescriptorsAreRefused(t *testing.T) {
	for _, test := range []struct{ file, old, new, want string }{
		{"kv.toml", "window = 256", "window = 512", "not every operator"},
		{"kv.toml", "faults = 1", "faults = 2", "do not fit"},
		{"kv.toml", "faults = 1", "faults = 1\ncolor = 1", "unknown"},
		{"kv.toml", "faults = 1", "faults = 1\nprotocol = \"raft\"", "unknown"},
		{"kv.toml", `key = "8a`, `key = "`, "hexadecimal"},
		{"format-6.toml", "format = 6", "format = 7", "formats 1 to 6"},
		{"format-6.toml", "edition = 2027", "edition = 2030", "only the editions 2027 and 2028"},
		{"format-6.toml", "edition = 2027", "", "not every operator"},
		{"format-5.toml", "logins = true", "logins = false", "not every operator"},
		{"format-4.toml", "[255]", "[256]", "a prefix"},
		{"kv-epoch-2.toml", "last_seq = 1000", "last_seq = 1001", "approvals"},
		{"kv-epoch-2.toml", "\nseq = 10", "\nseq = 11", "a vote"},
	} {
		_, err := parseChain(strings.Replace(string(must(os.ReadFile(proofs+test.file))), test.old, test.new, 1))
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s with %q: got %v, want %q", test.file, test.new, err, test.want)
		}
	}
}

func FuzzWhatAReplicaSends(f *testing.F) {
	text, vectors := pageVectors()
	trusted := must(parseChain(text))
	for _, vector := range vectors {
		f.Add(vector)
	}
	f.Add(vectors["reply frame"][4+headerLength:])
	f.Add(readingOf(queryName{1, true, 2}, 3, []byte("result")).body)
	for _, result := range []string{"\x06\x04\x70\x11\x01\x00", "\x1e\x0e", "\x01\x07", "\x00\x01"} {
		f.Add([]byte(result))
	}
	var chains []*chain
	for descriptor, proof := range map[string]string{"kv": "epoch-1", "format-4": "format-4", "format-6": "format-6"} {
		chains = append(chains, must(parseChain(string(must(os.ReadFile(proofs+descriptor+".toml"))))))
		f.Add(reportOf(must(os.ReadFile(proofs + proof + ".proof"))[50:]))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		trusted.readFrame(bytes.NewReader(input))
		if r, err := decodeReply(input); err == nil {
			r.isFrom(trusted, 2)
		}
		decodeResolution(input)
		decodeReading(input)
		for tag := range uint8(tagSwap + 1) {
			decodeStoreAnswer(tag, input)
		}
		ServiceAnswer(input)
		if l, _ := decodeReport(input); l != nil {
			if !bytes.Contains(input, l.encode()) {
				t.Error("a draft has two encodings")
			}
			l.validate()
			for _, c := range chains {
				c.follow(l)
			}
		}
	})
}
