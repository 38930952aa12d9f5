package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// Any three crashes in a datacenter hold a release. A rollback restarts healthy nodes, and so needs evidence.

const (
	// evidencePeriod is the period in which crashes must lie to be evidence against a change.
	evidencePeriod = time.Hour
	// quietPeriod is how long before an update its datacenter must have had no crash, for crashes to be evidence.
	quietPeriod = 7 * 24 * time.Hour
)

// trackStableCrash records the exit of a node that lacks the change. Its update will delete the pod that shows it.
func (d *decider) trackStableCrash(n *node) {
	if n.pod == nil || n.pod.Terminating || d.exitOf(n).Ended.IsZero() || d.in.IsPruned {
		return
	}
	k, at := d.statusOf(n.set), gate.Second(d.exitOf(n).Ended)
	if k == nil || n.pod.Revision != cmp.Or(k.From, k.Revision) || d.isWatched(n) && d.isUpdated(n) {
		return
	}
	if d.hasReadEdit(n) {
		return
	}
	if last := d.statusOfDatacenter(n.set.Datacenter).StableCrashTime; last == nil || last.Before(at) {
		d.editDatacenter(n.set.Datacenter).StableCrashTime = at
	}
}

// hasCrashed reports whether crashes have proven the change to be bad.
func (d *decider) hasCrashed() bool { return d.st.Release.PodFailures.Count >= MaxCrashes }

// countEvidence returns how many of the recent crashes in a datacenter point to its change. They must be new to it and
// close together, and a lost pod is none. The result reaches MaxCrashes only if most updated nodes, or three, have come
// back and crashed again.
func (d *decider) countEvidence(dc *v1alpha1.CassandraDatacenterStatus) int32 {
	if d.crashesWithoutChange(dc) || dc.Update.Acceptances > 0 || d.isUpgrading() {
		return 0
	}
	updated, crashes, repeats, byPod := d.countNodes(dc.Name, d.isWatched), int32(0), 0, map[string]int{}
	var counted time.Time
	for _, c := range d.recentCrashes(dc) {
		hasOwnCause := c.Time.Sub(counted) >= crashInterval
		if c.Container != "" && hasOwnCause && dc.Update.LastCrashTime.Sub(c.Time.Time) <= evidencePeriod {
			counted = c.Time.Time
			crashes++
			if byPod[c.Pod]++; byPod[c.Pod] == 2 {
				repeats++
			}
		}
	}
	if repeats < min(updated/2+1, MaxCrashes) {
		return min(crashes, MaxCrashes-1)
	}
	return crashes
}

// crashesWithoutChange reports whether nodes without the change have crashed in a datacenter, or just now in any.
func (d *decider) crashesWithoutChange(dc *v1alpha1.CassandraDatacenterStatus) bool {
	return slices.ContainsFunc(d.st.Datacenters, func(other v1alpha1.CassandraDatacenterStatus) bool {
		since := dc.Update.LastCrashTime.Add(-evidencePeriod)
		if other.Name == dc.Name {
			since = cmp.Or(dc.Update.StartTime, dc.Update.LastCrashTime).Add(-quietPeriod)
		}
		return other.StableCrashTime != nil && other.StableCrashTime.After(since)
	})
}

// recentCrashes returns the crashes in a datacenter that concern its newest templates.
func (d *decider) recentCrashes(dc *v1alpha1.CassandraDatacenterStatus) []v1alpha1.NodeCrash {
	return slices.DeleteFunc(slices.Clone(dc.RecentCrashes), func(c v1alpha1.NodeCrash) bool {
		if n := d.find(dc.Name, c.Pod); c.Unrelated && (n == nil || !d.hasChange(n)) {
			return true
		}
		k := d.st.StatefulSet(dc.Name, setOf(dc.Name, c.Pod).name)
		return k == nil || k.Revision != c.Revision || cmp.Or(d.st.Release.StartTime, &c.Time).Sub(c.Time.Time) >= maxCrashAge
	})
}

// countNodes returns how many nodes of a datacenter match.
func (d *decider) countNodes(datacenter string, matches func(*node) bool) (count int) {
	for i := range d.nodes {
		if n := &d.nodes[i]; n.set.Datacenter == datacenter && matches(n) {
			count++
		}
	}
	return count
}

// crashFinding returns the finding for a datacenter whose watched nodes keep crashing, or nil.
func (d *decider) crashFinding(dc *v1alpha1.CassandraDatacenterStatus) *finding {
	recent := d.recentCrashes(dc)
	if len(recent) < MaxCrashes || d.countNodes(dc.Name, d.isWatched) == 0 {
		return nil
	}
	var names []string
	for _, c := range recent[len(recent)-MaxCrashes:] {
		names = gate.AddNames(names, words.Join(", container ", c.Pod, c.Container))
	}
	doubt := "That does not prove the change to be the cause, so the updated nodes keep it for now."
	switch {
	case d.isUpgrading():
		doubt = noDowngrade + "."
	case d.crashesWithoutChange(dc):
		doubt = "Nodes have also exited without the change, so the updated nodes keep it."
	}
	return &finding{
		Finding:    v1alpha1.Finding{Type: v1alpha1.FindingCrashes, Subject: fmt.Sprint(dc.Name, "/", dc.Update.Revision, "/", dc.Update.Acceptances)},
		datacenter: dc.Name, condition: "If the change is not the cause",
		wait: wait{
			short: "a decision about the crashes in " + dc.Name, summary: "Nodes of " + dc.Name + " keep crashing",
			detail: "The latest crashes were in " + words.Join("; ", names...) + ". " + doubt,
			remedy: "Look at their logs with kubectl logs --previous.",
		},
	}
}
