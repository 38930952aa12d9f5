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
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/words"
)

// quoted returns the command verb for r, quoted for use in a sentence.
func quoted(r *v1alpha1.Rollout, verb string) string { return words.Command(verb, Reference(r)) }

// overdue is how late the controller can be before users are warned that it may be down.
const overdue = 30 * time.Second

// next returns advice on what would move r out of its state.
func (s *Subject) next(r *v1alpha1.Rollout, now time.Time) []string {
	switch {
	case IsRefusal(s.State):
	case s.HasWaitingVersion() && s.KeepsUpdatedPods:
		return []string{s.expediteHint(), "The pods of the failed release still serve: " + abortHint(r)}
	case s.HasWaitingVersion() && !s.IsPaused && s.isGoingBack(): // A revert would keep the version that the user wants to leave.
		return []string{"Revision " + s.Next.Revision + " was stable before, so this release goes back to it.", s.expediteHint()}
	case s.HasWaitingVersion() && !s.IsPaused:
		return []string{s.expediteHint(), RevertHint(r)}
	case s.KeepsUpdatedPods:
		return withKeptPods(r)
	case lacksTemplate(r):
		return []string{withdrawHint(r) + ".", abortHint(r)}
	case s.State == v1alpha1.ReasonFrozen, s.State == v1alpha1.ReasonQueued:
		return []string{s.expediteHint(), abortHint(r)}
	}
	return s.nextInState(r, now)
}

// nextInState is next for a Rollout without a waiting version or kept pods.
func (s *Subject) nextInState(r *v1alpha1.Rollout, now time.Time) []string {
	switch s.State {
	case v1alpha1.ReasonStable:
		if r.Spec.Paused {
			return []string{fmt.Sprintf("The Rollout is paused. Weir releases no new template of %s %s until you run %s.", r.Spec.WorkloadRef.Kind, r.Spec.WorkloadRef.Name, quoted(r, "resume"))}
		}
		lines := []string{fmt.Sprintf("A new template of %s %s starts a release.", r.Spec.WorkloadRef.Kind, r.Spec.WorkloadRef.Name)}
		// A degraded service is reported in the warnings instead.
		if watch := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionDegraded); watch != nil && watch.Status != metav1.ConditionTrue {
			return append([]string{watch.Message + "."}, lines...)
		}
		return lines
	case v1alpha1.ReasonKnownBad:
		return []string{"Push a fix or the last good version. Weir releases it in steps."}
	case v1alpha1.ReasonPaused:
		if !r.Spec.Paused && !r.Status.Release.Stage.UnderWay() {
			return []string{"The workload itself is paused. The message above says how to resume it."}
		}
		if !r.Status.Release.Stage.UnderWay() {
			return []string{
				quoted(r, "resume") + " starts the release of the new template.",
				RevertHint(r),
			}
		}
		return []string{
			quoted(r, "resume") + " continues the release. Approvals and promotions given during the pause take effect then.",
			abortHint(r),
		}
	case v1alpha1.ReasonRolledBack:
		return afterRollback(r)
	case v1alpha1.ReasonServiceDown:
		if r.Status.Release.Stage == v1alpha1.StageAborted {
			restart := quoted(r, "restart") + " replaces the pods of the stable version, none of which is available."
			return append([]string{restart}, afterRollback(r)...)
		}
	case v1alpha1.ReasonInvalidSpec, v1alpha1.ReasonWorkloadNotFound, v1alpha1.ReasonUnsupported:
		if (rollout{r}).isUnmanaged() {
			return []string{"While it has this label, the " + cmp.Or(r.Spec.WorkloadRef.Kind, v1alpha1.KindDeployment) + " rolls out each new template without steps."}
		}
		return []string{"Fix the problem described above. Running pods are not affected. Weir releases no new version until then."}
	case v1alpha1.ReasonHeld:
		if r.Status.Release.Stage == v1alpha1.StageAborted {
			return []string{"Find the cause of the outage. The release starts again two minutes after it has ended.", RevertHint(r)}
		}
		if r.Status.Release.Stage == v1alpha1.StageRollingBack {
			if r.Status.Stable.AvailableReplicas > 0 {
				return []string{duringRollback(r)}
			}
			return []string{
				"The stable pods must start first. Use 'kubectl get pods' and 'kubectl describe' to see why they do not.",
				"Or push a fix to replace the version that is serving now.",
			}
		}
		if !r.Status.Release.Stage.GoesUp() {
			return []string{"Fix the problem described above. Weir then continues by itself."}
		}
	case v1alpha1.ReasonPromoting:
		return duringPromotion(r)
	case v1alpha1.ReasonRollingBack:
		return []string{duringRollback(r)}
	}
	return s.nextOfGates(r, now)
}

// duringRollback returns advice on whether the user must act for the rollback to finish.
func duringRollback(r *v1alpha1.Rollout) string {
	reason := releasedReason(r.Status.Conditions)
	if reason == v1alpha1.ReasonUnsupported {
		return "The rollback may not finish by itself. The message above says what to do."
	}
	if state, _ := State(r); state == v1alpha1.ReasonHeld {
		return "The rollback continues when what it is waiting for has happened. See the message above."
	}
	if reason != v1alpha1.ReasonRollingBack { // An older controller sets none, and NotManaged hides other reasons.
		return rollbackOrder(r) + " If the message above names a problem, fix it."
	}
	return "Nothing to do: " + rollbackOrder(r)
}

// afterRollback returns the user's options after a rollback.
func afterRollback(r *v1alpha1.Rollout) []string {
	return []string{
		"Revert the change at its source, or push a fix.",
		RevertHint(r),
		quoted(r, "retry") + " releases the same version again, from the first step.",
	}
}

// RevertHint returns advice on restoring the stable template with the tool that manages the workload.
func RevertHint(r *v1alpha1.Rollout) string {
	switch tool := r.Status.Workload.ManagedBy; {
	case tool.SyncsFromGit():
		return fmt.Sprintf("To restore the stable template, revert the change in Git: %s undoes changes that are made in the cluster.", tool)
	case tool == v1alpha1.ToolHelm && r.Spec.IsStatefulSet() && r.Status.Workload.Hold == v1alpha1.HoldPaused:
		return fmt.Sprintf("To restore the stable template, run 'helm upgrade' with the previous values and the partition %d: this cluster can refuse 'helm rollback' to a revision without it.", v1alpha1.HeldPartition)
	case tool == v1alpha1.ToolHelm:
		return "To restore the stable template, run 'helm rollback', or 'helm upgrade' with the previous values: Helm manages the workload."
	}
	text := SubjectOf(r).Text(words.Command("abort", Reference(r)+" --revert")) + " writes the stable template back into the workload."
	if shared := r.Status.Release.SharedConfig; shared != "" {
		text += " Restore " + words.Plain(shared) + " first."
	}
	return text
}

// nextOfGates returns advice on passing the gates of the current step.
func (s *Subject) nextOfGates(r *v1alpha1.Rollout, now time.Time) []string {
	if st := &r.Status; st.Release.Stage == v1alpha1.StageProgressing && st.Release.SecondPodAt != nil && st.Analysis.Verdict == v1alpha1.VerdictFail && !r.Spec.Analysis.Reports() {
		return []string{
			"The first canary pod is a little worse than stable, and its node may be the cause. If a second pod does well, the release goes on. Otherwise Weir rolls it back.",
			abortHint(r),
		}
	}
	var lines []string
	if h := decide.Replacement(r.Status.History, r.Status.Record.Core); h != nil && h.EndTime != nil && !h.Revert && !r.Status.Release.Revert && helpsToPromote(r) {
		lines = append(lines, fmt.Sprintf("This version was stable until %s ago. To go back to it now, run %s. With spec.expedite.revertsWithin, a revert skips the steps by itself.",
			duration.HumanDuration(now.Sub(h.EndTime.Time)), quoted(r, "promote")))
	}
	for i := range r.Status.Release.Gates {
		if line := s.gateHint(r, &r.Status.Release.Gates[i], now); line != "" {
			lines = append(lines, line)
		}
	}
	if len(lines) == 0 && r.Status.WaitingFor != "" {
		line := "The release is waiting for: " + r.Status.WaitingFor + "."
		if at := r.Status.Release.Deadline; at != nil && r.Status.Release.Stage.GoesUp() && r.Status.Canary.AvailableReplicas < r.Status.Canary.Replicas {
			line += " If it is still waiting at " + at.UTC().Format("15:04:05 MST") + ", the release fails."
		}
		lines = append(lines, line)
	}
	if helpsToPromote(r) {
		line := quoted(r, "promote") + " skips the remaining steps"
		if gates := s.MissingClassApprovals(); len(gates) > 0 {
			line += ", but not the class's approval " + words.List(gates, len(gates))
		}
		lines = append(lines, line+".")
	}
	if r.Status.Release.Stage.GoesUp() {
		lines = append(lines, abortHint(r))
	}
	return lines
}

// helpsToPromote reports whether a promotion would unblock the release. A promotion needs more canary
// pods, so it does not help if the current pods fail to start. It also does not help if the cluster
// keeps the step from taking effect, unless only that step's routes were rejected.
func helpsToPromote(r *v1alpha1.Rollout) bool {
	if state, _ := State(r); state == v1alpha1.ReasonHeld && r.Status.Release.VerifiedAt == nil && r.Status.Exposure.Rejection == "" {
		return false
	}
	canary := &r.Status.Canary
	return r.Status.Release.Stage == v1alpha1.StageProgressing && !lacksTemplate(r) && canary.AvailableReplicas > 0 && canary.AvailableReplicas >= canary.Replicas
}

func abortHint(r *v1alpha1.Rollout) string {
	return quoted(r, "abort") + " rolls it back." + abortEffect(r)
}

// gateHint returns advice on passing gate, or "" if it has passed.
func (s *Subject) gateHint(r *v1alpha1.Rollout, gate *v1alpha1.GateStatus, now time.Time) string {
	if gate.State == v1alpha1.GatePassed {
		return ""
	}
	var left string
	if gate.Deadline != nil && gate.Deadline.After(now) {
		left = fmt.Sprintf(" (until %s, %s left)", gate.Deadline.UTC().Format("15:04:05 MST"), duration.HumanDuration(gate.Deadline.Sub(now)))
	}
	switch gate.Type {
	case v1alpha1.GateHold:
		if isOverdueSoak(gate, now) {
			return "The soak time ended at " + gate.Deadline.UTC().Format("15:04:05 MST") + ", but the release has not continued. Check that Weir's controller is running."
		}
		return "The soak time ends by itself" + left + "."
	case v1alpha1.GateAnalysis:
		if gate.Reason == v1alpha1.GateNoData {
			return "The step continues when the analysis gets its metrics."
		}
		left = "" // This gate's deadline applies only to missing metrics.
		if when := expected(r, now); when != "" {
			left = "; at this traffic it lets the step continue " + when
		}
		return "The analysis " + gate.Message + left + ". The canary needs requests to produce evidence."
	case v1alpha1.GateApproval:
		return s.approvalHint(gate.Name, left)
	case v1alpha1.GateJob:
		if gate.Deadline == nil {
			return fmt.Sprintf("Job %s %s.", gate.Name, gate.Message)
		}
		return fmt.Sprintf("Job %s is running%s. To follow it, run %s.", gate.Name, left, words.Kubectl("logs -f job/"+gate.Job, r.Namespace))
	}
	return ""
}

// approvalHint returns advice on approving gate. left describes the remaining time.
func (s *Subject) approvalHint(gate, left string) string {
	approve := s.command("approve", gate)
	if channel := s.ChannelOf(gate); channel != "" {
		return fmt.Sprintf("Gate %s is waiting for Channel %s%s. To see why, run %s. To approve it yourself, run '%s'.",
			gate, channel, left, words.Kubectl("events --for "+strings.ToLower(s.Kind)+"/"+s.Name, s.Namespace), approve)
	}
	return fmt.Sprintf("To approve, run '%s'%s. To check your permission, run 'kubectl auth can-i approve %s/%s --subresource=%s -n %s'.",
		approve, left, Resource(s.Kind), s.Name, gate, s.Namespace)
}
