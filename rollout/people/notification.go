package people

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// unableFor is how long a rollout must be unable to release before users are notified. GitOps tools
// often apply dependent objects one after another.
const unableFor = 5 * time.Minute

// systemFor is how long an external system may take to answer a gate before users are notified. Most
// answer at once.
const systemFor = time.Minute

// repeatAfter limits how often a fault that comes and goes is reported.
const repeatAfter = 5 * time.Minute

// notification is one fact to report about a rollout.
type notification struct {
	event v1alpha1.ReleaseEvent
	// about distinguishes notifications of the same event in a release. It is a gate name, for example.
	about string
	// round distinguishes repetitions within a release. A CassandraRollout repeats its steps in each datacenter.
	round string
	// due is the earliest time to send the notification. Zero means at once. It also tells the occurrences of a
	// fault apart.
	due time.Time
	// isReminder is true if this repeats an earlier notification.
	isReminder bool
	// isUnchecked is true for a promotion that skipped an approval or all gates.
	isUnchecked bool
	// isHarmful is true if users of the service may be affected.
	isHarmful bool
	// predecessor is set if the notification is about a wait for it.
	predecessor *v1alpha1.PredecessorStatus
	// isAboutSource is true if a version has waited too long for a MetricSource.
	isAboutSource bool
	// isSilent is true if the notification is not worth a message now, but keeps an earlier one up to date.
	isSilent bool
}

// key returns the identifier of n in the history.
func (n notification) key() string {
	key := strings.TrimSuffix(string(n.event)+"/"+n.about, "/") + n.round
	if n.isReminder {
		key += "/again"
	}
	return key
}

// needsAction reports whether a user has to act for the release to continue.
func (n notification) needsAction() bool {
	if n.predecessor != nil && !n.predecessor.NeedsPerson() { // A predecessor that fails notifies people itself.
		return false
	}
	return n.event == v1alpha1.EventWaiting || n.event == v1alpha1.EventHeld
}

// isProgress reports whether n only announces progress. Any other notification supersedes it.
func (n notification) isProgress() bool {
	return n.event == v1alpha1.EventStarted || n.event == v1alpha1.EventAdvanced
}

// unmanaged reports that a user has told Weir to stop managing the workload.
var unmanaged = notification{event: v1alpha1.EventHeld, about: explain.AlertNotManaged}

// bypassed reports that a version has rolled out without Weir.
var bypassed = notification{event: v1alpha1.EventPromoted, about: "Bypassed", isUnchecked: true}

// postponed is never sent. It records that the start of a release was seen, but had to wait for other messages.
var postponed = notification{event: v1alpha1.EventStarted, about: "Postponed"}

// isReported reports whether a subscription to the chosen events includes n. Subscribing to Held or
// RolledBack also includes unchecked promotions, outages and failures without a rollback.
func (n notification) isReported(chosen []v1alpha1.ReleaseEvent) bool {
	trouble := v1alpha1.EventHeld.Reported(chosen) || v1alpha1.EventRolledBack.Reported(chosen)
	return n.event.Reported(chosen) || trouble && (n.isUnchecked || n.isHarmful)
}

// notificationsOf returns the notifications that currently apply to r, most important first.
func notificationsOf(r *explain.Subject) []notification {
	all := faultsOf(r)
	// While a workload that was let go takes over, the status goes through a rollback and a promotion.
	// Weir has decided neither.
	if r.IsLetGo || r.KeepsUpdatedPods {
		return all
	}
	for _, gate := range r.PendingApprovals() {
		all = append(all, gateNotifications(r, r.Waiting(gate))...)
	}
	all = append(all, predecessorNotifications(r)...)
	switch stage, end := r.Release.Stage, r.Ending(); {
	case stage.GoesUp(), stage == v1alpha1.StageAdopting:
		// EventStarted covers the first step of a Rollout, but not that of each datacenter.
		if step := r.Release.StepIndex; step > 0 || step == 0 && r.Datacenter != "" {
			all = append(all, notification{event: v1alpha1.EventAdvanced, about: r.Release.Position, round: roundOf(r)})
		}
		all = append(all, notification{event: v1alpha1.EventStarted})
	case end != nil && end.Bypassed:
		all = append(all, bypassed)
	case stage == v1alpha1.StageIdle && end != nil && end.Result == v1alpha1.ResultPromoted:
		all = append(all, notification{event: v1alpha1.EventPromoted, isUnchecked: len(end.SkippedApprovals) > 0})
	case r.Release.Recheck.Outage != "":
		all = append(all, notification{event: v1alpha1.EventRolledBack, about: "Outage", isHarmful: true})
	case stage == v1alpha1.StageRollingBack, stage == v1alpha1.StageAborted:
		if isFailure(r.Release.Cause) {
			all = append(all, notification{event: v1alpha1.EventRolledBack})
		}
	}
	return all
}

// isFailure reports whether a rollback is worth a message, unlike one for a newer version.
func isFailure(cause v1alpha1.Cause) bool {
	return cause == v1alpha1.CauseFailed || cause == v1alpha1.CauseDeadlineExceeded || cause == v1alpha1.CauseUserAbort
}

// faultsOf returns a notification for each alert of r.
func faultsOf(r *explain.Subject) (all []notification) {
	for _, alert := range r.Alerts() {
		n := notification{event: v1alpha1.EventHeld, about: alert}
		switch {
		case alert == explain.AlertNotManaged, alert == explain.AlertScaledToZero: // The warning must arrive before a scale-up.
		case explain.Unable(alert):
			n.due = lastTransition(r).Add(unableFor)
		case alert != v1alpha1.ReasonHeld:
			n.due, n.isHarmful = lastTransition(r), true
		case r.Wait.Predecessor.NeedsPerson():
			continue // See predecessorNotifications.
		case r.WaitsForSource() && r.Wait.Reason == v1alpha1.WaitMissingData:
			n.about, n.round, n.isAboutSource = "MetricSource", "@"+r.Next.Revision, true
			n.due = cmp.Or(r.Wait.Since, &metav1.Time{}).Time
		case r.Release.Stage == v1alpha1.StageAborted && (r.Wait.Reason == "" || r.Release.Recheck.Outage != ""):
			continue // The message about the rollback says it.
		default:
			n.about, _ = r.Hold()
			if n.round = roundOf(r); r.Wait.Reason != "" {
				n.about += "#" + string(r.Wait.Reason) + r.Wait.Obstacle.Type
			}
			if accepted := r.Release.Accepted; len(accepted) > 0 { // The next hold is about something else.
				n.about += "@" + accepted[0].Gate
			}
			n.due = cmp.Or(r.Wait.Since, &metav1.Time{}).Time
		}
		all = append(all, n)
	}
	return all
}

// gateNotifications returns the approval request for a waiting gate and, if the gate can time out, a reminder.
func gateNotifications(r *explain.Subject, g *v1alpha1.GateStatus) []notification {
	request := notification{event: v1alpha1.EventWaiting, about: g.Name, round: roundOf(r)}
	if occasion := r.Occasion(g.Name); occasion != 0 {
		request.round += "@" + strconv.FormatInt(occasion, 10)
	}
	if g.AskedAt != nil && r.ChannelOf(g.Name) != "" {
		request.due = g.AskedAt.Add(systemFor)
	}
	if g.AskedAt == nil || g.Deadline == nil {
		return []notification{request}
	}
	reminder := request
	reminder.due, reminder.isReminder = g.Deadline.Add(-g.Deadline.Sub(g.AskedAt.Time)/4), true
	return []notification{request, reminder}
}

// roundOf returns a value that changes whenever earlier approvals of the same release stop counting.
func roundOf(r *explain.Subject) string {
	if r.Datacenter == "" {
		return ""
	}
	return "@" + r.Revision
}

// lastTransition returns when a fault began. Depending on the cause, that changed Ready, Stalled or
// Degraded. Released does not count, because an upgrade of Weir may have added it.
func lastTransition(r *explain.Subject) time.Time {
	var since time.Time
	for i := range r.Conditions {
		if at := r.Conditions[i].LastTransitionTime.Time; at.After(since) && r.Conditions[i].Type != v1alpha1.ConditionReleased {
			since = at
		}
	}
	return since
}

// entry lists the notifications that a Channel has received about one rollout.
type entry struct {
	// Release is the release number. Sent holds the keys of the notifications.
	Release int64    `json:"release"`
	Sent    []string `json:"told"`
	// Again has, for each fault that has ended, the earliest time to report it again.
	Again map[string]time.Time `json:"again,omitempty"`
	// Card is the name of the release's card, and Shows is the card's fingerprint.
	Card  string `json:"card,omitempty"`
	Shows string `json:"shows,omitempty"`
	// Open may also have messages about earlier releases.
	Open []openMessage `json:"open,omitempty"`
}

// of returns a copy of t if it is for the given release, or else an entry with only its open messages.
func (t *entry) of(release int64) entry {
	if t == nil {
		return entry{Release: release}
	}
	if t.Release != release {
		return entry{Release: release, Open: slices.Clone(t.Open)}
	}
	known := *t
	known.Sent, known.Again, known.Open = slices.Clone(t.Sent), maps.Clone(t.Again), slices.Clone(t.Open)
	return known
}

// renameHold keeps a hold that was reported before an upgrade from being reported again. Its key has no wait
// reason, and for a ring only its round is the same.
func (t *entry) renameHold(current []notification) {
	for _, n := range current {
		former, _, isHold := strings.Cut(n.key(), "#")
		for i, key := range t.Sent {
			isSameRing := n.round != "" && strings.HasPrefix(key, heldPrefix) && strings.HasSuffix(key, n.round) && !strings.Contains(key, "#")
			if n.event == v1alpha1.EventHeld && (isHold && key == former || isSameRing) {
				t.Sent[i] = n.key()
			}
		}
	}
}

// heldPrefix begins the key of every fault.
const heldPrefix = string(v1alpha1.EventHeld) + "/"

// forgetEnded drops the faults that have ended, so that they are reported if they return. Except for the
// service's health, one fault can hide another.
func (t *entry) forgetEnded(current []notification, now time.Time) {
	hasFault := slices.ContainsFunc(current, func(n notification) bool { return n.event == v1alpha1.EventHeld })
	maps.DeleteFunc(t.Again, func(_ string, at time.Time) bool { return !hasFault && now.Sub(at) >= repeatAfter })
	t.Sent = slices.DeleteFunc(t.Sent, func(key string) bool {
		fault, ok := strings.CutPrefix(key, heldPrefix)
		mayBeHidden := hasFault && fault != v1alpha1.ReasonServiceDown && fault != explain.AlertDegraded
		if !ok || mayBeHidden || fault == explain.AlertNotManaged || slices.ContainsFunc(current, func(n notification) bool { return n.key() == key }) {
			return false
		}
		if t.Again == nil {
			t.Again = map[string]time.Time{}
		}
		t.Again[key] = now.Add(max(t.Again[key].Add(repeatAfter).Sub(now), 0))
		return true
	})
}

// covers reports whether n needs no message: it was already sent, it ends a release that Weir stopped
// managing, or it promotes a release whose start was never seen.
func (t *entry) covers(n notification) bool {
	has := func(n notification) bool { return slices.Contains(t.Sent, n.key()) }
	switch {
	case n.event == v1alpha1.EventPromoted && n != bypassed:
		return has(n) || has(unmanaged) || !has(notification{event: v1alpha1.EventStarted}) && !has(postponed)
	case n.event == v1alpha1.EventRolledBack:
		return has(n) || has(unmanaged)
	default:
		return has(n)
	}
}

// listener describes a Channel's subscription to one rollout.
type listener struct {
	events []v1alpha1.ReleaseEvent
	// isNew is true if the Channel or its selector is newer than the rollout's state. Only waiting
	// releases and outages are reported then, to avoid a flood of old rollbacks.
	isNew  bool
	isFeed bool
}

// wants reports whether l should get n. other is a more urgent pending notification, or nil.
func (l listener) wants(n notification, r *explain.Subject, other *notification) bool {
	if l.isNew && (!n.needsAction() || !r.Release.Stage.UnderWay() && !n.isHarmful) {
		return false
	}
	if l.isFeed && n.predecessor != nil && n.isProgress() { // A system would take it for the start of a release.
		return false
	}
	return n.isReported(l.events) && (!n.isProgress() || other == nil)
}

// review is the result of reviewNotifications.
type review struct {
	// pending is the one notification to send now, or nil.
	pending *notification
	// later is when the next delayed notification is due, or zero.
	later time.Time
	// entry is the history entry to store, or nil to delete it.
	entry *entry
}

// reviewNotifications compares the current notifications of r with its history. It marks unwanted
// notifications as sent.
func reviewNotifications(r *explain.Subject, before *entry, to listener, now time.Time) review {
	var out review
	known := before.of(r.Release.Number)
	current := notificationsOf(r)
	known.renameHold(current)
	known.forgetEnded(current, now)
	for _, n := range current {
		if at := known.Again[n.key()]; at.After(n.due) {
			n.due = at
		}
		switch {
		case known.covers(n), n.isSilent:
		case now.Before(n.due) && (!to.isNew || n.isReminder):
			out.later = soonest(out.later, n.due)
		case !to.wants(n, r, out.pending):
			known.Sent = append(known.Sent, n.key())
		case out.pending == nil:
			out.pending = &n
		}
	}
	// Keep the entry after a bypass, and during a fault or a reported wait. None depends on an earlier message, so
	// they would be sent again.
	if out.pending != nil || !isIdle(r) || r.Bypass() != nil || len(r.Alerts()) > 0 || len(known.Again) > 0 || len(known.Open) > 0 ||
		r.Wait.Predecessor != nil && len(known.Sent) > 0 {
		out.entry = &known
	}
	return out
}

// isIdle reports whether r is stable, or differs from that only in a version that waits. Thousands may
// wait, so they must not take up room in the history.
func isIdle(r *explain.Subject) bool {
	switch r.State {
	case v1alpha1.ReasonStable:
		return true
	case v1alpha1.ReasonFrozen, v1alpha1.ReasonQueued, v1alpha1.ReasonWaitingForPredecessor, v1alpha1.ReasonWaitingForEvidence:
		return isSettled(r.Release)
	default:
		return false
	}
}

// isSettled reports whether a release has ended, and has left neither a rollback nor an outage to tell of.
func isSettled(release *v1alpha1.ReleaseStatus) bool {
	if release.Stage.UnderWay() || release.Stage == v1alpha1.StageAborted {
		return false
	}

	return release.Recheck.Outage == ""
}

// soonest returns the earlier of a and b, or b if a is zero.
func soonest(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}
