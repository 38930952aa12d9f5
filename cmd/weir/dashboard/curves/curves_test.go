package curves

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

// scraped is a source with one sample per minute during each pod's lifetime.
type scraped map[string][2]time.Time

func (s scraped) Counters(_ context.Context, _ v1alpha1.Selector, _ metrics.Owners, start, end time.Time) ([]metrics.Series, error) {
	var all []metrics.Series
	for pod, life := range s {
		series := metrics.Series{Labels: map[string]string{"pod": pod}}
		for at := start.Add(time.Minute); !at.After(end); at = at.Add(time.Minute) {
			if !at.Before(life[0]) && !at.After(life[1]) {
				series.Samples = append(series.Samples, metrics.Sample{Time: at})
			}
		}
		all = append(all, series)
	}
	return all, nil
}

func (scraped) Histograms(context.Context, v1alpha1.Selector, metrics.Owners, time.Time, time.Time) ([]metrics.Histogram, error) {
	return nil, nil
}

func (scraped) Values(context.Context, string, string, metrics.QueryRange) ([]metrics.Value, error) {
	return nil, nil
}

func (scraped) RequestsByService(context.Context, string, []string, time.Time, time.Time) ([]metrics.Series, bool, error) {
	return nil, false, nil
}

// TestName checks that pods are ordered as in the controller, existing pods first. Without permission to
// list pods, the order comes from their samples.
func TestName(t *testing.T) {
	noon := time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)
	at := func(minutes int) time.Time { return noon.Add(time.Duration(minutes) * time.Minute) }
	source := scraped{
		"web-s1-aaaaa": {at(-60), at(5)}, "web-s1-bbbbb": {at(-60), at(30)}, "web-s1-ccccc": {at(-60), at(30)},
		"web-w2-aaaaa": {at(1), at(3)}, "web-w2-bbbbb": {at(4), at(30)},
	}
	pod := func(name, revision string, born int) client.Object {
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
			Namespace: "shop", Name: name, Labels: map[string]string{"pod-template-hash": revision}, CreationTimestamp: metav1.Time{Time: at(born)},
		}}
	}
	scheme := runtime.NewScheme()
	if err := corev1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	there := fake.NewClientBuilder().WithScheme(scheme).WithObjects(pod("web-s1-bbbbb", "s1", -90), pod("web-s1-ccccc", "s1", -99),
		pod("web-w2-bbbbb", "w2", 4), pod("web-w2-ddddd", "w2", 29), pod("web-x3-aaaaa", "x3", 0)).Build()
	forbidden := fake.NewClientBuilder().WithScheme(runtime.NewScheme()).Build()
	for name, tc := range map[string]struct {
		client         client.Client
		stable, canary []string
	}{
		"Listed":    {there, []string{"web-s1-ccccc", "web-s1-bbbbb", "web-s1-aaaaa"}, []string{"web-w2-bbbbb", "web-w2-ddddd", "web-w2-aaaaa"}},
		"Forbidden": {forbidden, []string{"web-s1-bbbbb", "web-s1-ccccc", "web-s1-aaaaa"}, []string{"web-w2-bbbbb", "web-w2-aaaaa"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := NewReader(Options{Client: tc.client})
			known := &release{}
			for _, now := range []int{10, 30} {
				request := &metrics.Request{Namespace: "shop", Workload: "web", StableRevision: "s1", CanaryRevision: "w2", Start: noon, Now: at(now)}
				if err := r.name(t.Context(), known, Prometheus{Source: source, PodLabel: "pod", NamespaceLabel: "namespace"}, request); err != nil {
					t.Fatal(err)
				}
				if now < 30 {
					continue
				}
				if diff := cmp.Diff(slices.Concat(tc.stable, tc.canary), slices.Concat(request.StablePods, request.CanaryPods)); diff != "" {
					t.Errorf("-want, +got:\n%s", diff)
				}
			}
		})
	}
}

// TestRequestAfterFailure checks that the evaluator gets a step, without which it would plot no refusals.
func TestRequestAfterFailure(t *testing.T) {
	start := metav1.NewTime(time.Now().Add(-time.Hour))
	rollout := &v1alpha1.Rollout{Status: v1alpha1.RolloutStatus{
		Release:  v1alpha1.ReleaseStatus{Stage: v1alpha1.StageAborted, StartTime: &start},
		Analysis: v1alpha1.AnalysisStatus{Verdict: v1alpha1.VerdictFail},
	}}
	got, err := NewReader(Options{Client: fake.NewClientBuilder().Build()}).request(t.Context(), Prometheus{}, rollout, nil)
	if err != nil || !got.StepStart.Equal(start.Time) {
		t.Errorf("got a step since %s and error %v, want one since %s", got.StepStart, err, start)
	}
}

// TestStep checks that a StatefulSet's plots cover the current step, also for users who cannot list pods.
func TestStep(t *testing.T) {
	now := time.Now()
	verified := metav1.NewMicroTime(now.Add(-time.Minute))
	rollout := &v1alpha1.Rollout{
		Spec: v1alpha1.RolloutSpec{WorkloadRef: v1alpha1.WorkloadReference{Kind: v1alpha1.KindStatefulSet, Name: "db"}},
		Status: v1alpha1.RolloutStatus{
			Stable: v1alpha1.RevisionStatus{Revision: "db-a", Replicas: 2}, Canary: v1alpha1.RevisionStatus{Revision: "db-b", Replicas: 1},
			Release: v1alpha1.ReleaseStatus{Stage: v1alpha1.StageProgressing, StartTime: &metav1.Time{Time: now.Add(-time.Hour)}, VerifiedAt: &verified},
		},
	}
	all, there := scraped{}, fake.NewClientBuilder()
	for name, revision := range map[string]string{"db-8": "db-a", "db-9": "db-a", "db-10": "db-b"} {
		all[name] = [2]time.Time{now.Add(-time.Hour), now}
		there.WithObjects(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"controller-revision-hash": revision}}})
	}
	source := Prometheus{Source: all, PodLabel: "pod", NamespaceLabel: "namespace"}
	forbidden := NewReader(Options{Client: fake.NewClientBuilder().WithScheme(runtime.NewScheme()).Build()})
	for name, r := range map[string]*Reader{"Listed": NewReader(Options{Client: there.Build()}), "Forbidden": forbidden} {
		got, err := r.step(t.Context(), source, rollout, nil)
		if err != nil || fmt.Sprint(got.StablePods, got.CanaryPods) != "[db-8 db-9] [db-10]" || !got.Start.Equal(verified.Time) {
			t.Errorf("%s: got %+v and error %v", name, got, err)
		}
	}
	rollout.Status.Stable.Replicas, rollout.Status.Canary.Replicas = 0, 3
	if got, err := forbidden.step(t.Context(), source, rollout, nil); err != nil || len(got.StablePods) != 3 || got.StableUntil.IsZero() || len(got.CanaryPods) != 3 {
		t.Errorf("at the last step, got %+v and error %v", got, err)
	}
	delete(all, "db-8")
	if got, err := forbidden.step(t.Context(), source, rollout, nil); err == nil || !strings.Contains(err.Error(), "cannot list pods") {
		t.Errorf("with a pod missing from the metrics, got %v and error %v", got.CanaryPods, err)
	}
	rollout.Status.Release.Stage = v1alpha1.StageRollingBack
	if _, err := forbidden.step(t.Context(), source, rollout, nil); !errors.Is(err, errNoStep) {
		t.Errorf("during a rollback, got error %v", err)
	}
}
