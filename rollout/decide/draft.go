package decide

import (
	"cmp"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// The lengths that the CRD allows for texts and lists in the status.
const (
	maxAccepted       = 16                // release.accepted
	maxChange         = 512               // release.change, otherChanges and sharedConfig
	maxChangeRef      = 256               // release.changeRef
	maxCondition      = maxMessage + 1024 // a condition's message: that of the release, plus advice
	maxFinding        = 512               // the description of a pod failure, an outage or a degradation
	maxHistory        = 10                // history
	maxLoadBalancer   = 128               // traffic.loadBalancer
	maxMessage        = 2048              // release.message and its copies
	maxNotice         = 256               // the fields of a notice
	maxNotices        = 8                 // release.notices
	maxPassedSteps    = 64                // release.passedSteps
	maxPorts          = 64                // traffic.ports
	maxReason         = 64                // analysis.reason
	maxRemedy         = 1024              // wait.remedy
	maxRestartRequest = 128               // record.restartRequest
	maxServices       = 64                // traffic.services
	maxSummary        = 256               // wait.summary
	maxTag            = 128               // the tag in the history
	maxTrouble        = 256               // stable.trouble
	maxUsername       = 512               // release.expeditedBy
)

// draft is the status update of a decision, with its events and timers. Its methods add no effect and no wait.
type draft struct {
	observation
	requeue
	events []Event
	// isRelocated is true if an edit has moved the release to another step. That is recorded before the step can end.
	isRelocated bool
}

// edit returns the status for modification. The first call copies it and increments record.seq.
func (d *draft) edit() *v1alpha1.RolloutStatus {
	if d.st == d.old {
		st := *d.old
		st.Record.Seq++
		d.st = &st
	}
	return d.st
}

func (d *draft) enter(stage v1alpha1.Stage) *v1alpha1.RolloutStatus {
	st := d.edit()
	st.Release.Stage, st.Release.Reversible, d.stage = stage, false, stage
	return st
}

// event adds an event, which is sent only with a status update.
func (d *draft) event(kind EventType, reason, action, message string) {
	d.events = append(d.events, Event{Type: kind, Reason: reason, Action: action, Message: words.Clip(message, words.MaxNote)})
}

// workloadEvent adds an event on the workload, for users who do not watch the Rollout.
func (d *draft) workloadEvent(kind EventType, reason, action, message string) {
	d.event(kind, reason, action, message)
	d.events[len(d.events)-1].OnWorkload = true
}

// requeue says when a decision has to be repeated.
type requeue struct {
	// from is the time of the decision.
	from, wakeAt, pollAt time.Time
	// needLive requests live reads. So does prefersLive, unless they would delay a write.
	needLive, prefersLive bool
}

// wake requests a reconcile at t, which may be never. The earliest request wins.
func (q *requeue) wake(t time.Time) {
	if t.After(q.from) && t.Before(cmp.Or(q.wakeAt, never())) {
		q.wakeAt = t
	}
}

// awaitTime reports whether a time has come, and otherwise asks for a reconcile then.
func (q *requeue) awaitTime(t time.Time) bool {
	q.wake(t)
	return !q.from.Before(t)
}

// pollConfirmation polls for the confirmation with which a delay begins. The caches omit a Service that has lost its pin.
func (q *requeue) pollConfirmation(lacksService bool) {
	q.prefersLive = q.prefersLive || lacksService
	q.wake(q.from.Add(removalInterval))
}

// ensureLive reports whether the reads are live, and otherwise asks for the decision to be repeated on such reads.
func (d *draft) ensureLive() bool {
	d.needLive = d.needLive || !d.in.Fresh
	return d.in.Fresh
}
