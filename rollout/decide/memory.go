package decide

import (
	"time"

	"github.com/weir-dev/weir/rollout/words"
)

const (
	// failingFor is how long a write has to keep failing before the status says so.
	failingFor = 3 * time.Second
	// rewordAfter is the least time between two changes of a failure's message. Some errors differ
	// each time, and each change is a write of the status.
	rewordAfter = 10 * time.Second
	// maxFailure is how much of an error is quoted.
	maxFailure = 768
)

// Memory is what a process remembers of its passes over a Rollout. It affects only what people are
// told, and when pods are read again, so it may be lost at any time. The zero value is empty.
type Memory struct {
	// readAt is when the last live pass decided.
	readAt time.Time
	// waitingSince is since when the passes have waited for another controller, at exposureSeq.
	waitingSince time.Time
	exposureSeq  int64
	// failed is the effect that has failed in each pass since failingSince. message is its error, as
	// of wordedAt.
	failed                 Effect
	failingSince, wordedAt time.Time
	message                string
}

// After returns the memory after a pass that has made a decision and has recorded it.
func (m Memory) After(in *Input, d *Decision) Memory {
	if in.Fresh {
		m.readAt = in.Now
	}
	status := d.Status
	if status == nil {
		status = &in.Rollout.Status
	}
	switch seq := status.Record.ExposureSeq; {
	case !awaitsController(status.Release.Stage, d.Waiting.Reason, in):
		m.waitingSince = time.Time{}
	case m.waitingSince.IsZero() || m.exposureSeq != seq:
		m.waitingSince, m.exposureSeq = in.Now, seq
	}
	return m
}

// WithFailure returns the memory after an effect has failed.
func (m Memory) WithFailure(e Effect, err error, now time.Time) Memory {
	if !m.isFailing(e) {
		m.failed, m.failingSince, m.wordedAt = e, now, time.Time{}
	}
	if message := words.Clip(err.Error(), maxFailure); message != m.message && now.Sub(m.wordedAt) >= rewordAfter {
		m.message, m.wordedAt = message, now
	}
	return m
}

// WithoutFailure returns the memory after all effects of a pass have succeeded.
func (m Memory) WithoutFailure() Memory {
	m.failed = Effect{}
	return m
}

// HasFailure reports whether an effect of the last pass has failed.
func (m Memory) HasFailure() bool { return m.failed.Kind != "" }

// isFailing reports whether an effect is the one that has failed.
func (m Memory) isFailing(e Effect) bool { return e.Kind == m.failed.Kind && e.Name == m.failed.Name }
