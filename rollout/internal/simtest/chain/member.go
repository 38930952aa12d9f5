package chain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/internal/conditions"
	"github.com/weir-dev/weir/rollout/internal/predecessor"
)

// Member is one workload of a chain.
type Member struct {
	Name     string
	chain    *Chain
	env      *faults.Environment
	workload Workload
	cluster  int
	links    []*link
	// wasFollower is true if links has had an entry.
	wasFollower bool

	// hasRef is true if the team sets weir.dev/change-ref. git is its newest manifest.
	hasRef bool
	git    Manifest
	// isStamped is true if a commit that brings back earlier images gives the member another template than it had.
	isStamped bool
	// changedAt is the time of the last push, or of the last status update with another version than the stable one.
	changedAt time.Time
	// inbox has the pushes that have yet to arrive, and pushes those that have, oldest first.
	inbox, pushes []push
	// reports has an entry for each status update, and for each deletion of the Rollout.
	reports []report
	// ranAlone has the versions that have had all pods. unordered has those that need not follow a predecessor's.
	ranAlone, unordered versionSet
	// wasDegraded has the versions that were reported so.
	wasDegraded versionSet
	// stableAt is when each version was last reported as stable.
	stableAt [len(versionSet{})]time.Time
	// pushedBack has the versions whose latest push was a revert at the time.
	// everPushedBack has those of which any push was.
	pushedBack, everPushedBack versionSet
	// waited and failed have the manifests that the status has shown as waiting, and as rolled back.
	// released has those whose release has begun.
	waited, failed, released []Manifest
	// wasBypassed is true if a version has become stable without a release, so Weir may have missed its push.
	wasBypassed bool

	// isIdle is true if nothing happens until wakeAt. updatedAt is the time of the last status update.
	isIdle            bool
	wakeAt, updatedAt time.Time
	logged            int
}

type versionSet [8]bool

type push struct {
	Manifest
	at time.Time
}

// report is a status as others read it, with the facts behind it.
type report struct {
	// rollout is nil if the Rollout does not exist.
	rollout *v1alpha1.Rollout
	status  predecessor.Status
	// at is when it was written.
	at time.Time
	// template is the version that the controller has seen in the workload, or has had the time to see.
	template Version
	// promoted has the versions that were stable and were not reverted, oldest first. The last one is stable.
	promoted []push
	// revertedAt is when a rolled-back version was last taken back, unless another has come since.
	revertedAt time.Time
	// stayedDegraded has the versions whose watch has ended while they were degraded.
	stayedDegraded versionSet
}

func (r *report) stable() push {
	if len(r.promoted) == 0 {
		return push{}
	}
	return r.promoted[len(r.promoted)-1]
}

// indexOf returns the index of a version in promoted, or -1.
func (r *report) indexOf(v Version) int {
	return slices.IndexFunc(r.promoted, func(p push) bool { return p.Version == v })
}

func (r *report) hasNewVersion() bool { return r.template != r.stable().Version }

func (r *report) isDegraded() bool {
	return conditions.Find(r.rollout.Status.Conditions, v1alpha1.ConditionDegraded).Status == metav1.ConditionTrue
}

func (r *report) state() string {
	return conditions.Find(r.rollout.Status.Conditions, v1alpha1.ConditionReady).Reason
}

// Join gives the member its workload, which from then on shares the chain's clock and randomness.
func (m *Member) Join(env *faults.Environment, w Workload) {
	m.env, m.workload, env.Rand = env, w, m.chain.Rand
}

func (m *Member) latest() *report { return &m.reports[len(m.reports)-1] }

// do runs an action in the member's cluster, and checks the result.
func (m *Member) do(action func()) {
	c := m.chain
	if !c.isClean() {
		return
	}
	m.env.Now, m.isIdle, m.wasFollower = c.now, false, m.IsFollower()
	action()
	m.workload.CheckState()
	c.now = m.env.Now
	rollout, manifest := m.workload.Live()
	if len(m.pushes) == 0 || m.pushes[len(m.pushes)-1].Manifest != manifest {
		m.pushes, m.changedAt = append(m.pushes, push{manifest, c.now}), c.now
		m.pushedBack[manifest.Version] = m.latest().indexOf(manifest.Version) >= 0
		m.everPushedBack[manifest.Version] = m.everPushedBack[manifest.Version] || m.pushedBack[manifest.Version]
	}
	switch known := m.latest().rollout; {
	case rollout == nil && known != nil:
		m.reports = append(m.reports, report{})
	case rollout != nil && (known == nil || known.UID != rollout.UID):
		m.publish(rollout, manifest.Version, c.now)
	}
	m.checkPods()
	for line := range strings.Lines(m.env.Logged()[m.logged:]) {
		fmt.Fprintf(&c.trace, "%-6s%s", m.Name, line)
	}
	m.logged, c.result.Violations = len(m.env.Logged()), m.env.Violations
}

// publish adds the report of a status that was decided at the given time.
func (m *Member) publish(rollout *v1alpha1.Rollout, template Version, at time.Time) {
	r := report{rollout: new(*rollout), status: predecessor.StatusOf(rollout), at: m.env.Now, template: template}
	if last := m.latest(); last.rollout != nil && last.rollout.UID == rollout.UID {
		was, is := &last.rollout.Status, &rollout.Status
		if r.stayedDegraded = last.stayedDegraded; was.Release.Watch.Degraded != "" && is.Release.Watch.StartTime == nil && is.Stable.Revision == was.Stable.Revision {
			r.stayedDegraded[last.stable().Version] = true
		}
		if r.promoted = last.promoted; !r.hasNewVersion() {
			if r.revertedAt = last.revertedAt; last.hasNewVersion() && last.state() == v1alpha1.ReasonRolledBack {
				r.revertedAt = at
			}
		}
	}
	stable := m.workload.VersionOf(rollout.Status.Stable.Revision)
	m.stableAt[stable] = m.env.Now
	if len(r.promoted) > 0 && stable != r.stable().Version {
		m.wasBypassed = m.wasBypassed || stable != m.workload.VersionOf(m.latest().rollout.Status.Canary.Revision)
	}
	if i := r.indexOf(stable); i >= 0 && stable != r.stable().Version && m.landsAgain(stable) {
		r.promoted = slices.Delete(slices.Clone(r.promoted), i, i+1) // That is no revert of the revert.
	}
	if i := r.indexOf(stable); i >= 0 {
		r.promoted = r.promoted[:i+1]
	} else if stable != 0 {
		r.promoted = append(slices.Clip(r.promoted), push{Manifest{Version: stable}, at})
	}
	if last := m.latest(); last.hasNewVersion() || r.hasNewVersion() || last.template != template {
		m.changedAt = m.env.Now
	}
	m.wasDegraded[stable] = m.wasDegraded[stable] || r.isDegraded()
	m.reports, m.updatedAt = append(m.reports, r), m.env.Now
	m.chain.writes++
}

// noteQuiet notes that the controller has nothing left to do, so its status has to account for the latest push.
func (m *Member) noteQuiet() {
	if _, manifest := m.workload.Live(); m.latest().template != manifest.Version {
		m.reports = append(m.reports, *m.latest())
		m.latest().template = manifest.Version
	}
}

// nextTime returns when the member wakes, or zero. Its polls of a cycle come later and later, and then end.
func (m *Member) nextTime() time.Time {
	const longestTimer = 25 * time.Hour
	r := m.latest().rollout
	hasDeadline := r != nil && r.Status.Release.Deadline != nil && r.Status.Release.Deadline.Add(tolerance).After(m.env.Now)
	switch at, idle := m.workload.NextTime(), m.env.Now.Sub(m.updatedAt); {
	case !m.chain.hasCycle() || hasDeadline || at.Sub(m.env.Now) != time.Minute:
		return at
	case idle > longestTimer:
		return time.Time{}
	default:
		return at.Add(3 * idle)
	}
}
