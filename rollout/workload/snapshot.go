package workload

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/services"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// snapshot is a Deployment with its ReplicaSets and, on live reads, its pods. The reads are not atomic,
// so writes use compare-and-swap.
type snapshot struct {
	rollout *v1alpha1.Rollout
	live    bool
	// read is when the first read began.
	read time.Time
	// confirmed is when an effect began the last read that found the Rollout unchanged, or zero.
	confirmed time.Time
	// target is nil if the Deployment does not exist, or is being deleted.
	target   *appsv1.Deployment
	selector labels.Selector
	digest   string
	// whole is the unstructured Deployment, or nil if it was not needed.
	whole *unstructured.Unstructured
	sets  []set
	// pods contains the pods of revision podsOf that match the selector, whatever their controller. It
	// is set only on live reads with scope canaryPods.
	pods   []corev1.Pod
	podsOf string
	// services has the Services that Observe read live and no effect has written since.
	services services.Reads
}

// scope selects the pods in a snapshot. Pods are the most expensive read, and decisions need details
// only for the canary's pods.
type scope uint8

const (
	noPods scope = iota
	canaryPods
)

// scopeOf returns the scope that a decision needs. After adoption, the canary's pods no longer matter.
// Adoption is final, so a cached read is enough to detect it.
func (c *Client) scopeOf(ctx context.Context, rollout *v1alpha1.Rollout) scope {
	if rollout.Status.Release.Stage != v1alpha1.StageAdopting {
		return canaryPods
	}
	if canary := c.cachedCanary(ctx, rollout); canary == nil || controllerOf(canary) == nil {
		return canaryPods
	}
	return noPods
}

// cachedCanary returns the canary ReplicaSet from the cache, or nil. It must not be modified.
func (c *Client) cachedCanary(ctx context.Context, rollout *v1alpha1.Rollout) *appsv1.ReplicaSet {
	canary := &appsv1.ReplicaSet{}
	name := replicaSetName(rollout.Spec.WorkloadRef.Name, rollout.Status.Canary.Revision)
	if c.cached.Get(ctx, key(rollout, name), canary, client.UnsafeDisableDeepCopy) != nil {
		return nil
	}
	return canary
}

// set is a ReplicaSet with its owner and template digest. The digest is empty for an old ReplicaSet
// whose template differs from the Deployment's.
type set struct {
	*appsv1.ReplicaSet
	owner  decide.Owner
	digest string
}

func (s set) hash() string { return s.Labels[HashLabel] }

func (s set) size() int32 { return replicas(s.Spec.Replicas) }

// empty reports whether the ReplicaSet has no pods and wants none. It returns false while the status
// lags behind the spec.
func (s set) empty() bool { return empty(s.ReplicaSet) }

func empty(set *appsv1.ReplicaSet) bool {
	return replicas(set.Spec.Replicas) == 0 && set.Status.Replicas == 0 && set.Status.ObservedGeneration >= set.Generation
}

// replicas returns the value of a spec.replicas field, which defaults to 1.
func replicas(n *int32) int32 { return ptr.Deref(n, 1) }

// key returns the key of an object in the Rollout's namespace.
func key(rollout *v1alpha1.Rollout, name string) client.ObjectKey {
	return client.ObjectKey{Namespace: rollout.Namespace, Name: name}
}

// readLive reads the workload from the API server, with the pods in scope.
func (c *Client) readLive(ctx context.Context, rollout *v1alpha1.Rollout, pods scope) (*snapshot, error) {
	s := &snapshot{rollout: rollout, live: true, read: c.now()}
	if pods == canaryPods {
		s.podsOf = rollout.Status.Canary.Revision
	}
	target := &appsv1.Deployment{}
	switch err := c.readTarget(ctx, s, target); {
	case apierrors.IsNotFound(err):
	case err != nil:
		return nil, fmt.Errorf("cannot read Deployment %q: %w", rollout.Spec.WorkloadRef.Name, err)
	case target.DeletionTimestamp != nil: // A foreground deletion keeps it until its last pod has terminated.
	default:
		s.target = target
		s.selector, err = metav1.LabelSelectorAsSelector(target.Spec.Selector)
		if err != nil {
			return nil, fmt.Errorf("cannot read spec.selector of Deployment %q: %w", target.Name, err)
		}
	}
	if err := c.readLiveLists(ctx, s); err != nil {
		return nil, err
	}
	return s, c.readDigests(ctx, s)
}

// readTarget reads the Deployment. If a canary may be created from it, the same request fills in s.whole.
//
//nolint:wrapcheck // readLive says what could not be read
func (c *Client) readTarget(ctx context.Context, s *snapshot, target *appsv1.Deployment) error {
	name := key(s.rollout, s.rollout.Spec.WorkloadRef.Name)
	if stage := cmp.Or(s.rollout.Status.Release.Stage, v1alpha1.StageIdle); stage != v1alpha1.StageIdle && (!stage.GoesUp() || c.cachedCanary(ctx, s.rollout) != nil) {
		return c.live.Get(ctx, name, target)
	}
	s.whole = unstructuredDeployment()
	if err := c.live.Get(ctx, name, s.whole); err != nil {
		return err
	}
	return runtime.DefaultUnstructuredConverter.FromUnstructured(s.whole.Object, target)
}

// readLiveLists concurrently lists the ReplicaSets and the pods.
func (c *Client) readLiveLists(ctx context.Context, s *snapshot) error {
	var pods corev1.PodList
	var group safe.Group
	if selector, ok := s.podSelector(); ok {
		group.Go(func() error {
			return c.live.List(ctx, &pods, client.InNamespace(s.rollout.Namespace), client.MatchingLabelsSelector{Selector: selector})
		})
	}
	if err := cmp.Or(c.listSets(ctx, s), group.Wait()); err != nil {
		return fmt.Errorf("cannot list ReplicaSets and pods of Rollout %q: %w", s.rollout.Name, err)
	}
	s.sort()
	s.pods = pods.Items
	return nil
}

// podSelector returns the selector for the pods in scope, or false if there are none.
func (s *snapshot) podSelector() (labels.Selector, bool) {
	if s.target == nil || s.podsOf == "" {
		return nil, false
	}
	of, err := labels.NewRequirement(HashLabel, selection.Equals, []string{s.podsOf})
	if err != nil {
		return nil, false // No pod can have an invalid label value.
	}
	return s.selector.DeepCopySelector().Add(*of), true
}

// hasPodsOf reports whether a ReplicaSet's pods are in scope.
func (s *snapshot) hasPodsOf(set set) bool {
	return s.podsOf != "" && set.hash() == s.podsOf
}

func unstructuredDeployment() *unstructured.Unstructured {
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(deploymentKind)
	return u
}

// readCached reads the Deployment and its cached ReplicaSets from the informers, without pods.
func (c *Client) readCached(ctx context.Context, rollout *v1alpha1.Rollout) (*snapshot, error) {
	s := &snapshot{rollout: rollout}
	slim := unstructuredDeployment()
	// These objects are never modified, so skip the deep copy.
	switch err := c.cached.Get(ctx, key(rollout, rollout.Spec.WorkloadRef.Name), slim, client.UnsafeDisableDeepCopy); {
	case apierrors.IsNotFound(err), err == nil && slim.GetDeletionTimestamp() != nil:
		return s, nil
	case err != nil:
		return nil, fmt.Errorf("cannot read Deployment %q: %w", rollout.Spec.WorkloadRef.Name, err)
	}
	var err error
	if s.target, err = c.newestTarget(slim); err != nil {
		return nil, err
	}
	if err := c.addCachedSets(ctx, s); err != nil {
		return nil, err
	}
	s.sort()
	return s, c.readDigests(ctx, s)
}

// addCachedSets adds the Deployment's cached ReplicaSets to the snapshot.
func (c *Client) addCachedSets(ctx context.Context, s *snapshot) error {
	list := &appsv1.ReplicaSetList{}
	ofTarget := client.MatchingFields{OwnerIndex: string(s.target.UID)}
	if err := c.cached.List(ctx, list, client.InNamespace(s.rollout.Namespace), ofTarget, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("cannot list ReplicaSets of Rollout %q: %w", s.rollout.Name, err)
	}
	for i := range list.Items {
		s.add(c.newestSet(&list.Items[i]))
	}
	return nil
}

// add adds a ReplicaSet to the snapshot, unless it is unrelated or already present.
func (s *snapshot) add(rs *appsv1.ReplicaSet) {
	owner, ok := s.ownerOf(rs)
	if !ok || slices.ContainsFunc(s.sets, func(have set) bool { return have.UID == rs.UID }) {
		return
	}
	s.sets = append(s.sets, set{ReplicaSet: rs, owner: owner})
}

func (s *snapshot) sort() {
	slices.SortFunc(s.sets, func(a, b set) int { return cmp.Compare(a.Name, b.Name) })
}

// ownerOf returns a ReplicaSet's owner, or false if it is unrelated to this Rollout. The owner reference
// excludes canaries of a deleted Deployment with the same name. A canary restored from backup has no
// owner reference.
func (s *snapshot) ownerOf(rs *appsv1.ReplicaSet) (decide.Owner, bool) {
	managed := rs.Labels[v1alpha1.ManagedLabel] == s.rollout.Name
	controller := controllerOf(rs)
	switch {
	case s.target == nil:
		return decide.OwnerWeir, managed && controller == nil
	case controller != nil:
		return decide.OwnerTarget, controller.UID == s.target.UID
	case managed:
		return decide.OwnerWeir, len(rs.OwnerReferences) == 0 || slices.Contains(IndexOwners(rs), string(s.target.UID))
	default:
		return decide.OwnerNone, s.selector == nil || s.selector.Matches(labels.Set(rs.Labels))
	}
}

// readDigests fills in the template digests from the caches. If the Deployment's template looks new, it
// rereads the templates to be sure.
func (c *Client) readDigests(ctx context.Context, s *snapshot) error {
	if s.target == nil {
		return nil
	}
	if err := c.knownDigests(ctx, s); err != nil {
		return err
	}
	if s.known(s.digest) || !s.live && !s.rollout.Status.Release.Stage.UnderWay() {
		// An idle Rollout has no exposure to decrease, and a release starts only on live reads.
		return nil
	}
	if err := c.rereadDigests(ctx, s); err != nil && s.live {
		return err
	}
	// Ignore the error on cached reads. They may decrease exposure, which must not wait for the API server.
	return nil
}

// knownDigests fills in the digests of the workload and of each set that matters.
func (c *Client) knownDigests(ctx context.Context, s *snapshot) error {
	var err error
	if s.digest, err = c.digestOf(ctx, s, s.target); err != nil {
		return err
	}
	for i, set := range s.sets {
		if s.live && !s.needsDigest(set) {
			continue
		}
		if s.sets[i].digest, err = c.digestOf(ctx, s, set.ReplicaSet); err != nil {
			return err
		}
	}
	return nil
}

// needsDigest reports whether a ReplicaSet's digest is worth a read. It is not for an old ReplicaSet whose
// typed template already differs from the Deployment's. There may be ten of those.
func (s *snapshot) needsDigest(set set) bool {
	return set.size() > 0 || s.recorded(set.hash()) || template.Equal(&set.Spec.Template, &s.target.Spec.Template)
}

// rereadDigests recomputes the digests from live reads. See template.Digests.Reread for the reason.
func (c *Client) rereadDigests(ctx context.Context, s *snapshot) error {
	whole, err := c.wholeTarget(ctx, s)
	if err != nil {
		return err
	}
	target, err := c.digests.OfWhole(whole)
	if err != nil {
		return err
	}
	if target == s.digest && s.revision(target) == s.rollout.Status.Next.Revision {
		return nil // The templates were compared when this version began to wait.
	}
	of := make(map[int]string, len(s.sets))
	for i, set := range s.sets {
		if set.size() > 0 || s.recorded(set.hash()) {
			if of[i], err = c.digests.Reread(ctx, replicaSetKind, set.ReplicaSet); err != nil {
				return err
			}
		}
	}
	s.digest, s.whole = target, whole
	for i, digest := range of {
		s.sets[i].digest = digest
	}
	return nil
}

// wholeTarget returns the Deployment in unstructured form.
func (c *Client) wholeTarget(ctx context.Context, s *snapshot) (*unstructured.Unstructured, error) {
	if s.whole != nil && s.whole.GetGeneration() == s.target.Generation {
		return s.whole, nil
	}
	return c.digests.ReadWhole(ctx, deploymentKind, s.target)
}

// digestOf returns the template digest of a Deployment or ReplicaSet.
func (c *Client) digestOf(ctx context.Context, s *snapshot, obj client.Object) (string, error) {
	kind := replicaSetKind
	if _, ok := obj.(*appsv1.Deployment); ok {
		kind = deploymentKind
	}
	cached, ok := obj.GetAnnotations()[template.DigestAnnotation]
	switch {
	case s.live || !ok:
		return c.digests.Of(ctx, kind, obj)
	case kind == deploymentKind:
		// The informer hashed the full template, so later live reads can reuse the digest.
		c.digests.Remember(obj, cached)
		return cached, nil
	default:
		return c.cachedSetDigest(ctx, s, obj, cached), nil
	}
}

// cachedSetDigest returns the full digest of a cached ReplicaSet, given known, the digest of its typed
// template. They differ only if the API server is newer than this client library. A ReplicaSet's
// template is written once, so a full digest stays valid while known is unchanged. Between releases
// known is enough: there is no exposure to decrease, and other decisions are repeated on live reads.
func (c *Client) cachedSetDigest(ctx context.Context, s *snapshot, obj client.Object, known string) string {
	if digest, ok := c.digests.RememberedByKnown(obj, known); ok {
		return digest
	}
	if !s.rollout.Status.Release.Stage.UnderWay() {
		return known
	}
	if digest, err := c.digests.Reread(ctx, replicaSetKind, obj); err == nil {
		return digest
	}
	return known // A decrease must not wait for the API server.
}
