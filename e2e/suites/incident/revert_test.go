package incident

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestWaysBack checks that each way to go back ends an outage nearly as soon as a revert without Weir does.
func TestWaysBack(t *testing.T) {
	t.Parallel()
	const allowance, baseline = 20 * time.Second, "without-weir"
	rolloutUndo := func(a *app) { a.MustKubectl(framework.Admin, "", "rollout", "undo", a.workload()) }
	ways := map[string]func(*app){
		baseline:       rolloutUndo,
		"undo":         func(a *app) { a.weir("undo") },
		"rollout-undo": rolloutUndo,
		"helm":         func(a *app) { a.helm("rollback", framework.Name) },
		"apply":        func(a *app) { a.push("v1") },
	}

	for _, kind := range []string{v1alpha1.KindDeployment, v1alpha1.KindStatefulSet} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			var mu sync.Mutex
			took := map[string]time.Duration{}

			// The group returns when all its tests have ended.
			t.Run("by", func(t *testing.T) {
				for way, goBack := range ways {
					t.Run(way, func(t *testing.T) {
						t.Parallel()
						a := open(t, strings.ToLower(kind)+"-"+way, options{kind: kind, usesHelm: way == "helm", withoutWeir: way == baseline})
						outage := a.timeRevert(goBack)

						mu.Lock()
						defer mu.Unlock()
						took[way] = outage
					})
				}
			})

			for way, outage := range took {
				if without, ok := took[baseline]; ok && outage > without+allowance {
					framework.Unsafe(t, "after %s, the outage lasted for %s, and for %s without Weir", way, outage, without)
				}
			}
		})
	}
}

// timeRevert lets a promoted version fail, goes back, and returns how long that version still answered.
func (a *app) timeRevert(goBack func(*app)) time.Duration {
	a.T.Helper()
	a.shipV2()
	a.fail("v2", 0.5, "60ms")
	a.Sample(15 * time.Second)

	began := time.Now()
	goBack(a)
	outage := a.awaitLastAnswer("v2").Sub(began).Round(100 * time.Millisecond)
	a.T.Logf("v2 answered for %s more, and %d requests failed", outage, a.failedSince(began))
	return outage
}

// TestRevertOfFastErrors checks that a revert is not rolled back for being slower than the errors that it ends,
// and that the Rollout is Degraded until users are served.
func TestRevertOfFastErrors(t *testing.T) {
	t.Parallel()
	a := open(t, "fast-errors", options{})
	a.shipV2()
	a.fail("v2", 1, "2ms")
	a.Await("the report", isDegraded)

	next := a.Follow()
	began := time.Now()
	a.weir("undo")
	r := next("the end of the report", func(r *v1alpha1.Rollout) bool { return !isDegraded(r) })
	cleared := time.Now()

	next("the end of the revert", func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Number == 2 && !r.Status.Release.Stage.GoesUp()
	})
	if r, err := a.Rollout(t.Context()); err != nil || r.Status.Release.Cause != "" {
		t.Fatalf("the revert was rolled back: %v: %s", err, framework.Describe(r))
	}
	a.Await("the promotion of the revert", framework.Promoted(2))

	recovered := a.awaitLastAnswer("v2")
	t.Logf("v2 answered for %s more, %d requests failed, and Degraded ended after %s", recovered.Sub(began), a.failedSince(began), cleared.Sub(began))
	if recovered.After(cleared.Add(framework.Settle)) {
		framework.Unsafe(t, "Degraded ended %s before the errors did: %s", recovered.Sub(cleared), framework.Describe(r))
	}
	a.NoneFailed("v2")
}

// TestRevertThatHasBecomeBad checks that the earlier version loses its traffic again if it now fails, as it may
// after a migration.
func TestRevertThatHasBecomeBad(t *testing.T) {
	t.Parallel()
	const limit = 2 * time.Minute
	for name, tc := range map[string]struct {
		kind string
		// These are the shares of the requests that the two versions fail.
		promoted, earlier float64
	}{
		"some":        {earlier: 0.3},
		"worse":       {promoted: 0.2, earlier: 1},
		"statefulset": {kind: v1alpha1.KindStatefulSet, earlier: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := open(t, "bad-"+name, options{kind: tc.kind})
			a.shipV2()
			a.fail("v1", tc.earlier, "2ms")
			a.fail("v2", tc.promoted, "60ms")
			a.Sample(time.Minute)

			began := time.Now()
			a.weir("undo")
			exposed := a.AwaitAnswer(framework.ViaGateway, "v1", began)
			lasted := a.awaitLastAnswer("v1").Sub(exposed).Round(time.Second)

			t.Logf("v1 answered for %s, and %d requests failed", lasted, a.failedSince(began))
			if lasted > limit {
				framework.Unsafe(t, "v1 kept its traffic for %s, want at most %s", lasted, limit)
			}
			a.Await("the rollback of the revert", framework.RolledBack(2))
		})
	}
}
