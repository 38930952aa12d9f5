package workload

import (
	"cmp"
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

// Basis is the state that the effects of one decision are checked against.
type Basis struct {
	// Rollout is the version that the caller last read or wrote. Its status.record.seq is the fencing token.
	Rollout *v1alpha1.Rollout
	// Services names the user's Services whose traffic is split. See [Facts.Services].
	Services []string
	// Beside names the user's unrouted Services. See [Facts.Unrouted].
	Beside []string
	// Routes reads the routes live. It is nil if the Rollout has none.
	Routes func(context.Context) (providers.Observation, error)
	// Facts is the input of the decision, or nil if an effect may have made it stale. Only live facts
	// are reused.
	Facts *Facts
	// Recorded is when this reconcile began its last write of the Rollout, or zero if it made none.
	Recorded time.Time
	// BeforeUnlabel, if set, may change the typed workload in the write that removes Weir's labels.
	BeforeUnlabel func(context.Context, client.Object)

	// confirm runs between reading an object and writing it. increase is true if the effect increases exposure.
	confirm  func(context.Context) error
	increase bool
	// decided is the snapshot behind Facts, or nil if it cannot be reused.
	decided *snapshot
	// current is the result of isCurrent when the effect began. asRead is the result of writesAsRead.
	current, asRead bool
}

// seq returns the fencing token for this reconcile's writes.
func (b Basis) seq() int64 { return b.Rollout.Status.Record.Seq }

// Handles reports whether Apply performs a kind of effect. It performs all except those on routes and on
// the Rollout.
func Handles(kind decide.EffectKind) bool {
	return performers[kind] != nil || statefulPerformers[kind] != nil
}

// Invalidates reports whether later effects must not use Basis.Facts after an effect of this kind. Apply
// keeps the facts usable if it writes only a Service or ends the handover.
func Invalidates(kind decide.EffectKind) bool {
	return Handles(kind) && !writesService(kind) && kind != decide.EffectEndHandOver
}

// writesService reports whether an effect writes a user's Service or its canary Service.
func writesService(kind decide.EffectKind) bool {
	return kind == decide.EffectPin || kind == decide.EffectUnpin || kind == decide.EffectEnsureBackend || kind == decide.EffectDeleteBackend
}

type performer func(*Client, context.Context, Basis, decide.Effect) error

// performers implements the effects. See decide.EffectKind for their preconditions.
var performers = map[decide.EffectKind]performer{
	decide.EffectLabel:           (*Client).label,
	decide.EffectUnlabel:         (*Client).unlabel,
	decide.EffectPause:           (*Client).pause,
	decide.EffectUnpause:         (*Client).unpause,
	decide.EffectRevertTemplate:  (*Client).revertTemplate,
	decide.EffectPin:             (*Client).pin,
	decide.EffectUnpin:           (*Client).unpin,
	decide.EffectEnsureBackend:   onServices((*services.Client).EnsureCanary),
	decide.EffectDeleteBackend:   onServices((*services.Client).DeleteCanary),
	decide.EffectShowPreview:     onServices((*services.Client).EnsurePreview),
	decide.EffectDeletePreview:   onServices((*services.Client).DeletePreview),
	decide.EffectStartJob:        (*Client).startJob,
	decide.EffectSuspendJob:      (*Client).suspendJob,
	decide.EffectDeleteJob:       (*Client).deleteJob,
	decide.EffectCreateCanary:    (*Client).createCanary,
	decide.EffectScaleCanary:     (*Client).scaleCanary,
	decide.EffectFenceCanary:     (*Client).fenceCanary,
	decide.EffectDeleteCanary:    (*Client).deleteCanary,
	decide.EffectDeleteDuplicate: (*Client).deleteDuplicate,
	decide.EffectShrinkSet:       (*Client).shrinkSet,
	decide.EffectExpelSet:        (*Client).expelSet,
	decide.EffectRestart:         (*Client).restart,
	decide.EffectCreateSurge:     (*Client).createSurge,
	decide.EffectDeleteSurge:     (*Client).deleteSurge,
	decide.EffectEvict:           (*Client).evict,
	decide.EffectBeginHandOver:   (*Client).beginHandOver,
	decide.EffectAdopt:           (*Client).adopt,
	decide.EffectEndHandOver:     (*Client).endHandOver,
	decide.EffectUnlock:          (*Client).unlockSet,
	decide.EffectAttachCanary:    (*Client).attachCanary,
	decide.EffectDetachCanary:    (*Client).detachCanary,
	decide.EffectKeepCanary:      (*Client).keepCanary,
	decide.EffectScaleStable:     (*Client).scaleStable,
	decide.EffectBeginUpdate:     (*Client).beginUpdate,
	decide.EffectRetryPods:       (*Client).retryPods,
}

// Apply performs one effect, and is idempotent. It returns ErrPrecondition or ErrFenced if it refused to
// write, or an API error such as a conflict.
//
// For each write, it reads the object, confirms that the Rollout is unchanged, and then writes by
// compare-and-swap. In any other order, a stalled process could act on an outdated decision.
func (c *Client) Apply(ctx context.Context, basis Basis, effect decide.Effect) error {
	perform, ok := performers[effect.Kind]
	if basis.Rollout.Spec.IsStatefulSet() {
		perform, ok = statefulPerformers[effect.Kind]
	}
	if !ok {
		return fmt.Errorf("effect %q is not one on the workload or its Services", effect.Kind)
	}
	basis.increase = effect.Raise
	basis.confirm = func(ctx context.Context) error {
		if effect.Raise {
			return c.ConfirmRaise(ctx, basis)
		}
		return c.Confirm(ctx, basis)
	}
	if err := c.reuseReads(ctx, &basis); err != nil {
		return err
	}
	basis.asRead = basis.current && basis.decided.writesAsRead(effect)
	if basis.decided != nil && writesService(effect.Kind) {
		defer delete(basis.decided.services, effect.Name)
	}
	return fence.Missing(perform(c, ctx, basis, effect))
}

// Confirm checks that the Rollout has not changed since this reconcile read or wrote it.
func (c *Client) Confirm(ctx context.Context, basis Basis) error {
	if basis.asRead && c.isRecorded(basis) && c.isCurrent(ctx, basis) {
		return nil
	}
	began := c.now()
	err := c.fence.Confirm(ctx, basis.Rollout)
	if err == nil && basis.decided != nil {
		basis.Facts.snapshot.confirmed = began
	}
	return err
}

// ConfirmRaise is Confirm for effects that increase exposure. It also checks that the Rollout is not
// being deleted, and that the workload still has the canary's or the queued template.
func (c *Client) ConfirmRaise(ctx context.Context, basis Basis) error {
	if basis.Rollout.Spec.IsStatefulSet() {
		return c.confirmStatefulRaise(ctx, basis)
	}
	canary := basis.Rollout.Status.Canary.Revision
	target, err := c.watchedTarget(ctx, basis)
	if err != nil {
		return fence.Missing(err)
	}
	digest, err := c.digests.Of(ctx, deploymentKind, target)
	if err != nil {
		return err
	}
	if template.Revision(digest) != canary || target.DeletionTimestamp != nil {
		// The revision may instead be named after a ReplicaSet that has the template.
		s, err := c.readLive(ctx, basis.Rollout, noPods)
		if err != nil {
			return err
		}
		if err := s.templateIs(cmp.Or(basis.Rollout.Status.Release.QueuedRevision, canary)); err != nil {
			return err
		}
	}
	return c.confirmNotDeleted(ctx, basis)
}

// confirmNotDeleted is like Confirm, but also fails if the Rollout is being deleted.
func (c *Client) confirmNotDeleted(ctx context.Context, basis Basis) error {
	if basis.Rollout.DeletionTimestamp != nil {
		return unmet("the Rollout is being deleted")
	}
	return c.Confirm(ctx, basis)
}

// templateIs checks that the Deployment exists and has the template of a revision.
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

// named returns the ReplicaSet with the given name.
func (s *snapshot) named(name string) (set, bool) {
	for _, set := range s.sets {
		if set.Name == name {
			return set, true
		}
	}
	return set{}, false
}

// check returns ErrFenced if obj has a newer fencing token than this reconcile.
func (b Basis) check(obj metav1.Object) error { return fence.Check(obj, b.seq()) }

func (b Basis) setToken(obj metav1.Object) { fence.SetToken(obj, b.seq()) }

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

// patchAgain retries a patch of the Deployment if only its status has changed. The status changes with every
// pod, and no effect depends on it alone. patchAgain returns the Deployment as it was before the write.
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
