package people

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// unableFor is how long a Rollout must have been unable to release before people are
// told: Git often applies objects that need each other one after the other.
const unableFor = 5 * time.Minute

// systemFor is how long another system may think about a gate before people are told: most
// answer at once.
const systemFor = time.Minute

// news is one thing to tell of a Rollout.
type news struct {
	event v1alpha1.ReleaseEvent
	// about tells it from other news of the event in the same release, such as the gate.
	about string
	// round tells it from the same news earlier in the release: a CassandraRollout takes its
	// steps once in each datacenter.
	round string
	// due is when it is worth telling; zero for at once.
	due time.Time
	// isReminder says that it was told before.
	isReminder bool
	// isUnchecked is true for a promotion that skipped an approval or all gates.
	isUnchecked bool
}

// key by which it is remembered.
func (n news) key() string {
	key := strings.TrimSuffix(string(n.event)+"/"+n.about, "/") + n.round
	if n.isReminder {
		key += "/again"
	}
	return key
}

// asks says whether somebody has to act for the release to go on.
func (n news) asks() bool {
	return n.event == v1alpha1.EventWaiting || n.event == v1alpha1.EventHeld
}

// goesOn says whether it is said of a release that goes on by itself: whatever else
// there is to tell makes it old.
func (n news) goesOn() bool {
	return n.event == v1alpha1.EventStarted || n.event == v1alpha1.EventAdvanced
}

// letGo is the news that somebody has taken the workload away from Weir.
var letGo = news{event: v1alpha1.EventHeld, about: "LetGo"}

// bypassed is the news that a version has rolled out without Weir.
var bypassed = news{event: v1alpha1.EventPromoted, about: "Bypassed", isUnchecked: true}

// serviceDown is the news that no stable pod is available after a rollback.
var serviceDown = news{event: v1alpha1.EventHeld, about: v1alpha1.ReasonServiceDown}

// degraded is the news that the service has degraded after a promotion.
var degraded = news{event: v1alpha1.EventHeld, about: v1alpha1.ConditionDegraded}

// isReported reports whether n is for a listener who has chosen some events. Whoever wants to hear
// of any trouble hears of an unchecked promotion and of an outage.
func (n news) isReported(chosen []v1alpha1.ReleaseEvent) bool {
	trouble := v1alpha1.EventHeld.Reported(chosen) || v1alpha1.EventRolledBack.Reported(chosen)
	return n.event.Reported(chosen) || trouble && (n.isUnchecked || n == serviceDown || n == degraded)
}

// newsOf returns all that is true of a subject now, the most important first.
func newsOf(r *explain.Subject) []news {
	if r.IsLetGo {
		// The status goes through a rollback and a promotion while the workload takes over. Weir
		// has decided neither.
		return []news{letGo}
	}
	var all []news
	switch {
	case r.IsDown():
		all = append(all, serviceDown)
	case r.IsScaledToZero(): // The warning has to arrive before somebody scales it up.
		all = append(all, news{event: v1alpha1.EventHeld, about: "ScaledToZero"})
	case explain.Unable(r.State):
		all = append(all, news{event: v1alpha1.EventHeld, about: r.State, due: unableSince(r).Add(unableFor)})
	case r.Degraded() != "":
		all = append(all, degraded)
	}
	for _, gate := range r.Questions() {
		all = append(all, newsOfGate(r, r.Waiting(gate))...)
	}
	if r.State == v1alpha1.ReasonHeld && r.Release.Stage.UnderWay() {
		cause, _ := r.Hold()
		all = append(all, news{event: v1alpha1.EventHeld, about: cause, round: roundOf(r)})
	}
	switch stage, end := r.Release.Stage, r.Ending(); {
	case stage.GoesUp(), stage == v1alpha1.StageAdopting:
		// The first step of a Rollout is its start. That of a datacenter is news.
		if step := r.Release.StepIndex; step > 0 || step == 0 && r.Datacenter != "" {
			all = append(all, news{event: v1alpha1.EventAdvanced, about: r.Release.Position, round: roundOf(r)})
		}
		all = append(all, news{event: v1alpha1.EventStarted})
	case end != nil && end.Bypassed:
		all = append(all, bypassed)
	case end != nil && end.Result == v1alpha1.ResultPromoted:
		all = append(all, news{event: v1alpha1.EventPromoted, isUnchecked: len(end.SkippedApprovals) > 0})
	case r.Release.Recheck.Outage != "":
		all = append(all, news{event: v1alpha1.EventRolledBack, about: "Outage"})
	case stage == v1alpha1.StageRollingBack, stage == v1alpha1.StageAborted:
		if cause := r.Release.Cause; cause == v1alpha1.CauseFailed || cause == v1alpha1.CauseDeadlineExceeded || cause == v1alpha1.CauseUserAbort {
			all = append(all, news{event: v1alpha1.EventRolledBack})
		}
	}
	return all
}

// newsOfGate returns the question of a waiting gate and, if it can time out, a reminder.
func newsOfGate(r *explain.Subject, g *v1alpha1.GateStatus) []news {
	question := news{event: v1alpha1.EventWaiting, about: g.Name, round: roundOf(r)}
	if occasion := r.Occasion(g.Name); occasion != 0 {
		question.round += "@" + strconv.FormatInt(occasion, 10)
	}
	if g.AskedAt != nil && r.ChannelOf(g.Name) != "" {
		question.due = g.AskedAt.Add(systemFor)
	}
	if g.AskedAt == nil || g.Deadline == nil {
		return []news{question}
	}
	reminder := question
	reminder.due, reminder.isReminder = g.Deadline.Add(-g.Deadline.Sub(g.AskedAt.Time)/4), true
	return []news{question, reminder}
}

// roundOf changes whenever earlier approvals of the same release stop counting.
func roundOf(r *explain.Subject) string {
	if r.Datacenter == "" {
		return ""
	}
	return "@" + r.Revision
}

// unableSince returns when a subject became unable to release. Depending on the cause, that
// changed Ready, Stalled or both. Released does not count, because an upgrade of Weir may have added it.
func unableSince(r *explain.Subject) time.Time {
	var since time.Time
	for i := range r.Conditions {
		if at := r.Conditions[i].LastTransitionTime.Time; at.After(since) && r.Conditions[i].Type != v1alpha1.ConditionReleased {
			since = at
		}
	}
	return since
}

// told is what a Channel was told of one Rollout.
type told struct {
	// Release that it is about, and the keys of the news.
	Release int64    `json:"release"`
	Told    []string `json:"told"`
	// Card is the name of the release's card, and Shows the fingerprint of what it shows.
	Card  string `json:"card,omitempty"`
	Shows string `json:"shows,omitempty"`
}

// of is what was told of a release; nothing, if it was about another.
func (t *told) of(release int64) told {
	if t == nil || t.Release != release {
		return told{Release: release}
	}
	known := *t
	known.Told = slices.Clone(t.Told)
	return known
}

// covers reports whether a piece of news needs no message: it was told, or it is the end of a
// release that was let go, or the promotion of one that nobody has heard of.
func (t *told) covers(n news) bool {
	has := func(n news) bool { return slices.Contains(t.Told, n.key()) }
	switch {
	case n == bypassed:
		return has(n)
	case n.event == v1alpha1.EventPromoted:
		return has(n) || has(letGo) || !has(news{event: v1alpha1.EventStarted})
	case n.event == v1alpha1.EventRolledBack:
		return has(n) || has(letGo)
	default:
		return has(n)
	}
}

// listener is whom a Rollout is reported to, as far as it matters for what is told.
type listener struct {
	// events that are reported there.
	events []v1alpha1.ReleaseEvent
	// isNew says that the Channel, or its selector, is younger than the Rollout's state.
	// Nobody wants to read first of fifty old rollbacks, but of releases that wait.
	isNew bool
}

// wants says whether a piece of news is for a listener, who may have got another that is
// more urgent.
func (l listener) wants(n news, r *explain.Subject, other *news) bool {
	if l.isNew && (!n.asks() || !r.Release.Stage.UnderWay()) {
		return false
	}
	return n.isReported(l.events) && (!n.goesOn() || other == nil)
}

// review is what there is to tell of a Rollout.
type review struct {
	// tell is to be told now: one thing at a time.
	tell *news
	// later is when there may be something to tell by time alone; zero for never.
	later time.Time
	// told is what is to be remembered, nil for nothing.
	told *told
}

// reviewNews compares what is true of a Rollout with what was told. What is not wanted now
// counts as told.
func reviewNews(r *explain.Subject, before *told, to listener, now time.Time) review {
	var out review
	known := before.of(r.Release.Number)
	for _, n := range newsOf(r) {
		switch {
		case known.covers(n):
		case now.Before(n.due) && (!to.isNew || n.isReminder):
			out.later = soonest(out.later, n.due)
		case !to.wants(n, r, out.tell):
			known.Told = append(known.Told, n.key())
		case out.tell == nil:
			out.tell = &n
		}
	}
	// A bypass and a degraded service need no earlier message, so they would be told again if they were forgotten.
	if out.tell != nil || r.State != v1alpha1.ReasonStable || r.Bypass() != nil || r.Degraded() != "" {
		out.told = &known
	}
	return out
}

// soonest of two times, of which the first may be none.
func soonest(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}
