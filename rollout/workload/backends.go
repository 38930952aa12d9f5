package workload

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

// frontage is what stands in front of a workload, as one pass read it.
type frontage struct {
	backends []decide.Backend
	// taken are names of twins that a Service of somebody else has.
	taken []string
	// preview Service, if one is asked for or was made, and its facts.
	preview      preview
	previewFacts *decide.Backend
	// left are Services whose selectors take no pod of the newest version, with what they
	// ask for.
	left map[string]string
	// strangers are pods of others that the user's Services select, by Service.
	strangers map[string]string
}

// pair is a Service of the user's and its twin; either may be missing.
type pair struct {
	name       string
	user, twin *corev1.Service
	// gone says that the user's was there when the release began. beside says that it is
	// not behind the routes.
	gone, beside bool
}

// services are those of a namespace by name; of the caches those that take part in a release.
type services map[string]*corev1.Service

// readServices reads the Services of the Rollout's namespace.
func (c *Client) readServices(ctx context.Context, rollout *v1alpha1.Rollout, live bool) (services, error) {
	reader := c.cached
	if live {
		reader = c.live
	}
	list := &corev1.ServiceList{}
	if err := reader.List(ctx, list, client.InNamespace(rollout.Namespace)); err != nil {
		return nil, fmt.Errorf("cannot list the Services of namespace %q: %w", rollout.Namespace, err)
	}
	found := make(services, len(list.Items))
	for i := range list.Items {
		found[list.Items[i].Name] = &list.Items[i]
	}
	return found, nil
}

// observeServices finds the user's Services, the canary's twin of each, the preview, and the
// endpoints behind them.
func (c *Client) observeServices(ctx context.Context, s *snapshot, names []string) (frontage, error) {
	found := frontage{strangers: map[string]string{}, left: map[string]string{}}
	pairs := append(s.pairs(names), s.besides(names)...)
	found.preview = s.findPreview()
	slicesOf, err := c.endpointSlices(ctx, s, serviceNames(pairs, found.preview))
	if err != nil {
		return found, err
	}
	found.previewFacts = s.previewFacts(found.preview, slicesOf)
	err = c.observePairs(ctx, s, pairs, slicesOf, &found)
	return found, err
}

// serviceNames are the names of all Services whose endpoints matter.
func serviceNames(pairs []pair, shown preview) []string {
	var names []string
	for _, p := range pairs {
		names = append(names, p.name, CanaryServiceName(p.name))
	}
	if shown.made != nil {
		names = append(names, shown.made.Name)
	}
	return names
}

// observePairs adds the facts of the user's Services and of their twins.
func (c *Client) observePairs(ctx context.Context, s *snapshot, pairs []pair, slicesOf endpointSlicesOf, found *frontage) error {
	slices.SortFunc(pairs, func(a, b pair) int { return cmp.Compare(a.name, b.name) })
	var twins []decide.Backend
	for _, p := range pairs {
		stranger, left := "", false
		if p.user != nil {
			if p.twin != nil {
				c.missed.Remove(p.twin.UID)
			}
			fact := s.userFact(p.user, slicesOf[p.name])
			var err error
			if stranger, err = c.stranger(ctx, s, p, fact.Apart, slicesOf[p.name]); err != nil {
				return err
			}
			if stranger != "" && !p.beside {
				found.strangers[p.name] = stranger
			}
			if asks := writtenOf(p.user).selector; s.live && !p.beside && s.selectedBy(p.user) && !matches(asks, s.templateOf("")) {
				found.left[p.name] = selectorText(asks)
			}
			fact.Beside, fact.Mixed = p.beside, stranger != ""
			left = p.beside && stranger != "" // Others have it, too, and no route depends on it.
			if !left {
				found.backends = append(found.backends, fact)
			}
		}
		if p.user == nil && p.gone && c.mayReturn(p) {
			found.backends = append(found.backends, decide.Backend{Name: p.name, Beside: p.beside})
		}
		if !routed(s.rollout) || left && !s.made(p.twin) {
			continue
		}
		twin := decide.Backend{Name: CanaryServiceName(p.name)}
		if s.made(p.twin) {
			twin = s.backend(p.twin, slicesOf[p.twin.Name])
			twin.Outdated = p.user != nil && !left && outdated(p.user, p.twin, s.rollout)
		} else if p.twin != nil {
			found.taken = append(found.taken, p.twin.Name)
		}
		twin.Canary, twin.Beside, twin.Orphan = true, p.beside, p.beside && (p.user == nil || left)
		twins = append(twins, twin)
	}
	found.backends = append(found.backends, twins...)
	return nil
}

// returnTime is how long a Service beside the routes is looked for once it is gone. Tools that
// replace by force make it again at once; what a push prunes does not come back.
const returnTime = 30 * time.Second

// mayReturn tells whether to look for a Service that is gone. Without one behind the routes
// there is no release; nothing depends on any other.
func (c *Client) mayReturn(p pair) bool {
	if !p.beside {
		return true
	}
	now := c.now()
	since, ok := c.missed.Get(p.twin.UID)
	if !ok {
		since = now
		c.missed.Add(p.twin.UID, since)
	}
	missed, ok := since.(time.Time)
	return ok && now.Sub(missed) < returnTime
}

// routed is true if routes carry the split, or carry what is left of one.
func routed(rollout *v1alpha1.Rollout) bool {
	return rollout.Spec.Traffic != nil && !switched(rollout) || len(rollout.Status.Traffic.Routes) > 0
}

// pairs are the user's Services behind the routes, by name: those of the
// given names that select its pods and that spec.traffic.serviceRefs does not
// leave out, and those that a release has left narrowed or with a twin, whatever
// they select now. Whether a Service selects the workload cannot be told from
// the caches, which hold no templates: there, only the second kind is found,
// with those that the status names.
func (s *snapshot) pairs(names []string) []pair {
	known, stage := s.rollout.Status.Traffic.Services, s.rollout.Status.Release.Stage
	names = slices.Concat(names, known)
	slices.Sort(names)
	var out []pair
	for _, name := range slices.Compact(names) {
		user, twin := s.services[name], s.services[CanaryServiceName(name)]
		gone := user == nil && (s.made(twin) || slices.Contains(known, name) && (stage.UnderWay() || stage == v1alpha1.StageAborted))
		if user != nil && (s.made(user) || !s.inFront(user)) {
			user = nil
		}
		// The status may still name a Service that has been removed from serviceRefs.
		removed := switched(s.rollout) && !s.wanted(name)
		gone = gone && !removed
		if user != nil || gone || s.made(twin) {
			out = append(out, pair{name: name, user: user, twin: twin, gone: gone, beside: removed})
		}
	}
	return out
}

// besides are the user's other Services that select the workload's pods: callers inside the
// cluster may use them. Those that publish pods which are not ready are left out. By such
// Services pods find each other.
func (s *snapshot) besides(names []string) []pair {
	for _, name := range slices.Concat(names, s.rollout.Status.Traffic.Services) {
		names = append(names, name, CanaryServiceName(name))
	}
	var out []pair
	for name, service := range s.services {
		if user := strings.TrimSuffix(name, canarySuffix); s.made(service) && CanaryServiceName(user) == name && s.services[user] == nil && !slices.Contains(names, user) {
			out = append(out, pair{name: user, twin: service, gone: true, beside: true})
			continue
		}
		twin := s.services[CanaryServiceName(name)]
		mine := service.Labels[v1alpha1.RolloutLabel] == s.rollout.Name
		switch {
		case slices.Contains(names, name), service.Labels[v1alpha1.ManagedLabel] != "", twin != nil && !s.made(twin):
		case !mine && service.Labels[v1alpha1.RolloutLabel] != "": // It is in a release of another workload.
		case mine, s.live && s.selectedBy(service) && !service.Spec.PublishNotReadyAddresses:
			out = append(out, pair{name: name, user: service, twin: twin, beside: true})
		}
	}
	return out
}

// inFront is true for a Service of the user's whose callers are split.
func (s *snapshot) inFront(service *corev1.Service) bool {
	if !s.live || service.Labels[v1alpha1.RolloutLabel] == s.rollout.Name {
		return true
	}
	return s.selectedBy(service) && s.wanted(service.Name)
}

// made is true for a Service that Weir made for the Rollout.
func (s *snapshot) made(service *corev1.Service) bool {
	return service != nil && service.Labels[v1alpha1.ManagedLabel] == s.rollout.Name
}

// selectedBy is true if the Service selects the workload's pods, of the newest or the stable
// version. A Service without a selector selects none.
func (s *snapshot) selectedBy(service *corev1.Service) bool {
	selector := withoutHash(service.Spec.Selector)
	if s.target == nil || len(service.Spec.Selector) == 0 {
		return false
	}
	stable := s.templateOf(s.rollout.Status.Stable.Revision)
	return matches(selector, &s.target.Spec.Template) || stable != nil && matches(selector, stable)
}

// withoutHash copies a selector, but for the hash of one version.
func withoutHash(selector map[string]string) labels.Set {
	out := labels.Set{}
	maps.Copy(out, selector)
	delete(out, HashLabel)
	return out
}

// wanted is true unless spec.traffic.serviceRefs leaves the Service out.
func (s *snapshot) wanted(name string) bool {
	traffic := s.rollout.Spec.Traffic
	if traffic == nil || len(traffic.ServiceRefs) == 0 {
		return true
	}
	return slices.ContainsFunc(traffic.ServiceRefs, func(ref v1alpha1.ServiceReference) bool { return ref.Name == name })
}

// backend are the facts of one Service.
func (s *snapshot) backend(service *corev1.Service, endpointSlices []discoveryv1.EndpointSlice) decide.Backend {
	fact := decide.Backend{
		Name:     service.Name,
		Exists:   true,
		Revision: pinOf(service),
		Seen:     seen(endpointSlices),
		Stamp:    fence.StampOf(service),
	}
	if hasLostPin(service) {
		fact.Seen = "" // The slices have a copy of a label that is wrong.
	}
	s.countReady(&fact, endpointSlices)
	return fact
}

// userFact are the facts of one of the user's Services.
func (s *snapshot) userFact(service *corev1.Service, endpointSlices []discoveryv1.EndpointSlice) decide.Backend {
	fact := s.backend(service, endpointSlices)
	if !s.live {
		_, fact.Apart = service.Annotations[v1alpha1.HeldAnnotation]
		fact.Outdated = hasLostPin(service) || wrongIn(service)
		return fact
	}
	fact.Ports, fact.MissesCanary = portLines(service), s.missesCanary(service)
	if shared(s.rollout) {
		fact.ReadyOthers = int32(len(readyPods(endpointSlices))) - fact.ReadyCanary
	}
	if stable := s.rollout.Status.Stable.Revision; stable != "" {
		fact.Apart = !s.fit(service, stable).equal(s.fit(service, ""))
	}
	fact.Outdated = hasLostPin(service) || fact.Revision != "" && !frontOf(service).equal(s.fit(service, fact.Revision))
	return fact
}

// stranger is a pod behind a Service that is not of the workload, if there is one. Narrowing
// the Service to a revision would take them out, so the caller must know. Only
// a wide Service can have any.
//
// Of a Service beside the routes it may be another Deployment, which need not have pods now: it
// would miss the Service when it gets some. One behind the routes has to be narrowed, and a
// Deployment that stays at zero is no reason to refuse a release.
func (c *Client) stranger(ctx context.Context, s *snapshot, p pair, apart bool, endpointSlices []discoveryv1.EndpointSlice) (string, error) {
	narrowed := apart || switched(s.rollout) || routed(s.rollout) && !shared(s.rollout)
	if !s.live || s.target == nil || !narrowed || pinOf(p.user) != "" {
		return "", nil
	}
	if p.beside {
		if sharer, err := c.sharer(ctx, s, p.user.Spec.Selector); err != nil || sharer != "" {
			return sharer, err
		}
	}
	pods := readyPods(endpointSlices)
	if len(pods) == 0 {
		return "", nil
	}
	ours, err := c.podMetadata(ctx, s)
	if err != nil {
		return "", err
	}
	for _, uid := range slices.Sorted(maps.Keys(pods)) {
		if ours[uid] {
			continue
		}
		// The list may be a moment younger or older than the endpoints.
		if stranger, err := c.isStranger(ctx, s, pods[uid]); err != nil || stranger {
			return pods[uid], err
		}
	}
	return "", nil
}

// isStranger is true for a pod that is there and not of the workload.
func (c *Client) isStranger(ctx context.Context, s *snapshot, name string) (bool, error) {
	pod := &metav1.PartialObjectMetadata{}
	pod.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Pod"))
	err := c.live.Get(ctx, key(s.rollout, name), pod)
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("cannot read Pod %q: %w", name, err)
	}
	return !s.selector.Matches(labels.Set(pod.Labels)), nil
}

// podMetadata lists the pods of the workload, of all revisions: their metadata
// suffice.
func (c *Client) podMetadata(ctx context.Context, s *snapshot) (map[types.UID]bool, error) {
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("PodList"))
	if err := c.live.List(ctx, list, client.InNamespace(s.rollout.Namespace), client.MatchingLabelsSelector{Selector: s.selector}); err != nil {
		return nil, fmt.Errorf("cannot list the pods of Deployment %q: %w", s.target.Name, err)
	}
	found := make(map[types.UID]bool, len(list.Items))
	for i := range list.Items {
		found[list.Items[i].UID] = true
	}
	return found, nil
}

// shared is true if callers beside the routes may meet the canary, so that the
// user's Services are not narrowed.
func shared(rollout *v1alpha1.Rollout) bool {
	traffic := rollout.Spec.Traffic
	return traffic != nil && traffic.OtherCallers == v1alpha1.OtherCallersShared
}
