package client

import "time"

const (
	watchEvery      = time.Second
	watchedInARow   = 16
	maxWatchedBytes = 64 << 10
	leastPatience   = 2 * time.Millisecond
)

// A watch chooses the requests that go to all replicas at once. Backups hold the primary to its pace only for requests
// that they see, so a primary cannot stretch the time that those take.
type watch struct {
	usual time.Duration // The moving average of that time.
	due   time.Time
	owed  int // So many requests go to all replicas, because one that went to the primary alone was late.
}

// choose tells whether a request of this size goes to all replicas, and when it is to be repeated.
func (w *watch) choose(size int, now time.Time) (toAll bool, patience time.Duration) {
	switch {
	case size > maxWatchedBytes:
		return false, firstRepeat
	case w.owed > 0 || w.usual == 0 || !now.Before(w.due):
		w.owed, w.due = max(w.owed-1, 0), now.Add(watchEvery)
		return true, firstRepeat
	}
	return false, min(w.late()+leastPatience, firstRepeat)
}

// note records the time that a request has taken.
func (w *watch) note(size int, toAll bool, took time.Duration) {
	switch {
	case toAll && w.usual == 0:
		w.usual = took
	case toAll:
		w.usual = min((3*w.usual+took)/4, 4*took)
	case size <= maxWatchedBytes && took > w.late():
		w.owed = watchedInARow
	}
}

func (w *watch) late() time.Duration { return 2*w.usual + leastPatience }
