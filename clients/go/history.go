package client

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

// savesApart is the least time between two writes of the file newest.
const savesApart = time.Second

// A FallenBehindError is the cause if the cluster has lost what it had acknowledged, as when all replicas are put back
// to older copies. Every later call fails with it too, also after the next start.
type FallenBehindError struct {
	Batch uint64 // The highest batch that was proved to the programs of the client's folder.
}

func (e *FallenBehindError) Error() string {
	return fmt.Sprintf("the cluster has fallen behind batch %d, which was proved to this client: acknowledged writes "+
		"are lost. Tell its operators, who have to restore it", e.Batch)
}

// A mark says how far the cluster was proved to have come.
type mark struct {
	batch    uint64
	revision uint64 // Only gateways set and compare it, but no program may take it back.
	isBehind bool
}

func (m mark) and(other mark) mark {
	return mark{max(m.batch, other.batch), max(m.revision, other.revision), m.isBehind || other.isBehind}
}

// A history notices that the cluster answers from before what it has answered already. Each answer is compared with
// the mark from before its question was sent, so answers may arrive in any order. The mark is shared with the other
// programs of the client's folder, and with the next start, through the file newest.
type history struct {
	path    string
	cluster string // It names the cluster in the file, in case another descriptor is put into the folder.
	news    signal
	saving  sync.Mutex // Its holder may write the file.

	mutex     sync.Mutex // It guards what follows.
	mark      mark
	isUnsaved bool // Without news nothing is written, so a file that the operator has removed stays away.
}

func openHistory(path string, cluster digest) *history {
	h := &history{path: path, cluster: fmt.Sprintf("%x", cluster[:4]), news: newSignal()}
	h.mark = h.load()
	return h
}

// begin returns what the answer to a question that is sent now has to reach. It fails once the cluster is behind.
func (h *history) begin() (mark, error) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if h.mark.isBehind {
		return h.mark, &FallenBehindError{h.mark.batch}
	}
	return h.mark, nil
}

// executed takes the batch of a request that was signed after begin had returned before.
func (h *history) executed(before mark, batch uint64) error {
	return h.add(mark{batch: batch, isBehind: batch <= before.batch})
}

// read takes the last batch of a state that was read without ordering.
func (h *history) read(before mark, batch uint64) error {
	return h.add(mark{batch: batch, isBehind: batch < before.batch})
}

func (h *history) add(proved mark) error {
	h.mutex.Lock()
	if both := h.mark.and(proved); !h.mark.isBehind && both != h.mark {
		h.mark, h.isUnsaved = both, true
		h.news.raise()
	}
	h.mutex.Unlock()
	if proved.isBehind {
		// No caller may hear of the loss while a new start would not know of it.
		h.save()
	}
	_, err := h.begin()
	return err
}

// keep saves the news until the context ends.
func (h *history) keep(ctx context.Context) {
	defer h.save()
	for pause(ctx, savesApart) {
		select {
		case <-h.news:
			h.save()
		case <-ctx.Done():
		}
	}
}

// save writes what is new to the file, and learns what other programs have written there.
func (h *history) save() {
	h.saving.Lock()
	defer h.saving.Unlock()
	h.mutex.Lock()
	ours, isUnsaved := h.mark, h.isUnsaved
	h.isUnsaved = false
	h.mutex.Unlock()
	if !isUnsaved {
		return
	}
	stored := h.load()
	both := stored.and(ours)
	if both != stored {
		remark := ""
		if both.isBehind {
			remark = "behind"
		}
		const head = "# The highest sequence number of the cluster that was proved here."
		// The folder may be read-only, which only means that the next start could miss a loss.
		_ = replaceFile(h.path, fmt.Appendf(nil, "%s\n%s %d %s\nrevision=%d\n", head, h.cluster, both.batch, remark,
			both.revision))
	}
	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.mark = h.mark.and(both)
}

// load reads the file. A file that says nothing of this cluster counts as none.
func (h *history) load() mark {
	text, _ := os.ReadFile(h.path)
	var words []string
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "#") {
			words = append(words, strings.Fields(line)...)
		}
	}
	if len(words) < 2 || words[0] != h.cluster {
		return mark{}
	}
	stored := mark{batch: numberOrZero(words[1]), isBehind: len(words) > 2 && words[2] == "behind"}
	for _, word := range words[2:] {
		if digits, found := strings.CutPrefix(word, "revision="); found {
			stored.revision = numberOrZero(digits)
		}
	}
	return stored
}

func numberOrZero(digits string) uint64 {
	number, err := strconv.ParseUint(digits, 10, 64)
	if err != nil {
		return 0
	}
	return number
}
