package rollout

import (
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/telemetry"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/round"
	"github.com/weir-dev/weir/rollout/words"
)

// Telemetry labels for writes that are not effects.
const (
	countRecord = "Record"
	countAnswer = "Answer"
)

// Recorder emits Kubernetes Events.
type Recorder interface {
	Eventf(regarding, related runtime.Object, eventtype, reason, action, note string, args ...any)
}

// record writes the decision to the status, unless the Rollout has changed since it was read. It then
// stores the updated Rollout in o.
func (r *Reconciler) record(ctx context.Context, o *observation, d decide.Decision) error {
	if d.Status == nil && o.memory.unrecorded == nil {
		return nil
	}
	if err := round.CheckAge(o.input.Now, r.Now()); err != nil {
		return err
	}
	recorded := o.stored.DeepCopy()
	if d.Status != nil {
		recorded.Status = *d.Status
	}
	began := r.Now()
	err := r.owners.Record(ctx, r.Writer, recorded)
	r.Telemetry.Effect(countRecord, err)
	if warning := r.owners.Warning(recorded, err); warning != "" {
		r.Events.Eventf(o.rollout, nil, string(decide.EventWarning), "WriteFailed", countRecord, "%s", warning)
	}
	if err != nil {
		return err
	}
	before := o.rollout.Status.Release
	after := recorded.Status.Release
	log.FromContext(ctx).Info("Recorded", "seq", recorded.Status.Record.Seq, "release", after.Number,
		"stage", after.Stage, "stageBefore", before.Stage, "step", after.StepIndex, "cause", after.Cause,
		"desiredWeight", recorded.Status.Record.DesiredWeight)
	o.setStored(recorded)
	o.recorded = began
	o.memory.unrecorded = nil
	return nil
}

// report publishes a decision as events, Approval conditions and metrics. It is best effort, and runs
// after the effects.
func (r *Reconciler) report(ctx context.Context, o *observation, before v1alpha1.RolloutStatus, d decide.Decision) {
	for _, e := range d.Events {
		r.Events.Eventf(o.regarding(e), nil, string(e.Type), e.Reason, e.Action, "%s", e.Message)
	}
	r.answer(ctx, o, d.Answers)
	if before.Release.Number != o.rollout.Status.Release.Number {
		r.warn(ctx, o)
	} else if next := o.rollout.Status.Next.Revision; next != "" && next != before.Next.Revision {
		// Thousands of versions may begin to wait at once, so the other warnings are left for the release.
		r.emitLessSafe(o, o.facts.WaitWarnings())
	}
	r.countEnded(o, before.History)
	state := telemetry.StateOf(&o.rollout.Status.Release, o.rollout.Status.Conditions, string(d.Waiting.Reason)).WithWait(&o.rollout.Status.Wait)
	state.Weight = o.rollout.Status.Record.DesiredWeight
	r.Telemetry.Set(key(o.rollout), state)
}

// regarding returns the object that an event is about.
func (o *observation) regarding(e decide.Event) runtime.Object {
	if !e.OnWorkload {
		return o.rollout
	}
	ref, target := o.rollout.Spec.WorkloadRef, &appsv1.Deployment{}
	target.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind(ref.Kind))
	target.Namespace, target.Name, target.UID = o.rollout.Namespace, ref.Name, o.facts.Target.UID
	return target
}

// warn emits an event for each setting that makes the new release less safe.
func (r *Reconciler) warn(ctx context.Context, o *observation) {
	warnings, err := r.Workload.Warnings(ctx, o.rollout, o.facts)
	if err != nil {
		log.FromContext(ctx).Error(err, "Cannot look for what makes the release less safe")
	}
	r.emitLessSafe(o, slices.Concat(o.unfitWarnings(), warnings, o.warnings))
}

func (r *Reconciler) emitLessSafe(o *observation, warnings []string) {
	for _, warning := range warnings {
		r.Events.Eventf(o.rollout, nil, string(decide.EventNormal), "LessSafe", "Release", "%s", words.Clip(warning, words.MaxNote))
	}
}

// countEnded counts each release once, even if its history entry is edited, or removed and added again.
func (r *Reconciler) countEnded(o *observation, before []v1alpha1.HistoryEntry) {
	last := &o.memory.lastEnded
	if len(before) > 0 {
		*last = max(*last, before[0].Number)
	}
	for _, entry := range slices.Backward(o.rollout.Status.History) {
		if entry.Number > *last {
			*last = entry.Number
			r.Telemetry.ReleaseEnded(o.rollout.Namespace, entry.Result)
		}
	}
}

// answer writes to the status of each Approval whether it counted.
func (r *Reconciler) answer(ctx context.Context, o *observation, answers []gate.Answer) {
	confirm := func(ctx context.Context) error {
		if !o.recorded.IsZero() {
			return nil // This reconcile has just written the Rollout, so it is current.
		}
		return r.Workload.Confirm(ctx, o.basis())
	}
	round.Answer(ctx, r.Writer, confirm, metav1.NewTime(r.Now()), o.input.Approvals, answers,
		func(err error) { r.Telemetry.Effect(countAnswer, err) })
}

func key(rollout *v1alpha1.Rollout) v1alpha1.Key {
	return v1alpha1.RolloutKey(client.ObjectKeyFromObject(rollout))
}
