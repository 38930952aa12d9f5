package disruption

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload"
	"github.com/weir-dev/weir/rollout/workload/template"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// app is a Deployment of two replicas in a release. Each letter of stable and canary is a pod: r is ready, and s starts.
type app struct {
	name, stable, canary string
	edit                 func(*v1alpha1.RolloutStatus)
}

func (a app) objects(t *testing.T) []client.Object {
	t.Helper()
	rollout := &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Name: a.name}}
	rollout.Spec.WorkloadRef = v1alpha1.WorkloadReference{Kind: v1alpha1.KindDeployment, Name: a.name}
	rollout.Status.Workload.UID = types.UID(a.name)
	rollout.Status.Stable.Revision, rollout.Status.Canary.Revision = "stable", "canary"
	rollout.Status.Release.Stage = v1alpha1.StageProgressing
	rollout.Status.Release.StepIndex = 1
	if a.edit != nil {
		a.edit(&rollout.Status)
	}

	objects := []client.Object{rollout, &appsv1.Deployment{ObjectMeta: rollout.ObjectMeta, Spec: appsv1.DeploymentSpec{Replicas: new(int32(2))}}}
	for revision, pods := range map[string]string{"stable": a.stable, "canary": a.canary} {
		labels := map[string]string{"app": a.name, template.HashLabel: revision}
		set := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Name: a.name + "-" + revision, UID: types.UID(a.name + revision), Labels: labels}}
		set.OwnerReferences = []metav1.OwnerReference{{Kind: v1alpha1.KindDeployment, UID: types.UID(a.name), Controller: new(revision == "stable")}}
		set.Spec.Replicas, set.Spec.Template.Labels = new(int32(len(pods))), labels

		cached, err := template.StripReplicaSet(set)
		if err != nil {
			t.Fatal(err)
		}
		objects = append(objects, cached)

		for i, state := range pods {
			pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint(set.Name, i), Labels: labels, CreationTimestamp: metav1.NewTime(start)}}
			pod.OwnerReferences = []metav1.OwnerReference{{Name: set.Name, Controller: new(true)}}
			if state == 'r' {
				pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
			}
			objects = append(objects, pod)
		}
	}

	return objects
}

// fixture has a budget with the status that Kubernetes computes without Weir.
type fixture struct {
	t      *testing.T
	client client.Client
	budget *policyv1.PodDisruptionBudget
}

func newFixture(t *testing.T, spec policyv1.PodDisruptionBudgetSpec, apps ...app) *fixture {
	t.Helper()
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{clientgoscheme.AddToScheme, v1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}

	budget := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Name: "budget"}, Spec: spec}
	status, objects := &budget.Status, []client.Object{budget}
	for _, a := range apps {
		objects = append(objects, a.objects(t)...)
		status.ExpectedPods += int32(len(a.stable + a.canary))
		status.CurrentHealthy += int32(strings.Count(a.stable+a.canary, "r"))
	}
	status.DesiredHealthy = desiredHealthy(&spec, status.ExpectedPods)
	status.DisruptionsAllowed = max(0, status.CurrentHealthy-status.DesiredHealthy)

	builder := fake.NewClientBuilder().WithScheme(scheme).WithIndex(&appsv1.ReplicaSet{}, workload.OwnerIndex, workload.IndexOwners)

	return &fixture{t: t, client: builder.WithObjects(objects...).WithStatusSubresource(budget).Build(), budget: budget}
}

// reconcileAfter reconciles the budget, and describes the allowed evictions and the leases.
func (f *fixture) reconcileAfter(elapsed time.Duration) string {
	f.t.Helper()
	now, key := start.Add(elapsed), client.ObjectKey{Name: "budget"}
	r := &Reconciler{Cached: f.client, Live: f.client, Writer: f.client, Now: func() time.Time { return now }}
	if _, err := r.Reconcile(f.t.Context(), reconcile.Request{NamespacedName: key}); err != nil {
		f.t.Fatal(err)
	}

	f.budget = &policyv1.PodDisruptionBudget{}
	if err := f.client.Get(f.t.Context(), key, f.budget); err != nil {
		f.t.Fatal(err)
	}

	status := &f.budget.Status
	text := fmt.Sprint(status.DisruptionsAllowed)
	for _, name := range slices.Sorted(maps.Keys(status.DisruptedPods)) {
		text += fmt.Sprintf(" %s:%.0fm", name, status.DisruptedPods[name].Sub(now).Minutes())
	}

	return text
}

func minAvailable(value string) policyv1.PodDisruptionBudgetSpec {
	return policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}, MinAvailable: new(intstr.Parse(value))}
}

func TestDiscounts(t *testing.T) {
	atFullWeight := func(s *v1alpha1.RolloutStatus) {
		s.Record.DesiredWeight, s.Release.VerifiedAt = v1alpha1.FullWeight, new(metav1.NewMicroTime(start))
	}
	asFallback := func(s *v1alpha1.RolloutStatus) { s.Record.StandIn = "canary" }
	untried := func(s *v1alpha1.RolloutStatus) { s.Release.StepIndex = 0 }
	twoUnavailable := policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}, MaxUnavailable: new(intstr.FromInt32(2))}
	oneUnavailable := policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}, MaxUnavailable: new(intstr.FromInt32(1))}
	ofCanary := minAvailable("1")
	ofCanary.Selector.MatchLabels = map[string]string{template.HashLabel: "canary"}

	for name, c := range map[string]struct {
		spec    policyv1.PodDisruptionBudgetSpec
		apps    []app
		elapsed time.Duration
		want    string
	}{
		"FirstStep":      {minAvailable("1"), []app{{"a", "rr", "r", nil}}, 0, "1 a-canary0:20m"},
		"Percentage":     {minAvailable("50%"), []app{{"a", "rr", "rr", nil}}, 0, "1 a-canary0:20m"},
		"FullWeight":     {minAvailable("1"), []app{{"a", "rr", "rr", atFullWeight}}, 0, "1 a-stable0:20m a-stable1:20m"},
		"StableLacksPod": {minAvailable("1"), []app{{"a", "rs", "r", nil}}, time.Hour, "0 a-canary0:20m"},
		"CanaryStarts":   {minAvailable("1"), []app{{"a", "rr", "s", nil}}, 0, "0 a-canary0:20m a-stable0:4m"},
		"UntriedCanary":  {minAvailable("1"), []app{{"a", "rr", "s", untried}}, 0, "1 a-canary0:20m"},
		"LastCanaryPod":  {twoUnavailable, []app{{"a", "rr", "rr", nil}}, 0, "1 a-canary0:4m"},
		"CanaryIsStuck":  {minAvailable("1"), []app{{"a", "rr", "s", nil}}, replacementTime, "1 a-canary0:20m"},
		"StableIsBroken": {minAvailable("1"), []app{{"a", "ss", "rr", asFallback}}, replacementTime, "1 a-stable0:20m a-stable1:20m"},
		"TwoReleases":    {minAvailable("3"), []app{{"a", "rr", "r", nil}, {"b", "rr", "r", nil}}, 0, "1 a-canary0:20m b-canary0:20m"},
		"StrictAlready":  {oneUnavailable, []app{{"a", "rr", "rr", nil}}, 0, "1"},
		"OnlyOfCanary":   {ofCanary, []app{{"a", "", "rr", nil}}, 0, "1"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, c.spec, c.apps...)
			if got := f.reconcileAfter(c.elapsed); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}

			written := f.budget.ResourceVersion
			if f.reconcileAfter(c.elapsed + time.Minute); f.budget.ResourceVersion != written {
				t.Error("the budget was written again, although nothing has changed")
			}
		})
	}
}

func TestLeasesAreRenewedAndReturned(t *testing.T) {
	f := newFixture(t, minAvailable("1"), app{"a", "rr", "r", nil})
	f.reconcileAfter(0)
	if got, want := f.reconcileAfter(longLease/2), "1 a-canary0:20m"; got != want {
		t.Errorf("after half of the lease: got %q, want %q", got, want)
	}

	if err := f.client.Delete(t.Context(), &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Name: "a"}}); err != nil {
		t.Fatal(err)
	}

	// Kubernetes then counts again.
	if got := f.reconcileAfter(longLease / 2); got != "0" || IsDiscounting(&f.budget.Status) {
		t.Errorf("without the Rollout, the status is %+v", f.budget.Status)
	}
}

func TestEvictionIsKeptAndCounted(t *testing.T) {
	f := newFixture(t, minAvailable("1"), app{"a", "rr", "r", nil})
	f.reconcileAfter(0)

	// The Eviction API writes the budget before it deletes the pod.
	f.budget.Status.DisruptedPods["a-canary0"] = metav1.NewTime(start)
	f.budget.Status.DisruptionsAllowed = 0
	if err := f.client.Status().Update(t.Context(), f.budget); err != nil {
		t.Fatal(err)
	}

	if got, want := f.reconcileAfter(0), "0 a-canary0:0m a-stable0:4m"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
