package dashboard

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

var listTime = time.Date(2030, 1, 7, 12, 0, 0, 0, time.UTC)

// syncedKind fills a cache as a successful list does.
func syncedKind(tb testing.TB, k *kind, objects ...client.Object) *kind {
	tb.Helper()
	items := make([]any, len(objects))
	for i := range objects {
		items[i] = objects[i]
	}
	k.store = &store{Store: cache.NewStore(cache.MetaNamespaceKeyFunc)}
	if err := k.store.Replace(items, "1"); err != nil {
		tb.Fatal(err)
	}
	return k
}

// listing returns a read-only dashboard for all namespaces, with rollouts and the class standard.
func listing(tb testing.TB, rollouts ...client.Object) *dashboard {
	tb.Helper()
	d := newDashboard(Options{})
	d.now = func() time.Time { return listTime }
	standard := &v1alpha1.RolloutClass{ObjectMeta: metav1.ObjectMeta{Name: "standard"}}
	standard.Spec.Policy.MaxConcurrentReleases = 2
	for _, weight := range []int32{1, 5, 25, 50, 100} {
		standard.Spec.Defaults.Steps = append(standard.Spec.Defaults.Steps, v1alpha1.Step{Weight: new(intstr.FromInt32(weight))})
	}
	for _, k := range d.caches() {
		syncedKind(tb, k)
	}
	syncedKind(tb, d.classes, standard)
	syncedKind(tb, d.releases[0], rollouts...)
	return d
}

// listed returns the page at path.
func listed(tb testing.TB, d *dashboard, path string) string {
	tb.Helper()
	w := httptest.NewRecorder()
	if d.handler().ServeHTTP(w, httptest.NewRequestWithContext(tb.Context(), http.MethodGet, path, nil)); w.Code != http.StatusOK {
		tb.Fatalf("got %d: %s", w.Code, w.Body)
	}
	return w.Body.String()
}

// standardRollout returns a Rollout of the class standard, whose latest release has reached step 3.
func standardRollout(namespace, name, state string) *v1alpha1.Rollout {
	r, start := rolloutIn(name, state, v1alpha1.StageProgressing), listTime.Add(-11*time.Minute)
	st := &r.Status
	r.Namespace, st.Class.Name, st.Stable = namespace, "standard", v1alpha1.RevisionStatus{Revision: "w6", Replicas: 4}
	st.Release.StepIndex, st.Release.Position, st.Release.StartTime, st.Exposure.Configured = 2, "3/5", &metav1.Time{Time: start}, "25%"
	st.Analysis = v1alpha1.AnalysisStatus{Verdict: v1alpha1.VerdictPass, Metrics: []v1alpha1.MetricStatus{{Name: "errors", Verdict: v1alpha1.VerdictPass, Canary: "0/900"}}}
	switch state {
	case v1alpha1.ReasonReleasing:
		st.Wait = v1alpha1.WaitStatus{Reason: v1alpha1.WaitHold, Summary: "Soaking", Until: &metav1.Time{Time: listTime.Add(4 * time.Minute)}}
		st.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateHold, State: v1alpha1.GateWaiting, Deadline: &metav1.Time{Time: listTime.Add(4 * time.Minute)}}}
	case v1alpha1.ReasonWaitingForApproval:
		st.Release.Gates = waiting(name).Status.Release.Gates
	case v1alpha1.ReasonRolledBack:
		st.Release.Stage, st.Wait.Summary = v1alpha1.StageAborted, "the analysis failed: errors: 9 bad of 179 (5%), limit 1%"
		st.Analysis.Verdict = v1alpha1.VerdictFail
	case v1alpha1.ReasonQueued:
		st.Release.Stage, st.WaitingFor = v1alpha1.StageIdle, "a slot in class standard"
		st.Next = v1alpha1.NextStatus{Revision: "w8", Reason: state, Since: &metav1.MicroTime{Time: start}}
	default:
		st.Release.Stage = v1alpha1.StageIdle
	}
	return r
}

// BenchmarkList serves the list of 2,000 Rollouts in 100 namespaces.
func BenchmarkList(b *testing.B) {
	states := []string{v1alpha1.ReasonReleasing, v1alpha1.ReasonWaitingForApproval, v1alpha1.ReasonRolledBack, v1alpha1.ReasonQueued}
	for _, bc := range []struct {
		name, path string
		active     int
	}{{"40Active", "/", 40}, {"AllActive", "/", 2000}, {"Filtered", "/?filter=team-42", 2000}, {"AllRows", "/?stable=show", 40}} {
		b.Run(bc.name, func(b *testing.B) {
			rollouts := make([]client.Object, 2000)
			for i := range rollouts {
				state := v1alpha1.ReasonStable
				if i < bc.active {
					state = states[i%len(states)]
				}
				rollouts[i] = standardRollout(fmt.Sprintf("team-%d", i/20), fmt.Sprintf("web-%d", i), state)
			}
			d, size := listing(b, rollouts...), 0
			b.ReportAllocs()
			for b.Loop() {
				size = len(listed(b, d, bc.path))
			}
			b.ReportMetric(float64(size), "B/page")
		})
	}
}
