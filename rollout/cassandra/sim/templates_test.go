package sim

import (
	"math"
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
)

// This file checks which template a new pod gets: K4, K6 and K7.

// window is a time in which status.currentRevision of a StatefulSet may be wrong for its held pods.
type window struct {
	exemption string
	// until is the first resourceVersion of the StatefulSet that is right again.
	until int32
}

// failure is a template that has stopped a release, and the record that says so.
type failure struct {
	template template
	seq      int64
}

// attempt is what became of a broken template on one node.
type attempt struct {
	made bool
	// exemption is why another node may get the template too, if there is a reason.
	exemption string
}

// openWindow notes that the held pods of a set may get another template than they had.
func (w *World) openWindow(i int, exemption string) {
	w.ledger.windows[i] = window{exemption, math.MaxInt32}
}

// closeWindow ends the window of a set for every controller that has seen the set as it is now.
func (w *World) closeWindow(i int) {
	win := &w.ledger.windows[i]
	win.until = min(win.until, w.sets.Live()[i].rv)
}

// closeWindows closes the window of each set that Weir has read live, with all its pods, and
// found nothing to correct. While a pod is missing, nothing tells Weir which template it had.
func (w *World) closeWindows(s *shell, in *decide.Input, d *decide.Decision) {
	if !in.Fresh || in.Rollout.DeletionTimestamp != nil {
		return
	}
	all, pods := &s.readSets, &s.readPods
	for i := range w.nsets {
		seen := &all[i]
		if w.ledger.windows[i].until != math.MaxInt32 || w.lost[w.datacenters[i]] || *seen != w.sets.Live()[i] ||
			seen.uid == 0 || seen.replicas == 0 || seen.observed < seen.generation || seen.partition < decide.Held {
			continue
		}
		if slices.ContainsFunc(in.Rollout.Status.RestartingNodes(), func(r v1alpha1.RestartingNode) bool {
			p := &pods[w.nodeOf(r.Datacenter, r.Pod)]
			return w.setOf(r.Datacenter, r.Pod) == i && r.Purpose != v1alpha1.RestartUpdate && !r.Cancelled &&
				(podUID(p.uid) == r.PodUID || p.template != templateNamed(r.Revision))
		}) {
			continue // A restarting node still needs the field.
		}
		if !slices.ContainsFunc(pods[w.first[i]:w.first[i]+w.cfg.Nodes], func(p pod) bool { return p.uid == 0 || p.terminating }) &&
			!slices.ContainsFunc(d.Effects, func(e decide.Effect) bool {
				return e.Kind == decide.EffectSetRevision && w.setOf(e.Datacenter, e.Set) == i
			}) {
			w.closeWindow(i)
		}
	}
}

// wroteRevision notes that Weir has written status.currentRevision of a set.
func (w *World) wroteRevision(s *shell, i int, t template) {
	if slices.ContainsFunc(s.record.RestartingNodes(), func(r v1alpha1.RestartingNode) bool {
		return w.setOf(r.Datacenter, r.Pod) == i && r.Purpose != v1alpha1.RestartUpdate && templateNamed(r.Revision) == t
	}) {
		w.openWindow(i, borrowed)
	} else if t != w.sets.Live()[i].template {
		w.closeWindow(i)
	}
}

// changedRevision notes that the StatefulSet controller has changed status.currentRevision.
func (w *World) changedRevision(i int, seen *set, t template) {
	switch had := w.ledger.had[w.first[i] : w.first[i]+w.cfg.Nodes]; {
	case !slices.ContainsFunc(had, func(one template) bool { return one != t }):
	case seen.current == 0:
		w.openWindow(i, recreated)
	case seen.replicas == 0:
		w.openWindow(i, scaledToZero)
	default:
		w.openWindow(i, overwritten)
	}
}

// pushed notes that a user has written a template.
func (w *World) pushed(i int, t template) {
	if w.sets.Live()[i].current == t {
		w.openWindow(i, pushedAgain)
	}
}

// rollsNatively returns the exemption under which the controller of a set replaces pods without
// Weir, or "" if the partition that it sees is Weir's.
func (w *World) rollsNatively(i int, seen *set) string {
	switch {
	case !seen.labelled || seen.rv < w.ledger.freed[i]:
		return unmanaged
	case seen.loose:
		return loosened
	}
	return ""
}

// outOfControl returns the exemption under which Weir has no say in the template of a new pod, or "".
func (w *World) outOfControl(node int, seen *set) string {
	at := &w.places[node]
	if at.ordinal >= seen.partition {
		return w.rollsNatively(at.set, seen)
	}
	if win := &w.ledger.windows[at.set]; seen.rv < win.until {
		return win.exemption
	}
	return ""
}

// created checks the template of a new pod. seen is the set as its controller saw it.
func (w *World) created(node int, seen *set, t template) {
	l, at := &w.ledger, &w.places[node]
	before := l.had[node]
	if l.had[node] = t; before == t {
		return
	}
	var purpose v1alpha1.RestartPurpose
	wanted, cancelled := false, false
	if r := w.restartIn(w.status(), node); r != nil {
		purpose, wanted, cancelled = r.Purpose, templateNamed(r.Revision) == t, r.Cancelled
	}
	if purpose != v1alpha1.RestartTakeBack {
		l.attempts[before][node].exemption = interrupted
	}
	k, held := w.known(at.set), at.ordinal < seen.partition
	if !held && w.rollsNatively(at.set, seen) == unmanaged {
		w.openWindow(at.set, unmanaged) // Weir has yet to see this pod, which currentRevision does not fit.
	}
	// Once a release has finished, its template is the old one.
	old := k != nil && (templateNamed(k.From) == t || k.From == "" && stageOf(w.status()) == v1alpha1.StageIdle && templateNamed(k.Revision) == t)
	// The controller may still hold the revision of a set that was complete when its rollback began.
	late := held && purpose == v1alpha1.RestartTakeBack && !wanted
	// The status names the older template as the newest until the controller has written it.
	newest := t == seen.update && before != seen.template

	if held && newest && k != nil && !old && !wanted && !w.exempt(w.outOfControl(node, seen)) && (!late || !w.exempt(lateRollback)) {
		w.Violate("K4", "%s was held, and returns with the new template %s", w.podName(node), t)
	}
	if f := l.failed[at.set]; f.template == t {
		switch {
		case wanted && purpose == v1alpha1.RestartRequest && w.exempt(requested):
		case w.exempt(w.outOfControl(node, seen)):
		case !held && seen.stamp < f.seq && w.exempt(holdInFlight):
		case late && w.exempt(lateRollback):
		case held && t != seen.update && w.runsElsewhere(node, t) && w.exempt(stillCurrent):
		default:
			w.Violate("K7", "%s starts with template %s, which has failed", w.podName(node), t)
		}
	}
	if w.quality[t] != broken || old {
		return
	}
	if wanted && purpose != v1alpha1.RestartRequest || !wanted && !w.exempt(w.outOfControl(node, seen)) {
		w.checkSpread(node, t, wanted && !cancelled)
	}
}

// runsElsewhere reports whether another node of the same set has a template.
func (w *World) runsElsewhere(node int, t template) bool {
	first := w.first[w.places[node].set]
	return slices.Contains(w.ledger.had[first:node], t) || slices.Contains(w.ledger.had[node+1:first+w.cfg.Nodes], t)
}

// checkSpread checks that a broken template reaches no second node in a release. watched is true
// if Weir follows this attempt to its end.
func (w *World) checkSpread(node int, t template, watched bool) {
	attempts := &w.ledger.attempts[t]
	for other := range w.places {
		if a := &attempts[other]; other != node && a.made && !w.restartsWith(node, other) && !w.exempt(a.exemption) {
			w.Violate("K6", "template %s, which starts nowhere, reaches %s after %s", t, w.podName(node), w.podName(other))
		}
	}
	if attempts[node] = (attempt{made: true}); !watched {
		attempts[node].exemption = interrupted
	}
}

// trackFailures notes which templates have failed, and when that stops to count. It does not take
// status.failedRevision on trust, or a Weir that forgets the field would pass K7.
func (w *World) trackFailures(s *shell, old, now *v1alpha1.CassandraRolloutStatus) {
	l := &w.ledger
	to := stageOf(now)
	if isRetry(old, now) && l.since == now.Release.Number {
		l.failed = [maxSets]failure{}
	}
	if was := old.Restarting; was != nil && hasResumed(old, now) {
		node := w.nodeOf(was.Datacenter, was.Pod)
		if p := &s.readPods[node]; p.cannotStart() && p.template != l.failed[w.places[node].set].template {
			l.failed = [maxSets]failure{}
			for t := range l.attempts {
				l.attempts[t][node].exemption = nodeAtFault
			}
		}
	}
	for node := range w.places {
		was, r := w.restartIn(old, node), w.restartIn(now, node)
		if was != nil && r == nil && s.readPods[node].uid == 0 {
			l.attempts[templateNamed(was.Revision)][node].exemption = interrupted
		}
		if r != nil && r.Cancelled {
			l.attempts[templateNamed(r.Revision)][node].exemption = interrupted
		}
	}
	stops := hasStopped(old, now)
	for i := range w.nsets {
		k := w.known(i)
		if k == nil {
			l.failed[i] = failure{}
			continue
		}
		newest := templateNamed(k.Revision)
		if to == v1alpha1.StageIdle && l.failed[i].template == newest && k.From == "" {
			l.failed[i] = failure{} // All nodes run it.
		}
		if stops && k.From != "" && k.From != k.Revision && (to != v1alpha1.StageProgressing || !isRetry(old, now)) {
			l.failed[i] = failure{newest, now.Record.Seq}
		}
		for t := range l.attempts {
			for node := w.first[i]; node < w.first[i]+w.cfg.Nodes; node++ {
				if a := &l.attempts[t][node]; a.made && template(t) != newest {
					a.exemption = templateFixed
				}
			}
		}
	}
}

// hasEnded reports whether a record adds a release to the history.
func hasEnded(old, now *v1alpha1.CassandraRolloutStatus) bool {
	return len(now.History) > 0 && (len(old.History) == 0 || now.History[0].Number != old.History[0].Number)
}

// isRolledBack reports whether a record ends the rollback of a release.
func isRolledBack(old, now *v1alpha1.CassandraRolloutStatus) bool {
	return hasEnded(old, now) && now.History[0].Result == v1alpha1.ResultRolledBack
}

// hasStopped reports whether a record stops a release, because it has failed or was aborted.
func hasStopped(old, now *v1alpha1.CassandraRolloutStatus) bool {
	return stageOf(old) == v1alpha1.StageProgressing && (stageOf(now) == v1alpha1.StageRollingBack || isRolledBack(old, now))
}

// hasResumed reports whether a record continues a release that had failed.
func hasResumed(old, now *v1alpha1.CassandraRolloutStatus) bool {
	return stageOf(old) == v1alpha1.StageRollingBack && old.Release.Cause == v1alpha1.CauseFailed &&
		stageOf(now) != v1alpha1.StageRollingBack && !isRolledBack(old, now)
}
