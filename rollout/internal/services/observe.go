package services

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
)

// Observation is the state of a workload's Services in one reconcile.
type Observation struct {
	Backends []decide.Backend
	// Reads has the user's Services and their canary Services, if they were read live.
	Reads Reads
	// LoadBalancer names a cloud load balancer on a user's Service. bindings is nil unless they were read.
	LoadBalancer string
	bindings     map[string]string
	// taken lists the canary Service names that other Services already use.
	taken []string
	// preview is the preview Service, if it is requested or exists. Preview contains its facts.
	preview preview
	Preview *decide.Backend
	// mismatched maps each Service that does not select the newest template to its selector.
	mismatched map[string]string
	// foreignPods maps each Service that also selects another workload's pods to one of those pods.
	foreignPods map[string]string
}

// pair is a user's Service and its canary Service. Either may be nil.
type pair struct {
	name         string
	user, canary *corev1.Service
	// gone is true if the user's Service was deleted during the release. unrouted is true if Weir does
	// not split its traffic.
	gone, unrouted bool
}

// List returns the Services in the Rollout's namespace by name. The cache contains only Services that
// take part in a release. They must not be modified.
func List(ctx context.Context, reader client.Reader, rollout *v1alpha1.Rollout) (map[string]*corev1.Service, error) {
	list := &corev1.ServiceList{}
	if err := reader.List(ctx, list, client.InNamespace(rollout.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("cannot list the Services of namespace %q: %w", rollout.Namespace, err)
	}
	found := make(map[string]*corev1.Service, len(list.Items))
	for i := range list.Items {
		found[list.Items[i].Name] = &list.Items[i]
	}
	return found, nil
}

// Observe returns the facts of the user's Services, their canary Services and the preview Service. names
// lists the backends of the routes.
func (o *Observer) Observe(ctx context.Context, names []string) (Observation, error) {
	found := Observation{foreignPods: map[string]string{}, mismatched: map[string]string{}}
	found.preview = o.findPreview()
	pairs := o.pairs(names)
	reader, live := o.Cache, o.Live && (found.preview.managed != nil || slices.ContainsFunc(pairs, o.needsEndpoints))
	if live {
		reader = o.Reader
	}
	slicesOf, err := o.endpointSlices(ctx, reader, serviceNames(pairs, found.preview))
	if err != nil {
		return found, err
	}
	if live {
		found.Reads = Reads{}
		for _, name := range serviceNames(pairs, preview{}) {
			found.Reads[name] = Read{o.Services[name], slicesOf[name]}
		}
	}
	found.Preview = o.previewFacts(found.preview, slicesOf)
	if err = o.observePairs(ctx, pairs, slicesOf, &found); err == nil && o.Live {
		err = o.observeLoadBalancer(ctx, pairs, &found)
	}
	return found, err
}

// needsEndpoints reports whether a Service is pinned or may have to be. The EndpointSlices of any other
// matter only while they show an earlier pin, and the cache has them until that ends.
func (o *Observer) needsEndpoints(p pair) bool {
	return o.Rollout.Spec.Traffic != nil || routed(o.Rollout) || !p.unrouted || p.user == nil ||
		p.user.Labels[v1alpha1.RolloutLabel] != "" || o.PinOf(p.user) != "" || o.userFact(p.user, nil).Apart
}

// serviceNames returns the names of the Services whose endpoints must be read.
func serviceNames(pairs []pair, shown preview) []string {
	var names []string
	for _, p := range pairs {
		names = append(names, p.name, CanaryName(p.name))
	}
	if shown.managed != nil {
		names = append(names, shown.managed.Name)
	}
	return names
}

// observePairs adds the facts of the user's Services and their canary Services to found.
func (o *Observer) observePairs(ctx context.Context, pairs []pair, slicesOf EndpointSlices, found *Observation) error {
	slices.SortFunc(pairs, func(a, b pair) int { return cmp.Compare(a.name, b.name) })
	var canaries []decide.Backend
	for _, p := range pairs {
		foreignPod, skip := "", false
		if p.user != nil {
			if p.canary != nil {
				o.Missed.Remove(p.canary.UID)
			}
			fact := o.userFact(p.user, slicesOf[p.name])
			var err error
			if foreignPod, err = o.foreignPod(ctx, p, fact.Apart, slicesOf[p.name]); err != nil {
				return err
			}
			if foreignPod != "" && !p.unrouted {
				found.foreignPods[p.name] = foreignPod
			}
			if asks := o.userTargeting(p.user).selector; o.Live && !p.unrouted && o.selectedBy(p.user) && !matches(asks, o.templateOf("")) {
				found.mismatched[p.name] = selectorText(asks)
			}
			fact.Beside, fact.Mixed = p.unrouted, foreignPod != ""
			skip = p.unrouted && foreignPod != "" // Other workloads share it, and no route depends on it.
			if !skip {
				found.Backends = append(found.Backends, fact)
			}
		}
		if p.user == nil && p.gone && o.mayBeRecreated(p) {
			found.Backends = append(found.Backends, decide.Backend{Name: p.name, Beside: p.unrouted})
		}
		if (!routed(o.Rollout) || skip) && !o.managed(p.canary) {
			continue
		}
		canary := decide.Backend{Name: CanaryName(p.name)}
		if o.managed(p.canary) {
			canary = o.backend(p.canary, slicesOf[p.canary.Name])
			canary.Outdated = p.user != nil && !skip && o.outdated(p.user, p.canary)
		} else if p.canary != nil {
			found.taken = append(found.taken, p.canary.Name)
		}
		canary.Canary, canary.Beside, canary.Orphan = true, p.unrouted, p.unrouted && (p.user == nil || skip)
		canaries = append(canaries, canary)
	}
	found.Backends = append(found.Backends, canaries...)
	return nil
}

// recreateTimeout is how long to wait for a deleted unrouted Service. A forced replace recreates it at once,
// but a pruned Service never comes back.
const recreateTimeout = 30 * time.Second

// mayBeRecreated reports whether to keep waiting for a deleted Service. A release cannot work without a
// routed Service, so that wait has no limit.
func (o *Observer) mayBeRecreated(p pair) bool {
	if !p.unrouted {
		return true
	}
	now := o.Now()
	since, ok := o.Missed.Get(p.canary.UID)
	if !ok {
		since = now
		o.Missed.Add(p.canary.UID, since)
	}
	return now.Sub(since.(time.Time)) < recreateTimeout
}

// routed reports whether the Rollout uses routes, or still has routes to restore.
func routed(rollout *v1alpha1.Rollout) bool {
	return rollout.Spec.Traffic != nil && !Switched(rollout) || len(rollout.Status.Traffic.Routes) > 0
}

// managed reports whether Weir created the Service for this Rollout.
func (w *Workload) managed(service *corev1.Service) bool {
	return service != nil && service.Labels[v1alpha1.ManagedLabel] == w.Rollout.Name
}

// selectedBy reports whether the Service selects the pods of the newest or the stable template. A
// Service without a selector selects no pods.
func (w *Workload) selectedBy(service *corev1.Service) bool {
	selector := w.withoutRevision(service.Spec.Selector)
	if w.Template == nil || len(service.Spec.Selector) == 0 {
		return false
	}
	stable := w.templateOf(w.Rollout.Status.Stable.Revision)
	return matches(selector, w.Template) || stable != nil && matches(selector, stable)
}

// withoutRevision returns a copy of a selector without the revision label.
func (w *Workload) withoutRevision(selector map[string]string) labels.Set {
	out := labels.Merge(nil, selector)
	delete(out, w.RevisionLabel)
	return out
}

// wanted reports whether spec.traffic.serviceRefs is empty or names the Service.
func (w *Workload) wanted(name string) bool {
	traffic := w.Rollout.Spec.Traffic
	if traffic == nil || len(traffic.ServiceRefs) == 0 {
		return true
	}
	return slices.ContainsFunc(traffic.ServiceRefs, func(ref v1alpha1.ServiceReference) bool { return ref.Name == name })
}

// backend returns the facts that all kinds of Services have.
func (w *Workload) backend(service *corev1.Service, endpointSlices []discoveryv1.EndpointSlice) decide.Backend {
	fact := decide.Backend{
		Name:     service.Name,
		Exists:   true,
		Revision: w.PinOf(service),
		Seen:     appliedPin(endpointSlices),
		Stamp:    fence.TokenOf(service),
	}
	if w.hasLostPin(service) {
		fact.Seen = "" // The EndpointSlices only show the stale pin label.
	}
	w.countReady(&fact, endpointSlices)
	return fact
}

// userFact returns the facts of a user's Service.
func (w *Workload) userFact(service *corev1.Service, endpointSlices []discoveryv1.EndpointSlice) decide.Backend {
	fact := w.backend(service, endpointSlices)
	fact.PinnedByOther = w.otherRollout(service) != ""
	if !w.Live {
		_, fact.Apart = service.Annotations[v1alpha1.HeldAnnotation]
		fact.Outdated = w.hasLostPin(service) || w.hasLostOverride(service)
		return fact
	}
	fact.Ports, fact.MissesCanary = w.portLines(service), w.missesCanary(service)
	if Shared(w.Rollout) {
		fact.ReadyOthers = int32(len(readyPods(endpointSlices))) - fact.ReadyCanary
	}
	if stable := w.Rollout.Status.Stable.Revision; stable != "" {
		fact.Apart = !w.fit(service, stable).equal(w.fit(service, ""))
	}
	fact.Outdated = w.hasLostPin(service) || fact.Revision != "" && !w.targetingOf(service).equal(w.fit(service, fact.Revision))
	return fact
}

// foreignPod returns the name of another workload's pod behind an unpinned Service, or "". Pinning the
// Service would cut off that pod's traffic.
//
// For an unrouted Service, it may instead return the name of another workload that the Service selects,
// even without pods, because that workload needs the Service when it scales up. A routed Service must be
// pinned, and a workload without pods is no reason to refuse the release.
func (o *Observer) foreignPod(ctx context.Context, p pair, incompatible bool, endpointSlices []discoveryv1.EndpointSlice) (string, error) {
	narrowed := incompatible || Switched(o.Rollout) || routed(o.Rollout) && !Shared(o.Rollout)
	if !o.Live || o.Template == nil || !narrowed || o.PinOf(p.user) != "" {
		return "", nil
	}
	if p.unrouted {
		if sharer, err := o.Sharer(ctx, p.user.Spec.Selector); err != nil || sharer != "" {
			return sharer, err
		}
	}
	pods := readyPods(endpointSlices)
	if status := &o.Rollout.Status; status.Release.Stage == v1alpha1.StageAdopting {
		// Usually only the promoted pods are left. They are named after their ReplicaSet, which saves the list.
		prefix := o.Owner.Name + "-" + status.Canary.Revision + "-"
		maps.DeleteFunc(pods, func(_ types.UID, name string) bool { return strings.HasPrefix(name, prefix) })
	}
	if len(pods) == 0 {
		return "", nil
	}
	ours, err := o.podUIDs(ctx)
	if err != nil {
		return "", err
	}
	for _, uid := range slices.Sorted(maps.Keys(pods)) {
		if ours[uid] {
			continue
		}
		// The pod list and the endpoints may be out of sync, so check the pod itself.
		if foreignPod, err := o.isForeignPod(ctx, pods[uid]); err != nil || foreignPod {
			return pods[uid], err
		}
	}
	return "", nil
}

// isForeignPod reports whether a pod exists and does not belong to the workload.
func (o *Observer) isForeignPod(ctx context.Context, name string) (bool, error) {
	pod := &metav1.PartialObjectMetadata{}
	pod.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Pod"))
	err := o.Reader.Get(ctx, o.key(name), pod)
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("cannot read Pod %q: %w", name, err)
	}
	return !o.Selector.Matches(labels.Set(pod.Labels)), nil
}

// podUIDs returns the UIDs of the workload's pods, across all revisions.
func (o *Observer) podUIDs(ctx context.Context) (map[types.UID]bool, error) {
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("PodList"))
	if err := o.Reader.List(ctx, list, client.InNamespace(o.Rollout.Namespace), client.MatchingLabelsSelector{Selector: o.Selector}); err != nil {
		return nil, fmt.Errorf("cannot list the pods of %s: %w", o.title(), err)
	}
	found := make(map[types.UID]bool, len(list.Items))
	for i := range list.Items {
		found[list.Items[i].UID] = true
	}
	return found, nil
}

// Shared reports whether callers that bypass the routes may reach the canary. The user's Services then
// stay unpinned.
func Shared(rollout *v1alpha1.Rollout) bool {
	traffic := rollout.Spec.Traffic
	return traffic != nil && traffic.OtherCallers == v1alpha1.OtherCallersShared
}
