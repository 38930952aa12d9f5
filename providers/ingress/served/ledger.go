package served

import (
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/providers/ingress"
)

const (
	// patience is how long a controller may be silent, or know no number, before that is its verdict.
	patience = 5 * time.Second
	// settle is how long the other worker processes of ingress-nginx take to follow the first.
	settle = time.Second
	// linger is how long a subject is kept that needs no check. One pass may ask about it both
	// before and after it finds that a release is due.
	linger = 2 * time.Second
	// A Rollout that has not asked for remindAfter is woken. If it has not asked for forgetAfter,
	// it is gone or has other routes.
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
	// changed is when that state was first seen. inForce is zero until the controller confirms it.
	changed, inForce time.Time
	// needed is when the subject last asked and needed the check.
	needed time.Time
	// told is the last report that the Rollout has got or was woken for, at the time toldAt.
	told   ingress.Report
	toldAt time.Time
}

// ledger draws the conclusions for one class. It has no clock and does no I/O.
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
		if isAtRest(subject) {
			return ingress.Report{InForce: true}
		}
		if len(l.entries) == 0 {
			l.since = now
		}
		e = &entry{inForce: now}
		l.entries[key] = e
	}
	if e.State != subject.State {
		l.changes++
		e.change, e.changed, e.inForce = l.changes, now, time.Time{}
	}
	e.Subject = subject
	e.told, e.toldAt = l.report(e, now), now
	if !e.isDone() {
		e.needed = now
	}
	return e.told
}

// isDone reports whether a subject needs no more checking.
func (e *entry) isDone() bool { return isAtRest(e.Subject) && e.told.InForce }

func isAtRest(s ingress.Subject) bool { return s.State == "" && !s.Releasing && !s.Watching }

func (l *ledger) report(e *entry, now time.Time) ingress.Report {
	inForce := !e.inForce.IsZero() && !now.Before(e.inForce)
	if l.verdict != ingress.Obeys {
		// This controller cannot confirm anything. A deletion gets some time instead, so that a
		// rollback can end.
		inForce = e.State == "" && (inForce || now.Sub(e.changed) >= patience)
	}
	return ingress.Report{Verdict: l.verdict, Controller: l.controller, InForce: inForce, Trouble: l.trouble}
}

// judge updates the verdict with a finding. repeated is true if enough probes in a row had it.
func (s *standing) judge(f finding, repeated bool, now time.Time) {
	lasts := func(since *time.Time) bool {
		if since.IsZero() {
			*since = now
		}
		return now.Sub(*since) >= patience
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

// confirm notes that the controller knows all changes up to one, and reports whether others wait.
func (l *ledger) confirm(upTo int64, now time.Time) (waiting bool) {
	for _, e := range l.entries {
		if e.inForce.IsZero() && e.change <= upTo {
			e.inForce = now.Add(settle)
		}
		waiting = waiting || e.inForce.IsZero()
	}
	return waiting
}

// sweep forgets the subjects that need no check, and returns the Rollouts to wake.
func (l *ledger) sweep(now time.Time) (wake []types.NamespacedName) {
	for key, e := range l.entries {
		switch report := l.report(e, now); {
		case now.Sub(e.needed) >= forgetAfter, e.isDone() && now.Sub(e.toldAt) >= linger:
			delete(l.entries, key)
		case report != e.told, now.Sub(e.toldAt) >= remindAfter:
			e.told, e.toldAt = report, now
			wake = append(wake, e.Rollout)
		}
	}
	if len(l.entries) == 0 {
		l.standing = standing{}
	}
	return wake
}
