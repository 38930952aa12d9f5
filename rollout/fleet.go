package rollout

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/fleet"
	"github.com/weir-dev/weir/rollout/words"
)

// resolution is the class of an observed Rollout and what it contributes to the spec.
type resolution struct {
	class          *v1alpha1.RolloutClass
	classProblem   string
	isClassDeleted bool
	// defaulted names the fields that come from the class. unfit are the defaults that the workload
	// rules out, and ignored also has those that the spec rules out.
	defaulted      []string
	unfit, ignored []class.Ignored
}

// observeClass reads the class and gives o the effective spec.
func (r *Reconciler) observeClass(ctx context.Context, o *observation) {
	if r.Fleet == nil {
		return
	}
	status, name := &o.stored.Status, client.ObjectKeyFromObject(o.stored)
	o.class, o.classProblem, o.isClassDeleted = fleet.Class(ctx, r.Fleet, o.stored)
	if o.isClassDeleted && status.Release.Stage.GoesUp() {
		o.classProblem = fmt.Sprintf("RolloutClass %q was deleted during the release: create it again, or run %s",
			status.Class.Name, words.Command("abort", words.Reference(name.Namespace, name.Name)))
	}
	if o.class == nil && o.classProblem != "" {
		// A release keeps the analysis of a deleted class, so that it can still fail.
		if c := o.memory.class; c != nil && c.Name == status.Class.Name {
			o.class = c
		}
	}
	c := o.class
	if c == nil {
		if o.classProblem != "" {
			o.keepRecordedClass()
		}
		return
	}
	o.input.Fleet = decide.Fleet{
		Class: v1alpha1.ClassStatus{Name: c.Name, Generation: c.Generation}, ClassRevision: fmt.Sprintf("%s/%d", c.UID, c.Generation),
		Limit: c.Spec.Policy.MaxConcurrentReleases, Approvals: c.Spec.Policy.Approvals,
	}
	o.resolve()
}

func (o *observation) keepRecordedClass() {
	o.input.Fleet = decide.Fleet{Class: o.stored.Status.Class, ClassRevision: o.stored.Status.Record.ClassRevision}
}

// checkDeletedClass holds a new template whose class was deleted. Otherwise the whole queue would begin at
// once, without the analysis and the approvals of the class.
func (o *observation) checkDeletedClass() {
	if o.isClassDeleted && o.isDue() {
		o.classProblem = fmt.Sprintf("RolloutClass %q was deleted while a version waited: create it again. To release without a class, omit its annotation %s",
			o.stored.Status.Class.Name, v1alpha1.DefaultClassAnnotation)
		o.keepRecordedClass()
	}
}

// resolve sets the effective spec. unfit has the default capacity if the workload rules that out.
func (o *observation) resolve(unfit ...class.Ignored) {
	for _, ignored := range unfit {
		o.unfit = append(o.unfit, ignored)
		o.input.Fleet.Conditions = append(o.input.Fleet.Conditions, class.CapacityCondition(ignored.Reason))
	}
	resolved, effective := class.ResolveWithout(o.stored, o.class, o.unfit), *o.stored
	effective.Spec, o.defaulted, o.ignored = resolved.Spec, resolved.Defaulted, resolved.Ignored
	o.rollout, o.input.Rollout = decide.WithReleaseTraffic(&effective), &effective
}

// setStored replaces the Rollout after a write, and keeps the effective spec.
func (o *observation) setStored(stored *v1alpha1.Rollout) {
	effective := *stored
	effective.Spec = o.rollout.Spec
	o.stored, o.rollout = stored, &effective
}

// checkDefaultCapacity ignores a default capacity that the workload does not support.
func (o *observation) checkDefaultCapacity() {
	if !slices.Contains(o.defaulted, class.FieldCapacity) {
		return
	}
	isMisfit := func(p decide.Problem) bool { return p.Field == "spec.capacity.type" }
	i, stage := slices.IndexFunc(o.input.Problems, isMisfit), o.stored.Status.Release.Stage
	// During a release, the problems are those of the capacity that it began with. The caches may show none.
	if stage.GoesUp() || stage == v1alpha1.StageAdopting || i < 0 && !o.input.Fresh {
		o.resolve(class.IgnoredCapacity(&o.stored.Status)...)
	} else if i >= 0 {
		o.resolve(class.Ignored{Field: class.FieldCapacity, Reason: o.input.Problems[i].Message})
		o.input.Problems = slices.DeleteFunc(o.input.Problems, isMisfit)
	}
}

// unfitWarnings describes the defaults that a release has to do without.
func (o *observation) unfitWarnings() []string {
	var warnings []string
	for _, ignored := range o.ignored {
		if ignored.Field != class.FieldSteps && !slices.Contains(o.unfit, ignored) {
			continue // The default has no meaning for such a Rollout.
		}
		warnings = append(warnings, fmt.Sprintf("the release runs without the default %s of RolloutClass %q: %s", ignored.Field, o.class.Name, ignored.Reason))
	}
	return warnings
}

// observeFreezes adds what the Freezes and windows forbid at o.input.Now.
func (r *Reconciler) observeFreezes(ctx context.Context, o *observation) {
	if r.Fleet != nil {
		o.input.Fleet.Freezes = fleet.FreezesAndWindows(ctx, r.Fleet, o.stored.Namespace, o.class, o.input.Now)
	}
}

// decideWithSlot decides. If the release lacks nothing but a slot and gets one, it decides again.
func (r *Reconciler) decideWithSlot(o *observation) decide.Decision {
	if st := &o.stored.Status; r.Queue != nil && st.Release.Stage.UnderWay() && o.input.Target.Revision != st.Canary.Revision {
		o.input.Fleet.IsFull = r.Queue.IsFull(o.stored)
	}
	d := r.Decide(o.input)
	if d.Waiting.Reason != decide.WaitQueued || r.Queue == nil {
		return d
	}
	queued := cmp.Or(d.Status, &o.stored.Status)
	if !r.Queue.Reserve(o.stored, queued) {
		return d
	}
	isRevert := queued.Next.Revert || queued.Record.SlotRequestTime != nil && queued.Release.IsRevert()
	o.input.Fleet.HasSlot, o.input.Fleet.HasRevertSlot = !isRevert, isRevert
	if d = r.Decide(o.input); d.Status == nil && !d.ReadLive {
		r.Queue.Cancel(o.stored) // A fault blocks the release even with a slot.
	}
	return d
}

// updateFleet tells the queue about the stored Rollout, and remembers its class unless it is at rest.
func (r *Reconciler) updateFleet(o *observation) {
	if r.Queue != nil {
		r.Queue.Observe(o.stored)
	}
	release := &o.stored.Status.Release
	if o.class != nil && (release.Stage.UnderWay() || release.Stage == v1alpha1.StageAborted || release.Watch.StartTime != nil) {
		c := *o.class // A pointer would retain the list of all classes.
		o.memory.class = &c
	} else {
		o.memory.class = nil
	}
}

// leaveFleet frees the slot of a deleted Rollout.
func (r *Reconciler) leaveFleet(name types.NamespacedName) {
	if r.Queue != nil {
		r.Queue.Forget(name)
	}
}
