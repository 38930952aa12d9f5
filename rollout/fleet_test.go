package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/queue"
	"github.com/weir-dev/weir/rollout/workload"
)

// standardClass returns the default class.
func standardClass() *v1alpha1.RolloutClass {
	c := &v1alpha1.RolloutClass{ObjectMeta: metav1.ObjectMeta{Name: "standard", UID: "c", Generation: 3, Annotations: map[string]string{v1alpha1.DefaultClassAnnotation: "true"}}}
	c.Spec.Defaults.Analysis = &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{{Name: "signals"}}}
	c.Spec.Defaults.Capacity = &v1alpha1.Capacity{Type: v1alpha1.CapacityReplace}
	c.Spec.Policy = v1alpha1.RolloutPolicy{MaxConcurrentReleases: 1, Approvals: []v1alpha1.ClassApproval{{ApprovalGate: v1alpha1.ApprovalGate{Name: "sre"}, BeforeWeight: 50}}}
	return c
}

func shopNamespace() *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", Labels: map[string]string{"tier": "product"}}}
}

func inClass(r *v1alpha1.Rollout) {
	r.Status.Class, r.Status.Record.ClassRevision = v1alpha1.ClassStatus{Name: "standard", Generation: 3}, "c/3"
}

func newFleetFixture(t *testing.T, objects ...client.Object) *fixture {
	t.Helper()
	s := newFixture(t, objects...)
	s.Fleet, s.decisions = s.Live, []decide.Decision{{}}
	return s
}

// lastInput reconciles, and returns the input of the last decision.
func (s *fixture) lastInput() decide.Input {
	s.t.Helper()
	if _, err := s.reconcile(); err != nil {
		s.t.Fatal(err)
	}
	return s.inputs[len(s.inputs)-1]
}

func (s *fixture) delete(obj client.Object) {
	s.t.Helper()
	if err := s.Writer.Delete(s.t.Context(), obj); err != nil {
		s.t.Fatal(err)
	}
}

// specRecorder records the spec that each effect is based on.
type specRecorder struct {
	Workload
	specs []v1alpha1.RolloutSpec
}

func (w *specRecorder) Apply(_ context.Context, basis workload.Basis, _ decide.Effect) error {
	w.specs = append(w.specs, basis.Rollout.Spec)
	return nil
}

func TestEffectiveSpecIsUsedButNotWritten(t *testing.T) {
	r, c := newRollout(progressing), standardClass()
	s := newFleetFixture(t, r, c, shopNamespace())
	effects := &specRecorder{Workload: s.Workload}
	var sent []v1alpha1.RolloutSpec
	s.Workload, s.Writer = effects, interceptor.NewClient(s.Writer.(client.WithWatch), interceptor.Funcs{
		SubResourceUpdate: func(ctx context.Context, c client.Client, _ string, obj client.Object, opts ...client.SubResourceUpdateOption) error {
			sent = append(sent, obj.(*v1alpha1.Rollout).Spec)
			return c.Status().Update(ctx, obj, opts...)
		},
	})
	s.decisions[0] = decide.Decision{Status: &r.Status, Effects: []decide.Effect{{Kind: decide.EffectLabel}, {Kind: decide.EffectAddFinalizer}, {Kind: decide.EffectPause}}}
	in, want := s.lastInput(), r.Spec
	want.Analysis, want.Capacity = c.Spec.Defaults.Analysis, c.Spec.Defaults.Capacity
	if diff := cmp.Diff([]v1alpha1.RolloutSpec{want, want, want}, append(effects.specs, in.Rollout.Spec)); diff != "" {
		t.Errorf("the specs of the effects and the decision (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]v1alpha1.RolloutSpec{r.Spec, r.Spec}, append(sent, s.rollout().Spec)); diff != "" {
		t.Errorf("the specs that were sent and stored (-want +got):\n%s", diff)
	}
	policy := decide.Fleet{Class: v1alpha1.ClassStatus{Name: "standard", Generation: 3}, ClassRevision: "c/3", Limit: 1, Approvals: c.Spec.Policy.Approvals}
	if diff := cmp.Diff(policy, in.Fleet); diff != "" {
		t.Errorf("the policy (-want +got):\n%s", diff)
	}
}

// unlistable fails every List.
type unlistable struct{ client.Reader }

func (unlistable) List(context.Context, client.ObjectList, ...client.ListOption) error {
	return errors.New("no answer")
}

func TestReleaseKeepsItsClassAndWaits(t *testing.T) {
	for problem, change := range map[string]func(*fixture){
		"was deleted during the release": func(s *fixture) { s.delete(standardClass()) },
		`cannot read Namespace "shop"`:   func(s *fixture) { s.delete(shopNamespace()) },
		"cannot list":                    func(s *fixture) { s.Fleet = unlistable{s.Fleet} },
		`"lax" may not be used`: func(s *fixture) {
			r := s.rollout()
			r.Spec.RolloutClassName = "lax"
			if err := s.Writer.Update(t.Context(), r); err != nil {
				t.Fatal(err)
			}
		},
	} {
		s := newFleetFixture(t, newRollout(progressing, inClass), standardClass(), shopNamespace(), &v1alpha1.RolloutClass{ObjectMeta: metav1.ObjectMeta{Name: "lax"}})
		before := s.lastInput().Fleet
		change(s)
		for _, restarted := range []bool{false, true} {
			in := s.lastInput()
			if len(in.Problems) != 1 || in.Problems[0].Field != decide.ClassField || !strings.Contains(in.Problems[0].Message, problem) {
				t.Errorf("problems %v, want %q", in.Problems, problem)
			}
			if in.Fleet.Class != before.Class || in.Fleet.ClassRevision != before.ClassRevision || !restarted && (in.Rollout.Spec.Analysis == nil || in.Fleet.Approvals == nil) {
				t.Errorf("%s: the release has lost its class: %+v", problem, in.Fleet)
			}
			s.memories.forget(web)
		}
	}
}

func TestIdleRolloutLeavesDeletedDefaultClass(t *testing.T) {
	s := newFleetFixture(t, newRollout(inClass), standardClass(), shopNamespace())
	s.lastInput()
	if s.memories.of(s.rollout()).class != nil {
		t.Error("an idle Rollout keeps a copy of its class")
	}
	s.delete(standardClass())
	if in := s.lastInput(); len(in.Problems) > 0 || in.Fleet.Class.Name != "" {
		t.Errorf("got problems %v and class %q, want none", in.Problems, in.Fleet.Class.Name)
	}
}

func TestWaitingVersionKeepsDeletedDefaultClass(t *testing.T) {
	s := newFleetFixture(t, newRollout(inClass, func(r *v1alpha1.Rollout) { r.Status.Stable.Revision = "a" }), shopNamespace())
	s.facts.Target.Revision = "b"
	if in := s.lastInput(); len(in.Problems) != 1 || in.Problems[0].Field != decide.ClassField || in.Fleet.Class.Name != "standard" {
		t.Errorf("got problems %v and class %q, want the version to wait for its class", in.Problems, in.Fleet.Class.Name)
	}
	if err := s.Writer.Create(t.Context(), &v1alpha1.RolloutClass{ObjectMeta: metav1.ObjectMeta{Name: "standard"}}); err != nil {
		t.Fatal(err)
	}
	if in := s.lastInput(); len(in.Problems) > 0 || in.Fleet.Class.Name != "" {
		t.Errorf("got problems %v and class %q, want none once the class is merely not the default", in.Problems, in.Fleet.Class.Name)
	}
}

func TestWarningAboutIgnoredSteps(t *testing.T) {
	c := standardClass()
	c.Spec.Defaults.Steps = []v1alpha1.Step{{Weight: new(intstr.FromString("0.5%"))}}
	s := newFleetFixture(t, c, shopNamespace(), newRollout(routed("web"), func(r *v1alpha1.Rollout) {
		r.Spec.Steps, r.Spec.Traffic.RouteRefs[0].Kind = nil, "Ingress"
	}))
	s.routes = func(providers.Target, bool) (providers.Observation, error) { return providers.Observation{}, nil }
	s.decisions[0].Status = &newRollout(progressing).Status
	s.decisions[0].Status.Release.Number++
	if s.lastInput(); !strings.Contains(strings.Join(s.log, "\n"), "LessSafe Release: the release runs without the default steps") {
		t.Errorf("want a warning in %q", s.log)
	}
}

func TestFreezesReachTheDecision(t *testing.T) {
	sale := &v1alpha1.Freeze{ObjectMeta: metav1.ObjectMeta{Name: "sale"}}
	sale.Spec.EndTime.Time, sale.Spec.NamespaceSelector = began.Add(time.Hour), &metav1.LabelSelector{MatchLabels: shopNamespace().Labels}
	closed := standardClass()
	closed.Spec.Policy.Windows = []v1alpha1.ReleaseWindow{{From: "08:00", To: "17:00", TimeZone: "UTC"}}
	for want, objects := range map[string][]client.Object{
		"Freeze sale to end at 2026-01-02T04:04:05Z":  {sale, shopNamespace()},
		"class standard to open at 2026-01-02T08:00Z": {closed, shopNamespace()},
		"the Freezes to be readable":                  {sale},
	} {
		in := newFleetFixture(t, append(objects, newRollout())...).lastInput()
		if f := in.Fleet; f.NoStart == nil || f.NoStart.WaitingFor != want || !f.Until.After(began) || len(in.Problems) > 0 {
			t.Errorf("waits for %+v until %s with problems %v, want %q", f.NoStart, f.Until, in.Problems, want)
		}
	}
}

// signalTemplates returns an analysis that needs the counters of a gateway or mesh.
func signalTemplates() []metrics.Template {
	errors := v1alpha1.Metric{Ratio: &v1alpha1.RatioMetric{Signal: v1alpha1.SignalRequestErrors}}
	return []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{errors}}}}
}

func TestDefaultAnalysisIsNeverIgnored(t *testing.T) {
	const ofClass = `the default analysis of RolloutClass "standard" cannot run`
	ignoredBefore := func(r *v1alpha1.Rollout) {
		r.Status.Conditions = []metav1.Condition{{Type: "DefaultAnalysisIgnored", Status: metav1.ConditionTrue}}
	}
	own := func(r *v1alpha1.Rollout) { r.Spec.Analysis = standardClass().Spec.Defaults.Analysis }
	route, gateway := routed("web"), providers.Observation{Uncounted: "no series are known"}
	for name, tc := range map[string]struct {
		rollout *v1alpha1.Rollout
		seen    providers.Observation
		problem string
	}{
		"NoRoute":        {rollout: newRollout(), problem: ofClass},
		"UnknownGateway": {rollout: newRollout(route), seen: gateway, problem: ofClass},
		"InRelease":      {rollout: newRollout(route, progressing), seen: gateway, problem: ofClass},
		"OwnAnalysis":    {rollout: newRollout(own), problem: "write bad and total"},
		"Mesh":           {rollout: newRollout(route), seen: providers.Observation{Requests: &evidence.RequestCounters{}}},
		"IgnoredBefore":  {rollout: newRollout(route, ignoredBefore)},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFleetFixture(t, tc.rollout, standardClass(), shopNamespace())
			s.templates = signalTemplates()
			s.routes = func(providers.Target, bool) (providers.Observation, error) { return tc.seen, nil }

			in := s.lastInput()
			if in.Rollout.Spec.Analysis == nil || class.Effective(tc.rollout, standardClass()).Spec.Analysis == nil {
				t.Error("the Rollout has no analysis")
			}
			if (len(in.Problems) == 0) != (tc.problem == "") || !strings.Contains(fmt.Sprint(in.Problems), tc.problem) {
				t.Errorf("the problems are %v, want %q", in.Problems, tc.problem)
			}
		})
	}
}

func TestUnfitCapacity(t *testing.T) {
	recorded := func(r *v1alpha1.Rollout) { r.Status.Conditions = []metav1.Condition{class.CapacityCondition("")} }
	own := func(r *v1alpha1.Rollout) { r.Spec = class.Effective(r, standardClass()).Spec }
	route := routed("web")
	for name, tc := range map[string]struct {
		rollout                 *v1alpha1.Rollout
		surges, cached, ignored bool
		problems                int
	}{
		"OwnField":         {rollout: newRollout(own), surges: true, problems: 1},
		"Surges":           {rollout: newRollout(route), surges: true, ignored: true},
		"SurgesNoMore":     {rollout: newRollout(route, recorded)},
		"SurgeUnknown":     {rollout: newRollout(route, recorded), cached: true, ignored: true},
		"BeganWithSurge":   {rollout: newRollout(route, progressing, recorded), ignored: true},
		"BeganWithReplace": {rollout: newRollout(route, progressing), surges: true, problems: 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFleetFixture(t, tc.rollout, standardClass(), shopNamespace())
			s.routes = func(providers.Target, bool) (providers.Observation, error) { return providers.Observation{}, nil }
			if tc.surges {
				s.facts.Problems = workload.ReplaceProblems(&newRollout(own).Spec, &appsv1.Deployment{})
			}
			s.decisions[0].Status = &newRollout(progressing).Status
			if s.decisions[0].Status.Release.Number++; !tc.cached {
				s.decisions = slices.Insert(s.decisions, 0, decide.Decision{ReadLive: true})
			}
			in := s.lastInput()
			spec := in.Rollout.Spec
			if (spec.Capacity == nil) != tc.ignored || len(in.Problems) != tc.problems {
				t.Errorf("capacity %v, problems %v", spec.Capacity, in.Problems)
			}
			log := strings.Join(s.log, "\n")
			if strings.Contains(log, "LessSafe Release: the release runs without the default capacity") != tc.ignored {
				t.Errorf("ignored is %t, but the log is:\n%s", tc.ignored, log)
			}
			tc.rollout.Status.Conditions = in.Fleet.Conditions
			if diff := cmp.Diff(spec, class.Effective(tc.rollout, standardClass()).Spec); diff != "" {
				t.Errorf("readers disagree (-controller +reader):\n%s", diff)
			}
		})
	}
}

func TestSlots(t *testing.T) {
	for _, revert := range []bool{false, true} {
		running := newRollout(progressing, inClass)
		running.Name, running.Status.Release.StartTime, running.Status.Release.Revert = "api", &metav1.Time{Time: began}, revert
		queued := newRollout(inClass).Status
		queued.Next = v1alpha1.NextStatus{Revision: "w1", Reason: v1alpha1.ReasonQueued, Since: &metav1.MicroTime{Time: began}, Revert: revert}
		s := newFleetFixture(t, newRollout(inClass), standardClass(), shopNamespace())
		var woken []types.NamespacedName
		s.Queue = &queue.Queue{Now: s.Now, Wake: func(name types.NamespacedName) { woken = append(woken, name) }}
		s.Queue.SetLimit("standard", 1)
		s.Queue.Observe(running)
		used := func() int { u := s.Queue.Usage()["standard"]; return u.Used + u.RevertsUsed }
		wait := decide.Waiting{Reason: decide.WaitQueued}
		s.decisions, s.warnings = []decide.Decision{{Status: &queued, Waiting: wait}, {Waiting: wait}, {Status: &running.Status}}, []string{"costs a read"}
		if s.lastInput(); len(s.inputs) != 1 || strings.Contains(strings.Join(s.log, "\n"), "LessSafe") {
			t.Fatalf("revert %t: in a full class: %q", revert, s.log)
		}
		s.Queue.Forget(client.ObjectKeyFromObject(running))
		if f := s.lastInput().Fleet; !slices.Contains(woken, web) || f.HasSlot == revert || f.HasRevertSlot != revert || used() != 1 {
			t.Errorf("revert %t: with a free slot: woke %v, decided on %+v, %d used", revert, woken, f, used())
		}
		s.delete(newRollout())
		s.lastInput()
		if _, remembered := s.memories.byName.Load(web); remembered || used() != 0 {
			t.Errorf("revert %t: a deleted Rollout keeps its class or slot", revert)
		}
	}
}

func TestWarningWhenTheWaitBegins(t *testing.T) {
	meta := metav1.ObjectMeta{Namespace: "shop", Name: "web", UID: "d", Labels: map[string]string{"app": "web"}}
	d, stable := &appsv1.Deployment{ObjectMeta: meta}, &appsv1.ReplicaSet{ObjectMeta: *meta.DeepCopy()}
	d.Spec.Selector, d.Spec.Template.Labels = &metav1.LabelSelector{MatchLabels: meta.Labels}, meta.Labels
	stable.UID, stable.Labels[workload.HashLabel], stable.Status.AvailableReplicas = "rs", "a", 1
	stable.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(d, appsv1.SchemeGroupVersion.WithKind("Deployment"))}
	stable.Spec.Template.Labels, stable.Spec.Template.Spec.ServiceAccountName = stable.Labels, "old"
	r := newRollout(func(r *v1alpha1.Rollout) { r.Status.Stable.Revision = "a" })
	s := newFixture(t, r, d, stable)
	s.Workload = workload.New(s.Live, s.Live, s.Writer)
	for _, reason := range []string{v1alpha1.ReasonFrozen, v1alpha1.ReasonQueued} {
		r.Status.Next = v1alpha1.NextStatus{Revision: "w1", Reason: reason}
		s.decisions, s.trouble = []decide.Decision{{Status: &r.Status}}, true
		s.lastInput()
		if strings.Count(strings.Join(s.log, "\n"), "LessSafe Release: only the stable version needs ServiceAccount old") != 1 {
			t.Errorf("%s: want one warning in %q", reason, s.log)
		}
	}
}
