package controller

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/metrics/telemetry"
	"github.com/weir-dev/weir/rollout/round"
)

func fleetClient(t *testing.T, objects ...client.Object) client.WithWatch {
	t.Helper()
	scheme := daemon.NewScheme()
	return fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).WithStatusSubresource(&v1alpha1.RolloutClass{}).Build()
}

// newClass returns a class whose default analysis has both templates with the name errors.
func newClass(name string) *v1alpha1.RolloutClass {
	c := &v1alpha1.RolloutClass{ObjectMeta: metav1.ObjectMeta{Name: name, Generation: 2}}
	c.Spec.Defaults.Analysis = newRollout("", analyzed).Spec.Analysis
	return c
}

func newNamespace(name, class string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{v1alpha1.RolloutClassLabel: class}}}
}

func withSlot(r *v1alpha1.Rollout) {
	r.Status.Class.Name, r.Status.Release = "standard", v1alpha1.ReleaseStatus{Stage: v1alpha1.StageProgressing, StartTime: new(metav1.Now())}
}

func withoutSlot(r *v1alpha1.Rollout) {
	r.Status.Class.Name, r.Status.Next = "standard", v1alpha1.NextStatus{Revision: "w1", Reason: v1alpha1.ReasonQueued, Since: new(metav1.NowMicro())}
}

func TestClassWatches(t *testing.T) {
	c := fleetClient(t, newClass("standard"), newNamespace("shop", "standard"), newNamespace("other", ""),
		newRollout("idle"), newRollout("running", withSlot, analyzed), newRollout("queued", withoutSlot), newRollout("far", elsewhere, withSlot),
		newRollout("named", elsewhere, func(r *v1alpha1.Rollout) { r.Spec.RolloutClassName = "critical" }))
	s, ctx := classes{reader: readerOf(c, c)}, t.Context()
	byFreeze := func(lasts time.Duration, labels map[string]string) []reconcile.Request {
		spec := v1alpha1.FreezeSpec{EndTime: metav1.NewTime(time.Now().Add(lasts)), NamespaceSelector: &metav1.LabelSelector{MatchLabels: labels}}
		return s.byFreeze(ctx, &v1alpha1.Freeze{Spec: spec})
	}
	byTemplate := func(namespace, name string) []reconcile.Request {
		return s.byTemplate(ctx, &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}})
	}
	marked := newClass("new")
	marked.Annotations = map[string]string{v1alpha1.DefaultClassAnnotation: "true"}
	for name, tc := range map[string]struct {
		got  []reconcile.Request
		want string
	}{
		"Freeze":          {byFreeze(time.Hour, nil), "far queued running"},
		"SelectiveFreeze": {byFreeze(time.Hour, newNamespace("", "standard").Labels), "queued running"},
		"EndedFreeze":     {byFreeze(-time.Hour, nil), ""},
		"Class":           {s.byClass(ctx, newClass("standard")), "far idle queued running"},
		"NamedClass":      {s.byClass(ctx, newClass("critical")), "named"},
		"DefaultClass":    {s.byClass(ctx, marked), "far named"},
		"Template":        {byTemplate("shop", "errors"), "queued"},
		"ClusterTemplate": {byTemplate("", "errors"), "far queued"},
		"OtherTemplate":   {byTemplate("", "latency"), ""},
		"Source":          {watches{cached: c}.bySource(ctx, nil), "far queued running"},
	} {
		var got []string
		for _, request := range tc.got {
			got = append(got, request.Name)
		}
		if slices.Sort(got); strings.Join(got, " ") != tc.want {
			t.Errorf("%s wakes %v, want %q", name, got, tc.want)
		}
	}
}

func TestConcernsRollouts(t *testing.T) {
	for name, tc := range map[string]struct {
		edit func(*v1alpha1.RolloutClass)
		want bool
	}{
		"Status":     {func(c *v1alpha1.RolloutClass) { c.Status.ObservedGeneration++ }, false},
		"OtherLimit": {func(c *v1alpha1.RolloutClass) { c.Spec.Policy.MaxConcurrentReleases++ }, false},
		"NoLimit":    {func(c *v1alpha1.RolloutClass) { c.Spec.Policy.MaxConcurrentReleases = 0 }, true},
		"Defaults":   {func(c *v1alpha1.RolloutClass) { c.Spec.Defaults.Analysis = nil }, true},
		"DefaultClass": {func(c *v1alpha1.RolloutClass) {
			c.Annotations = map[string]string{v1alpha1.DefaultClassAnnotation: "true"}
		}, true},
	} {
		e := event.TypedUpdateEvent[*v1alpha1.RolloutClass]{ObjectOld: newClass("standard")}
		e.ObjectOld.Spec.Policy.MaxConcurrentReleases = 20
		e.ObjectNew = e.ObjectOld.DeepCopy()
		if tc.edit(e.ObjectNew); concernsRollouts(e) != tc.want {
			t.Errorf("%s: want %t", name, tc.want)
		}
	}
}

func TestKindReaderLists(t *testing.T) {
	outage, server := errors.New("no answer"), fleetClient(t, newClass("standard"))
	forbidden := apierrors.NewForbidden(schema.GroupResource{}, "", outage)
	for name, tc := range map[string]struct {
		watched, broken bool
		refusal, want   error
		items, calls    int
	}{
		"Watched":    {watched: true, items: 1},
		"NotWatched": {items: 1, calls: 2},
		"NoCRD":      {refusal: &meta.NoKindMatchError{}, calls: 1},
		"NoRights":   {refusal: forbidden, want: forbidden, calls: 2},
		"LostRights": {watched: true, broken: true, refusal: forbidden, want: forbidden, calls: 2},
		"RightsBack": {watched: true, broken: true, items: 1, calls: 2},
		"LostCRD":    {watched: true, broken: true, refusal: apierrors.NewNotFound(schema.GroupResource{}, ""), items: 1, calls: 1},
		"LostServer": {watched: true, broken: true, refusal: outage, want: outage, calls: 2},
		"Outage":     {refusal: outage, want: outage, calls: 2},
	} {
		calls := 0
		reader := readerOf(server, interceptor.NewClient(server, interceptor.Funcs{
			List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
				if calls++; tc.refusal != nil {
					return tc.refusal
				}
				return c.List(ctx, list, opts...)
			},
		}), &v1alpha1.RolloutClass{})
		if tc.watched {
			if w := markWatched(reader, &v1alpha1.RolloutClass{}); tc.broken {
				w.Stop()
			}
		}
		list := &v1alpha1.RolloutClassList{}
		err := errors.Join(reader.List(t.Context(), list), reader.List(t.Context(), list))
		if !errors.Is(err, tc.want) || len(list.Items) != tc.items || calls != tc.calls {
			t.Errorf("%s: %d classes from %d requests with error %v, want %+v", name, len(list.Items), calls, err, tc)
		}
	}
}

func TestKindReaderGetsNamespaces(t *testing.T) {
	cached, err := labelsOnly(newNamespace("shop", "cached"))
	if err != nil {
		t.Fatal(err)
	}
	reader := readerOf(fleetClient(t, cached.(client.Object)), fleetClient(t, newNamespace("shop", "live"), newNamespace("new", "live")), &corev1.Namespace{})
	for _, tc := range []struct {
		watched    bool
		name, want string
	}{{false, "shop", "live"}, {true, "shop", "cached"}, {true, "new", "live"}, {true, "gone", ""}} {
		if tc.watched {
			markWatched(reader, &corev1.Namespace{})
		}
		if labels, err := round.NamespaceLabels(t.Context(), reader, tc.name); labels[v1alpha1.RolloutClassLabel] != tc.want || (err == nil) != (tc.want != "") {
			t.Errorf("%+v: got %v, %v", tc, labels, err)
		}
	}
}

func TestClassStatus(t *testing.T) {
	template, invalid := &v1alpha1.ClusterAnalysisTemplate{ObjectMeta: metav1.ObjectMeta{Name: "errors"}}, newClass("standard")
	invalid.Spec.AllowedNamespaces = &metav1.LabelSelector{MatchLabels: map[string]string{"not a key": ""}}
	for want, objects := range map[string][]client.Object{
		"True Usable":            {newClass("standard"), template},
		"False TemplateNotFound": {newClass("standard")},
		"False InvalidSpec":      {invalid, template},
	} {
		server, c, request := fleetClient(t, objects...), &v1alpha1.RolloutClass{}, named("", "standard")[0]
		var before string
		for range 2 {
			before = c.ResourceVersion
			_, err := reconcile.AsReconciler(server, classStatus{server}).Reconcile(t.Context(), request)
			if err := errors.Join(err, server.Get(t.Context(), request.NamespacedName, c)); err != nil {
				t.Fatal(err)
			}
		}
		if ready := c.Status.Conditions[0]; string(ready.Status)+" "+ready.Reason != want || c.Status.ObservedGeneration != 2 || c.ResourceVersion != before {
			t.Errorf("got %+v, want %s in one write", c.Status, want)
		}
	}
}

func TestSlotMetrics(t *testing.T) {
	counts, err := telemetry.New(prometheus.NewRegistry(), time.Now)
	if err != nil {
		t.Fatal(err)
	}
	s := newClasses(nil, &trigger{}, counts)
	s.slots.SetLimit("standard", 5)
	for _, r := range []*v1alpha1.Rollout{newRollout("a", withSlot), newRollout("b", withSlot), newRollout("c", withoutSlot)} {
		s.slots.Observe(r)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := errors.Join(s.Start(ctx), testutil.CollectAndCompare(counts, strings.NewReader(`
# HELP weir_release_slots Slots of each class that limits its releases, by state: used or free.
# TYPE weir_release_slots gauge
weir_release_slots{class="standard",state="free"} 3
weir_release_slots{class="standard",state="used"} 2
# HELP weir_releases_waiting Versions that wait for a slot, by class.
# TYPE weir_releases_waiting gauge
weir_releases_waiting{class="standard"} 1
`))); err != nil {
		t.Error(err)
	}
	if counts.ForgetAll(); testutil.CollectAndCount(counts) != 0 {
		t.Error("a former leader still reports slots")
	}
}
