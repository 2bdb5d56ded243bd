package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// promises has the cases on which the clients in all languages are tested.
type promises struct {
	Losses []struct {
		Name  string
		Steps []lossStep
	}
	NewestFiles []struct {
		Text            string
		Batch, Revision uint64
		IsBehind        bool `json:"is_behind"`
	} `json:"newest_files"`
	KeyModes []struct {
		Modes    []string
		FromUser bool `json:"is_taken_from_a_user"`
		FromRoot bool `json:"is_taken_from_root"`
	} `json:"key_modes"`
}

type lossStep struct {
	Do, Verdict string
	Batch       uint64
	SentFirst   bool `json:"sent_first"`
}

func readPromises(t *testing.T) promises {
	var all promises
	check(t, json.Unmarshal(must(os.ReadFile("../../checks/promises/cases.json")), &all))
	expect(t, "there are cases", min(len(all.Losses), len(all.NewestFiles), len(all.KeyModes)) > 0, true)
	return all
}

// operation tells the fakes from which batch to answer, and whether to hold the answer back.
func (s lossStep) operation() []byte { return fmt.Appendf(nil, "step<%d %t>", s.Batch, s.SentFirst) }

// obeying answers as the operation says. An answer that is held back is announced, and sent after the release.
func obeying(announce func(), release <-chan struct{}) behaviour {
	return func(f fake, m message) {
		var batch uint64
		var isHeld bool
		_, err := fmt.Sscanf(string(m.body[max(bytes.LastIndex(m.body, []byte("step<")), 0):]), "step<%d %t>",
			&batch, &isHeld)
		switch {
		case err != nil:
			resolving(nil)(f, m)
		case m.kind == kindQuery:
			f.send(readingOf(queryNameOf(m), batch, []byte("done")))
		case isHeld:
			announce()
			go func() { <-release; f.resolveIn(batch, m, f.number, executed("done")) }()
		default:
			f.resolveIn(batch, m, f.number, executed("done"))
		}
	}
}

func lossVerdict(_ []byte, err error) string {
	_, isTyped := errors.AsType[*Error](err)
	if _, isBehind := errors.AsType[*FallenBehindError](err); isBehind && isTyped {
		return "behind"
	}
	if err != nil {
		return err.Error()
	}
	return "accepted"
}

func TestEachLossIsNoticedAndNothingElse(t *testing.T) {
	for _, test := range readPromises(t).Losses {
		t.Run(test.Name, func(t *testing.T) {
			text, _ := pageVectors()
			path, ctx := descriptorWith(t, text), within(t, 30*time.Second)
			arrived, release, overtaken := make(chan struct{}), make(chan struct{}), make(chan string, 1)
			obey := obeying(sync.OnceFunc(func() { close(arrived) }), release)
			c := fakeClusterOf(t, path, 0x20, obey, obey, obey, obey)
			for _, step := range test.Steps {
				if step.SentFirst {
					go func() { overtaken <- lossVerdict(c.Call(ctx, step.operation())) }()
					<-arrived
				}
			}
			for _, step := range test.Steps {
				switch {
				case step.SentFirst:
					close(release)
					expect(t, fmt.Sprint(step), <-overtaken, step.Verdict)
				case step.Do == "order":
					expect(t, fmt.Sprint(step), lossVerdict(c.Call(ctx, step.operation())), step.Verdict)
				case step.Do == "read":
					expect(t, fmt.Sprint(step), lossVerdict(c.Read(ctx, step.operation())), step.Verdict)
				default:
					c.Close()
					if step.Do == "restart without the file" {
						check(t, os.Remove(c.history.path))
					}
					c = fakeClusterOf(t, path, 0x20, obey, obey, obey, obey)
				}
			}
		})
	}
}

func TestEachFileHasItsMarkAndKeepsItsRevision(t *testing.T) {
	path, cluster := filepath.Join(t.TempDir(), "newest"), digest{0xab, 0x12}
	for _, test := range readPromises(t).NewestFiles {
		check(t, os.WriteFile(path, []byte(strings.ReplaceAll(test.Text, "CLUSTER", "ab120000")), 0o644))
		h := openHistory(path, cluster)
		expect(t, test.Text, h.mark, mark{test.Batch, test.Revision, test.IsBehind})
		if h.executed(h.mark, 70) == nil {
			h.save()
			expect(t, test.Text, h.load(), mark{70, test.Revision, false})
		}
	}
}

func TestAKeyIsTakenOnlyIfOthersCannotReachIt(t *testing.T) {
	text, _ := pageVectors()
	folder := filepath.Dir(descriptorWith(t, text))
	path := filepath.Join(folder, "client.key")
	check(t, os.WriteFile(path, []byte(strings.Repeat("02", 32)), 0o600))
	for _, test := range readPromises(t).KeyModes {
		for _, digits := range test.Modes {
			mode := fs.FileMode(must(strconv.ParseUint(digits, 8, 32)))
			expect(t, digits, []bool{!exposes(mode, 1000), !exposes(mode, 0)}, []bool{test.FromUser, test.FromRoot})
			check(t, os.Chmod(path, mode))
			// The folder has no transport key, so a client key that is taken leads to that error.
			want := ErrExposed
			if test.FromUser || test.FromRoot && os.Geteuid() == 0 {
				want = fs.ErrNotExist
			}
			_, err := Open(folder)
			if _, isTyped := errors.AsType[*FileError](err); !isTyped || !errors.Is(err, want) {
				t.Errorf("mode %s: got %v, want %v", digits, err, want)
			}
		}
	}
}

func TestAllReadsEtcdsDataModelAtOneRevision(t *testing.T) {
	store := newCluster(t, 1, -1, "--faults 0").open("client").Store()
	ctx, large := within(t, 2*time.Minute), bytes.Repeat([]byte("x"), 900_000)
	for name := range strings.SplitSeq("abcdefg", "") {
		must(store.Put(ctx, []byte(name), large))
	}
	keys := ""
	for entry, err := range store.All(ctx, nil, nil) {
		expect(t, "the value is the first one", bytes.Equal(must(entry, err).Value, large), true)
		keys += string(entry.Key)
		must(store.Put(ctx, []byte("g"), []byte("new")))
	}
	expect(t, "all keys", keys, "abcdefg")
}

func TestAllEndsIfTheKeyValueStoreChangesBetweenPages(t *testing.T) {
	changing := func(f fake, m message) {
		if m.kind != kindQuery {
			return
		}
		page := encoder{tagRange}
		page.u32(1)
		page.text("key")
		page.fixed(make([]byte, 4+3*8)) // The value is empty, and its three numbers are 0.
		page.flag(true)
		page.u64(queryNameOf(m).number) // Each question finds another revision.
		f.send(readingOf(queryNameOf(m), 9, page))
	}
	store := fakeCluster(t, 0x20, changing, changing, changing, changing).Store()
	var isChanged []bool
	for _, err := range store.All(within(t, 30*time.Second), nil, nil) {
		if isChanged = append(isChanged, errors.Is(err, ErrChanged)); len(isChanged) > 2 {
			break
		}
	}
	expect(t, "one entry, and then the error", isChanged, []bool{false, true})
}

func TestSynodAndThisClientShareWhatWasProved(t *testing.T) {
	c := newCluster(t, 1, -1, "--faults 0")
	c.run("kv --dir client put color blue --timeout 1m")
	opened := c.open("client")
	before := must(opened.history.begin())
	expect(t, "the batch of synod is known", before.batch > 0, true)
	must(opened.Store().Put(within(t, time.Minute), []byte("color"), []byte("red")))
	opened.Close()
	expect(t, "the later batch is stored", opened.history.load().batch > before.batch, true)
	c.run("kv --dir client get color")
}
