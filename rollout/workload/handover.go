package workload

import (
	"context"
	"math"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// beginHandOver sets the handover lock and resumes the Deployment in one write, so that its controller
// can adopt but not roll.
func (c *Client) beginHandOver(ctx context.Context, basis Basis, effect decide.Effect) error {
	s, err := c.decisionWithPods(ctx, basis)
	if err != nil {
		return err
	}
	if s == basis.decided && !basis.current {
		if err := c.renew(ctx, basis, s, effect.Revision); err != nil {
			return err
		}
	}
	if err := s.templateIs(effect.Revision); err != nil {
		return err
	}
	if hasHandoverLock(s.target) && !s.target.Spec.Paused {
		return nil
	}
	if s.target.Status.ObservedGeneration < s.target.Generation {
		return unmet("generation %d of Deployment %q is not observed yet", s.target.Generation, s.target.Name)
	}
	if err := s.checkNoDuplicate(effect.Revision); err != nil {
		return err
	}
	if err := s.checkSize(effect.Revision); err != nil {
		return err
	}
	if err := c.services(basis).CheckRoutesRestored(ctx); err != nil {
		return err
	}
	if err := c.services(basis).CheckSelectCanary(ctx); err != nil {
		return err
	}
	return c.resumeLocked(ctx, basis, s.target, effect.Revision)
}

// resumeLocked sets the handover lock and resumes the Deployment.
func (c *Client) resumeLocked(ctx context.Context, basis Basis, target *appsv1.Deployment, revision string) error {
	before := target.DeepCopy()
	metav1.SetMetaDataAnnotation(&target.ObjectMeta, v1alpha1.HandoverAnnotation, revision)
	pausedBy(target, "")
	return c.patch(ctx, basis, before, target)
}

// checkSize checks that the canary has the Deployment's size and is fully available. The canary may
// already be labeled for adoption, if a template change paused the Deployment and was then reverted.
func (s *snapshot) checkSize(revision string) error {
	want := replicas(s.target.Spec.Replicas)
	for _, fact := range s.setFacts() {
		if fact.Owner == decide.OwnerTarget || fact.Hash != revision {
			continue
		}
		if fact.Size != want || fact.Available < want {
			return unmet("ReplicaSet %q has size %d with %d available, Deployment %q asks for %d",
				fact.Name, fact.Size, fact.Available, s.target.Name, want)
		}
		return nil
	}
	return unmet("there is no canary of revision %q", revision)
}

// adopt hands the canary ReplicaSet to the Deployment by giving it the template's labels and removing
// Weir's label and fencing token. It does not set the desired-replicas annotation, which would trigger
// proportional scaling.
func (c *Client) adopt(ctx context.Context, basis Basis, effect decide.Effect) error {
	s, err := c.decisionWithPods(ctx, basis)
	if err != nil {
		return err
	}
	set, ok := s.named(effect.Name)
	if ok && set.owner != decide.OwnerWeir {
		return nil
	}
	if err := c.checkAdoption(ctx, basis, s, effect.Revision); err != nil {
		return err
	}
	if !ok || set.hash() != effect.Revision {
		return unmet("ReplicaSet %q is not the canary of revision %q", effect.Name, effect.Revision)
	}
	if err := s.checkSize(effect.Revision); err != nil {
		return err
	}
	if err := basis.check(set); err != nil {
		return err
	}
	before := set.DeepCopy()
	s.setController(set.ReplicaSet)
	delete(set.Annotations, v1alpha1.SeqAnnotation)
	if s.target.Spec.Paused {
		s.keepSize(&set.ObjectMeta)
	}
	return c.patch(ctx, c.withSameTarget(basis, s), before, set.ReplicaSet)
}

// withSameTarget returns a basis that also confirms that the Deployment is as in the snapshot.
func (c *Client) withSameTarget(basis Basis, s *snapshot) Basis {
	basis.confirm = func(ctx context.Context) error {
		if err := c.sameTarget(ctx, basis, s.target); err != nil {
			return err
		}
		return c.confirmNotDeleted(ctx, basis)
	}
	return basis
}

// setController gives a canary the labels of its template and the Deployment as its controller, in memory.
// With the labels alone, another Deployment with a matching selector could adopt it first.
func (s *snapshot) setController(set *appsv1.ReplicaSet) {
	set.Labels = labels.Merge(set.Spec.Template.Labels, labels.Set{HashLabel: set.Labels[HashLabel]})
	set.OwnerReferences = slices.DeleteFunc(set.OwnerReferences, isLink)
	for i := range set.OwnerReferences {
		if set.OwnerReferences[i].UID == s.target.UID {
			set.OwnerReferences[i].Controller = ptr.To(true)
		}
	}
}

// checkAdoption checks that the Deployment is ready to adopt the canary of a revision.
func (c *Client) checkAdoption(ctx context.Context, basis Basis, s *snapshot, revision string) error {
	if basis.Rollout.Status.Release.QueuedRevision != "" {
		return c.checkPausedAdoption(ctx, basis, s)
	}
	if err := s.templateIs(revision); err != nil {
		return err
	}
	if !hasHandoverLock(s.target) || c.actsPaused(s.target) {
		return unmet("Deployment %q is not ready to adopt: handover annotation %t, paused %t, or its controller may still take it for paused",
			s.target.Name, hasHandoverLock(s.target), s.target.Spec.Paused)
	}
	return nil
}

const (
	// Reasons of a Deployment's Progressing condition.
	reasonPaused   = "DeploymentPaused"
	reasonTimedOut = "ProgressDeadlineExceeded"
	// noProgressDeadline is the value of progressDeadlineSeconds that disables the deadline.
	noProgressDeadline = math.MaxInt32
	// resumeGrace is how long to wait for the Deployment controller to notice a resume, if its status
	// does not show that.
	resumeGrace = 5 * time.Second
)

// resumedKey is the key of Client.resumed.
type resumedKey struct {
	uid        types.UID
	generation int64
}

// actsPaused reports whether the Deployment controller may still consider d paused. It would then scale
// an adopted ReplicaSet proportionally and delete serving pods.
//
// The controller updates the Progressing condition before anything else (checkPausedConditions in its
// sync.go), unless the progress deadline is disabled or exceeded. In those cases, d counts as paused for
// resumeGrace after this process first saw it resumed.
func (c *Client) actsPaused(d *appsv1.Deployment) bool {
	if d.Spec.Paused {
		return true
	}
	timedOut := false
	for _, condition := range d.Status.Conditions {
		if condition.Type == appsv1.DeploymentProgressing {
			if condition.Reason == reasonPaused {
				return true
			}
			timedOut = condition.Reason == reasonTimedOut
		}
	}
	if deadline := d.Spec.ProgressDeadlineSeconds; deadline != nil && *deadline != noProgressDeadline && !timedOut {
		return false
	}
	key := resumedKey{d.UID, d.Generation}
	since, ok := c.resumed.Get(key)
	if !ok {
		since = c.now()
		c.resumed.Add(key, since)
	}
	return c.now().Sub(since.(time.Time)) < resumeGrace
}

// endHandOver removes the handover lock from the Deployment. If the release ended before the adoption,
// the same write pauses the Deployment, so that it does not roll out an unpromoted template.
func (c *Client) endHandOver(ctx context.Context, basis Basis, _ decide.Effect) error {
	s, err := c.decisionReads(ctx, basis)
	if err != nil {
		return err
	}
	if s.target == nil || !hasHandoverLock(s.target) {
		return nil
	}
	runs := false
	for _, set := range s.sets {
		if set.owner == decide.OwnerNone {
			return unmet("ReplicaSet %q is labelled for Deployment %q and not adopted yet", set.Name, s.target.Name)
		}
		runs = runs || set.owner == decide.OwnerTarget && set.size() > 0 && set.digest == s.digest
	}
	before := s.target.DeepCopy()
	delete(s.target.Annotations, v1alpha1.HandoverAnnotation)
	if !runs && !s.target.Spec.Paused { // An existing pause keeps its owner.
		pausedBy(s.target, v1alpha1.PausedByWeir)
	}
	return c.patch(ctx, basis, before, s.target) // Later effects find the response in the snapshot.
}

// unlockSet removes the handover lock that the Deployment controller copied to a ReplicaSet. Otherwise
// kubectl rollout undo would copy it back.
func (c *Client) unlockSet(ctx context.Context, basis Basis, effect decide.Effect) error {
	set, err := c.replicaSet(ctx, basis, effect.Name)
	if apierrors.IsNotFound(err) || err == nil && !hasHandoverLock(set) {
		return nil
	}
	if err != nil {
		return err
	}
	target, err := c.currentTarget(ctx, basis)
	if client.IgnoreNotFound(err) != nil {
		return err
	}
	if err == nil && hasHandoverLock(target) {
		return unmet("Deployment %q still has the annotation %s and would copy it again", target.Name, v1alpha1.HandoverAnnotation)
	}
	before := set.DeepCopy()
	delete(set.Annotations, v1alpha1.HandoverAnnotation)
	return c.patch(ctx, basis, before, set)
}

// deleteDuplicate deletes an old, empty ReplicaSet. Its terminating pods shut down as usual.
func (c *Client) deleteDuplicate(ctx context.Context, basis Basis, effect decide.Effect) error {
	s, err := c.readLive(ctx, basis.Rollout, noPods)
	if err != nil {
		return err
	}
	set, ok := s.named(effect.Name)
	if !ok || set.DeletionTimestamp != nil {
		return nil
	}
	if set.owner != decide.OwnerTarget || !set.empty() {
		return unmet("ReplicaSet %q is not an empty one of Deployment %q", set.Name, basis.Rollout.Spec.WorkloadRef.Name)
	}
	if err := c.keepTemplate(ctx, basis, s, set); err != nil && !apierrors.IsInvalid(err) { // It may be too large.
		return err
	}
	return c.fence.Delete(ctx, basis.confirm, set.ReplicaSet, metav1.DeletePropagationBackground)
}

// keepTemplate copies the template of a formerly stable version to the stable ReplicaSet, where undo finds it.
func (c *Client) keepTemplate(ctx context.Context, basis Basis, s *snapshot, old set) error {
	status := &basis.Rollout.Status
	stable, ok := s.ownSet(status.Stable.Revision)
	if !ok || !slices.ContainsFunc(status.History, func(h v1alpha1.HistoryEntry) bool { return h.Replaced == old.hash() }) {
		return nil
	}
	whole, err := c.digests.ReadWhole(ctx, replicaSetKind, old.ReplicaSet)
	if err != nil {
		return err
	}
	t, err := template.Of(whole)
	if err != nil {
		return err
	}
	after := stable.DeepCopy()
	if err := template.Keep(&after.ObjectMeta, old.hash(), t); err != nil {
		return err
	}
	return c.patch(ctx, basis, stable.ReplicaSet, after)
}

// shrinkSet scales down one of two ReplicaSets after a third template has paused the rolling update
// between them. The Deployment controller adds the replicas to the larger ReplicaSet.
func (c *Client) shrinkSet(ctx context.Context, basis Basis, effect decide.Effect) error {
	s, err := c.readPaused(ctx, basis)
	if err != nil {
		return err
	}
	shrinking, ok := s.named(effect.Name)
	if !ok || shrinking.owner != decide.OwnerTarget || shrinking.size() <= effect.Size {
		return nil
	}
	if err := s.checkShrink(shrinking, effect.Revision); err != nil {
		return err
	}
	before := shrinking.DeepCopy()
	shrinking.Spec.Replicas = &effect.Size
	return c.patch(ctx, basis, before, shrinking.ReplicaSet)
}

// readPaused reads the Deployment and checks that it is paused, so that its controller is not rolling.
func (c *Client) readPaused(ctx context.Context, basis Basis) (*snapshot, error) {
	s, err := c.readLive(ctx, basis.Rollout, noPods)
	if err != nil {
		return nil, err
	}
	if s.target == nil || !s.target.Spec.Paused {
		return nil, unmet("Deployment %q is not paused", basis.Rollout.Spec.WorkloadRef.Name)
	}
	return s, nil
}

// expelSet moves all replicas from one of the Deployment's ReplicaSets to the effect's revision. If that
// revision has replicas, scaling to zero is enough. Otherwise the Deployment controller would scale the
// same ReplicaSet up again, so expelSet deletes it, but only if none of its pods is available.
func (c *Client) expelSet(ctx context.Context, basis Basis, effect decide.Effect) error {
	s, err := c.readPaused(ctx, basis)
	if err != nil {
		return err
	}
	expelled, ok := s.named(effect.Name)
	if !ok || expelled.owner != decide.OwnerTarget || expelled.DeletionTimestamp != nil {
		return nil
	}
	kept, ok := s.ownSet(effect.Revision)
	if !ok || kept.UID == expelled.UID {
		return unmet("Deployment %q has no ReplicaSet of revision %q that could take the place of %q", s.target.Name, effect.Revision, expelled.Name)
	}
	if kept.size() == 0 {
		if n := expelled.Status.AvailableReplicas; n > 0 {
			return unmet("ReplicaSet %q has available pods, %d, and the stable version has none that could take their place", expelled.Name, n)
		}
		return c.fence.Delete(ctx, basis.confirm, expelled.ReplicaSet, metav1.DeletePropagationBackground)
	}
	if expelled.size() == 0 {
		return nil
	}
	before := expelled.DeepCopy()
	expelled.Spec.Replicas = new(int32)
	return c.patch(ctx, basis, before, expelled.ReplicaSet)
}

// ownSet returns the Deployment's ReplicaSet with the given hash.
func (s *snapshot) ownSet(hash string) (set, bool) {
	for _, set := range s.sets {
		if set.owner == decide.OwnerTarget && set.hash() == hash {
			return set, true
		}
	}
	return set{}, false
}

// checkShrink checks that shrinking may give way to the Deployment's ReplicaSet with the given hash,
// which must be at least as large. It fails if the Deployment should finish the rolling update itself,
// because its template is the stable or canary revision and one of the two ReplicaSets has it.
func (s *snapshot) checkShrink(shrinking set, hash string) error {
	kept, ok := s.ownSet(hash)
	if !ok || kept.UID == shrinking.UID {
		return unmet("Deployment %q has no other ReplicaSet of revision %q", s.target.Name, hash)
	}
	revision, status := s.revision(s.digest), &s.rollout.Status
	awaited := revision == status.Stable.Revision || revision == status.Canary.Revision
	if awaited && (shrinking.digest == s.digest || kept.digest == s.digest) || kept.size() < shrinking.size() {
		return unmet("ReplicaSet %q of size %d is not to give way to %q of size %d: the template is revision %q",
			shrinking.Name, shrinking.size(), kept.Name, kept.size(), revision)
	}
	return nil
}
