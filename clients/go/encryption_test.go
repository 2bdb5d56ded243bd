package client

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func expectEncrypted(t *testing.T, what string, err error, prefix string) {
	t.Helper()
	var encrypted *EncryptedError
	if !errors.Is(err, Failed) || !errors.As(err, &encrypted) || string(encrypted.Prefix) != prefix {
		t.Fatalf("%s: got %v, want a refusal that names %q", what, err, prefix)
	}
}

// expectNoCiphertext tries each operation that returns the value of a key.
func expectNoCiphertext(t *testing.T, store Store, key []byte, prefix string) {
	t.Helper()
	ctx := within(t, 30*time.Second)
	entry, _, err := store.Get(ctx, key)
	expectEncrypted(t, "get", err, prefix)
	page, err := store.Range(ctx, nil, nil, 0)
	expectEncrypted(t, "range", err, prefix)
	swap, err := store.CompareAndSwap(ctx, key, ExpectAbsent(), nil)
	expectEncrypted(t, "swap", err, prefix)
	expect(t, "the results", []any{entry, page.Entries, swap.Current}, []any{nil, []Entry{}, nil})
}

// hasStored tells whether a file of the first replica has this text.
func (c *cluster) hasStored(text string) (found bool) {
	check(c.t, filepath.WalkDir(filepath.Join(c.folder, "replica-0"), func(path string, _ fs.DirEntry, _ error) error {
		// Folders cannot be read like this, and the replica may have removed a file meanwhile.
		content, _ := os.ReadFile(path)
		found = found || bytes.Contains(content, []byte(text))
		return nil
	}))
	return found
}

func TestAnEncryptedPrefix(t *testing.T) {
	c := newCluster(t, 4, 3, "--clients 2")
	opened := c.open("client-2")
	store, ctx := opened.Store(), within(t, 2*time.Minute)
	key, early, planted := []byte("s/inner/key"), []byte("s/early"), []byte("planted")
	must(store.Put(ctx, early, []byte("seen-by-all")))
	c.run("keyring add s/ s/inner/ --without-shares --dir client")
	c.run("kv --dir client put s/inner/key hidden")

	_, err := store.Put(ctx, early, planted)
	expectEncrypted(t, "put", err, "s/")
	_, err = store.CompareAndSwap(ctx, key, ExpectAbsent(), planted)
	expectEncrypted(t, "a new value", err, "s/inner/")
	_, err = store.CompareAndSwap(ctx, key, ExpectValue(planted), nil)
	expectEncrypted(t, "an expected value", err, "s/inner/")
	expectNoCiphertext(t, store, key, "s/inner/")
	expect(t, "the replica's files", []bool{c.hasStored("seen-by-all"), c.hasStored("planted")}, []bool{true, false})

	// Rules that are young enough for a put may still lack the prefix of a value that was just read.
	opened.rules.Store(&encryptionRules{askedAt: time.Now()})
	expectNoCiphertext(t, store, key, "s/inner/")

	entry, _, err := store.Get(ctx, early)
	expect(t, "an earlier value", string(must(entry, err).Value), "seen-by-all")
	must(store.Put(ctx, early, nil))
	must(store.Put(ctx, []byte("s"), []byte(ciphertextMarker)))
	entry, _, err = store.Get(ctx, []byte("s"))
	expect(t, "the marker outside the prefixes", string(must(entry, err).Value), ciphertextMarker)

	remove := func(prefix string) {
		c.run("keyring remove %s --dir alice", prefix)
		c.run("keyring remove %s --dir bob", prefix)
		expectNoCiphertext(t, store, key, "s/inner/") // This also renews the rules.
	}
	remove("s/inner/")
	_, err = store.Put(ctx, key, planted)
	expectEncrypted(t, "a put below the outer prefix", err, "s/")
	remove("s/")
	must(store.Put(ctx, key, planted))
}

// rulesResult lists one prefix in this state, as version 7 of the rules.
func rulesResult(prefix string, state uint8) []byte {
	e := encoder{tagEncryption}
	e.u64(1)
	e.u8(answerRules)
	e.u64(7)
	e.u32(1)
	e.text(prefix)
	e.u8(state)
	e.u32(0)
	e.fixed(make([]byte, 6*32+8))
	return e
}

func TestPutsShareOneQuestionUntilItIsOld(t *testing.T) {
	const restored = 1
	var questions, repeats atomic.Int32
	repeat := []byte{tagEncryption, requestRules, 1, 7, 0, 0, 0, 0, 0, 0, 0}
	listing := func(f fake, m message) {
		result, counter := rulesResult("s/", restored), &questions
		if bytes.HasSuffix(m.body, repeat) {
			result, counter = append(result[:9], answerUnchanged), &repeats
		}
		if m.kind == kindQuery && f.number == 0 && !queryNameOf(m).pinned {
			counter.Add(1)
		}
		answering(9, string(result))(f, m)
	}
	// The silent replica makes each answer wait for the replica that counts.
	c := fakeCluster(t, 0x20, listing, listing, listing, silent)
	ctx := within(t, 20*time.Second)
	putMany := func() {
		failures := make([]error, 50)
		var callers sync.WaitGroup
		for caller := range failures {
			callers.Add(1)
			go func() {
				defer callers.Done()
				_, failures[caller] = c.Store().Put(ctx, []byte("s/key"), []byte("value"))
			}()
		}
		callers.Wait()
		for _, err := range failures {
			expectEncrypted(t, "put", err, "s/")
		}
	}
	putMany()
	expect(t, "questions", []int32{questions.Load(), repeats.Load()}, []int32{1, 0})
	aged := *c.rules.Load()
	aged.askedAt = time.Now().Add(-maxRulesAge)
	c.rules.Store(&aged)
	putMany()
	expect(t, "questions", []int32{questions.Load(), repeats.Load()}, []int32{1, 1})
}

func TestNoValueIsSentWithoutTheRules(t *testing.T) {
	for name, test := range map[string]struct {
		behave behaviour
		want   Outcome
	}{
		"no answer to the ordered question": {resolving(refused(tooFarAhead, 0)), NotExecuted},
		"a refusal":                         {answering(9, "\x1e\x0e"), Failed},
		"an unknown state":                  {answering(9, string(rulesResult("other/", ruleEnded+1))), Failed},
		"unchanged without a version":       {answering(9, "\x2b12345678\x00"), Failed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var wasSent atomic.Bool
			behave := func(f fake, m message) {
				if bytes.Contains(m.body, []byte("planted")) {
					wasSent.Store(true)
				}
				test.behave(f, m)
			}
			c := fakeCluster(t, 0x20, behave, behave, behave, behave)
			_, err := c.Store().Put(within(t, 3*time.Second), []byte("key"), []byte("planted"))
			if !errors.Is(err, test.want) || errors.Is(err, Unknown) || wasSent.Load() {
				t.Fatalf("got %v, want %v; the value was sent: %v", err, test.want, wasSent.Load())
			}
		})
	}
}

func TestAStoreThatDoesNotKnowTheQuestionHasNoRules(t *testing.T) {
	for _, result := range []string{"\x06\x00", "\x1e\x0f"} {
		rules, err := (&encryptionRules{}).after([]byte(result))
		expect(t, "rules", []any{len(rules.list), err}, []any{0, nil})
	}
}
