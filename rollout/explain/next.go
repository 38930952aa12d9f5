package explain

import (
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// quoted is a command in a sentence.
func quoted(r *v1alpha1.Rollout, verb string) string { return words.Command(verb, Reference(r)) }

// overdue is how late the controller may be before people are told that it may not run.
const overdue = 30 * time.Second

// next says what would change the state.
func next(r *v1alpha1.Rollout, state string, now time.Time) []string {
	revert := words.Command("abort", Reference(r)+" --revert")
	switch state {
	case v1alpha1.ReasonStable:
		if r.Spec.Paused {
			return []string{fmt.Sprintf("It is paused: a new template of %s %s waits for %s.", r.Spec.WorkloadRef.Kind, r.Spec.WorkloadRef.Name, quoted(r, "resume"))}
		}
		return []string{fmt.Sprintf("A new template of %s %s starts a release.", r.Spec.WorkloadRef.Kind, r.Spec.WorkloadRef.Name)}
	case v1alpha1.ReasonKnownBad:
		return []string{"Push a fix, or the last version that was good: it is released in steps."}
	case v1alpha1.ReasonPaused:
		if !r.Spec.Paused && !r.Status.Release.Stage.UnderWay() {
			return []string{"Somebody has paused the workload itself: what the message names ends that."}
		}
		if !r.Status.Release.Stage.UnderWay() {
			return []string{
				quoted(r, "resume") + " starts the release of the new template.",
				revert + " writes the stable template back into the workload instead.",
			}
		}
		return []string{
			quoted(r, "resume") + " lets it go on; what people say meanwhile, approve or promote, counts then.",
			abortHint(r),
		}
	case v1alpha1.ReasonRolledBack:
		return []string{
			"A template other than the one that failed ends this state: revert the change where it came from, or push a fix.",
			revert + " writes the stable template back into the workload.",
			quoted(r, "retry") + " releases the same version anew, from the first step.",
		}
	case v1alpha1.ReasonInvalidSpec, v1alpha1.ReasonWorkloadNotFound, v1alpha1.ReasonUnsupported:
		if _, message := State(r); strings.Contains(message, v1alpha1.RolloutLabel+"=") {
			return []string{"Until then the Deployment rolls to each new template by itself, without steps."}
		}
		return []string{"Correct what the message names. Until then what runs stays as it is, and new versions are held unless the message is about the workload itself."}
	case v1alpha1.ReasonHeld:
		if r.Status.Release.Stage == v1alpha1.StageRollingBack {
			return []string{
				"The pods of the stable version have to start: 'kubectl get pods' and 'kubectl describe' say what keeps them from it.",
				"Or push a fix, which takes over from the version that serves now.",
			}
		}
	case v1alpha1.ReasonPromoting:
		return []string{"Nothing to do: the canary's pods are becoming the workload's own."}
	case v1alpha1.ReasonRollingBack:
		return []string{"Nothing to do: the canary's traffic is taken first, then its pods."}
	}
	return nextOfGates(r, now)
}

// nextOfGates says what would open the gates of the current step.
func nextOfGates(r *v1alpha1.Rollout, now time.Time) []string {
	if st := &r.Status; st.Release.Stage == v1alpha1.StageProgressing && st.Release.SecondPodAt != nil && st.Analysis.Verdict == v1alpha1.VerdictFail && !r.Spec.Analysis.Reports() {
		return []string{
			"The first canary pod is a little worse than stable, and its node may be the cause. If a second pod does well, the release goes on. Otherwise Weir rolls it back.",
			abortHint(r),
		}
	}
	var lines []string
	for i := range r.Status.Release.Gates {
		if line := gateHint(r, &r.Status.Release.Gates[i], now); line != "" {
			lines = append(lines, line)
		}
	}
	if len(lines) == 0 && r.Status.WaitingFor != "" {
		line := "It goes on when this is over: " + r.Status.WaitingFor + "."
		if at := r.Status.Release.Deadline; at != nil && r.Status.Release.Stage.GoesUp() {
			line += " If that lasts until " + at.UTC().Format("15:04:05 MST") + ", the release fails."
		}
		lines = append(lines, line)
	}
	if helpsToPromote(r) {
		lines = append(lines, quoted(r, "promote")+" skips the steps that are left.")
	}
	if r.Status.Release.Stage.UnderWay() {
		lines = append(lines, abortHint(r))
	}
	return lines
}

// helpsToPromote says whether a promotion would let the release go on. It asks for more
// pods of the new version, so it does not where those that were asked for do not start.
func helpsToPromote(r *v1alpha1.Rollout) bool {
	canary := &r.Status.Canary
	return r.Status.Release.Stage == v1alpha1.StageProgressing && canary.AvailableReplicas > 0 && canary.AvailableReplicas >= canary.Replicas
}

func abortHint(r *v1alpha1.Rollout) string { return quoted(r, "abort") + " rolls it back." }

// gateHint says what opens one gate; nothing for one that is open.
func gateHint(r *v1alpha1.Rollout, gate *v1alpha1.GateStatus, now time.Time) string {
	if gate.State == v1alpha1.GatePassed {
		return ""
	}
	var left string
	if gate.Deadline != nil && gate.Deadline.After(now) {
		left = fmt.Sprintf(" (until %s, %s left)", gate.Deadline.UTC().Format("15:04:05 MST"), duration.HumanDuration(gate.Deadline.Sub(now)))
	}
	switch gate.Type {
	case v1alpha1.GateHold:
		if isOverdueHold(gate, now) {
			return "The hold was over at " + gate.Deadline.UTC().Format("15:04:05 MST") + ", and the release has not gone on: see whether Weir's controller runs."
		}
		return "The hold ends by itself" + left + "."
	case v1alpha1.GateAnalysis:
		left = "" // Its deadline is for metrics that are missing.
		if when := expected(r, now); when != "" {
			left = "; at this traffic it " + outlookOf(gate) + " " + when
		}
		return "The analysis " + gate.Message + left + "; canary pods that get no requests give no evidence."
	case v1alpha1.GateApproval:
		return SubjectOf(r).approvalHint(gate.Name, left)
	case v1alpha1.GateJob:
		if gate.Deadline == nil {
			return fmt.Sprintf("Job %s %s.", gate.Name, gate.Message)
		}
		return fmt.Sprintf("Job %s ends by itself%s: %s shows how far it is.", gate.Name, left, words.Kubectl("logs -f job/"+gate.Job, r.Namespace))
	}
	return ""
}

// outlookOf says what the analysis does when it lets the step go on. Only the gate's message
// tells whether that is with a verdict.
func outlookOf(gate *v1alpha1.GateStatus) string {
	if strings.HasPrefix(gate.Message, "goes on ") {
		return "goes on"
	}
	return "passes"
}

// approvalHint says how to answer a gate. left says how much time there is.
func (s *Subject) approvalHint(gate, left string) string {
	approve := s.command("approve", gate)
	if channel := s.ChannelOf(gate); channel != "" {
		return fmt.Sprintf("Gate %s is waiting for Channel %s%s. To see why, run %s. To approve it yourself, run '%s'.",
			gate, channel, left, words.Kubectl("events --for "+strings.ToLower(s.Kind)+"/"+s.Name, s.Namespace), approve)
	}
	return fmt.Sprintf("To approve, run '%s'%s. To check your permission, run 'kubectl auth can-i approve %s/%s --subresource=%s -n %s'.",
		approve, left, Resource(s.Kind), s.Name, gate, s.Namespace)
}
