package client

import (
	"testing"
	"time"
)

// watched sends 1,000 requests one after the other, and returns how many went to all replicas and the time for all.
func watched(size int, alone time.Duration) (count int, total time.Duration) {
	var w watch
	const prompt = 10 * time.Millisecond
	for range 1000 {
		toAll, patience := w.choose(size, time.Unix(0, 0).Add(total))
		took := min(alone, patience+prompt)
		if toAll {
			count, took = count+1, prompt
		}
		w.note(size, toAll, took)
		total += took
	}
	return count, total
}

func TestAPromptPrimaryGetsMostRequestsAlone(t *testing.T) {
	if count, _ := watched(100, 10*time.Millisecond); count != 10 {
		t.Fatalf("%d requests went to all replicas in 10 s", count)
	}
	if count, _ := watched(maxWatchedBytes+1, 10*time.Millisecond); count != 0 {
		t.Fatalf("%d large requests went to all replicas", count)
	}
}

func TestAPrimaryThatIsSlowWhereNoBackupSeesItGainsLittle(t *testing.T) {
	if _, total := watched(100, time.Second); total > 12*time.Second {
		t.Fatalf("the requests took %v instead of 10 s", total)
	}
}
