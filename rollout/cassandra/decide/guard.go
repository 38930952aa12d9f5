package decide

import (
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// guard runs first in every pass, whatever the stage: it holds pods, and then does what people
// have asked for.
func (d *decider) guard() {
	for i := range d.in.Sets {
		s := &d.in.Sets[i]
		if s.Label != "" && s.Label != d.in.Rollout.Name {
			d.problems = append(slices.Clip(d.problems), Problem{Reason: v1alpha1.ReasonUnsupported, Message: fmt.Sprintf(
				"StatefulSet %s has the label %s=%s, so this CassandraRollout does not manage it. Remove the label to hand it back.", s.Name, v1alpha1.RolloutLabel, s.Label)})
			continue
		}
		if least := d.allowed(s); s.Partition < least || s.Label == "" {
			d.hold(s, "no pod may take a template before its turn")
		}
		if d.in.Fresh {
			d.keepOld(s)
		}
	}
	if d.stage().UnderWay() {
		d.obey()
		d.heedVerdict()
	} else {
		d.heedRequest()
	}
}

// heedRequest gives the restarting node a new pod, or takes it as it is, when a person asks for
// a restart of the pod that it has now. Between releases there is nothing to retry.
func (d *decider) heedRequest() {
	for _, r := range d.st.RestartingNodes() {
		n := d.find(r.Datacenter, r.Pod)
		if n != nil && n.pod != nil && n.pod.RestartRequested && (!n.pod.Ready || r.HostID != "") {
			d.retryRestart(&r, d.in.Now)
		}
	}
}

// hold makes the partition of a set at least what is allowed, and stamps the set.
func (d *decider) hold(s *Set, why string) {
	for i := range d.effects {
		if e := &d.effects[i]; e.Kind == EffectHold && e.isOn(s) {
			e.Partition = d.allowed(s) // Something was withdrawn in the meantime.
			return
		}
	}
	d.do(Effect{Kind: EffectHold, Datacenter: s.Datacenter, Set: s.Name, Partition: d.allowed(s), Why: why})
}

// keepOld sees to it that a held pod which is lost returns with the template that it had. The
// controller of a StatefulSet that was made anew over its pods knows only the newest one, and
// so does one in which a cure was under way.
func (d *decider) keepOld(s *Set) {
	k := d.known(s)
	if k == nil || !s.Observed || s.Partition < Held || s.CurrentRevision == k.From && k.From != "" || d.isSteered(s) {
		return
	}
	old := ""
	for i := range s.Pods {
		p := &s.Pods[i]
		if p.Revision == s.UpdateRevision || p.Terminating {
			continue
		}
		if p.Revision == s.CurrentRevision {
			return
		}
		if old == "" || p.Revision == k.From {
			old = p.Revision
		}
	}
	// The controller corrects a failed template that no pod has, but only once all pods are ready.
	hasAll := len(s.Pods) == int(s.Replicas) && !slices.ContainsFunc(s.Pods, func(p Pod) bool { return p.Terminating })
	if old == "" && hasAll && s.CurrentRevision == k.FailedRevision && s.CurrentRevision != s.UpdateRevision && !s.isComplete() {
		old = s.UpdateRevision
	}
	if old != "" {
		d.setRevision(s, old, "a held pod that is lost has to return with its old template")
	}
}

// isSteered reports whether the next pod of a set is to have a template of its own choice, which
// other held pods may not have.
func (d *decider) isSteered(s *Set) bool {
	return d.st.Restarting != nil && slices.ContainsFunc(d.nodes, func(n node) bool {
		r := d.restartOf(&n)
		return n.set == s && r != nil && steers(r) && (n.pod == nil || n.pod.Terminating || n.pod.UID == r.PodUID || n.pod.Revision != r.Revision)
	})
}

// steers reports whether a restart brings its template by the revision of held pods, and not by
// the partition.
func steers(r *v1alpha1.RestartingNode) bool {
	return r.Purpose != v1alpha1.RestartUpdate && !r.Cancelled
}

func (d *decider) setRevision(s *Set, revision, why string) {
	d.do(Effect{Kind: EffectSetRevision, Datacenter: s.Datacenter, Set: s.Name, Revision: revision, Raise: revision == s.UpdateRevision, Why: why})
}

// updates reports whether a restart brings the new template.
func updates(r *v1alpha1.RestartingNode) bool {
	return r.Purpose == v1alpha1.RestartUpdate || r.Purpose == v1alpha1.RestartCure
}

// obey does what people have asked for, while a release is under way.
func (d *decider) obey() {
	if a := d.approvals.Command(v1alpha1.ActionRetry); a != nil && d.retryNode(a.CreationTimestamp.Time) {
		r := &d.edit().Release
		r.Number++ // So that the next such request counts, too.
		r.Command = gate.CommandOf(a)
		d.listen()
	}
	if d.stage() != v1alpha1.StageProgressing {
		return
	}
	if a := d.approvals.Command(v1alpha1.ActionAbort); a != nil {
		d.abort(a, "aborted by "+a.Spec.Approver.Username)
		return
	}
	if a := d.approvals.Rejection(0); a != nil {
		d.abort(a, fmt.Sprintf("gate %s was rejected by %s", a.Spec.Gate, a.Spec.Approver.Username))
	}
}

// retryNode gives a node a new pod that does not come back, and takes it as it is if it came back
// as another one. It is false if there was none when a person asked for that.
func (d *decider) retryNode(asked time.Time) bool {
	if d.st.Restarting != nil {
		retried := false
		for _, r := range d.st.RestartingNodes() {
			retried = d.retryRestart(&r, asked) || retried
		}
		return retried
	}
	sick := d.sickest()
	if sick == nil || d.lost() != nil {
		return false
	}
	for i := range d.edit().Ill {
		d.st.Ill[i].TriedRevision = ""
	}
	if sick.pod != nil && !sick.pod.Ready && !sick.pod.Terminating && sick.set.Observed {
		d.restart(sick, v1alpha1.RestartRequest, sick.pod.Revision, d.illness(sick).Since)
	}
	return true
}

// retryRestart is retryNode for one restarting node.
func (d *decider) retryRestart(old *v1alpha1.RestartingNode, asked time.Time) bool {
	n := d.find(old.Datacenter, old.Pod)
	if n == nil || !n.isGone(old) || n.pod == nil || n.pod.Terminating {
		return false
	}
	f := d.fact(n)
	if f == nil || asked.Before(f.ChangedAt) || n.pod.Ready && f.HostID == old.HostID {
		return false
	}
	superseded := old.Purpose == v1alpha1.RestartUpdate && n.pod.Revision == old.Revision && d.known(n.set).Revision != old.Revision
	if superseded && !n.pod.Ready && d.turnBack(old) {
		return true // Its template is not worth another pod. It gets the newest one in its turn.
	}
	r := d.permitFor(old)
	r.HostID, r.Attempt = "", 1
	if !n.pod.Ready {
		r.PodUID = n.pod.UID
	}
	return true
}

// abort ends the release as a person wants. Its nodes in this datacenter go back.
func (d *decider) abort(a *v1alpha1.Approval, how string) {
	d.stop(v1alpha1.CauseUserAbort, how+words.Because(words.Plain(a.Spec.Reason)))
	d.st.Release.Command = gate.CommandOf(a)
	for _, r := range d.st.RestartingNodes() {
		d.turnBack(&r)
	}
}

// fail ends the release because its template is at fault.
func (d *decider) fail(message string) {
	if d.stage() == v1alpha1.StageProgressing {
		d.stop(v1alpha1.CauseFailed, message)
	}
}

// stop ends the release in one record. No set may give its template to another pod, and the
// templates that this release brought, or would have brought, are not started again by
// themselves. So what failed in one datacenter does not start in the next, where Git has
// applied it, too.
func (d *decider) stop(cause v1alpha1.Cause, message string) {
	st := d.permit()
	r := &st.Release
	r.Stage, r.Cause, r.Message, r.VerifiedAt, r.Gates = v1alpha1.StageRollingBack, cause, words.Clip(words.Line(message), 2048), nil, nil
	for i := range st.Datacenters {
		sets := st.Datacenters[i].StatefulSets
		for j := range sets {
			k := &sets[j]
			k.Partition = nil
			if k.From != "" && k.From != k.Revision {
				k.FailedRevision = k.Revision
			}
		}
	}
	for i := range d.in.Sets {
		if s := &d.in.Sets[i]; s.Partition < Held {
			d.hold(s, "the release has ended")
		}
	}
	d.event(EventWarning, "ReleaseStopped", "Hold", fmt.Sprintf("Release %d ends: %s", r.Number, message))
}

// turnBack gives a restarting node its old template, if it has a pod with another or none. One
// that still is what it was stays up. It is false where there is no way back.
func (d *decider) turnBack(r *v1alpha1.RestartingNode) bool {
	r = d.st.RestartOf(r.Datacenter, r.Pod) // It may have changed in this pass.
	n := d.find(r.Datacenter, r.Pod)
	if updates(r) && d.isUnseen(r.Datacenter, r.Pod) {
		d.permitFor(r).Cancelled = true // When its set is read again, follow sees whether it went down.
	}
	if n == nil || !updates(r) {
		return true
	}
	if n.pod != nil && !n.pod.Terminating && n.pod.Revision != r.Revision {
		if !r.Cancelled {
			if steers(r) && n.set.CurrentRevision == r.Revision {
				// Not in the next pass: the pod may be lost by then, and nothing would tell what it had.
				d.setRevision(n.set, n.pod.Revision, "the cure is cancelled")
			}
			d.permitFor(r).Cancelled = true
			d.seal(n, r)
		}
		return true
	}
	from := d.known(n.set).From
	if from == "" || from == r.Revision || !d.canGoBack(n) {
		return false
	}
	r = d.permitFor(r)
	r.Purpose, r.Revision, r.Attempt, r.Cancelled = v1alpha1.RestartTakeBack, from, lastAttempt, false
	if n.pod != nil {
		r.PodUID = n.pod.UID
	}
	d.hold(n.set, "older writes must not give the node the new template")
	if n.isGone(r) {
		d.steer(n, r)
	}
	return true
}

// seal makes older writes fail by which a node could still go down.
func (d *decider) seal(n *node, r *v1alpha1.RestartingNode) {
	const why = "what was allowed before must not happen any more"
	d.hold(n.set, why)
	if deletes(n, r) {
		d.do(Effect{Kind: EffectSealPod, Datacenter: n.set.Datacenter, Set: n.set.Name, Pod: n.pod.Name, UID: n.pod.UID, Why: why})
	}
}

// isSealed reports whether no older write can take a node down any more: its set, or its pod,
// was stamped since, and the set's controller has seen that.
func (d *decider) isSealed(n *node, r *v1alpha1.RestartingNode) bool {
	seq := d.st.Record.ExposureSeq
	if n.set.Stamp < seq || !n.set.Observed || n.set.Partition < d.allowed(n.set) {
		return false
	}
	return !deletes(n, r) || n.pod.Stamp >= seq
}

// deletes reports whether Weir may have begun to delete the pod that a node has now, even if it is ready.
func deletes(n *node, r *v1alpha1.RestartingNode) bool {
	return (r.Purpose != v1alpha1.RestartUpdate || r.WithRack) && n.pod != nil && n.pod.UID == r.PodUID
}

// canGoBack reports whether the old version can read the data of a node. It is not known to if
// the node reports a format that the ring did not have when the release began.
func (d *decider) canGoBack(n *node) bool { return len(d.newFormats(n)) == 0 }

// newFormats are those that a node has, and the ring did not have before the release.
func (d *decider) newFormats(n *node) []string {
	before := d.st.Release.Formats
	f := d.fact(n)
	if f == nil || len(before) == 0 {
		return nil
	}
	var formats []string
	for _, format := range f.Formats {
		if !slices.Contains(before, format) {
			formats = append(formats, format)
		}
	}
	return formats
}
