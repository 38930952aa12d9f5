package explain

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/conditions"
)

// rollout implements kindSpecific for a Rollout.
type rollout struct{ *v1alpha1.Rollout }

func (r rollout) subject() *Subject {
	st := &r.Status
	s := &Subject{
		ObjectMeta: &r.ObjectMeta, Kind: v1alpha1.KindRollout, Title: r.Namespace + "/" + r.Name, argument: r.Name, kindSpecific: r,
		Conditions: st.Conditions, IsPaused: r.Spec.Paused, IsLetGo: r.isUnmanaged(), KeepsUpdatedPods: keepsUpdatedPods(r.Rollout),
		Release: &st.Release, Revision: Revision(r.Rollout), History: st.History, Analysis: &st.Analysis, Weight: Weight(r.Rollout),
		Gates: Gates(r.Rollout), Notifications: r.Spec.Notifications, Object: r.Rollout, Next: st.Next,
	}
	s.State, s.Message = State(r.Rollout)
	for i := range r.Spec.Steps {
		s.Approvals = append(s.Approvals, approvalsOf(r.Spec.Steps[i].Gates)...)
	}
	return s
}

// Weight returns the canary's configured share of the traffic, or "" if that is not known.
func Weight(r *v1alpha1.Rollout) string {
	if !strings.Contains(r.Status.Exposure.Configured, "%") {
		return ""
	}
	return r.Status.Exposure.Configured
}

// releasedReason returns the reason of the Released condition, or "" if there is none.
func releasedReason(list []metav1.Condition) string {
	return conditions.Find(list, v1alpha1.ConditionReleased).Reason
}

// isUnmanaged reports whether the workload has the label that makes Weir stop managing it.
func (r rollout) isUnmanaged() bool {
	if reason := releasedReason(r.Status.Conditions); reason != "" {
		return reason == v1alpha1.ReasonNotManaged
	}
	// Older controllers do not write Released. With them, only an unmanaged Rollout is both Ready and
	// unable to release.
	state, _ := State(r.Rollout)
	return Unable(state) && meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ConditionReady)
}

func (r rollout) Applicable(action v1alpha1.ApprovalAction, gate string) error {
	return Applicable(r.Rollout, action, gate)
}

func (r rollout) Hold() (key, text string) {
	gates := Gates(r.Rollout)
	key = cmp.Or(blockingGate(gates), "pods")
	var by *v1alpha1.GateStatus
	for i := range gates {
		if g := &gates[i]; g.State == v1alpha1.GateWaiting && g.Message != "" && (by == nil || by.Reason == "" && g.Reason != "") {
			by = g
		}
	}
	if by == nil || !helpsToPromote(r.Rollout) {
		return key, "Waiting for: " + r.Status.WaitingFor + "."
	}
	return key, strings.TrimSpace(fmt.Sprintf("%s %s", by.Type, by.Name)) + ": " + by.Message
}

func (r rollout) progress(now time.Time) string {
	if Weight(r.Rollout) == "" {
		return ""
	}
	share := r.Status.Exposure.Configured + " of the traffic"
	if r.Status.Traffic.Provider == v1alpha1.ProviderKubernetes || InPlace(r.Rollout) {
		share = r.Status.Exposure.Configured + " of the pods"
	}
	if since := r.Status.Release.VerifiedAt; since != nil && now.Sub(since.Time) >= time.Minute {
		return fmt.Sprintf("It has had %s for %s.", share, duration.HumanDuration(now.Sub(since.Time)))
	}
	return "It has " + share + "."
}

func (r rollout) rollback() (headline, detail string) {
	release := &r.Status.Release
	if keepsUpdatedPods(r.Rollout) {
		return fmt.Sprintf("has stopped release %d, which has failed", release.Number), "The updated pods keep the failed version, because onFailure is Hold."
	}
	if outage := release.Recheck.Outage; outage != "" {
		return fmt.Sprintf("has rolled back release %d during an outage", release.Number),
			"The stable version fails as much: " + outage + ". Weir releases the new version once more when that is over."
	}
	if release.Stage == v1alpha1.StageRollingBack {
		return fmt.Sprintf("is rolling back release %d", release.Number), ""
	}
	return fmt.Sprintf("has rolled back release %d", release.Number), ""
}

func (r rollout) waitingFor(now time.Time) string {
	what, left := r.Status.WaitingFor, expected(r.Rollout, now)
	if state, _ := State(r.Rollout); state == v1alpha1.ReasonWaitingForEvidence && left != "" {
		return what + ", " + left
	}
	return what
}

// ring implements kindSpecific for a CassandraRollout.
type ring struct{ *v1alpha1.CassandraRollout }

func (r ring) subject() *Subject {
	st, kind := &r.Status, v1alpha1.KindCassandraRollout
	s := &Subject{
		ObjectMeta: &r.ObjectMeta, Kind: kind, Title: kind + " " + r.Namespace + "/" + r.Name, argument: ringPrefix + r.Name, kindSpecific: r,
		Conditions: st.Conditions, IsPaused: r.Spec.Paused,
		Release: &st.Release.ReleaseStatus, Revision: st.Release.Revision, History: st.History, Analysis: &st.Analysis,
		Datacenter: st.Datacenter, Updated: st.Updated, Object: r.CassandraRollout,
		Gates: ringGatesNow(r.CassandraRollout), safetyGates: st.Release.SafetyGates, Notifications: r.Spec.Notifications,
	}
	s.State, s.Message = RingState(r.CassandraRollout)
	s.Approvals = ringApprovals(r.CassandraRollout)
	return s
}

func (r ring) Applicable(action v1alpha1.ApprovalAction, gate string) error {
	return RingApplicable(r.CassandraRollout, action, gate)
}

func (r ring) Hold() (key, text string) {
	_, message := RingState(r.CassandraRollout)
	return r.Status.WaitingFor, message
}

func (r ring) progress(time.Time) string {
	return fmt.Sprintf("Nodes updated in %s: %s.", r.Status.Datacenter, r.Status.Updated)
}

// rollback does not claim that the release was undone: finished datacenters keep the new
// template, and so do nodes that cannot go back.
func (r ring) rollback() (headline, detail string) {
	release := &r.Status.Release
	if release.Stage == v1alpha1.StageRollingBack {
		return fmt.Sprintf("is stopping release %d", release.Number), "Datacenters that have finished keep the new template."
	}
	_, message := RingState(r.CassandraRollout)
	return fmt.Sprintf("has stopped release %d", release.Number), message
}

func (r ring) waitingFor(time.Time) string { return r.Status.WaitingFor }

// blockingGate returns a key for the gate that blocks the release, or "" if there is none.
func blockingGate(gates []v1alpha1.GateStatus) string {
	for i := range gates {
		switch g := &gates[i]; {
		case g.State != v1alpha1.GateWaiting:
		case g.Reason != "":
			return string(g.Reason)
		case g.Type == v1alpha1.GateApproval:
			return "late-" + g.Name
		}
	}
	return ""
}
