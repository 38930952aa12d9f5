package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// MaxCrashes is the number of crashes in a datacenter that stops a release.
	MaxCrashes = 3
	// maxRecentCrashes is the maximum length of status.datacenters.recentCrashes.
	maxRecentCrashes = 32
	// crashInterval is the period in which crashes probably have one cause.
	crashInterval = 10 * time.Second
	// acceptedInterval is the least time between the crashes that an acceptance covers.
	acceptedInterval = 10 * time.Minute
	// maxCrashAge is how long a crash from before the release counts.
	maxCrashAge = 24 * time.Hour
	// maxCrashMessage is the maximum length of status.release.podFailures.message.
	maxCrashMessage = 512
)

// crash is an exit of a node after it had been ready.
type crash struct {
	Exit
	node *node
}

// isWatched reports whether the crashes of n hold the release: it has its template, or may have got the same change
// earlier, in another rack or an earlier datacenter.
func (d *decider) isWatched(n *node) bool {
	k, datacenter := d.statusOf(n.set), n.set.Datacenter
	if hasNewTemplate(k) {
		return !k.HasFailed() && (n.isNew() || n.pod == nil)
	}
	return k != nil && k.From == "" && d.hasTemplateToTry() && (d.isTest(datacenter) || k.Updated && d.continuesUpdate(datacenter))
}

// isUpdated reports whether a watched node is known to have the change of the release.
func (d *decider) isUpdated(n *node) bool {
	k, datacenter := d.statusOf(n.set), n.set.Datacenter
	return hasNewTemplate(k) || k.Updated && (d.hasGotChange(datacenter) || d.continuesUpdate(datacenter) || d.hadFirst(datacenter, d.st.Datacenter))
}

// exitOf returns the latest exit in the pod of n that the change could cause. Unchanged sidecars do not count.
func (d *decider) exitOf(n *node) Exit {
	if sidecar := n.pod.SidecarExit; sidecar.Ended.After(n.pod.Exit.Ended) {
		if dc := d.statusOfDatacenter(n.set.Datacenter); dc != nil && slices.Contains(dc.ChangedContainers, sidecar.Container) {
			return sidecar
		}
	}
	return n.pod.Exit
}

// trackCrashes records the crashes of nodes, and fails the release if they are evidence against its change.
func (d *decider) trackCrashes() {
	if d.stage() != v1alpha1.StageProgressing {
		return
	}
	// A newer template may be the fix. But its release waits for the restarting nodes, so their crashes still count.
	hasNewer := d.revision(d.st.Datacenter) != d.st.Release.Revision
	var crashes []crash
	for i := range d.nodes {
		n := &d.nodes[i]
		d.trackStableCrash(n)
		if c, ok := d.newCrash(n); ok && (!hasNewer || d.restartOf(n) != nil) {
			crashes = append(crashes, c)
		}
	}
	slices.SortStableFunc(crashes, func(a, b crash) int { return a.Ended.Compare(b.Ended) })
	for _, c := range crashes {
		if d.recordCrash(c); !d.hasCrashed() {
			continue
		}
		message := fmt.Sprintf("updated nodes have crashed %d times, most recently %s", d.st.Release.PodFailures.Count, d.st.Release.PodFailures.Message)
		if !hasNewTemplate(d.statusOf(c.node.set)) {
			message += ". Datacenter " + c.node.set.Datacenter + " keeps the change from an earlier release until you restore its previous templates"
		}
		d.fail(message)
		d.reverseRestarts()
		return
	}
}

// newCrash returns the exit of a watched node that the status does not record yet.
func (d *decider) newCrash(n *node) (c crash, ok bool) {
	c.node = n
	u := d.updateOf(n.set.Datacenter)
	last := cmp.Or(u.LastCrashTime, &metav1.Time{}).Time
	if pod := d.deletedByOperator(n); pod != nil && pod.Answer != nil && pod.ChangedAt.After(last.Add(crashInterval)) {
		c.Exit = Exit{Ended: pod.ChangedAt, Cause: "its pod was deleted after it had turned unready", WasReady: true}
	}
	if p := n.pod; p != nil && !p.Terminating && d.exitOf(n).Ended.After(c.Ended) {
		c.Exit = d.exitOf(n)
		wasUp := u.RejoinTime // All nodes of the datacenter were up then.
		if wasUp == nil && d.isReverting(n.set.Datacenter) {
			wasUp = d.st.Release.StartTime
		}
		c.WasReady = c.WasReady || wasUp != nil && p.CreatedAt.Before(wasUp.Time) && c.Ended.After(wasUp.Time)
	}
	return c, c.WasReady && !d.isCounted(c, last) && d.isWatched(n)
}

// isCounted reports whether the status records c. last is the latest crash in its datacenter. The kubelets of nodes
// that crash together report that in any order.
func (d *decider) isCounted(c crash, last time.Time) bool {
	ended := c.Ended.Truncate(time.Second)
	if ended.After(last) {
		return false
	}

	if last.Sub(ended) >= crashInterval || d.in.IsPruned { // An outdated CRD drops the node's record.
		return true
	}

	own := d.updateOfNode(c.node).LastCrashTime

	return own != nil && !ended.After(own.Time)
}

// deletedByOperator returns the updated pod of n if it has just been deleted while unready, and otherwise nil.
// cass-operator does that when Cassandra has exited, but the loss of a machine looks the same.
func (d *decider) deletedByOperator(n *node) *ring.Node {
	f := d.fact(n)
	if !n.set.Operated || f == nil || d.restartOf(n) != nil {
		return nil
	}
	if pod := f.Deleted; pod != nil && !pod.Ready && pod.Revision == n.set.UpdateRevision {
		return pod
	}
	return nil
}

// isFailedStart reports whether the node of c has not been ready since the crash at last.
func (d *decider) isFailedStart(c crash, last time.Time) bool {
	f := d.fact(c.node)
	if f == nil || f.Ready || f.ChangedAt.After(last.Add(crashInterval)) {
		return false
	}
	return c.Started.IsZero() || c.Started.After(f.ChangedAt.Add(-crashInterval))
}

// recordCrash counts a crash and restarts the soak time, unless a user has accepted such crashes.
func (d *decider) recordCrash(c crash) {
	dc, at := d.editDatacenter(c.node.set.Datacenter), gate.Second(c.Ended)
	u, r := &dc.Update, &d.st.Release
	last := cmp.Or(u.LastCrashTime, &metav1.Time{}).Time
	u.LastCrashTime = gate.Second(later(last, at.Time))
	own := d.updateOfNode(c.node)
	own.LastCrashTime = at
	d.setUpdateOfNode(c.node, own)
	if d.isFailedStart(c, last) {
		return
	}
	what := c.node.title()
	if c.Container != "" {
		what = "container " + c.Container + " of " + what
	}
	u.Crashes++
	r.PodFailures.LastTime, r.PodFailures.Message = at, words.Sanitize(what+words.Because(c.Cause), maxCrashMessage)
	message := "A node has crashed: " + r.PodFailures.Message
	if u.Acceptances > 0 && at.Sub(last) >= acceptedInterval {
		d.event(EventWarning, "NodeCrashed", "Wait", message+". A user has accepted such crashes")
		return
	}
	d.restartSoak()
	d.event(EventWarning, "NodeCrashed", "RestartStep", message+". That restarts the soak time. The third crash in a datacenter stops the release")
	isOwn := d.isUpdated(c.node)
	isRepeated := func(other v1alpha1.NodeCrash) bool {
		return other.Pod == c.node.name && at.Sub(other.Time.Time) < crashInterval
	}
	if slices.ContainsFunc(dc.RecentCrashes, isRepeated) {
		return
	}
	latest := v1alpha1.NodeCrash{Pod: c.node.name, Revision: d.statusOf(c.node.set).Revision, Container: c.Container, Time: *at}
	latest.Unrelated = !isOwn && at.Before(r.StartTime)
	d.recordUnseenCrashes(c.node, latest)
	dc.RecentCrashes = appendLatest(dc.RecentCrashes, latest, maxRecentCrashes)
	if isOwn {
		r.PodFailures.Count = d.countEvidence(dc)
	}
}

// recordUnseenCrashes records the restarts that the pod of n shows from between two releases, before its latest crash.
// They have no container, because only their number is known, and so they are no evidence.
func (d *decider) recordUnseenCrashes(n *node, latest v1alpha1.NodeCrash) {
	if n.pod == nil || !latest.Time.Before(d.st.Release.StartTime) {
		return
	}

	dc := d.editDatacenter(n.set.Datacenter)
	unseen := n.pod.Restarts - 1
	for _, known := range dc.RecentCrashes {
		if known.Pod == latest.Pod && known.Revision == latest.Revision {
			unseen--
		}
	}

	latest.Container = ""
	for range min(unseen, MaxCrashes) {
		dc.RecentCrashes = appendLatest(dc.RecentCrashes, latest, maxRecentCrashes)
	}
	dc.Update.Crashes += max(unseen, 0)
}

// appendLatest returns a copy of list with item appended. It keeps only the last limit items.
func appendLatest[T any](list []T, item T, limit int) []T {
	return append(slices.Clone(list[max(0, len(list)+1-limit):]), item)
}

// forgetCrashes drops the recent crashes, because a user has decided to go on despite them.
func (d *decider) forgetCrashes() {
	for i := range d.edit().Datacenters {
		d.st.Datacenters[i].RecentCrashes = nil
	}
}

// awaitUptime reports whether a node that has crashed has yet to show that it stays up, and if so waits. Otherwise
// the release would go on between two crashes.
func (d *decider) awaitUptime() bool {
	o := &ring.Obstacle{Kind: WarmingUp, Until: d.in.Now}
	for i := range d.nodes {
		n := &d.nodes[i]
		if until := d.upSinceCrash(n).Add(d.waits.Ill); until.After(o.Until) && d.isWatched(n) {
			o.Until, o.Short = until, "the nodes of "+n.set.Datacenter+" to stay up"
		}
	}
	if o.Short == "" || !d.hasTemplateToTry() || d.checkPromoted() {
		return false
	}
	o.Message = "One has crashed, so it must be ready for " + words.Span(d.waits.Ill) + " first."
	d.wake(o.Until)
	d.awaitRing(cmp.Or(d.whyBad(), o), "")
	return true
}

// upSinceCrash returns when n came back from a crash, or else when its datacenter last had one, because the pod may
// have been replaced. It is zero if there was none.
func (d *decider) upSinceCrash(n *node) time.Time {
	u := d.updateOf(n.set.Datacenter)
	if u.LastCrashTime == nil {
		return time.Time{}
	}
	if f := d.fact(n); n.pod != nil && f != nil {
		if ended := d.exitOf(n).Ended; !ended.IsZero() && !ended.Truncate(time.Second).After(u.LastCrashTime.Time) {
			return slices.MaxFunc([]time.Time{ended, d.readyChangedAt(n, f)}, time.Time.Compare)
		}
	}
	if u.Crashes == 0 {
		return time.Time{}
	}
	return u.LastCrashTime.Time
}

// readyChangedAt returns when the readiness of n last changed, or zero if an unchanged sidecar may be the cause.
func (d *decider) readyChangedAt(n *node, f *ring.Fact) time.Time {
	if n.pod.SidecarExit.Ended.After(d.exitOf(n).Ended) {
		return time.Time{}
	}
	return f.ChangedAt
}
