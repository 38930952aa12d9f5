package load

import (
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"time"
)

// BucketSize is the interval that one log line covers.
const BucketSize = 100 * time.Millisecond

// Totals counts the requests of a run.
type Totals struct {
	// Sent is the number of requests sent, answered or not.
	Sent int `json:"sent"`
	// Unsent is the number of arrivals that could not be sent; see the package
	// documentation.
	Unsent int `json:"unsent"`
	// Responses is the number of requests that have ended. It is less than
	// Sent while some are in flight.
	Responses int `json:"responses"`
}

// Header is the first line of a log. It identifies the load.
type Header struct {
	Name    string    `json:"name"`
	Target  string    `json:"target"`
	Host    string    `json:"host,omitempty"`
	Rate    float64   `json:"rate"`
	Started time.Time `json:"started"`
}

// line is one line of the log: exactly one of its fields is set.
type line struct {
	Header *Header `json:"header,omitempty"`
	Bucket *bucket `json:"bucket,omitempty"`
	End    *Totals `json:"end,omitempty"`
}

// bucket holds the events in [Start, Start+BucketSize).
type bucket struct {
	Start     time.Time `json:"start"`
	Sent      int       `json:"sent"`
	Unsent    int       `json:"unsent,omitempty"`
	Counts    []count   `json:"counts,omitempty"`
	Responses []entry   `json:"responses,omitempty"`
}

// entry is one response; AtMicros counts from the start of its bucket.
type entry struct {
	AtMicros      int64 `json:"at_us"`
	LatencyMicros int64 `json:"latency_us"`
	Session       int   `json:"session,omitempty"`
	Key
}

// recorder counts requests and writes the log. It timestamps events under a lock, so that the log is in
// time order. It is safe for concurrent use.
type recorder struct {
	start time.Time

	mu     sync.Mutex
	counts Counts
	totals Totals
	// pending holds the unwritten buckets, oldest first. Only the last is still open. next is the index
	// of pending[0] in the log.
	pending []*bucket
	next    int

	// Used only by the goroutine that calls flush and close.
	enc *json.Encoder
	err error
}

func newRecorder(h Header, w io.Writer) *recorder {
	r := &recorder{start: h.Started, counts: Counts{}, enc: json.NewEncoder(w)}
	r.write(line{Header: &h})
	return r
}

// at returns the current bucket and time. r.mu must be held. It uses the monotonic clock, so that a wall
// clock change cannot reorder events.
func (r *recorder) at() (*bucket, time.Time) {
	since := time.Since(r.start)
	index := int(since / BucketSize)
	for r.next+len(r.pending) <= index {
		start := r.start.Add(time.Duration(r.next+len(r.pending)) * BucketSize)
		r.pending = append(r.pending, &bucket{Start: start})
	}
	return r.pending[len(r.pending)-1], r.start.Add(since)
}

// sent counts a request that is about to be sent.
func (r *recorder) sent() {
	r.mu.Lock()
	defer r.mu.Unlock()
	b, _ := r.at()
	b.Sent++
	r.totals.Sent++
}

// unsent counts a skipped request.
func (r *recorder) unsent() {
	r.mu.Lock()
	defer r.mu.Unlock()
	b, _ := r.at()
	b.Unsent++
	r.totals.Unsent++
}

// ended records a request that has just completed.
func (r *recorder) ended(due time.Time, session int, k Key) {
	r.mu.Lock()
	defer r.mu.Unlock()
	b, now := r.at()
	b.Responses = append(b.Responses, entry{
		AtMicros:      now.Sub(b.Start).Microseconds(),
		LatencyMicros: max(now.Sub(due), 0).Microseconds(),
		Session:       session,
		Key:           k,
	})
	r.counts[k]++
	r.totals.Responses++
}

// flush writes the completed buckets and returns the first write error so far. Only one goroutine may
// call flush and close.
func (r *recorder) flush() error {
	r.write(r.take(func(pending int) int { return pending - 1 })...)
	return r.err
}

// close writes the remaining buckets and the totals.
func (r *recorder) close() (Totals, error) {
	r.write(r.take(func(pending int) int { return pending })...)
	_, totals := r.snapshot()
	r.write(line{End: &totals})
	return totals, r.err
}

// snapshot returns the counts so far.
func (r *recorder) snapshot() (Counts, Totals) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts.Where(func(Key) bool { return true }), r.totals
}

// take removes and returns the oldest howMany(len(r.pending)) buckets.
func (r *recorder) take(howMany func(pending int) int) []line {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.at()
	n := howMany(len(r.pending))
	var lines []line
	for _, b := range r.pending[:n] {
		lines = append(lines, line{Bucket: b})
	}
	r.pending = r.pending[n:]
	r.next += n
	return lines
}

// write must be called without the lock, so that a slow disk does not delay requests.
func (r *recorder) write(lines ...line) {
	for _, l := range lines {
		if l.Bucket != nil {
			l.Bucket.Counts = summarize(l.Bucket.Responses)
		}
		if r.err != nil {
			return // keep the first error, which ends the run
		}
		if err := r.enc.Encode(l); err != nil {
			r.err = fmt.Errorf("cannot write the log: %w", err)
		}
	}
}

// summarize counts responses by version and code, in order of appearance.
func summarize(responses []entry) []count {
	var list []count
	place := map[Key]int{}
	for _, e := range responses {
		k := Key{Version: e.Version, Code: e.Code}
		i, seen := place[k]
		if !seen {
			i = len(list)
			place[k] = i
			list = append(list, count{Key: k})
		}
		list[i].N++
	}
	return list
}
