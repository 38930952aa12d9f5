package decide

import (
	"time"

	"github.com/weir-dev/weir/rollout/words"
)

const (
	// failingFor is how long a write must keep failing before the status shows it.
	failingFor = 3 * time.Second
	// rewordAfter limits the status updates caused by errors whose text differs on each attempt.
	rewordAfter = 10 * time.Second
	// maxFailure is the maximum length of a quoted error.
	maxFailure = 768
)

// Memory is what a process remembers between reconciles of a Rollout. It affects only messages and when
// pods are read again, so it may be lost at any time. The zero value is empty.
type Memory struct {
	// readAt is the time of the last decision on live reads.
	readAt time.Time
	// waitingSince is when the wait for another controller began. It applies to exposureSeq.
	waitingSince time.Time
	exposureSeq  int64
	// failed has failed in every reconcile since failingSince. message is its error as of wordedAt.
	failed                 Effect
	failingSince, wordedAt time.Time
	message                string
}

// After returns the memory after a decision has been recorded.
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

// WithoutFailure returns the memory after all effects of a reconcile have succeeded.
func (m Memory) WithoutFailure() Memory {
	m.failed = Effect{}
	return m
}

// HasFailure reports whether an effect of the last reconcile failed.
func (m Memory) HasFailure() bool { return m.failed.Kind != "" }

func (m Memory) isFailing(e Effect) bool { return e.Kind == m.failed.Kind && e.Name == m.failed.Name }
