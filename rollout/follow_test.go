package rollout

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/decide"
)

// TestSubjectDescribesLoad checks that the evaluator learns how many pods are left, and the weight of sessions.
func TestSubjectDescribesLoad(t *testing.T) {
	o := &observation{rollout: newRollout(progressing, func(r *v1alpha1.Rollout) {
		r.Spec.Traffic = &v1alpha1.Traffic{SessionAffinity: &v1alpha1.SessionAffinity{}}
		r.Status.Stable.Replicas, r.Status.Canary.Replicas, r.Status.Record.DesiredWeight = 9, 3, 2500
	}), provider: (*fakeProvider)(nil)}
	if got := o.subject(); got.StableReplicas != 9 || got.CanaryReplicas != 3 || got.Weight != 0 || got.SessionWeight != 2500 {
		t.Errorf("got %+v, want 9 and 3 replicas, and 2500 only as the weight of sessions", got)
	}
}

// TestSubject checks that the Rollout's analysis settings reach the evaluator.
func TestSubject(t *testing.T) {
	rate, tenth, weight := intstr.FromInt32(5), intstr.FromString("0.1%"), intstr.FromInt32(25)
	cases := map[string]struct {
		reason   string
		analysis *v1alpha1.Analysis
		want     metrics.Request
	}{
		"None":    {reason: "without an analysis, the request has no analysis settings"},
		"Default": {reason: "the evaluator applies all defaults except the warm-up", analysis: &v1alpha1.Analysis{}, want: metrics.Request{WarmUp: time.Minute, NextWeight: 2500}},
		"Written": {
			reason:   "a percentage is converted to a probability",
			analysis: &v1alpha1.Analysis{FalseRollbackRate: &rate, Sensitivity: v1alpha1.SensitivityHigh, WarmUp: "0s"},
			want:     metrics.Request{FalseRollbackRate: 0.05, Sensitivity: v1alpha1.SensitivityHigh, NextWeight: 2500},
		},
		"BelowOne": {
			reason:   "a rate below one percent is converted too",
			analysis: &v1alpha1.Analysis{FalseRollbackRate: &tenth},
			want:     metrics.Request{FalseRollbackRate: 0.001, WarmUp: time.Minute, NextWeight: 2500},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			o := &observation{rollout: newRollout(progressing, func(r *v1alpha1.Rollout) {
				r.Spec.Steps = []v1alpha1.Step{{}, {Weight: &weight}}
				r.Spec.Analysis = tc.analysis
			}), provider: (*fakeProvider)(nil)}
			got := o.subject()
			got = metrics.Request{FalseRollbackRate: got.FalseRollbackRate, Sensitivity: got.Sensitivity, WarmUp: got.WarmUp, NextWeight: got.NextWeight}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
			}
		})
	}
}

func TestGone(t *testing.T) {
	deployment := func(name, label string) *appsv1.Deployment {
		return &appsv1.Deployment{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, Labels: map[string]string{v1alpha1.RolloutLabel: label, "app": name}},
			Spec:       appsv1.DeploymentSpec{Paused: true},
		}
	}
	s := newFixture(t, deployment("web", "web"), deployment("api", "api"))
	s.cleanupPending = true
	if result, err := s.reconcile(); err != nil || result.RequeueAfter != cleanupInterval {
		t.Errorf("an unfinished cleanup must requeue: got %+v, %v", result, err)
	}
	want := []string{"watch no pods", "analyze nothing", "count no more", "patch web",
		"event Warning NotReleased LetGo: Rollout web is gone, and this Deployment stays paused: 'kubectl rollout resume deployment/web -n shop' rolls out its template",
		"remove what is left of shop/web"}
	if diff := cmp.Diff(want, s.log); diff != "" {
		t.Errorf("cleanup of a deleted Rollout: -want, +got:\n%s", diff)
	}
	s.log, s.cleanupPending = nil, false
	if result, err := s.reconcile(); err != nil || result.RequeueAfter != 0 {
		t.Errorf("a finished cleanup must not requeue: got %+v, %v", result, err)
	}
	s.log, s.splits = nil, true
	if result, err := s.reconcile(); err != nil || result.RequeueAfter != 0 {
		t.Errorf("want no requeue, because the end of a split triggers an event: got %+v, %v", result, err)
	}
	if diff := cmp.Diff(want[:3], s.log); diff != "" {
		t.Errorf("nothing may be removed while a route is split: -want, +got:\n%s", diff)
	}
	got := &appsv1.Deployment{}
	if err := s.Live.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "web"}, got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(map[string]string{"app": "web"}, got.Labels); diff != "" || !got.Spec.Paused {
		t.Errorf("only the label goes, and nothing is unpaused: paused %t, -want, +got:\n%s", got.Spec.Paused, diff)
	}
}

// canaryIngresses is a RouteOwner with the Ingresses of one Rollout.
type canaryIngresses []client.Object

func (c *canaryIngresses) Abandoned(context.Context, string, string) ([]client.Object, error) {
	return *c, nil
}

func (c *canaryIngresses) DeleteAbandoned(context.Context, string, string) error {
	*c = nil
	return nil
}

// TestGoneBeforeRestore checks the cleanup of a canary Ingress that was restored from backup without its
// Rollout.
func TestGoneBeforeRestore(t *testing.T) {
	serving := &appsv1.ReplicaSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web-w1", Labels: map[string]string{v1alpha1.ManagedLabel: "web"}},
		Status:     appsv1.ReplicaSetStatus{Replicas: 1},
	}
	for name, tc := range map[string]struct {
		age           time.Duration
		objects       []client.Object
		warned, stays bool
	}{
		"the Rollout may still come": {age: time.Minute, warned: true, stays: true},
		"it has not":                 {age: decide.RestoreTime},
		"the canary has pods":        {age: decide.RestoreTime, objects: []client.Object{serving}, stays: true},
	} {
		ingresses := canaryIngresses{&networkingv1.Ingress{ObjectMeta: metav1.ObjectMeta{Name: "weir-web", CreationTimestamp: metav1.NewTime(began.Add(-tc.age))}}}
		s := newFixture(t, tc.objects...)
		s.RouteOwner = &ingresses
		result, err := s.reconcile()
		if err != nil {
			t.Fatal(err)
		}
		warned := strings.Contains(strings.Join(s.log, "\n"), "kubectl delete ingress weir-web -n shop")
		if warned != tc.warned || (len(ingresses) > 0) != tc.stays || result.RequeueAfter != decide.RestoreTime-tc.age {
			t.Errorf("%s: got %+v with %d Ingresses after %q", name, result, len(ingresses), s.log)
		}
	}
}

// TestGoneRemovesPolicyAnnotations checks that the policy's annotations are removed, including one that
// the cache strips.
func TestGoneRemovesPolicyAnnotations(t *testing.T) {
	s := newFixture(t, &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{
		Namespace: "shop", Name: "web", Labels: map[string]string{v1alpha1.RolloutLabel: "web"},
		Annotations: map[string]string{v1alpha1.ChangedByAnnotation: "flux", v1alpha1.ResumeRefusedAnnotation: "ann", "a": "b"},
	}})
	s.Cached = interceptor.NewClient(s.Writer.(client.WithWatch), interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			err := c.List(ctx, list, opts...)
			if deployments, ok := list.(*unstructured.UnstructuredList); ok {
				for i := range deployments.Items {
					unstructured.RemoveNestedField(deployments.Items[i].Object, "metadata", "annotations", v1alpha1.ResumeRefusedAnnotation)
				}
			}
			return err
		},
	})
	if _, err := s.reconcile(); err != nil {
		t.Fatal(err)
	}
	got := &appsv1.Deployment{}
	if err := s.Live.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "web"}, got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(map[string]string{"a": "b"}, got.Annotations); diff != "" || len(got.Labels) > 0 {
		t.Errorf("the policy's annotations must be removed with the label: labels %v, annotations (-want, +got):\n%s", got.Labels, diff)
	}
}

// TestGoneWhilePaused checks that deleting a Rollout resumes the Deployment only if Weir held an untried
// template.
func TestGoneWhilePaused(t *testing.T) {
	canary := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web-w1", Labels: map[string]string{v1alpha1.ManagedLabel: "web"}}}
	cases := map[string]struct {
		reason      string
		annotations map[string]string
		others      []client.Object
		paused      bool
	}{
		"Held":       {reason: "a template that was never tried rolls out", annotations: map[string]string{v1alpha1.PausedByAnnotation: v1alpha1.PausedByWeir}},
		"HeldByOld":  {reason: "a template that an older policy held for an unknown reason stays paused", annotations: map[string]string{v1alpha1.ChangedByAnnotation: "flux"}, paused: true},
		"RolledBack": {reason: "a version that was rolled back stays paused", annotations: map[string]string{v1alpha1.PausedByAnnotation: v1alpha1.PausedByRollback}, paused: true},
		"ByUser":     {reason: "a user's pause stays", annotations: map[string]string{v1alpha1.PausedByAnnotation: "ann", v1alpha1.ChangedByAnnotation: "flux"}, paused: true},
		"Releasing": {
			reason:      "a forced deletion during a release leaves the Deployment paused",
			annotations: map[string]string{v1alpha1.PausedByAnnotation: v1alpha1.PausedByWeir}, others: []client.Object{canary}, paused: true,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			s := newFixture(t, append(tc.others, &appsv1.Deployment{
				ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", Labels: map[string]string{v1alpha1.RolloutLabel: "web"}, Annotations: tc.annotations},
				Spec:       appsv1.DeploymentSpec{Paused: true},
			})...)
			if _, err := s.reconcile(); err != nil {
				t.Fatal(err)
			}
			got := &appsv1.Deployment{}
			if err := s.Live.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "web"}, got); err != nil {
				t.Fatal(err)
			}
			if got.Spec.Paused != tc.paused || len(got.Labels) > 0 {
				t.Errorf("%s: paused %t, labels %v", tc.reason, got.Spec.Paused, got.Labels)
			}
		})
	}
}

// TestGoneInHandover checks that deleting a Rollout during a handover replaces the handover lock with a pause.
func TestGoneInHandover(t *testing.T) {
	s := newFixture(t, &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{
		Namespace: "shop", Name: "web", Labels: map[string]string{v1alpha1.RolloutLabel: "web"},
		Annotations: map[string]string{v1alpha1.HandoverAnnotation: "w1", "a": "b"},
	}})
	if _, err := s.reconcile(); err != nil {
		t.Fatal(err)
	}
	got := &appsv1.Deployment{}
	if err := s.Live.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "web"}, got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(map[string]string{"a": "b", v1alpha1.PausedByAnnotation: v1alpha1.PausedByWeir}, got.Annotations); diff != "" || !got.Spec.Paused {
		t.Errorf("the handover lock goes, and the workload is paused: paused %t, -want, +got:\n%s", got.Spec.Paused, diff)
	}
}

// TestSubjectWhilePromotionWaits checks that the analysis follows the requests to the user's Service.
func TestSubjectWhilePromotionWaits(t *testing.T) {
	since := metav1.NewMicroTime(time.Unix(1000, 0))
	r := &v1alpha1.Rollout{Spec: v1alpha1.RolloutSpec{PropagationDelay: "20s", Analysis: &v1alpha1.Analysis{}}}
	r.Status.Release = v1alpha1.ReleaseStatus{Stage: v1alpha1.StageAdopting, Reversible: true}
	r.Status.Record.Propagation = &v1alpha1.Propagation{Weights: v1alpha1.ObservedState{Since: &since}}
	for _, weight := range []int32{v1alpha1.FullWeight, 0} {
		o := &observation{rollout: r, input: decide.Input{Now: since.Time, Route: &decide.Route{Weight: weight}}}
		if s := o.subject(); !measured(r) || s.WarmUp != 80*time.Second || !s.StepStart.Equal(since.Time) || s.RollingSince.IsZero() != (weight > 0) {
			t.Errorf("at weight %d, the subject is %+v", weight, s)
		}
	}
}
