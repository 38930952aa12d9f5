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
	// MaxCrashes is the number of crashes that stops a release.
	MaxCrashes = 3
	// crashInterval is the period in which crashes count as one, because they probably have one cause.
	crashInterval = 10 * time.Second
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
	return k != nil && k.From == "" && d.hasTemplateToTry() && (d.isEarlier(datacenter) || k.Updated && d.continuesUpdate(datacenter))
}

// isUpdated reports whether a watched node is known to have the change of the release.
func (d *decider) isUpdated(n *node) bool {
	k, datacenter := d.statusOf(n.set), n.set.Datacenter
	return hasNewTemplate(k) || k.Updated && (d.hasGotChange(datacenter) || d.continuesUpdate(datacenter))
}

// trackCrashes records the crashes of watched nodes. Each restarts the soak time, and the third stops the release.
func (d *decider) trackCrashes() {
	if d.stage() != v1alpha1.StageProgressing {
		return
	}
	// A newer template may be the fix. But its release waits for the restarting nodes, so their crashes still count.
	hasNewer := d.revision(d.st.Datacenter) != d.st.Release.Revision
	var crashes []crash
	for i := range d.nodes {
		if c, ok := d.newCrash(&d.nodes[i]); ok && (!hasNewer || d.restartOf(c.node) != nil) {
			crashes = append(crashes, c)
		}
	}
	slices.SortStableFunc(crashes, func(a, b crash) int { return a.Ended.Compare(b.Ended) })
	for _, c := range crashes {
		d.recordCrash(c)
	}
	if !d.hasCrashed() {
		return
	}
	message := fmt.Sprintf("updated nodes have crashed %d times, most recently %s", d.st.Release.PodFailures.Count, d.st.Release.PodFailures.Message)
	if i := slices.IndexFunc(crashes, func(c crash) bool { return !hasNewTemplate(d.statusOf(c.node.set)) }); i >= 0 {
		message += ". Datacenter " + crashes[i].node.set.Datacenter + " keeps the change from an earlier release until you restore its previous templates"
	}
	d.fail(message)
	d.reverseRestarts()
}

// hasCrashed reports whether crashes stop the release.
func (d *decider) hasCrashed() bool { return d.st.Release.PodFailures.Count >= MaxCrashes }

// newCrash returns the crash of a watched node that the status does not record yet.
func (d *decider) newCrash(n *node) (c crash, ok bool) {
	c.node = n
	u := d.updateOf(n.set.Datacenter)
	last := cmp.Or(u.LastCrashTime, &metav1.Time{}).Time
	if f := d.fact(n); n.set.Operated && f != nil && f.Deleted != nil && d.restartOf(n) == nil {
		// cass-operator deletes the pod in which Cassandra has exited.
		if pod := f.Deleted; !pod.Ready && pod.Answer != nil && pod.Revision == n.set.UpdateRevision && pod.ChangedAt.After(last.Add(crashInterval)) {
			c.Exit = Exit{Ended: pod.ChangedAt, Cause: "its pod was deleted after it had turned unready", WasReady: true}
		}
	}
	if p := n.pod; p != nil && !p.Terminating && p.Exit.Ended.After(c.Ended) {
		c.Exit = p.Exit
		wasUp := u.RejoinTime // All nodes of the datacenter were up then.
		if wasUp == nil && d.isReverting(n.set.Datacenter) {
			wasUp = d.st.Release.StartTime
		}
		c.WasReady = c.WasReady || wasUp != nil && p.CreatedAt.Before(wasUp.Time) && c.Ended.After(wasUp.Time)
	}
	return c, c.WasReady && c.Ended.Truncate(time.Second).After(last) && d.isWatched(n)
}

func (d *decider) recordCrash(c crash) {
	u, at := d.editUpdate(c.node.set.Datacenter), gate.Second(c.Ended)
	u.Crashes, u.LastCrashTime = u.Crashes+1, at
	r := &d.st.Release
	f := &r.PodFailures
	isSeparate := f.Count == 0 || at.Sub(f.LastTime.Time).Abs() >= crashInterval
	if isSeparate && d.in.Now.Sub(c.Ended) < maxCrashAge && d.isUpdated(c.node) && !d.isCommon(c) {
		f.Count++
	}
	f.LastTime, f.Message = at, words.Sanitize(c.node.title()+words.Because(c.Cause), maxCrashMessage)
	r.VerifiedAt = nil
	r.Gates = slices.DeleteFunc(slices.Clone(r.Gates), func(g v1alpha1.GateStatus) bool { return !gate.IsHarm(g) && len(g.Approvers) == 0 })
	d.event(EventWarning, "NodeCrashed", "RestartStep", "A node has crashed: "+f.Message+". That restarts the soak time. The third crash with the change stops the release")
}

// isCommon reports whether at least half of the nodes with a stable template crash too, so that the new one is not to blame.
func (d *decider) isCommon(c crash) bool {
	window := time.Minute
	if !c.Started.IsZero() {
		window = max(window, 2*c.Ended.Sub(c.Started))
	}
	alike, all := 0, 0
	for i := range d.nodes {
		n := &d.nodes[i]
		if n.pod == nil || d.isWatched(n) && d.isUpdated(n) {
			continue
		}
		if k := d.statusOf(n.set); k == nil || n.pod.Revision == cmp.Or(k.From, k.Revision) {
			if all++; n.pod.Exit.Ended.After(c.Ended.Add(-window)) {
				alike++
			}
		}
	}
	return alike > 0 && 2*alike >= all
}

// awaitUptime reports whether a node that has crashed has yet to show that it stays up, and if so waits. Otherwise
// the release would go on between two crashes.
func (d *decider) awaitUptime() bool {
	o := &ring.Obstacle{Kind: WarmingUp, Until: d.in.Now}
	unstable := "" // A datacenter whose nodes keep crashing.
	for i := range d.nodes {
		n := &d.nodes[i]
		until := d.upSinceCrash(n).Add(d.waits.Ill)
		if !until.After(d.in.Now) || !d.isWatched(n) {
			continue
		}
		if until.After(o.Until) {
			o.Until, o.Short = until, "the nodes of "+n.set.Datacenter+" to stay up"
		}
		if d.updateOf(n.set.Datacenter).Crashes >= MaxCrashes {
			unstable = n.set.Datacenter
		}
	}
	if o.Short == "" || !d.hasTemplateToTry() || d.checkPromoted() {
		return false
	}
	o.Message = "One has crashed, so it must be ready for " + words.Span(d.waits.Ill) + " first."
	d.wake(o.Until)
	if unstable == "" {
		d.awaitRing(cmp.Or(d.whyBad(), o), "")
		return true
	}
	// These crashes have not stopped the release, so the wait may never end.
	d.waiting = wait{
		reason: WaitHeld, short: o.Short, obstacle: o.Status(), summary: "Nodes of " + unstable + " have crashed",
		detail:   "That does not prove the change to be the cause. The release goes on once they have been ready for " + words.Span(d.waits.Ill) + ".",
		remedy:   "The events NodeCrashed name the pods. Look at their logs with kubectl logs --previous.",
		decision: "If the new template is the cause, run " + d.command("abort") + ".",
	}
	return true
}

// upSinceCrash returns when n came back from a crash, or else when its datacenter last had one, because the pod may
// have been replaced. It is zero if there was none.
func (d *decider) upSinceCrash(n *node) time.Time {
	u, f := d.updateOf(n.set.Datacenter), d.fact(n)
	switch {
	case u.LastCrashTime == nil:
	case n.pod != nil && f != nil && !n.pod.Exit.Ended.IsZero() && !n.pod.Exit.Ended.Truncate(time.Second).After(u.LastCrashTime.Time):
		return slices.MaxFunc([]time.Time{n.pod.Exit.Ended, f.ChangedAt}, time.Time.Compare)
	case u.Crashes > 0:
		return u.LastCrashTime.Time
	}
	return time.Time{}
}
