package decide

import (
	"cmp"
	"fmt"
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
	if last := d.statusOfDatacenter(n.set.Datacenter).StableCrashTime; last == nil || last.Before(at) {
		d.editDatacenter(n.set.Datacenter).StableCrashTime = at
	}
}

// hasCrashed reports whether crashes have proven the change to be bad.
func (d *decider) hasCrashed() bool { return d.st.Release.PodFailures.Count >= MaxCrashes }

// countEvidence returns how many of the recent crashes in a datacenter point to its change. They must be new to it and
// close together. The result reaches MaxCrashes only if most updated nodes, or three, have come back and crashed again.
func (d *decider) countEvidence(dc *v1alpha1.CassandraDatacenterStatus) int32 {
	if d.crashedBefore(dc) || dc.Update.Acceptances > 0 || d.isUpgrading() {
		return 0
	}
	updated, crashes, repeats, byPod := d.countWatched(dc.Name), int32(0), 0, map[string]int{}
	for _, c := range dc.RecentCrashes {
		if dc.Update.LastCrashTime.Sub(c.Time.Time) <= evidencePeriod {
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

// crashedBefore reports whether nodes of a datacenter also crash without its latest update.
func (d *decider) crashedBefore(dc *v1alpha1.CassandraDatacenterStatus) bool {
	return dc.StableCrashTime != nil && cmp.Or(dc.Update.StartTime, gate.Second(d.in.Now)).Sub(dc.StableCrashTime.Time) < quietPeriod
}

func (d *decider) countWatched(datacenter string) (count int) {
	for i := range d.nodes {
		if n := &d.nodes[i]; n.set.Datacenter == datacenter && d.isWatched(n) {
			count++
		}
	}
	return count
}

// keepsCrashing reports whether a datacenter has had enough crashes to stop the release.
func (d *decider) keepsCrashing(dc *v1alpha1.CassandraDatacenterStatus) bool {
	first := len(dc.RecentCrashes) - MaxCrashes
	return first >= 0 && cmp.Or(d.st.Release.StartTime, gate.Second(d.in.Now)).Sub(dc.RecentCrashes[first].Time.Time) < maxCrashAge
}

// crashFinding returns the finding for a datacenter whose watched nodes keep crashing, or nil.
func (d *decider) crashFinding(dc *v1alpha1.CassandraDatacenterStatus) *finding {
	if !d.keepsCrashing(dc) || d.countWatched(dc.Name) == 0 {
		return nil
	}
	var names []string
	for _, c := range dc.RecentCrashes[len(dc.RecentCrashes)-MaxCrashes:] {
		names = gate.AddNames(names, words.Join(", container ", c.Pod, c.Container))
	}
	doubt := "That does not prove the change to be the cause, so the updated nodes keep it for now."
	switch {
	case d.isUpgrading():
		doubt = noDowngrade + "."
	case d.crashedBefore(dc):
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
