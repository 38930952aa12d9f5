package decide

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// isServiceDown reports whether a ring that has been up has no node left. The restart of its only node
// counts only if isHeld, because users have allowed it.
func (d *decider) isServiceDown(isHeld bool) bool {
	if len(d.nodes) == 0 || d.lost() != nil || len(d.missing) > 0 ||
		slices.ContainsFunc(d.nodes, func(n node) bool { return n.pod != nil && n.pod.Ready && !n.pod.Terminating }) {
		return false
	}
	if d.oldCondition(v1alpha1.ConditionReady).Reason == v1alpha1.ReasonServiceDown {
		return true
	}
	return !slices.ContainsFunc(d.nodes, func(n node) bool { return !d.isDown(&n) }) &&
		slices.ContainsFunc(d.nodes, func(n node) bool { return d.hostID(&n) != "" && (isHeld || d.restartOf(&n) == nil) })
}

// hostID returns the last known host ID of n, or "" if Weir has never seen it up.
func (d *decider) hostID(n *node) string {
	if f := d.fact(n); f != nil && f.HostID != "" {
		return f.HostID
	}
	for i := range d.old.Nodes {
		if known := &d.old.Nodes[i]; known.Name == n.name && known.Datacenter == n.set.Datacenter {
			return known.HostID
		}
	}
	return ""
}

func (d *decider) wasDegraded() bool {
	return d.oldCondition(v1alpha1.ConditionDegraded).Status == metav1.ConditionTrue
}

// failedNodes returns the nodes that have been down for minutes, and have not rejoined. A new node is not
// among them while it joins, which can take hours.
func (d *decider) failedNodes() (pods []v1alpha1.PodReference) {
	for i := range d.st.Ill {
		one := &d.st.Ill[i]
		if one.MissedWrites {
			continue
		}
		n := d.find(one.Datacenter, one.Pod)
		if n == nil && d.wasDegraded() || n != nil && d.hasFailed(n) {
			pods = append(pods, v1alpha1.PodReference{Name: one.Pod, Datacenter: one.Datacenter})
		}
	}
	if len(pods) > 0 || !d.wasDegraded() {
		return pods
	}
	for _, r := range d.st.RestartingNodes() { // A node leaves status.ill when Weir tries to recover it.
		if r.Purpose != v1alpha1.RestartUpdate && (d.old.RestartOf(r.Datacenter, r.Pod) != nil || !d.in.Ring.Find(r.Datacenter, r.Pod).IsUp()) {
			pods = append(pods, v1alpha1.PodReference{Name: r.Pod, Datacenter: r.Datacenter})
		}
	}
	return pods
}

// hasFailed reports whether a node in status.ill is more than slow to start for the first time.
func (d *decider) hasFailed(n *node) bool {
	if f := d.fact(n); f != nil && !d.isDown(n) {
		return d.wasDegraded()
	}
	return d.hostID(n) != "" || d.cannotStart(n) || d.in.Ring.LacksMember() || d.lacksPod(n)
}

// lacksPod reports whether the pod of n has been terminating or missing for minutes. The time in which it waits
// for the pods with lower ordinals does not count.
func (d *decider) lacksPod(n *node) bool {
	f := d.fact(n)
	if f == nil || f.GoneSince.IsZero() {
		return false
	}
	since := f.GoneSince
	for i := range d.nodes {
		other := &d.nodes[i]
		if n.pod != nil || n.set.Parallel || other.set != n.set || other.ordinal >= n.ordinal {
			continue
		}
		before := d.fact(other)
		if before == nil || !before.Ready {
			return false
		}
		if available := before.ChangedAt.Add(n.set.MinReady); available.After(since) {
			since = available
		}
	}
	due := since.Add(d.waits.Ill)
	d.wake(due)
	return d.wasDegraded() || !d.in.Now.Before(due) // A restart of the controller resets GoneSince.
}

// describeFailed returns the finding of the Degraded condition.
func (d *decider) describeFailed(pods []v1alpha1.PodReference) string {
	names, state := make([]string, len(pods)), "down"
	for i, pod := range pods {
		names[i] = title(pod)
		if f := d.in.Ring.Find(pod.Datacenter, pod.Name); f != nil && f.Ready && d.in.Now.Sub(f.ChangedAt) >= shortWait {
			state = "not back in the ring"
		}
	}
	if len(names) == 1 {
		return "Node " + names[0] + " is " + state
	}
	return "Nodes " + words.List(names, 3) + " are " + state
}

// announce sends events about changes of the state and of the ring's health.
func (d *decider) announce(a *assessment) {
	was, isDegraded := d.oldCondition(v1alpha1.ConditionReady).Reason, len(a.failed) > 0
	switch {
	case a.state == was:
	case a.state == v1alpha1.ReasonServiceDown, a.state == v1alpha1.ReasonHeld && a.reason != WaitRevert:
		d.event(EventWarning, a.state, "Wait", a.message())
	case a.state == v1alpha1.ReasonFrozen && d.stage().UnderWay():
		d.event(EventNormal, "Frozen", "Hold", d.releaseName()+" waits for "+a.short)
	}
	isUp := slices.ContainsFunc(d.nodes, func(n node) bool { return n.pod != nil && n.pod.Ready })
	switch {
	case isDegraded && !d.wasDegraded():
		d.event(EventWarning, v1alpha1.ConditionDegraded, "Observe", d.describeFailed(a.failed)+". "+d.inspect(a.failed[0]))
	case !isUp: // A ring that was scaled to zero has not recovered.
	case !isDegraded && d.wasDegraded():
		d.event(EventNormal, "Recovered", "Observe", "The nodes that were down are back or have been removed")
	case was == v1alpha1.ReasonServiceDown && a.state != was:
		d.event(EventNormal, "Recovered", "Observe", "A node is up again")
	}
}
