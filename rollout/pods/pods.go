// Package pods watches the pods of releases in progress. An idle Rollout needs no watch.
//
// It does not cache pods. It remembers the pod names of each revision, including deleted pods, whose metrics
// count until the release ends. It also reports failing canary pods, so that the release reacts at once.
package pods

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/probes"
	"github.com/weir-dev/weir/metrics/safe"
)

// maxNames limits the pods remembered per revision. A revision that replaces more pods has already
// failed other checks.
const maxNames = 1000

// Release identifies the revisions whose pods are watched.
type Release struct {
	// Number is the release number. A different number restarts the watch.
	Number int64
	// Stable and Canary are revisions. Stable may be empty.
	Stable, Canary string
	// RevisionLabel is the pod label whose value is the revision. The default is pod-template-hash.
	RevisionLabel string
}

// Watcher watches the pods of releases. It is safe for concurrent use.
type Watcher struct {
	client client.WithWatch
	notify func(owner v1alpha1.Key)

	mutex    sync.Mutex
	ctx      context.Context
	followed map[v1alpha1.Key]*followed
	// troubled contains the owners with a change that Trouble has not reported yet.
	troubled map[v1alpha1.Key]struct{}
}

// New returns a Watcher that calls notify when a canary pod cannot start, restarts or is deleted. notify
// must not block.
func New(c client.WithWatch, notify func(owner v1alpha1.Key)) *Watcher {
	return &Watcher{
		client: c, notify: notify,
		followed: map[v1alpha1.Key]*followed{}, troubled: map[v1alpha1.Key]struct{}{},
	}
}

// Start watches until the context ends.
func (w *Watcher) Start(ctx context.Context) error {
	w.mutex.Lock()
	w.ctx = ctx
	for _, f := range w.followed {
		w.run(f)
	}
	w.mutex.Unlock()
	<-ctx.Done()
	return nil
}

// Follow starts watching the pods of a release. It does nothing if they are already watched.
func (w *Watcher) Follow(owner v1alpha1.Key, release Release) {
	release.RevisionLabel = cmp.Or(release.RevisionLabel, appsv1.DefaultDeploymentUniqueLabelKey)
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if f, ok := w.followed[owner]; ok {
		if f.release == release {
			return
		}
		f.stop()
	}
	f := &followed{
		owner: owner, release: release, trouble: w.trouble,
		seen: map[string]pod{}, counts: map[string]int{}, stop: func() {},
	}
	w.followed[owner] = f
	if w.ctx != nil {
		w.run(f)
	}
}

// Forget stops watching the pods of an owner's release.
func (w *Watcher) Forget(owner v1alpha1.Key) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if f, ok := w.followed[owner]; ok {
		f.stop()
		delete(w.followed, owner)
	}
	delete(w.troubled, owner)
}

// Trouble reports whether a canary pod has failed or recovered since the last call. The caller must read
// the current state of the pods from the API server.
func (w *Watcher) Trouble(owner v1alpha1.Key) bool {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	_, ok := w.troubled[owner]
	delete(w.troubled, owner)
	return ok
}

// TellAgain makes the next call to Trouble return true. Use it if the pods could not be read.
func (w *Watcher) TellAgain(owner v1alpha1.Key) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if _, ok := w.followed[owner]; ok {
		w.troubled[owner] = struct{}{}
	}
}

// trouble marks an owner for Trouble and calls notify.
func (w *Watcher) trouble(owner v1alpha1.Key) {
	w.mutex.Lock()
	_, ok := w.followed[owner]
	if ok {
		w.troubled[owner] = struct{}{}
	}
	w.mutex.Unlock()
	if ok {
		w.notify(owner)
	}
}

// Names returns the pods of both revisions seen during the release: existing pods first, then oldest
// first. ok is false until the pods have been listed.
func (w *Watcher) Names(owner v1alpha1.Key) (stable, canary []string, ok bool) {
	f := w.find(owner)
	if f == nil {
		return nil, nil, false
	}
	return f.names()
}

// Containers returns the names of the containers and native sidecars in the pods seen during the release. ok is
// false until the pods have been listed.
func (w *Watcher) Containers(owner v1alpha1.Key) (names []string, ok bool) {
	f := w.find(owner)
	if f == nil {
		return nil, false
	}
	f.mutex.Lock()
	defer f.mutex.Unlock()
	return slices.Clone(f.containers), f.listed
}

// Probes returns the probes and scrapes of the canary's pods, or nil before the first one is seen.
func (w *Watcher) Probes(owner v1alpha1.Key) []metrics.Probe {
	f := w.find(owner)
	if f == nil {
		return nil
	}
	f.mutex.Lock()
	defer f.mutex.Unlock()
	return f.probes
}

// Labels returns the labels that all pods seen of a revision have in common. ok is false until the pods have
// been listed.
func (w *Watcher) Labels(owner v1alpha1.Key) (stable, canary map[string]string, ok bool) {
	f := w.find(owner)
	if f == nil {
		return nil, nil, false
	}
	f.mutex.Lock()
	defer f.mutex.Unlock()
	return maps.Clone(f.stableLabels), maps.Clone(f.canaryLabels), f.listed
}

// find returns the store of an owner's release, or nil.
func (w *Watcher) find(owner v1alpha1.Key) *followed {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.followed[owner]
}

// run starts the watch for one release. The caller must hold the mutex.
func (w *Watcher) run(f *followed) {
	ctx, cancel := context.WithCancel(w.ctx)
	f.stop = cancel
	revisions := []string{f.release.Canary}
	if f.release.Stable != "" {
		revisions = append(revisions, f.release.Stable)
	}
	wanted, err := labels.NewRequirement(f.release.RevisionLabel, selection.In, revisions)
	if err != nil {
		// No pod can have an invalid label, so there is nothing to watch.
		return
	}
	selector := labels.NewSelector().Add(*wanted)
	namespace := client.InNamespace(f.owner.Namespace)
	options := func(raw metav1.ListOptions) []client.ListOption {
		return []client.ListOption{namespace, client.MatchingLabelsSelector{Selector: selector}, &client.ListOptions{Raw: &raw}}
	}
	lister := &toolscache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, raw metav1.ListOptions) (runtime.Object, error) {
			list := &corev1.PodList{}
			if err := w.client.List(ctx, list, options(raw)...); err != nil {
				return nil, fmt.Errorf("cannot list pods: %w", err)
			}
			return list, nil
		},
		WatchFuncWithContext: func(ctx context.Context, raw metav1.ListOptions) (watch.Interface, error) {
			return w.client.Watch(ctx, &corev1.PodList{}, options(raw)...)
		},
	}
	semantics := toolscache.ToListWatcherWithWatchListSemantics(lister, w.client)
	reflector := toolscache.NewReflectorWithOptions(semantics, &corev1.Pod{}, f,
		toolscache.ReflectorOptions{Name: "pods of " + f.owner.String()})
	safe.Go(func() { reflector.RunWithContext(ctx) })
}

// followed is the reflector store that tracks the pods of one release.
type followed struct {
	owner   v1alpha1.Key
	release Release
	trouble func(owner v1alpha1.Key)
	stop    context.CancelFunc // guarded by the Watcher's mutex

	mutex  sync.Mutex
	listed bool
	seen   map[string]pod
	// counts counts the pods in seen by revision.
	counts map[string]int
	// containers holds the distinct container names of the pods in seen.
	containers []string
	probes     []metrics.Probe
	// stableLabels and canaryLabels are nil until a pod of the revision is seen.
	stableLabels, canaryLabels map[string]string
}

// pod is the tracked state of one pod.
type pod struct {
	revision string
	// state changes when the pod fails or recovers.
	state string
	gone  bool
	// ran is true if a container has ever run. ended is true if no container will run again.
	ran, ended bool
	created    time.Time
}

// rank sorts deleted pods last.
func (p pod) rank() int {
	if p.gone {
		return 1
	}
	return 0
}

// Add implements toolscache.ReflectorStore.
func (f *followed) Add(obj any) error { return f.track(obj, false) }

// Update implements toolscache.ReflectorStore.
func (f *followed) Update(obj any) error { return f.track(obj, false) }

// Delete implements toolscache.ReflectorStore.
func (f *followed) Delete(obj any) error { return f.track(obj, true) }

// Resync implements toolscache.ReflectorStore.
func (f *followed) Resync() error { return nil }

// Replace implements toolscache.ReflectorStore.
func (f *followed) Replace(objs []any, _ string) error {
	f.mutex.Lock()
	for name, p := range f.seen {
		p.gone, p.ended = true, true // The loop below resets this for listed pods.
		f.seen[name] = p
	}
	f.mutex.Unlock()
	for _, obj := range objs {
		if err := f.track(obj, false); err != nil {
			return err
		}
	}
	f.mutex.Lock()
	f.listed = true
	f.mutex.Unlock()
	return nil
}

// track stores a pod's state and reports a change in a canary pod.
func (f *followed) track(obj any, gone bool) error {
	p, ok := obj.(*corev1.Pod)
	if !ok {
		return fmt.Errorf("cannot follow pods of %s: got a %T", f.owner, obj)
	}
	return safe.Call(func() error { // One pod must not end the watch.
		if f.store(p, gone) {
			f.trouble(f.owner)
		}
		return nil
	})
}

// store stores a pod's state, and reports whether it is a canary pod that has changed.
func (f *followed) store(p *corev1.Pod, gone bool) bool {
	now := pod{revision: p.Labels[f.release.RevisionLabel], state: state(p, gone), gone: gone, created: p.CreationTimestamp.Time}
	now.ended = gone || p.Status.Phase == corev1.PodFailed || p.Status.Phase == corev1.PodSucceeded
	f.mutex.Lock()
	defer f.mutex.Unlock()
	old, known := f.seen[p.Name]
	now.ran = old.ran || slices.ContainsFunc(p.Status.ContainerStatuses, hasRun)
	if !known && f.counts[now.revision] < maxNames {
		f.counts[now.revision]++
		known = true
	}
	if known {
		f.seen[p.Name] = now
		f.addContainers(&p.Spec)
	}
	if f.probes == nil && now.revision == f.release.Canary {
		f.probes = probes.OfPod(p)
	}
	switch now.revision {
	case f.release.Canary:
		f.canaryLabels = intersect(f.canaryLabels, p.Labels)
	case f.release.Stable:
		f.stableLabels = intersect(f.stableLabels, p.Labels)
	}
	// A new, healthy pod is not reported, because its controller's status already shows it.
	return now.revision == f.release.Canary && now.state != old.state
}

// intersect removes the labels from common that a pod lacks. common is nil for the first pod.
func intersect(common, ofPod map[string]string) map[string]string {
	if common == nil {
		return maps.Clone(ofPod)
	}
	maps.DeleteFunc(common, func(key, value string) bool { return ofPod[key] != value })
	return common
}

// addContainers remembers the containers that run as long as the pod. The caller must hold the mutex.
func (f *followed) addContainers(spec *corev1.PodSpec) {
	for i := range spec.Containers {
		f.containers = append(f.containers, spec.Containers[i].Name)
	}
	for i := range spec.InitContainers {
		if c := &spec.InitContainers[i]; c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			f.containers = append(f.containers, c.Name)
		}
	}
	slices.Sort(f.containers)
	f.containers = slices.Compact(f.containers)
}

// hasRun reports whether a container has ever run.
func hasRun(c corev1.ContainerStatus) bool {
	ended := c.State.Terminated
	return c.State.Running != nil || c.RestartCount > 0 || ended != nil && !ended.StartedAt.IsZero()
}

// names implements [Watcher.Names]. Its order keeps a sample of the first pods stable over time. It
// omits pods that ended before they ran, such as evicted pods, because they have no metrics.
func (f *followed) names() (stable, canary []string, ok bool) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	for name, p := range f.seen {
		switch {
		case p.ended && !p.ran:
		case p.revision == f.release.Canary:
			canary = append(canary, name)
		case p.revision == f.release.Stable:
			stable = append(stable, name)
		}
	}
	for _, names := range [][]string{stable, canary} {
		slices.SortFunc(names, func(a, b string) int {
			return cmp.Or(f.seen[a].rank()-f.seen[b].rank(), f.seen[a].created.Compare(f.seen[b].created), cmp.Compare(a, b))
		})
	}
	return stable, canary, f.listed
}

// state returns a summary of a pod's failures for comparison, or "" for a healthy pod.
func state(p *corev1.Pod, gone bool) string {
	if gone {
		return "gone"
	}
	s := ""
	if p.DeletionTimestamp != nil {
		s += "terminating "
	}
	if p.Status.Phase == corev1.PodFailed { // A pod that the kubelet rejects has no container statuses.
		s += "failed "
	}
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			s += c.Reason + " "
		}
	}
	for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		s += containerState(&c)
	}
	return s
}

// containerState returns a summary of a container's failures, or "".
func containerState(c *corev1.ContainerStatus) string {
	s := ""
	if c.RestartCount > 0 {
		s += fmt.Sprintf("%s restarts=%d ", c.Name, c.RestartCount)
	}
	// Waiting for images and init containers is normal.
	if w := c.State.Waiting; w != nil && w.Reason != "ContainerCreating" && w.Reason != "PodInitializing" {
		s += c.Name + " " + w.Reason + " "
	}
	if t := c.State.Terminated; t != nil && t.ExitCode != 0 {
		s += c.Name + " " + t.Reason + " "
	}
	return s
}
