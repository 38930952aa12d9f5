package decide

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// The caller copies versioned ConfigMaps after the effects of a decision, and adds their hash to the template.
// Until then, the template is only half of a version. Nothing but taking that template waits for the copies.

// Config is what the caller last found out about the versioned ConfigMaps. The zero value means that there are
// none, or that all is well.
type Config struct {
	State ConfigState
	// Problem is why the newest content cannot be versioned, or the zero value. While State is ConfigUnread, it
	// may be about an earlier template.
	Problem Problem
	// CanaryProblem is why the canary cannot start pods, or the zero value.
	CanaryProblem Problem
	// StableTrouble says what configuration new stable pods lack, and the remedy, or is empty. It makes the Rollout
	// Degraded, but stops no release, which may be the fix.
	StableTrouble string
	// IsFirstLook is true until this process has read the ConfigMaps once. StableTrouble is unknown until then.
	IsFirstLook bool
	// Note describes an edit that reaches no pod, or is empty.
	Note string
	// IsIsolated is true if the stable pods have copies of all that they share with the newest template, or if the
	// next decision will know. IsEditKept is true if they keep their content, although a checksum has changed.
	IsIsolated, IsEditKept bool
	// ReplaceUpTo is zero, or when the newest stable pod was created that refers to another version's configuration.
	ReplaceUpTo time.Time
	// Waiting is set while content waits for the rest of its push.
	Waiting WaitingContent
}

// WaitingContent describes new content of ConfigMaps that starts no release by itself.
type WaitingContent struct{ Summary, Cause, Remedy string }

// configNotes is the part of a Config that is only reported.
type configNotes struct {
	stableTrouble string
	waiting       WaitingContent
}

func (c *Config) notes() configNotes { return configNotes{c.StableTrouble, c.Waiting} }

// ConfigState is the state of the versioned ConfigMaps of the workload's template.
type ConfigState int

const (
	// ConfigVersioned means that the template names the right copies, and that they exist.
	ConfigVersioned ConfigState = iota
	// ConfigUnread means that the caller has yet to read the ConfigMaps for the workload as it is now.
	ConfigUnread
	// ConfigUnversioned means that the caller has read them without success, or may not read them.
	ConfigUnversioned
)

// addProblem adds a problem to the decision's copy of the input.
func (d *draft) addProblem(p Problem) {
	if !slices.Contains(d.in.Problems, p) {
		d.in.Problems = append(slices.Clip(d.in.Problems), p)
	}
}

// checkCanaryConfig stops a release whose canary lacks its copies.
func (d *draft) checkCanaryConfig() {
	if p := d.in.Config.CanaryProblem; p != (Problem{}) && d.stage.GoesUp() {
		d.addProblem(p)
	}
}

// checkTemplateConfig adds the problem that keeps the template from being versioned, and reports whether there is
// one. Call it only when the template is next, because a problem also stops a running release.
func (d *draft) checkTemplateConfig() bool {
	c := &d.in.Config
	if c.State != ConfigUnversioned || c.Problem == (Problem{}) || d.deleting {
		return false
	}
	d.addProblem(c.Problem)
	return true
}

// lacksCopies reports whether the template has to wait for its ConfigMaps. A deletion waits for only one attempt
// to version it.
func (o *observation) lacksCopies() bool {
	state := o.in.Config.State
	return state == ConfigUnread || state == ConfigUnversioned && !o.deleting
}

// awaitConfig reports whether the template may be released or rolled out.
func (d *decider) awaitConfig() bool {
	if !d.lacksCopies() {
		return true
	}
	if d.stage == v1alpha1.StageIdle && !d.deleting {
		d.keepServicesOnStable()
	}
	return d.awaitCopies()
}

// awaitCopies waits for the template to be versioned. It returns false.
func (d *decider) awaitCopies() bool {
	d.needsConfig = true
	if d.checkTemplateConfig() {
		d.ensureLive() // The caches do not show what the push has changed.
		return d.awaitAs(d.suspension())
	}
	return d.await(WaitWorkload, "the ConfigMaps of the new template to be copied")
}

// reportConfig reports what keeps the newest content from being released. It runs after all work is
// decided, and so stops none.
func (d *decider) reportConfig() {
	switch c := &d.in.Config; {
	case d.stage.GoesUp():
		// The first status update of a process would interrupt Held, to write its tokens.
		mayUpdate := len(d.effects) == 0 && (d.old.Record.Term == d.in.Term || stateOf(d.old) != v1alpha1.ReasonHeld)
		if mayUpdate && c.notes() != d.in.Memory.configNotes {
			d.edit() // During a release, a new message alone causes no status update.
		}
	case !d.isAtRest():
	case c.Problem != Problem{}:
		d.addProblem(c.Problem)
		d.awaitAs(d.suspension())
	case d.isContentWaiting() && d.waiting.Reason == WaitNothing:
		// It is no Problem, because Ready must stay true: a tool may wait for that before it applies the rest.
		w := &c.Waiting
		d.awaitAs(Waiting{Reason: WaitProblem, Message: "the rest of a push", Summary: w.Summary, Cause: w.Cause, Remedy: w.Remedy})
	case c.State == ConfigUnread && d.wasHeldAtRest():
		d.isInherited = true // A new process has yet to see whether the cause is gone.
		d.await(WaitProblem, d.old.WaitingFor)
	}
}

func (o *observation) isContentWaiting() bool { return o.in.Config.Waiting != WaitingContent{} }

// wasHeldAtRest reports whether the recorded status is Held between releases, because of a problem.
func (o *observation) wasHeldAtRest() bool {
	return stateOf(o.old) == v1alpha1.ReasonHeld && o.old.Wait.Reason == v1alpha1.WaitProblem && !o.old.Release.Stage.UnderWay()
}

// describeConfig adds what users need to know about the ConfigMaps in any state.
func (d *description) describeConfig(r *report) {
	c := &d.in.Config
	if d.isInherited || len(d.in.Problems) > 0 {
		return
	}
	if loss := d.configLoss(); loss != "" && d.st.Stable.Trouble == "" {
		r.offer(loss) // The condition Degraded shows it.
	}
	if c.Note != "" {
		r.add(c.Note)
	}
	switch text := c.Waiting.Summary + ": " + c.Waiting.Cause; {
	case !d.isContentWaiting():
	case d.waiting.Reason == WaitProblem: // The wait has these texts already.
		r.offer(text + ". " + c.Waiting.Remedy)
	default:
		r.add(text + ". " + c.Waiting.Remedy)
	}
}

// editedConfig names what the newest push has edited for the stable pods too, or is empty.
func (o *observation) editedConfig() string {
	if o.in.Config.IsEditKept {
		return ""
	}

	return o.in.Target.Change.SharedConfig
}

// configLoss describes the configuration that the stable version has lost, or is empty.
func (o *observation) configLoss() string {
	c, was := &o.in.Config, conditionOf(o.old, v1alpha1.ConditionDegraded)

	switch {
	case o.st.Stable.Revision != o.old.Stable.Revision:
		return ""
	case c.StableTrouble != "":
		return "New stable pods lack their configuration: " + c.StableTrouble
	case c.IsFirstLook && was.Reason == v1alpha1.ReasonConfigLost:
		return was.Message
	default:
		return ""
	}
}

// hasNewConfigLoss reports whether the condition Degraded is outdated because of lost configuration.
func (d *description) hasNewConfigLoss() bool {
	was := conditionOf(d.old, v1alpha1.ConditionDegraded)
	if d.configLoss() == "" {
		return was.Reason == v1alpha1.ReasonConfigLost
	}

	now := d.degradedCondition()

	return now.Reason == v1alpha1.ReasonConfigLost && now.Message != was.Message
}

// reportConfigLoss updates the status if the stable version has lost configuration, or has it again.
func (d display) reportConfigLoss() {
	if d.deleting || !d.hasNewConfigLoss() {
		return
	}

	d.out.edit()
	if loss := d.configLoss(); loss != "" {
		d.out.event(EventWarning, v1alpha1.ConditionDegraded, "Observe", loss)
	}
}

// wasUnhealthy reports whether a status is Degraded for the way that the service runs. Lost configuration is only a risk.
func wasUnhealthy(st *v1alpha1.RolloutStatus) bool {
	c := conditionOf(st, v1alpha1.ConditionDegraded)
	return c.Status == metav1.ConditionTrue && c.Reason != v1alpha1.ReasonConfigLost
}

// isAtRest reports whether the decision has found nothing to do until the next push, except to restart pods.
// A restart may wait for a pod forever.
func (d *decider) isAtRest() bool {
	isRestarting := d.st.Release.RestartAt != nil && !d.st.Record.RestartDeferred
	if d.deleting || len(d.effects) > 0 && !isRestarting {
		return false
	}
	return d.waitsFor(WaitNothing, WaitRevert, WaitFirst)
}
