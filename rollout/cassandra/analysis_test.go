package cassandra

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
)

// fakeAnalyses records the requests of the running analyses.
type fakeAnalyses map[v1alpha1.Key]metrics.Request

func (f fakeAnalyses) Follow(owner v1alpha1.Key, subject metrics.Request) { f[owner] = subject }
func (f fakeAnalyses) Forget(owner v1alpha1.Key)                          { delete(f, owner) }
func (f fakeAnalyses) Answer(v1alpha1.Key) (analysis.Answer, bool)        { return analysis.Answer{}, false }

func TestAnalysisOfAStep(t *testing.T) {
	template := &v1alpha1.AnalysisTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "drops"}}
	template.Spec.Metrics = []v1alpha1.Metric{{Name: "drops", Type: v1alpha1.MetricCount, Count: &v1alpha1.CountMetric{Events: "drops_total"}}}
	source, verified := &v1alpha1.MetricSource{ObjectMeta: metav1.ObjectMeta{Name: "eu"}}, time.Unix(1_700_000_000, 0)
	f := newFixture(t, func(r *v1alpha1.CassandraRollout) {
		r.Spec.Analysis, r.Spec.Datacenters[0].MetricSourceName = &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{{Name: "drops"}}}, "eu"
		r.Status.Datacenter, r.Status.Release.Stage, r.Status.Release.VerifiedAt = "eu-1", v1alpha1.StageProgressing, new(metav1.NewMicroTime(verified))
		r.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{{Name: "eu-1", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "cassandra", From: "a", Revision: "b"}}}}
	}, template, source)
	name := types.NamespacedName{Namespace: "shop", Name: "shop"}
	running := fakeAnalyses{v1alpha1.RolloutKey(name): {Workload: "web"}}
	f.Templates, f.Analyses = analysis.NewCatalog(f.api), running
	halfway := func(in decide.Input) decide.Decision {
		in.Sets[0].Pods = []decide.Pod{{Name: "old", Revision: "a"}, {Name: "new", Revision: "b"}}
		return decide.Decision{}
	}
	f.reconcile(t, halfway)
	if got := running[key(name)]; !got.Start.Equal(verified) || got.FalseRollbackRate != 0.005 || got.Templates[0].Spec.MetricSourceName != "eu" {
		t.Errorf("want the datacenter's source, from the start of the step, with half of the rate: %+v", got)
	}
	if stable, canary, _ := f.Names(key(name)); !slices.Equal(stable, []string{"old"}) || !slices.Equal(canary, []string{"new"}) {
		t.Errorf("compares %q with %q", canary, stable)
	}
	if err := f.api.Delete(t.Context(), source); err != nil {
		t.Fatal(err)
	}
	inputs, _ := f.reconcile(t, halfway)
	if p := inputs[0].Problems; len(p) != 1 || !strings.Contains(p[0].Message, `MetricSource "eu" does not exist`) {
		t.Errorf("without the source: %+v", p)
	}
	if len(running) != 1 || running[v1alpha1.RolloutKey(name)].Workload != "web" {
		t.Errorf("only the analysis of the Rollout with the same name should be left: %+v", running)
	}
}

func TestTemplatesOfADatacenter(t *testing.T) {
	check := &v1alpha1.AnalysisTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "check"}}
	check.Spec = v1alpha1.AnalysisTemplateSpec{MetricSourceName: "checks", Metrics: []v1alpha1.Metric{{Name: "check", Type: v1alpha1.MetricCondition, Condition: &v1alpha1.ConditionMetric{
		HTTP: &v1alpha1.HTTPQuery{Value: "response.failed"}, FailWhen: v1alpha1.Limit{Operator: v1alpha1.GreaterThan, Value: "0"},
	}}}}
	calls := &v1alpha1.AnalysisTemplate{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "calls"}}
	calls.Spec.Metrics = []v1alpha1.Metric{{Name: "calls", Type: v1alpha1.MetricNeighbors, Neighbors: &v1alpha1.NeighborsMetric{Signal: v1alpha1.SignalCalls}}}
	source := &v1alpha1.MetricSource{ObjectMeta: metav1.ObjectMeta{Name: "checks"}}
	source.Spec = v1alpha1.MetricSourceSpec{Type: v1alpha1.SourceHTTP, HTTP: &v1alpha1.HTTPSource{URL: "https://checks.example.com"}}
	f := newFixture(t, func(r *v1alpha1.CassandraRollout) {
		r.Spec.Analysis = &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{{Name: "check"}, {Name: "calls"}}}
		r.Spec.Datacenters[0].MetricSourceName = "eu"
	}, check, calls, source)
	f.Templates, f.Analyses = analysis.NewCatalog(f.api), fakeAnalyses{}
	inputs, _ := f.reconcile(t, func(decide.Input) decide.Decision { return decide.Decision{} })
	if p := inputs[0].Problems; len(p) != 1 || !strings.Contains(p[0].Message, `templateRefs[1]: AnalysisTemplate/calls: metric "calls" has type Neighbors`) {
		t.Errorf("want the HTTP check to keep its source, and Neighbors refused: %+v", p)
	}
}
