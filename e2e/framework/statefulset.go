package framework

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/util/retry"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// A StatefulSet is a [Fixture] whose shop runs as a StatefulSet.
type StatefulSet struct {
	*Fixture
	// Manifest is the StatefulSet as stored in Git.
	Manifest *appsv1.StatefulSet
	// Env is the environment that SetVersion gives to every version.
	Env map[string]string

	pods *Watcher[*corev1.Pod]
	// seen holds the recorded pods, and down the names of those that are not ready.
	seen map[types.UID]bool
	down map[string]bool
}

// NewStatefulSet returns a fixture with a manifest at version v1, which it does not apply. Without mutating
// policies, the manifest has the partition that the manual asks for.
func (f *Fixture) NewStatefulSet(replicas int32) *StatefulSet {
	d := f.deployment(ShopOptions{})
	d.Spec.Template.Spec.Containers[0].ReadinessProbe.TimeoutSeconds = 10 // A busy machine must not take a pod down.
	s := &StatefulSet{Fixture: f, Env: map[string]string{"DRAIN": "1s"}, Manifest: &appsv1.StatefulSet{
		ObjectMeta: f.Meta(Name),
		Spec:       appsv1.StatefulSetSpec{Replicas: &replicas, ServiceName: Name, Selector: d.Spec.Selector, Template: d.Spec.Template},
	}}
	s.Manifest.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{
		Type: appsv1.RollingUpdateStatefulSetStrategyType, RollingUpdate: &appsv1.RollingUpdateStatefulSetStrategy{Partition: new(s.idlePartition())},
	}
	s.SetVersion("v1", nil)
	f.T.Cleanup(func() {
		if !f.T.Failed() { // Otherwise the diagnostics need it.
			f.Must(client.IgnoreNotFound(f.Admin.Delete(context.WithoutCancel(f.T.Context()), s.Manifest)))
		}
	})
	return s
}

func (s *StatefulSet) idlePartition() int32 {
	if s.Hold == v1alpha1.HoldPaused {
		return v1alpha1.HeldPartition
	}
	return 0
}

// HeldPods is like [HeldSteps], for numbers or percentages of pods.
func HeldPods(replicas ...string) []v1alpha1.Step {
	steps := make([]v1alpha1.Step, 0, len(replicas))
	for _, r := range replicas {
		steps = append(steps, v1alpha1.Step{Replicas: new(intstr.Parse(r)), Gates: &v1alpha1.Gates{Hold: UntilEnded}})
	}
	return steps
}

// NewRollout returns the StatefulSet's Rollout without creating it.
func (s *StatefulSet) NewRollout(spec v1alpha1.RolloutSpec) *v1alpha1.Rollout {
	spec.WorkloadRef = v1alpha1.WorkloadReference{Kind: v1alpha1.KindStatefulSet, Name: s.Manifest.Name}
	return &v1alpha1.Rollout{ObjectMeta: s.Meta(Name), Spec: spec}
}

// Start creates the Service, the StatefulSet and its Rollout. Once that is stable, it calls Record.
func (s *StatefulSet) Start(spec v1alpha1.RolloutSpec) {
	s.T.Helper()
	s.Create(s.service())
	s.Apply()
	s.Create(s.NewRollout(spec))
	s.AtRest()
	s.Record()
}

// YAML returns an object as users write it.
func (f *Fixture) YAML(object client.Object) string {
	f.T.Helper()
	text, err := manifest(object)
	f.Must(err)
	return string(text)
}

// SetVersion changes the version in the manifest.
func (s *StatefulSet) SetVersion(version string, env map[string]string) {
	if env["ERROR_RATE"] != "" {
		s.MarkFaulty(version)
	}
	all := maps.Clone(s.Env)
	maps.Copy(all, env)
	setVersion(&s.Manifest.Spec.Template.Spec.Containers[0], version, all)
}

// Apply applies the manifest on the server, without force.
func (s *StatefulSet) Apply() {
	s.T.Helper()
	// Without mutating policies, Weir manages the partition for a moment after it has written it.
	transient := func(err error) bool { return s.Hold == v1alpha1.HoldPaused && apierrors.IsConflict(err) }
	backoff := retry.DefaultBackoff
	backoff.Duration = pollInterval
	patch := client.RawPatch(types.ApplyPatchType, []byte(s.YAML(s.Manifest)))
	s.Must(retry.OnError(backoff, transient, func() error {
		return s.GitOps.Patch(s.T.Context(), s.Manifest.DeepCopy(), patch, client.FieldOwner(GitOps))
	}))
}

// Push applies a new version.
func (s *StatefulSet) Push(version string, env map[string]string) {
	s.T.Helper()
	s.SetVersion(version, env)
	s.Apply()
}

// AwaitSet waits for a version of the StatefulSet that its controller has observed, and for which ok is true.
func (s *StatefulSet) AwaitSet(what string, ok func(*appsv1.StatefulSet) bool) *appsv1.StatefulSet {
	s.T.Helper()
	set, err := Await(s.T.Context(), s.Admin, &appsv1.StatefulSetList{}, s.Key(s.Manifest.Name), s.Timeout, func(set *appsv1.StatefulSet) bool {
		return set.Status.ObservedGeneration == set.Generation && ok(set)
	})
	if err != nil {
		s.Must(fmt.Errorf("cannot wait for %s: %w", what, err))
	}
	return set
}

// AwaitPartition waits until a partition is in effect.
func (s *StatefulSet) AwaitPartition(want int32) *appsv1.StatefulSet {
	s.T.Helper()
	return s.AwaitSet(fmt.Sprint("partition ", want), func(set *appsv1.StatefulSet) bool {
		rolling := set.Spec.UpdateStrategy.RollingUpdate
		return rolling != nil && ptr.Deref(rolling.Partition, 0) == want
	})
}

// AtRest waits until the StatefulSet's template is the stable one, and nothing of a release is left.
func (s *StatefulSet) AtRest() {
	s.T.Helper()
	set := s.AwaitSet("all pods to have the template", func(set *appsv1.StatefulSet) bool {
		return set.Status.UpdatedReplicas == *set.Spec.Replicas && set.Status.AvailableReplicas == *set.Spec.Replicas
	})
	s.Await("the Rollout to be stable", func(r *v1alpha1.Rollout) bool {
		return State(r) == v1alpha1.ReasonStable && r.Status.Stable.Revision == set.Status.UpdateRevision &&
			(len(r.Finalizers) > 0) == (s.Hold == v1alpha1.HoldPaused)
	})
	s.AwaitPartition(s.idlePartition())
}

// CheckMissingImage starts a StatefulSet of three pods and releases an image that cannot be pulled. It
// checks that Weir replaces the stuck pod, and that no pod gets the image afterward.
func (s *StatefulSet) CheckMissingImage(image string, deadline v1alpha1.Duration) {
	s.T.Helper()
	s.Start(v1alpha1.RolloutSpec{Steps: HeldPods("1"), ProgressDeadline: deadline})
	s.Manifest.Spec.Template.Spec.Containers[0].Image = image
	s.Apply()
	if release := s.Await("the rollback", RolledBack(1)).Status.Release; !strings.Contains(release.Message, "cannot get its image") {
		s.T.Errorf("the message does not blame the image: %s", release.Message)
	}
	s.AwaitPods("v1", "v1", "v1")
	s.ExpectCreated("shop-2 "+image, "shop-2 v1")
	for _, name := range []string{"shop-2", "shop-1", "shop-0"} {
		s.Apply()
		s.DeletePod(name)
		s.AwaitPods("v1", "v1", "v1")
		s.ExpectCreated(name + " v1")
	}
	s.Await("the version to stay rolled back", RolledBack(1))
}

// DeletePod deletes a pod, and does not wait until it is gone.
func (s *StatefulSet) DeletePod(name string) {
	s.T.Helper()
	s.Delete(&corev1.Pod{ObjectMeta: s.Meta(name)})
}

// AwaitPods waits until all pods are ready and have these versions, by ordinal.
func (s *StatefulSet) AwaitPods(versions ...string) {
	s.T.Helper()
	s.Eventually(fmt.Sprint("the pods to run ", versions), func(context.Context) error {
		pods := s.listPods()
		got := make([]string, len(pods))
		for i := range pods {
			if got[i] = versionOf(&pods[i]); !isReady(&pods[i]) {
				got[i] += " (not ready)"
			}
		}
		return Expect(slices.Equal(got, versions), "they run %q", got)
	})
}

// Record starts to record the pods for Created. All pods must be ready.
func (s *StatefulSet) Record() {
	s.T.Helper()
	var err error
	s.pods, err = Watch[*corev1.Pod](s.T.Context(), s.Admin, &corev1.PodList{}, s.podOptions()...)
	s.Must(err)
	s.seen, s.down = map[types.UID]bool{}, map[string]bool{}
	s.Created()
}

// Created returns the name and version of each pod that was created since the last call, in order. It
// fails the test if two pods were down at once.
func (s *StatefulSet) Created() (created []string) {
	s.T.Helper()
	ctx, cancel := context.WithTimeout(s.T.Context(), s.Timeout)
	defer cancel()
	for now := s.listPods(); slices.ContainsFunc(now, func(p corev1.Pod) bool { return !s.seen[p.UID] }); {
		p, err := s.pods.Next(ctx, func(*corev1.Pod) bool { return true })
		s.Must(err)
		if !s.seen[p.UID] {
			s.seen[p.UID] = true
			created = append(created, p.Name+" "+versionOf(p))
		}
		if s.down[p.Name] = true; isReady(p) {
			delete(s.down, p.Name)
		}
		if len(s.down) > 1 {
			Unsafe(s.T, "pods %v were down at once", slices.Sorted(maps.Keys(s.down)))
		}
	}
	s.Must(s.pods.Gap())
	return created
}

// ExpectCreated checks the result of Created.
func (s *StatefulSet) ExpectCreated(want ...string) {
	s.T.Helper()
	if got := s.Created(); !slices.Equal(got, want) {
		Unsafe(s.T, "the new pods are %q, want %q", got, want)
	}
}

func (s *StatefulSet) podOptions() []client.ListOption {
	return []client.ListOption{client.InNamespace(s.Namespace), client.MatchingLabels(s.Manifest.Spec.Selector.MatchLabels)}
}

// listPods returns the pods by name.
func (s *StatefulSet) listPods() []corev1.Pod {
	s.T.Helper()
	var list corev1.PodList
	s.Must(s.Admin.List(s.T.Context(), &list, s.podOptions()...))
	return list.Items
}

// versionOf returns the version of a shop's pod, or the image of any other.
func versionOf(p *corev1.Pod) string {
	return strings.TrimPrefix(p.Spec.Containers[0].Image, "weir.dev/shop:")
}

func isReady(p *corev1.Pod) bool {
	return p.DeletionTimestamp == nil && slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}
