package served

import (
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/providers/ingress"
)

const (
	// verdictTimeout is how long a controller may fail to answer, or match no number, before it fails the check.
	verdictTimeout = 5 * time.Second
	// settle is how long the other worker processes of ingress-nginx take to follow the first.
	settle = time.Second
	// linger is how long an idle subject is kept. A reconcile may ask about it both before and after
	// finding that a release is due.
	linger = 2 * time.Second
	// A Rollout that has not called Follow for remindAfter is woken. After forgetAfter, it is assumed to
	// be deleted or to use other routes.
	remindAfter, forgetAfter = 30 * time.Second, 2 * time.Minute
)

type subjectKey struct {
	rollout types.NamespacedName
	name    string
}

// entry is what is known about one subject.
type entry struct {
	ingress.Subject
	// change is the position of the subject's current state among all changes in the ledger.
	change int64
	// changed is when that state was first seen. applied is zero until the controller confirms it.
	changed, applied time.Time
	// needed is when the subject last asked and needed the check.
	needed time.Time
	// sent is the last report that the Rollout received or was woken for, at sentAt.
	sent   ingress.Report
	sentAt time.Time
}

// ledger turns the probe results of one class into reports. It has no clock and does no I/O.
type ledger struct {
	entries map[subjectKey]*entry
	changes int64
	// since is when the first of the entries was added.
	since time.Time
	standing
}

// standing is what is known about a controller. It is forgotten between releases.
type standing struct {
	verdict    ingress.Verdict
	controller ingress.Controller
	trouble    string
	// silentSince and stableSince are when the controller began to give no answer, or only Stable.
	silentSince, stableSince time.Time
}

// follow notes the state of a subject and reports on it.
func (l *ledger) follow(subject ingress.Subject, now time.Time) ingress.Report {
	key := subjectKey{subject.Rollout, subject.Name}
	e := l.entries[key]
	if e == nil {
		if isIdle(subject) {
			return ingress.Report{InForce: true}
		}
		if len(l.entries) == 0 {
			l.since = now
		}
		e = &entry{applied: now}
		l.entries[key] = e
	}
	if e.State != subject.State {
		l.changes++
		e.change, e.changed, e.applied = l.changes, now, time.Time{}
	}
	e.Subject = subject
	e.sent, e.sentAt = l.report(e, now), now
	if !e.isDone() {
		e.needed = now
	}
	return e.sent
}

// isDone reports whether a subject needs no more checking.
func (e *entry) isDone() bool { return isIdle(e.Subject) && e.sent.InForce }

func isIdle(s ingress.Subject) bool { return s.State == "" && !s.Releasing && !s.Watching }

func (l *ledger) report(e *entry, now time.Time) ingress.Report {
	applied := !e.applied.IsZero() && !now.Before(e.applied)
	if l.verdict != ingress.Obeys {
		// This controller cannot confirm anything. A deletion gets some time instead, so that a
		// rollback can end.
		applied = e.State == "" && (applied || now.Sub(e.changed) >= verdictTimeout)
	}
	return ingress.Report{Verdict: l.verdict, Controller: l.controller, InForce: applied, Trouble: l.trouble}
}

// judge updates the verdict with a finding. repeated is true if enough probes in a row had it.
func (s *standing) judge(f finding, repeated bool, now time.Time) {
	lasts := func(since *time.Time) bool {
		if since.IsZero() {
			*since = now
		}
		return now.Sub(*since) >= verdictTimeout
	}
	switch f.outcome {
	case current, lagging:
		s.silentSince = time.Time{}
		if repeated { // One good answer may come from the only good replica.
			*s = standing{verdict: ingress.Obeys, controller: f.controller}
		}
	case silent:
		s.stableSince = time.Time{}
		// The first cause is kept: errors differ in details, and each new text is a write of the status.
		if lasts(&s.silentSince) && s.verdict != ingress.Ignores && s.verdict != ingress.Silent {
			s.verdict, s.trouble = ingress.Silent, f.cause.Error()
		}
	case alwaysStable:
		if lasts(&s.stableSince) {
			*s = standing{verdict: ingress.Ignores}
		}
	case alwaysCanary:
		*s = standing{verdict: ingress.Ignores}
	}
}

// confirm records that the controller has all changes through upTo, and reports whether any remain.
func (l *ledger) confirm(upTo int64, now time.Time) (waiting bool) {
	for _, e := range l.entries {
		if e.applied.IsZero() && e.change <= upTo {
			e.applied = now.Add(settle)
		}
		waiting = waiting || e.applied.IsZero()
	}
	return waiting
}

// sweep forgets the subjects that need no check, and returns the Rollouts to wake.
func (l *ledger) sweep(now time.Time) (wake []types.NamespacedName) {
	for key, e := range l.entries {
		switch report := l.report(e, now); {
		case now.Sub(e.needed) >= forgetAfter, e.isDone() && now.Sub(e.sentAt) >= linger:
			delete(l.entries, key)
		case report != e.sent, now.Sub(e.sentAt) >= remindAfter:
			e.sent, e.sentAt = report, now
			wake = append(wake, e.Rollout)
		}
	}
	if len(l.entries) == 0 {
		l.standing = standing{}
	}
	return wake
}
