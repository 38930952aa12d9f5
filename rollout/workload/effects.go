package workload

import (
	"context"
	"fmt"
	"maps"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/internal/services"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// Basis is what the effects of one decision rest on.
type Basis struct {
	// Rollout as it was recorded: its resourceVersion is that of the newest write
	// of the caller, and status.record.seq the stamp.
	Rollout *v1alpha1.Rollout
	// Services are the user's Services whose callers are split: Facts.Services.
	Services []string
	// Beside are the user's other Services that select the workload's pods: Facts.Beside.
	Beside []string
	// Routes reads live what the routes send to the canary; nil without routes.
	Routes func(context.Context) (providers.Observation, error)
	// Facts are what the decision rests on, if they were read live and nothing
	// was done since that could change them.
	Facts *Facts
	// Recorded is when the pass began to write the Rollout as it is here, zero if
	// it has not written it.
	Recorded time.Time

	// confirm is asked between the read of an object and the write of it. raise
	// says that the effect raises.
	confirm func(context.Context) error
	raise   bool
	// decided is what Facts were taken from, as long as an effect may rest on it.
	decided *snapshot
}

// seq is the stamp of every write of the pass.
func (b Basis) seq() int64 { return b.Rollout.Status.Record.Seq }

// Handles is true for the effects that Apply performs: all but those on routes
// and on the Rollout itself.
func Handles(kind decide.EffectKind) bool {
	_, ok := performers[kind]
	return ok
}

type performer func(*Client, context.Context, Basis, decide.Effect) error

// performers are the effects; see decide.EffectKind for what must be true
// before each.
var performers = map[decide.EffectKind]performer{
	decide.EffectLabel:          (*Client).label,
	decide.EffectUnlabel:        (*Client).unlabel,
	decide.EffectPause:          (*Client).pause,
	decide.EffectUnpause:        (*Client).unpause,
	decide.EffectRevertTemplate: (*Client).revertTemplate,
	decide.EffectPin:            (*Client).pin,
	decide.EffectWiden:          (*Client).widen,
	decide.EffectEnsureBackend:  onServices((*services.Client).EnsureCanary),
	decide.EffectDeleteBackend:  onServices((*services.Client).DeleteCanary),
	decide.EffectShowPreview:    onServices((*services.Client).EnsurePreview),
	decide.EffectDeletePreview:  onServices((*services.Client).DeletePreview),
	decide.EffectStartJob:       (*Client).startJob,
	decide.EffectSuspendJob:     (*Client).suspendJob,
	decide.EffectDeleteJob:      (*Client).deleteJob,
	decide.EffectCreateCanary:   (*Client).createCanary,
	decide.EffectScaleCanary:    (*Client).scaleCanary,
	decide.EffectSealCanary:     (*Client).sealCanary,
	decide.EffectDeleteCanary:   (*Client).deleteCanary,
	decide.EffectDeleteTwin:     (*Client).deleteTwin,
	decide.EffectShrinkSet:      (*Client).shrinkSet,
	decide.EffectExpelSet:       (*Client).expelSet,
	decide.EffectRestart:        (*Client).restart,
	decide.EffectCreateSurge:    (*Client).createSurge,
	decide.EffectDeleteSurge:    (*Client).deleteSurge,
	decide.EffectEvict:          (*Client).evict,
	decide.EffectBeginHandOver:  (*Client).beginHandOver,
	decide.EffectAdopt:          (*Client).adopt,
	decide.EffectEndHandOver:    (*Client).endHandOver,
	decide.EffectUnveto:         (*Client).unveto,
}

// Apply performs one effect. It may be repeated: an effect that is in place
// already writes nothing. The error is an ErrPrecondition or ErrFenced, with
// nothing written; or a conflict or another error of the API server.
//
// Each write is confirmed: the object to write is read first, then the Rollout,
// and then the object is written on condition that it is as it was read. In any
// other order a process that was stopped for a while could write what a record
// of its past allowed.
func (c *Client) Apply(ctx context.Context, basis Basis, effect decide.Effect) error {
	perform, ok := performers[effect.Kind]
	if !ok {
		return fmt.Errorf("effect %q is not one on the workload or its Services", effect.Kind)
	}
	basis.raise = effect.Raise
	basis.confirm = func(ctx context.Context) error {
		if effect.Raise {
			return c.ConfirmRaise(ctx, basis)
		}
		return c.Confirm(ctx, basis)
	}
	if err := c.reuseReads(ctx, &basis); err != nil {
		return err
	}
	return fence.Missing(perform(c, ctx, basis, effect))
}

// Confirm makes sure that nobody has recorded anything, or edited the Rollout,
// since the pass did.
func (c *Client) Confirm(ctx context.Context, basis Basis) error {
	return c.fence.Confirm(ctx, basis.Rollout)
}

// ConfirmRaise is Confirm for effects that raise. In addition, the Rollout is
// not being deleted, and the workload's template is still the canary's or the queued one.
func (c *Client) ConfirmRaise(ctx context.Context, basis Basis) error {
	canary := basis.Rollout.Status.Canary.Revision
	target, err := c.target(ctx, basis)
	if err != nil {
		return fence.Missing(err)
	}
	digest, err := c.digests.Of(ctx, deploymentKind, target)
	if err != nil {
		return err
	}
	if template.Revision(digest) != canary || target.DeletionTimestamp != nil {
		// The name of a template may also be that of a set which has it.
		s, err := c.readLive(ctx, basis.Rollout, noPods)
		if err != nil {
			return err
		}
		want := canary
		if queued := basis.Rollout.Status.Release.QueuedRevision; queued != "" {
			want = queued
		}
		if err := s.templateIs(want); err != nil {
			return err
		}
	}
	return c.confirmKept(ctx, basis)
}

// confirmKept is Confirm for a Rollout that is not being deleted.
func (c *Client) confirmKept(ctx context.Context, basis Basis) error {
	if basis.Rollout.DeletionTimestamp != nil {
		return unmet("the Rollout is being deleted")
	}
	return c.Confirm(ctx, basis)
}

// templateIs makes sure that the workload is there and its template is of the
// revision.
func (s *snapshot) templateIs(revision string) error {
	if s.target == nil {
		return unmet("Deployment %q does not exist", s.rollout.Spec.WorkloadRef.Name)
	}
	if s.target.DeletionTimestamp != nil {
		return unmet("Deployment %q is being deleted", s.target.Name)
	}
	if have := s.revision(s.digest); have != revision {
		return unmet("the template of Deployment %q is revision %q, not %q", s.target.Name, have, revision)
	}
	return nil
}

// named finds a set by name.
func (s *snapshot) named(name string) (set, bool) {
	for _, set := range s.sets {
		if set.Name == name {
			return set, true
		}
	}
	return set{}, false
}

// check refuses objects with a newer stamp than the pass.
func (b Basis) check(obj metav1.Object) error { return fence.Check(obj, b.seq()) }

// stamp sets the stamp of the pass on an object.
func (b Basis) stamp(obj metav1.Object) { fence.Stamp(obj, b.seq()) }

// patch writes the difference between two states of an object.
func (c *Client) patch(ctx context.Context, basis Basis, before, after client.Object) error {
	confirm := func(ctx context.Context) error { return c.confirmChange(ctx, basis, before) }
	err := c.fence.Patch(ctx, confirm, before, after)
	if target, ok := after.(*appsv1.Deployment); ok && apierrors.IsConflict(err) {
		before, err = c.patchAgain(ctx, basis, before, target, err)
	}
	if err != nil {
		return err
	}
	c.keepDigest(before, after)
	c.keepWritten(after)
	return nil
}

// patchAgain writes a workload once more if only its status has changed since it was read.
// Its controller writes that with every pod, and no effect rests on it alone. It returns the
// workload as it was before the write.
func (c *Client) patchAgain(ctx context.Context, basis Basis, before client.Object, after *appsv1.Deployment, conflict error) (client.Object, error) {
	now, err := c.target(ctx, basis)
	switch {
	case err != nil:
		return nil, fence.Missing(err)
	case now.UID != before.GetUID() || now.Generation != before.GetGeneration() || now.DeletionTimestamp != nil ||
		!maps.Equal(now.Labels, before.GetLabels()) || !maps.Equal(now.Annotations, before.GetAnnotations()):
		return nil, conflict
	}
	again := now.DeepCopy()
	again.Spec, again.Labels, again.Annotations = after.Spec, after.Labels, after.Annotations
	if err := c.fence.Patch(ctx, basis.confirm, now, again); err != nil {
		return nil, err
	}
	*after = *again
	return now, nil
}
