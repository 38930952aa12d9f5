package analysis

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
)

var web = v1alpha1.RolloutKey(types.NamespacedName{Namespace: "shop", Name: "web"})

var templates = []metrics.Template{{Ref: "AnalysisTemplate/a"}}

// subject adds the test templates to a request.
func subject(request metrics.Request) metrics.Request {
	request.Templates = templates
	return request
}

func measureNothing(context.Context, string, metrics.Request, time.Time) (evaluate.Share, bool, error) {
	return evaluate.Share{}, false, nil
}

// script is a fake Evaluator that calls the functions in next in order, and then repeats the last.
type script struct {
	mutex       sync.Mutex
	evaluations []metrics.Request
	next        []func(metrics.Request) (metrics.Verdict, error)
}

func (s *script) Evaluate(_ context.Context, request metrics.Request) (metrics.Verdict, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	answer := s.next[min(len(s.evaluations), len(s.next)-1)]
	s.evaluations = append(s.evaluations, request)
	return answer(request)
}

func (s *script) count() int {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return len(s.evaluations)
}

// returning returns a script function with the given verdict and evaluation interval.
func returning(value v1alpha1.VerdictValue, interval time.Duration) func(metrics.Request) (metrics.Verdict, error) {
	return func(r metrics.Request) (metrics.Verdict, error) {
		return metrics.Verdict{Release: r.Release, Revision: r.CanaryRevision, Value: value, Step: value, NextLook: r.Now.Add(interval)}, nil
	}
}

type names struct{ unknown bool }

func (n names) Names(v1alpha1.Key) (stable, canary []string, ok bool) {
	return []string{"web-a-1"}, []string{"web-w1-1"}, !n.unknown
}

type counter struct {
	mutex  sync.Mutex
	errors int
}

func (c *counter) Look(_ v1alpha1.VerdictValue, _ time.Duration, err error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if err != nil {
		c.errors++
	}
}

// start runs a Runner in the test's synctest bubble until the test ends.
func start(t *testing.T, evaluator Evaluator, pods Pods) (*Runner, *counter, func() int) {
	t.Helper()
	var mutex sync.Mutex
	calls := 0
	seen := &counter{}
	r := New(evaluator, measureNothing, pods, seen, func(v1alpha1.Key) {
		mutex.Lock()
		defer mutex.Unlock()
		calls++
	})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := r.Start(ctx); err != nil {
			t.Error(err)
		}
	}()
	t.Cleanup(func() { cancel(); <-done })
	return r, seen, func() int {
		mutex.Lock()
		defer mutex.Unlock()
		return calls
	}
}

func TestFindingIsEvaluatedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		beginRead := func(r metrics.Request) (metrics.Verdict, error) {
			time.AfterFunc(time.Second, r.OnFinding)
			return returning(v1alpha1.VerdictPass, time.Minute)(r)
		}
		s := &script{next: []func(metrics.Request) (metrics.Verdict, error){beginRead, returning(v1alpha1.VerdictFail, time.Minute)}}
		r, _, _ := start(t, s, names{})
		r.Follow(web, subject(metrics.Request{Release: 1}))
		time.Sleep(2 * time.Second)
		if got, ok := r.Answer(web); !ok || got.Verdict.Value != v1alpha1.VerdictFail || s.count() != 2 {
			t.Errorf("got %+v after %d evaluations, want a failure after 2", got.Verdict, s.count())
		}
	})
}

func TestInterval(t *testing.T) {
	cases := map[string]struct {
		reason      string
		interval    time.Duration
		within      time.Duration
		evaluations int
	}{
		"AsAsked":  {reason: "the evaluator chooses the interval", interval: 10 * time.Second, within: 35 * time.Second, evaluations: 4},
		"TooOften": {reason: "an evaluator cannot cause a busy loop", interval: time.Millisecond, within: 3500 * time.Millisecond, evaluations: 4},
		"TooLate":  {reason: "an evaluator cannot delay the next evaluation indefinitely", interval: time.Hour, within: 150 * time.Second, evaluations: 3},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &script{next: []func(metrics.Request) (metrics.Verdict, error){returning(v1alpha1.VerdictNoFailure, tc.interval)}}
				r, _, calls := start(t, s, names{})
				r.Follow(web, subject(metrics.Request{Release: 1, CanaryRevision: "w1"}))
				time.Sleep(tc.within)
				synctest.Wait()
				if got := s.count(); got != tc.evaluations {
					t.Errorf("%s: %d evaluations within %s, want %d", tc.reason, got, tc.within, tc.evaluations)
				}
				if got := calls(); got != 1 {
					t.Errorf("an unchanged result must trigger one callback: got %d calls", got)
				}
			})
		})
	}
}

func TestChangeCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &script{next: []func(metrics.Request) (metrics.Verdict, error){
			returning(v1alpha1.VerdictInconclusive, time.Second),
			returning(v1alpha1.VerdictInconclusive, time.Second),
			returning(v1alpha1.VerdictFail, time.Minute),
		}}
		r, _, calls := start(t, s, names{})
		r.Follow(web, subject(metrics.Request{Release: 3, CanaryRevision: "w1"}))
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if got := calls(); got != 2 {
			t.Errorf("the first result and the changed result must each trigger a callback: got %d calls, want 2", got)
		}
		got, ok := r.Answer(web)
		if !ok || got.Verdict.Value != v1alpha1.VerdictFail || got.Verdict.Release != 3 {
			t.Errorf("the newest verdict is kept: got %+v, %t", got, ok)
		}
		want := metrics.Request{Templates: templates, Release: 3, CanaryRevision: "w1", StablePods: []string{"web-a-1"}, CanaryPods: []string{"web-w1-1"}, Now: s.evaluations[0].Now}
		if diff := cmp.Diff(want, s.evaluations[0], cmpopts.IgnoreFields(want, "OnFinding")); diff != "" {
			t.Errorf("an evaluation has the pods and the time: -want, +got:\n%s", diff)
		}
	})
}

// TestConfirmedFailureCalls checks that a reconcile is triggered when a second pod confirms a failure.
func TestConfirmedFailureCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fails := returning(v1alpha1.VerdictFail, time.Second)
		singlePod := func(r metrics.Request) (metrics.Verdict, error) {
			v, err := fails(r)
			v.Lone = true
			return v, err
		}
		r, _, calls := start(t, &script{next: []func(metrics.Request) (metrics.Verdict, error){singlePod, fails}}, names{})
		r.Follow(web, subject(metrics.Request{Release: 3, CanaryRevision: "w1"}))
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if got := calls(); got != 2 {
			t.Errorf("got %d calls, want 2", got)
		}
	})
}

func TestNewStepIsEvaluatedImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &script{next: []func(metrics.Request) (metrics.Verdict, error){returning(v1alpha1.VerdictPass, time.Minute)}}
		r, _, _ := start(t, s, names{})
		r.Follow(web, subject(metrics.Request{Release: 1, CanaryRevision: "w1"}))
		synctest.Wait()
		r.Follow(web, subject(metrics.Request{Release: 1, CanaryRevision: "w1"}))
		synctest.Wait()
		if got := s.count(); got != 1 {
			t.Errorf("following the same subject again must not trigger an evaluation: got %d evaluations", got)
		}
		began := time.Now()
		r.Follow(web, subject(metrics.Request{Release: 1, CanaryRevision: "w1", StepStart: began}))
		synctest.Wait()
		if got := s.count(); got != 2 {
			t.Errorf("a new step needs a new evaluation: got %d evaluations, want 2", got)
		}
		if got, _ := r.Answer(web); !got.StepStart.Equal(began) {
			t.Errorf("a verdict names the step that it is about: got %s, want %s", got.StepStart, began)
		}
		r.Follow(web, subject(metrics.Request{Release: 1, CanaryRevision: "w1", StepStart: began, NextWeight: 5000}))
		if _, ok := r.Answer(web); !ok {
			t.Error("editing a step discarded the release's result")
		}
		synctest.Wait()
		if got := s.count(); got != 3 {
			t.Errorf("a changed next weight needs a new evaluation: got %d evaluations, want 3", got)
		}
		s.mutex.Lock() // Delays the first evaluation of the new release.
		r.Follow(web, subject(metrics.Request{Release: 2, CanaryRevision: "w1"}))
		if _, ok := r.Answer(web); ok {
			t.Error("a new release must start without a verdict")
		}
		s.mutex.Unlock()
		synctest.Wait()
		r.Forget(web)
		evaluations := s.count()
		time.Sleep(time.Hour)
		synctest.Wait()
		if got := s.count(); got != evaluations {
			t.Errorf("a forgotten release is not evaluated: got %d evaluations more", got-evaluations)
		}
	})
}

// TestCountersStay checks that a release keeps its request counters if a later subject has none.
func TestCountersStay(t *testing.T) {
	before := &metrics.RequestCounters{ServiceLabel: "before"}
	after := &metrics.RequestCounters{ServiceLabel: "after"}
	cases := map[string]struct {
		reason string
		next   metrics.Request
		want   *metrics.RequestCounters
	}{
		"Unknown":  {reason: "the counters are kept while a route's parents are unknown", next: metrics.Request{Release: 1, CanaryRevision: "w1"}, want: before},
		"Step":     {reason: "the counters are kept in the next step", next: metrics.Request{Release: 1, CanaryRevision: "w1", StepStart: time.Unix(60, 0)}, want: before},
		"Known":    {reason: "newly known counters replace the old counters", next: metrics.Request{Release: 1, CanaryRevision: "w1", Requests: after}, want: after},
		"Release":  {reason: "a new release starts without counters", next: metrics.Request{Release: 2, CanaryRevision: "w1"}},
		"Revision": {reason: "a new revision starts without counters", next: metrics.Request{Release: 1, CanaryRevision: "w2"}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &script{next: []func(metrics.Request) (metrics.Verdict, error){returning(v1alpha1.VerdictNoFailure, time.Second)}}
				r, _, _ := start(t, s, names{})
				r.Follow(web, subject(metrics.Request{Release: 1, CanaryRevision: "w1", Requests: before}))
				synctest.Wait()
				r.Follow(web, subject(tc.next))
				time.Sleep(5 * time.Second)
				synctest.Wait()
				if diff := cmp.Diff(tc.want, s.evaluations[len(s.evaluations)-1].Requests); diff != "" {
					t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
				}
			})
		})
	}
}

func TestEvaluationError(t *testing.T) {
	cases := map[string]struct {
		reason string
		answer func(metrics.Request) (metrics.Verdict, error)
		want   string
	}{
		"Error": {
			reason: "an error is missing data, never a failure and never a pass",
			answer: func(metrics.Request) (metrics.Verdict, error) {
				return metrics.Verdict{Value: v1alpha1.VerdictPass}, errors.New("cannot query: no answer")
			},
			want: "cannot query: no answer",
		},
		"Panic": {
			reason: "a panic in the evaluator affects only one evaluation",
			answer: func(metrics.Request) (metrics.Verdict, error) { panic("index out of range") },
			want:   "cannot evaluate the analysis: panic: index out of range",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &script{next: []func(metrics.Request) (metrics.Verdict, error){tc.answer}}
				r, seen, calls := start(t, s, names{})
				began := time.Now()
				r.Follow(web, subject(metrics.Request{Release: 7, CanaryRevision: "w1"}))
				time.Sleep(12 * time.Second)
				synctest.Wait()
				got, _ := r.Answer(web)
				want := &metrics.Verdict{
					Release: 7, Revision: "w1", Value: v1alpha1.VerdictNoData, Step: v1alpha1.VerdictNoData,
					Reason: "EvaluationFailed", Message: tc.want, MissingSince: began,
				}
				if diff := cmp.Diff(want, got.Verdict); diff != "" {
					t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
				}
				if seen.errors != 3 || calls() != 1 {
					t.Errorf("%s: %d errors counted and %d calls, want 3 and 1", tc.reason, seen.errors, calls())
				}
			})
		})
	}
}

func TestNoEvaluationWithoutPods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &script{next: []func(metrics.Request) (metrics.Verdict, error){returning(v1alpha1.VerdictPass, time.Second)}}
		r, _, _ := start(t, s, names{unknown: true})
		r.Follow(web, subject(metrics.Request{Release: 1}))
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if got := s.count(); got != 0 {
			t.Errorf("an evaluation before the pods are known would see no requests at all: got %d evaluations", got)
		}
	})
}

func TestFollowBeforeStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &script{next: []func(metrics.Request) (metrics.Verdict, error){returning(v1alpha1.VerdictPass, time.Minute)}}
		r := New(s, measureNothing, names{}, &counter{}, func(v1alpha1.Key) {})
		r.Follow(web, subject(metrics.Request{Release: 1}))
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- r.Start(ctx) }()
		synctest.Wait()
		if got := s.count(); got != 1 {
			t.Errorf("a release followed before Start is evaluated: got %d evaluations, want 1", got)
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// TestWork checks that without other counters, the share is derived from the events that the pods counted.
func TestWork(t *testing.T) {
	for _, services := range [][]string{nil, {"web-canary"}} {
		synctest.Test(t, func(t *testing.T) {
			s := &script{next: []func(metrics.Request) (metrics.Verdict, error){func(metrics.Request) (metrics.Verdict, error) {
				return metrics.Verdict{Value: v1alpha1.VerdictPass, Work: evidence.Work{Canary: 20, Total: 100}}, nil
			}}}
			r, _, _ := start(t, s, names{})
			began := time.Now()
			r.Follow(web, subject(metrics.Request{Release: 1, StepStart: began, CanaryServices: services}))
			synctest.Wait()
			got, _ := r.Answer(web)
			if got.Share == nil || !got.Share.ByPods || got.Share.Weight() != 2000 || !got.Share.Start.Equal(began) {
				t.Errorf("Services %v: got the share %+v", services, got.Share)
			}
		})
	}
}

func TestShare(t *testing.T) {
	cases := map[string]struct {
		reason string
		step   bool
		ok     bool
		err    error
		panics bool
		want   *evaluate.Share
	}{
		"Measured":    {reason: "the share of a step is measured since the step began", step: true, ok: true, want: &evaluate.Share{Canary: 5, Total: 100}},
		"NotVerified": {reason: "before the step began there is nothing to measure", ok: true},
		"NotCounted":  {reason: "a source that counts no requests by Service measures nothing", step: true},
		"Error":       {reason: "an error measures nothing", step: true, ok: true, err: errors.New("no answer")},
		"Panic":       {reason: "a panic yields no share and does not affect other releases", step: true, ok: true, panics: true},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				measure := func(_ context.Context, _ string, asked metrics.Request, start time.Time) (evaluate.Share, bool, error) {
					namespace, stable, canary, end := asked.Namespace, asked.StableServices, asked.CanaryServices, asked.Now
					if !start.Equal(began) || !end.Equal(time.Now()) || namespace != "shop" || len(stable) != 1 || len(canary) != 1 {
						t.Errorf("asked for %s from %s to %s, Services %v and %v", namespace, start, end, stable, canary)
					}
					if tc.panics {
						panic("unexpected response")
					}
					return evaluate.Share{Canary: 5, Total: 100}, tc.ok, tc.err
				}
				r := New(&script{}, measure, names{}, &counter{}, func(v1alpha1.Key) {})
				s := metrics.Request{Namespace: "shop", Release: 1, StableServices: []string{"web"}, CanaryServices: []string{"web-canary"}}
				if tc.step {
					s.StepStart = began
				}
				r.Follow(web, s)
				ctx, cancel := context.WithCancel(t.Context())
				done := make(chan error)
				go func() { done <- r.Start(ctx) }()
				synctest.Wait()
				got, ok := r.Answer(web)
				if !ok || got.Verdict != nil {
					t.Errorf("without templates there is an answer without a verdict: got %+v, %t", got, ok)
				}
				var share *evaluate.Share
				if got.Share != nil {
					share = &got.Share.Share
				}
				if diff := cmp.Diff(tc.want, share); diff != "" {
					t.Errorf("%s: -want, +got:\n%s", tc.reason, diff)
				}
				cancel()
				if err := <-done; err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// TestNeighbors checks that no evaluation overlooks the proxy, and that a notice triggers a reconcile.
func TestNeighbors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		passes := returning(v1alpha1.VerdictPass, time.Second)
		s := &script{next: []func(metrics.Request) (metrics.Verdict, error){passes, func(r metrics.Request) (metrics.Verdict, error) {
			v, err := passes(r)
			v.Notices = []v1alpha1.Notice{{Subject: "payments", Message: r.Now.String()}}
			return v, err
		}}}
		r, _, calls := start(t, s, names{})
		proxy, listed := &evidence.CallCounters{}, time.Now().Add(2*time.Second)
		r.Calls = func(v1alpha1.Key) (*evidence.CallCounters, bool) { return proxy, !time.Now().Before(listed) }
		spec := v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{Neighbors: &v1alpha1.NeighborsMetric{Signal: v1alpha1.SignalCalls}}}}
		r.Follow(web, metrics.Request{CanaryPods: []string{"web-2"}, Templates: []metrics.Template{{Spec: spec}}})
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if first := s.evaluations[0]; first.Calls != proxy || !first.Now.Equal(listed) {
			t.Errorf("the first evaluation is at %s with %v, want the proxy's counters at %s", first.Now, first.Calls, listed)
		}
		if got := calls(); got != 2 {
			t.Errorf("got %d calls, want one for the first verdict and one for the notice", got)
		}
	})
}

func TestShareIsReadFromPrometheus(t *testing.T) {
	var asked string
	r := New(nil, func(_ context.Context, source string, _ metrics.Request, _ time.Time) (evaluate.Share, bool, error) {
		asked = source
		return evaluate.Share{}, true, nil
	}, nil, nil, nil)
	r.share(t.Context(), metrics.Request{CanaryServices: []string{"web-canary"}, StepStart: time.Now(), Templates: []metrics.Template{
		{Spec: v1alpha1.AnalysisTemplateSpec{MetricSourceName: "checks", Metrics: []v1alpha1.Metric{{Condition: &v1alpha1.ConditionMetric{HTTP: &v1alpha1.HTTPQuery{}}}}}},
		{Spec: v1alpha1.AnalysisTemplateSpec{MetricSourceName: "prometheus"}},
	}})
	if asked != "prometheus" {
		t.Errorf("the share is read from %q", asked)
	}
}
