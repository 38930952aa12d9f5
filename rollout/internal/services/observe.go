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

// Observation is what stands in front of a workload, as one pass read it.
type Observation struct {
	Backends []decide.Backend
	// taken are names of twins that a Service of somebody else has.
	taken []string
	// preview Service, if one is asked for or was made, and its facts.
	preview preview
	Preview *decide.Backend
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

// List reads the Services of the Rollout's namespace.
func List(ctx context.Context, reader client.Reader, rollout *v1alpha1.Rollout) (map[string]*corev1.Service, error) {
	list := &corev1.ServiceList{}
	if err := reader.List(ctx, list, client.InNamespace(rollout.Namespace)); err != nil {
		return nil, fmt.Errorf("cannot list the Services of namespace %q: %w", rollout.Namespace, err)
	}
	found := make(map[string]*corev1.Service, len(list.Items))
	for i := range list.Items {
		found[list.Items[i].Name] = &list.Items[i]
	}
	return found, nil
}

// Observe finds the user's Services, the canary's twin of each, the preview, and the
// endpoints behind them.
func (o *Observer) Observe(ctx context.Context, names []string) (Observation, error) {
	found := Observation{strangers: map[string]string{}, left: map[string]string{}}
	names = slices.Concat(names, switchedNames(o.Rollout))
	pairs := append(o.pairs(names), o.besides(names)...)
	found.preview = o.findPreview()
	slicesOf, err := o.endpointSlices(ctx, o.Reader, serviceNames(pairs, found.preview))
	if err != nil {
		return found, err
	}
	found.Preview = o.previewFacts(found.preview, slicesOf)
	err = o.observePairs(ctx, pairs, slicesOf, &found)
	return found, err
}

// serviceNames are the names of all Services whose endpoints matter.
func serviceNames(pairs []pair, shown preview) []string {
	var names []string
	for _, p := range pairs {
		names = append(names, p.name, CanaryName(p.name))
	}
	if shown.made != nil {
		names = append(names, shown.made.Name)
	}
	return names
}

// observePairs adds the facts of the user's Services and of their twins.
func (o *Observer) observePairs(ctx context.Context, pairs []pair, slicesOf EndpointSlices, found *Observation) error {
	slices.SortFunc(pairs, func(a, b pair) int { return cmp.Compare(a.name, b.name) })
	var twins []decide.Backend
	for _, p := range pairs {
		stranger, left := "", false
		if p.user != nil {
			if p.twin != nil {
				o.Missed.Remove(p.twin.UID)
			}
			fact := o.userFact(p.user, slicesOf[p.name])
			var err error
			if stranger, err = o.stranger(ctx, p, fact.Apart, slicesOf[p.name]); err != nil {
				return err
			}
			if stranger != "" && !p.beside {
				found.strangers[p.name] = stranger
			}
			if asks := o.writtenOf(p.user).selector; o.Live && !p.beside && o.selectedBy(p.user) && !matches(asks, o.templateOf("")) {
				found.left[p.name] = selectorText(asks)
			}
			fact.Beside, fact.Mixed = p.beside, stranger != ""
			left = p.beside && stranger != "" // Others have it, too, and no route depends on it.
			if !left {
				found.Backends = append(found.Backends, fact)
			}
		}
		if p.user == nil && p.gone && o.mayReturn(p) {
			found.Backends = append(found.Backends, decide.Backend{Name: p.name, Beside: p.beside})
		}
		if !routed(o.Rollout) || left && !o.made(p.twin) {
			continue
		}
		twin := decide.Backend{Name: CanaryName(p.name)}
		if o.made(p.twin) {
			twin = o.backend(p.twin, slicesOf[p.twin.Name])
			twin.Outdated = p.user != nil && !left && o.outdated(p.user, p.twin)
		} else if p.twin != nil {
			found.taken = append(found.taken, p.twin.Name)
		}
		twin.Canary, twin.Beside, twin.Orphan = true, p.beside, p.beside && (p.user == nil || left)
		twins = append(twins, twin)
	}
	found.Backends = append(found.Backends, twins...)
	return nil
}

// returnTime is how long a Service beside the routes is looked for once it is gone. Tools that
// replace by force make it again at once; what a push prunes does not come back.
const returnTime = 30 * time.Second

// mayReturn tells whether to look for a Service that is gone. Without one behind the routes
// there is no release; nothing depends on any other.
func (o *Observer) mayReturn(p pair) bool {
	if !p.beside {
		return true
	}
	now := o.Now()
	since, ok := o.Missed.Get(p.twin.UID)
	if !ok {
		since = now
		o.Missed.Add(p.twin.UID, since)
	}
	missed, ok := since.(time.Time)
	return ok && now.Sub(missed) < returnTime
}

// routed is true if routes carry the split, or carry what is left of one.
func routed(rollout *v1alpha1.Rollout) bool {
	return rollout.Spec.Traffic != nil && !Switched(rollout) || len(rollout.Status.Traffic.Routes) > 0
}

// pairs are the user's Services behind the routes, by name: those of the
// given names that select its pods and that spec.traffic.serviceRefs does not
// leave out, and those that a release has left narrowed or with a twin, whatever
// they select now. Whether a Service selects the workload cannot be told from
// the caches, which hold no templates: there, only the second kind is found,
// with those that the status names.
func (o *Observer) pairs(names []string) []pair {
	known, stage := o.Rollout.Status.Traffic.Services, o.Rollout.Status.Release.Stage
	names = slices.Concat(names, known)
	slices.Sort(names)
	var out []pair
	for _, name := range slices.Compact(names) {
		user, twin := o.Services[name], o.Services[CanaryName(name)]
		gone := user == nil && (o.made(twin) || slices.Contains(known, name) && (stage.UnderWay() || stage == v1alpha1.StageAborted))
		if user != nil && (o.made(user) || !o.inFront(user)) {
			user = nil
		}
		// The status may still name a Service that has been removed from serviceRefs.
		removed := Switched(o.Rollout) && !o.wanted(name)
		gone = gone && !removed
		if user != nil || gone || o.made(twin) {
			out = append(out, pair{name: name, user: user, twin: twin, gone: gone, beside: removed})
		}
	}
	return out
}

// besides are the user's other Services that select the workload's pods: callers inside the
// cluster may use them. Those that publish pods which are not ready are left out. By such
// Services pods find each other.
func (o *Observer) besides(names []string) []pair {
	for _, name := range slices.Concat(names, o.Rollout.Status.Traffic.Services) {
		names = append(names, name, CanaryName(name))
	}
	var out []pair
	for name, service := range o.Services {
		if user := strings.TrimSuffix(name, canarySuffix); o.made(service) && CanaryName(user) == name && o.Services[user] == nil && !slices.Contains(names, user) {
			out = append(out, pair{name: user, twin: service, gone: true, beside: true})
			continue
		}
		twin := o.Services[CanaryName(name)]
		mine := service.Labels[v1alpha1.RolloutLabel] == o.Rollout.Name
		switch {
		case slices.Contains(names, name), service.Labels[v1alpha1.ManagedLabel] != "", twin != nil && !o.made(twin):
		case !mine && service.Labels[v1alpha1.RolloutLabel] != "": // It is in a release of another workload.
		case mine, o.Live && o.selectedBy(service) && !service.Spec.PublishNotReadyAddresses:
			out = append(out, pair{name: name, user: service, twin: twin, beside: true})
		}
	}
	return out
}

// inFront is true for a Service of the user's whose callers are split.
func (w *Workload) inFront(service *corev1.Service) bool {
	if !w.Live || service.Labels[v1alpha1.RolloutLabel] == w.Rollout.Name {
		return true
	}
	return w.selectedBy(service) && w.wanted(service.Name)
}

// made is true for a Service that Weir made for the Rollout.
func (w *Workload) made(service *corev1.Service) bool {
	return service != nil && service.Labels[v1alpha1.ManagedLabel] == w.Rollout.Name
}

// selectedBy is true if the Service selects the workload's pods, of the newest or the stable
// version. A Service without a selector selects none.
func (w *Workload) selectedBy(service *corev1.Service) bool {
	selector := w.withoutHash(service.Spec.Selector)
	if w.Template == nil || len(service.Spec.Selector) == 0 {
		return false
	}
	stable := w.templateOf(w.Rollout.Status.Stable.Revision)
	return matches(selector, w.Template) || stable != nil && matches(selector, stable)
}

// withoutHash copies a selector, but for the hash of one version.
func (w *Workload) withoutHash(selector map[string]string) labels.Set {
	out := labels.Set{}
	maps.Copy(out, selector)
	delete(out, w.RevisionLabel)
	return out
}

// wanted is true unless spec.traffic.serviceRefs leaves the Service out.
func (w *Workload) wanted(name string) bool {
	traffic := w.Rollout.Spec.Traffic
	if traffic == nil || len(traffic.ServiceRefs) == 0 {
		return true
	}
	return slices.ContainsFunc(traffic.ServiceRefs, func(ref v1alpha1.ServiceReference) bool { return ref.Name == name })
}

// backend are the facts of one Service.
func (w *Workload) backend(service *corev1.Service, endpointSlices []discoveryv1.EndpointSlice) decide.Backend {
	fact := decide.Backend{
		Name:     service.Name,
		Exists:   true,
		Revision: w.PinOf(service),
		Seen:     seen(endpointSlices),
		Stamp:    fence.StampOf(service),
	}
	if w.hasLostPin(service) {
		fact.Seen = "" // The slices have a copy of a label that is wrong.
	}
	w.countReady(&fact, endpointSlices)
	return fact
}

// userFact are the facts of one of the user's Services.
func (w *Workload) userFact(service *corev1.Service, endpointSlices []discoveryv1.EndpointSlice) decide.Backend {
	fact := w.backend(service, endpointSlices)
	if !w.Live {
		_, fact.Apart = service.Annotations[v1alpha1.HeldAnnotation]
		fact.Outdated = w.hasLostPin(service) || w.wrongIn(service)
		return fact
	}
	fact.Ports, fact.MissesCanary = w.portLines(service), w.missesCanary(service)
	if Shared(w.Rollout) {
		fact.ReadyOthers = int32(len(readyPods(endpointSlices))) - fact.ReadyCanary
	}
	if stable := w.Rollout.Status.Stable.Revision; stable != "" {
		fact.Apart = !w.fit(service, stable).equal(w.fit(service, ""))
	}
	fact.Outdated = w.hasLostPin(service) || fact.Revision != "" && !w.frontOf(service).equal(w.fit(service, fact.Revision))
	return fact
}

// stranger is a pod behind a Service that is not of the workload, if there is one. Narrowing
// the Service to a revision would take them out, so the caller must know. Only
// a wide Service can have any.
//
// Of a Service beside the routes it may be another Deployment, which need not have pods now: it
// would miss the Service when it gets some. One behind the routes has to be narrowed, and a
// Deployment that stays at zero is no reason to refuse a release.
func (o *Observer) stranger(ctx context.Context, p pair, apart bool, endpointSlices []discoveryv1.EndpointSlice) (string, error) {
	narrowed := apart || Switched(o.Rollout) || routed(o.Rollout) && !Shared(o.Rollout)
	if !o.Live || o.Template == nil || !narrowed || o.PinOf(p.user) != "" {
		return "", nil
	}
	if p.beside {
		if sharer, err := o.Sharer(ctx, p.user.Spec.Selector); err != nil || sharer != "" {
			return sharer, err
		}
	}
	pods := readyPods(endpointSlices)
	if len(pods) == 0 {
		return "", nil
	}
	ours, err := o.podMetadata(ctx)
	if err != nil {
		return "", err
	}
	for _, uid := range slices.Sorted(maps.Keys(pods)) {
		if ours[uid] {
			continue
		}
		// The list may be a moment younger or older than the endpoints.
		if stranger, err := o.isStranger(ctx, pods[uid]); err != nil || stranger {
			return pods[uid], err
		}
	}
	return "", nil
}

// isStranger is true for a pod that is there and not of the workload.
func (o *Observer) isStranger(ctx context.Context, name string) (bool, error) {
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

// podMetadata lists the pods of the workload, of all revisions: their metadata
// suffice.
func (o *Observer) podMetadata(ctx context.Context) (map[types.UID]bool, error) {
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

// Shared is true if callers beside the routes may meet the canary, so that the
// user's Services are not narrowed.
func Shared(rollout *v1alpha1.Rollout) bool {
	traffic := rollout.Spec.Traffic
	return traffic != nil && traffic.OtherCallers == v1alpha1.OtherCallersShared
}
