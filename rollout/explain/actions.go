package explain

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// revertOrFix is the next step after a failure.
const revertOrFix = "Revert the change at its source, or push a fix."

// Action is advice for a person. Only Command may be offered for copying.
type Action struct {
	// Purpose introduces Command, as in "To approve". Both are empty if the advice is only a Note.
	Purpose string
	// Command is a shell command. A decision has the flags that make it fail against another release.
	Command string
	// Note is in full sentences, and may be empty.
	Note string
	// Decision and Gate describe the Approval that Command creates, if any.
	Decision v1alpha1.ApprovalAction
	Gate     string
	// IsRare is true for an option that a short display leaves out.
	IsRare bool

	// script is Command with a flagsPlaceholder in each call of kubectl, if it has several.
	script string
}

// flagsPlaceholder marks the places for flags in Action.script.
const flagsPlaceholder = "<flags>"

// CommandWith returns Command with further flags for kubectl, which begin with a space.
func (a Action) CommandWith(flags string) string {
	if a.script == "" {
		return a.Command + flags
	}
	return strings.ReplaceAll(a.script, flagsPlaceholder, flags)
}

// String returns the advice as prose.
func (a Action) String() string {
	if a.Command == "" {
		return a.Note
	}
	return strings.TrimSpace(a.Purpose + ", run '" + a.Command + "'. " + a.Note)
}

func (v *View) actionLines() (lines []string) {
	for _, a := range v.Actions {
		lines = append(lines, a.String())
	}
	return lines
}

// add appends an action, unless its command is already there.
func (v *View) add(a Action) {
	a.Purpose, a.Command, a.Note = words.Line(a.Purpose), words.Line(a.Command), words.Line(a.Note)
	if a.Command == "" || !slices.ContainsFunc(v.Actions, func(b Action) bool { return a.Command == b.Command }) {
		v.Actions = append(v.Actions, a)
	}
}

func (v *View) addNote(note string) { v.add(Action{Note: note}) }

func (v *View) addDecision(purpose string, action v1alpha1.ApprovalAction, note string) {
	v.add(Action{Purpose: purpose, Command: v.DecisionCommand(strings.ToLower(string(action))), Note: note, Decision: action})
}

func (v *View) addKubectl(purpose, args string) {
	v.add(Action{Purpose: purpose, Command: "kubectl " + words.Reference(v.Namespace, args)})
}

// addActions sets v.Actions: what restores the service, then what ends the wait, then the other decisions.
func (v *View) addActions() {
	if v.State == unknown || v.IsOverdue(v.now) {
		v.add(Action{Purpose: "To see whether Weir's controller is running", Command: "kubectl get pods -A -l app.kubernetes.io/name=weir"})
	}
	if v.IsLetGo {
		v.addNote(fmt.Sprintf("While it has the label %s=%s, the workload rolls out each new template without steps. To hand it back to Weir, remove the label.", v1alpha1.RolloutLabel, v1alpha1.RolloutOff))
		return
	}
	if v.Health != Healthy && v.rollout != nil {
		v.addRecovery(v.rollout)
	}
	if v.Wait.Remedy != "" {
		v.addNote(words.Sentence(v.Wait.Remedy))
	}
	if v.IsPaused && v.ring != nil && v.Release.Stage == v1alpha1.StageRollingBack && v.Wait.Reason == v1alpha1.WaitPaused {
		v.add(Action{Purpose: "To continue the rollback", Command: v.command("resume")})
	} else if v.IsPaused {
		v.add(Action{Purpose: "To end the pause", Command: v.command("resume"), Note: "New templates, approvals and promotions take effect then."})
	}
	if v.Wait.Reason == v1alpha1.WaitPredecessor && v.Wait.Predecessor != nil {
		v.addPredecessor(v.Wait.Predecessor)
	}
	if len(v.Actions) == 0 && !v.needsOnlyApproval() {
		v.addNextStep()
	}
	for _, g := range v.StepGates {
		if isLate := v.Wait.Reason == v1alpha1.WaitTimedOut && v.Wait.Gate == g.Name; isWaitingApproval(g.GateStatus) && !isLate {
			v.addApproval(g.Name)
		}
	}
	if v.mayExpedite() && v.waitsForTemplates() {
		v.addExpedite("If all templates have arrived, to end this wait")
	} else if v.mayExpedite() {
		v.addExpedite("If it is urgent")
	}
	if v.ring != nil {
		v.addRingOptions()
	} else {
		v.addOptions(v.rollout)
	}
	if v.hasFailed() && (v.Release.Stage == v1alpha1.StageAborted || v.KeepsUpdatedPods) {
		v.addDecision("To release the same version again", v1alpha1.ActionRetry, "")
	}
}

// addRecovery adds the fastest way back to a healthy service.
func (v *View) addRecovery(r *v1alpha1.Rollout) {
	if v.mayExpedite() && (v.Health == Down || v.IsBeforeRelease()) { // A version that serves may be the cause.
		v.addExpedite("To release " + v.Canary + " now")
	}
	switch end, tool := v.Ending(), r.Status.Workload.ManagedBy; {
	case v.KeepsUpdatedPods, v.Release.Stage.GoesUp() && v.hasFault() && InPlace(r):
		v.addDecision("To roll it back", v1alpha1.ActionAbort, words.Join(" ", abortEffect(r), v.afterAbort()))
	case v.Health == Down && helpsToPromote(r) && !v.needsApproval() && !v.IsPaused:
		v.addPromotion("To skip the remaining steps and let "+v.Canary+" serve", "")
	case v.Release.StableFailing != "" && v.Release.Stage.GoesUp():
		if helpsToPromote(r) && !v.looksHarmful() && !v.IsPaused {
			v.addPromotion("If "+v.Canary+" is the fix, to give it all traffic now", "")
		}
	case v.Health == Down && v.Release.Stage == v1alpha1.StageAborted:
		v.add(Action{Purpose: "To restart the stable pods", Command: v.command("restart")})
	case end == nil, end.Replaced == "", end.IsRevert(), end.ReplacedFailing, end.Core == end.ReplacedCore: // There is no better version.
	case v.Release.Watch.StartTime == nil && !decide.IsPromotionWatched(r, v.now) && !end.EndTime.Before(v.Release.PodFailures.LastTime): // Nothing points to the promotion.
	case tool.SyncsFromGit():
		v.addNote("If " + v.Stable + " is the cause, revert the change in Git.")
	case tool == v1alpha1.ToolHelm:
		v.addNote("If " + v.Stable + " is the cause, run 'helm rollback'.")
	default:
		v.add(Action{Purpose: "To go back to the version before " + v.Stable, Command: v.DecisionCommand("undo")})
	}
}

func (v *View) addApproval(gate string) {
	approve := Action{Purpose: "To approve", Command: v.DecisionCommand("approve", gate), Decision: v1alpha1.ActionApprove, Gate: gate}
	if v.ring != nil {
		approve.Note = safetyGateRisks[gate]
	}
	if channel := v.ChannelOf(gate); channel != "" {
		v.addKubectl("Gate "+gate+" is waiting for Channel "+channel+". To see why", "events --for "+strings.ToLower(v.Kind)+"/"+v.Name)
		approve.Purpose = "To approve it yourself"
	}
	v.add(approve)
}

// addNextStep adds the next step for a state in which neither the controller nor a gate names one.
func (v *View) addNextStep() {
	switch r := v.rollout; {
	case Unable(v.State):
		v.add(Action{Purpose: "To list what has to be corrected", Command: v.command("check"), Note: v.untilCorrected()})
	case v.Health != Healthy && r != nil:
		v.addKubectl("To see the state of the pods", "get pods")
	case v.isRestartStuck():
		v.addNote("Fix what keeps the stable pods from starting, and the restart goes on by itself.")
	case v.NothingToDo:
		v.addNote("Nothing to do: " + v.outlook())
	case v.goesOn():
		v.addNote(words.Capitalize(v.outlook()))
	case v.isInShortGap():
		v.add(Action{Purpose: "Weir continues by itself when the metrics are back. To find out why they are missing", Command: v.command("check")})
	case v.LooksWorse() && v.isRoutine(v.now):
		v.addNote("Check the evidence. " + v.outlookIfWorse())
	case v.WaitsForTurn():
		v.addNote("The release continues by itself when the wait is over.")
	case v.KeepsUpdatedPods:
		v.addNote("Push a fix. The updated pods stay until its release reaches them, but one that is lost before then returns as stable.")
	case v.State == v1alpha1.ReasonKnownBad:
		v.addNote("Push a fix or the last good version. Weir releases it in steps.")
	case v.hasFailed() && v.Release.Recheck.Outage != "":
		v.addNote("Find the cause of the outage. The release starts again two minutes after it has ended.")
	case v.Release.Stage == v1alpha1.StageAborted:
		v.addNote(revertOrFix)
	case r != nil && lacksTemplate(r):
		v.addNote(withdrawHint(r) + ".")
	case blockingGate(v.Gates) == string(v1alpha1.GateNoData):
		if r != nil && r.Spec.Traffic != nil && decide.AllowedWeight(&r.Status) == 0 {
			v.addNote("At weight 0, the canary gets no requests but those that the step matches or mirrors, or that go to its own Service. Send some, or remove the step.")
		}
		v.add(Action{Purpose: "To find out why metrics are missing", Command: v.command("check"), Note: "The step continues when they are back."})
	case v.Wait.Reason == v1alpha1.WaitShare:
		v.add(Action{Purpose: "To check the route and the metrics", Command: v.command("check"), Note: "Callers that bypass the route can be the cause."})
	case v.Wait.Reason == v1alpha1.WaitStuck:
		v.addNote("Push a fix. Unless the pods start, the release fails by itself.")
	case v.Wait.Reason == v1alpha1.WaitTimedOut: // Only a decision helps.
	case v.Group <= GroupStuck && r == nil:
		v.add(Action{Purpose: "To check all nodes", Command: v.command("check")})
	case v.Group <= GroupStuck:
		v.addKubectl("To see the cluster's warnings", "events --types=Warning")
	case v.State != v1alpha1.ReasonStable:
		v.add(Action{Purpose: "To follow it", Command: v.command("watch")})
	case r != nil:
		v.addNote(fmt.Sprintf("A new template of %s %s starts a release.", r.Spec.WorkloadRef.Kind, r.Spec.WorkloadRef.Name))
		if watch := meta.FindStatusCondition(v.Conditions, v1alpha1.ConditionDegraded); watch != nil {
			v.addNote(words.Sentence(watch.Message))
		}
	}
}

// untilCorrected says what happens to new versions while no release can start.
func (v *View) untilCorrected() string {
	if v.rollout != nil && v.State == v1alpha1.ReasonUnsupported { // The status does not say whether the workload is held.
		return "Until then, a new version waits or rolls out unchecked."
	}
	return "Weir releases no new version until then."
}

// outlook says how a release or a rollback goes on by itself.
func (v *View) outlook() string {
	switch r := v.rollout; {
	case r == nil:
	case isRollingUpdate(r):
		return "the Deployment's rolling update is replacing the remaining stable pods. A failure still rolls the release back."
	case v.Release.Stage != v1alpha1.StageRollingBack, v.State != v1alpha1.ReasonRollingBack:
	case r.Spec.IsStatefulSet():
		return "Weir restarts the updated pods with the stable template, one at a time."
	case replaces(r):
		return "Weir removes the canary's pods, and the Deployment starts the stable pods that it lacks."
	default:
		return "Weir removes the canary's traffic first, then its pods."
	}
	return "Weir continues by itself."
}

// outlookIfWorse says what Weir does about a version that looks worse.
func (v *View) outlookIfWorse() string {
	switch r := v.rollout; {
	case r != nil && r.Spec.Analysis.Reports():
		return "The analysis only reports, so the release goes on unless you roll it back."
	case v.triesSecondPod():
		return "The first canary pod is worse than stable, but its node may be the cause. If a second pod does well, the release goes on. Otherwise Weir rolls it back."
	}
	return "Weir keeps comparing the versions. If users are affected, do not wait for its verdict."
}

// addOptions adds the remaining options of a Rollout, the safer ones first.
func (v *View) addOptions(r *v1alpha1.Rollout) {
	for _, g := range v.StepGates {
		if g.State == v1alpha1.GateWaiting && g.Job != "" && g.Deadline != nil {
			v.addKubectl("To follow "+g.Title, "logs -f job/"+g.Job)
		}
	}
	switch queued := v.Release.QueuedRevision; {
	case v.Release.Stage.GoesUp() && queued != "":
		v.addDecision("To roll it back and make way for "+v.queuedName(), v1alpha1.ActionAbort, abortEffect(r))
		if v.Behind() != "" && !v.IsPaused && !IsRefusal(v.State) && !v.mayQueueHeldVersion() {
			command := fmt.Sprintf("%s --release %d --revision %s%s", v.command("expedite"), v.Release.Number+1, queued, v.uidFlag())
			v.add(Action{Purpose: "To end it and begin " + v.queuedName() + " now", Command: command, Note: "That needs the verb expedite. The new release ignores " + v.skippedWaits() + "."})
		}
	case v.Release.IsAbortable(), v.KeepsUpdatedPods:
		v.addDecision("To roll it back", v1alpha1.ActionAbort, words.Join(" ", abortEffect(r), v.afterAbort()))
	case v.HasWaitingVersion() && v.isGoingBack(): // A revert would keep the version that the user wants to leave.
		v.addNote(words.Capitalize(v.VersionName(v.Next.Revision)) + " was stable before, so this release goes back to it.")
	case v.HasWaitingVersion(), v.Release.Stage == v1alpha1.StageAborted, v.State == v1alpha1.ReasonPaused:
		v.add(revert(r))
	}
	v.addAcceptance("If the difference is on purpose")
	switch {
	case v.WaitsForSource():
		v.addPromotion("To release it to all users without metrics", "")
	case v.Wait.Reason == v1alpha1.WaitScaledToZero && v.Release.Stage.GoesUp() && r.Status.Stable.Replicas == 1:
		v.addPromotion("To replace the only pod without steps", "")
	case v.IsPaused && v.Behind() != "": // Resuming ends this release.
	case v.Health == Down && v.Release.Stage == v1alpha1.StageProgressing && !v.hasFault() && !lacksTemplate(r):
		v.addPromotion("If "+v.Canary+" is the fix and may skip its steps", "")
	case !helpsToPromote(r), v.Group == GroupWaiting, Unable(v.State):
	case slices.ContainsFunc(v.Gates, gate.IsSkew):
		v.addPromotion("To end the split by skipping the remaining steps and their approvals", "")
	case v.looksHarmful():
		v.addRarePromotion("To accept it and also skip the remaining steps and their approvals", v.FindingGate() != "")
	case v.Release.GoesBack && v.Wait.Reason == v1alpha1.WaitApproval:
		v.addPromotion("This version was stable before. To go back to it now", "With spec.expedite.revertsWithin, a revert skips its approvals by itself.")
	default:
		v.addRarePromotion("To skip the remaining steps", v.Wait.Reason != v1alpha1.WaitTimedOut)
	}
}

// RevertHint returns advice on restoring the stable template with the tool that manages the workload.
func RevertHint(r *v1alpha1.Rollout) string { return revert(r).String() }

func revert(r *v1alpha1.Rollout) Action {
	const purpose = "To restore the stable template"
	switch tool := r.Status.Workload.ManagedBy; {
	case tool.SyncsFromGit():
		return Action{Note: fmt.Sprintf("%s, revert the change in Git: %s undoes changes that are made in the cluster.", purpose, tool)}
	case tool == v1alpha1.ToolHelm && r.Spec.IsStatefulSet() && r.Status.Workload.Hold == v1alpha1.HoldPaused:
		return Action{Note: fmt.Sprintf("%s, run 'helm upgrade' with the previous values and the partition %d: this cluster can refuse 'helm rollback' to a revision without it.", purpose, v1alpha1.HeldPartition)}
	case tool == v1alpha1.ToolHelm:
		return Action{Note: purpose + ", pick its revision from 'helm history' and run 'helm rollback', or run 'helm upgrade' with its values: Helm manages the workload."}
	}
	a := Action{Purpose: purpose, Command: SubjectOf(r).revertCommand()}
	if shared := r.Status.Release.SharedConfig; shared != "" {
		a.Note = "Restore " + words.Plain(shared) + " first."
	}
	return a
}
