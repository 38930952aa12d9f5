package basics

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/audit"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

const (
	// maxConflicts allows for the handover, which races with the Deployment controller's status updates.
	maxConflicts = 2
	// The controller looks for missing kinds once in a period, with or without a release.
	maxDiscovery, discoveryPeriod = 14, 30 * time.Second
)

// TestRequestBudget limits the controller's API requests for a release of three steps. Run it with -v to
// see them in order. It is not parallel, because discovery has no namespace to tell tests apart.
func TestRequestBudget(t *testing.T) {
	if framework.PausedMode() {
		t.Skip("the budget is for clusters with mutating policies")
	}
	cases := map[string]struct {
		spec   v1alpha1.RolloutSpec
		budget int
	}{
		"native": {v1alpha1.RolloutSpec{Steps: framework.HeldPods("10%", "50%", "100%")}, 64},
		"route":  {v1alpha1.RolloutSpec{Steps: framework.HeldSteps(10, 50, 100), Traffic: framework.RouteRefs()}, 149},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			for _, step := range c.spec.Steps {
				step.Gates.Hold = "0s"
			}
			f := environment.NewFixture(t, "requests-"+name)
			f.Deploy(framework.ShopOptions{Native: c.spec.Traffic == nil, Replicas: 3})
			f.Manage(c.spec)
			began := time.Now()
			f.Push("v2", nil)
			f.Await("the promotion", func(r *v1alpha1.Rollout) bool { return framework.Promoted(1)(r) && len(r.Finalizers) == 0 })
			requests := requestsSince(f, began)
			t.Log(trace(requests))
			var discovery, conflicts int
			for _, r := range requests {
				if r.ObjectRef.Resource == "discovery" {
					discovery++
				} else if r.ResponseStatus.Code == http.StatusConflict {
					conflicts++
				}
			}
			if n := len(requests) - discovery; n == 0 || n > c.budget {
				t.Errorf("the release made %d requests besides discovery, want 1 to %d", n, c.budget)
			}
			if conflicts > maxConflicts {
				t.Errorf("the release had %d conflicts, want at most %d", conflicts, maxConflicts)
			}
			if most := maxDiscovery * int(1+time.Since(began)/discoveryPeriod); discovery > most {
				t.Errorf("the controller made %d requests for discovery, want at most %d", discovery, most)
			}
		})
	}
}

// requestsSince returns the controller's completed requests in the fixture's namespace and for discovery, oldest first.
func requestsSince(f *framework.Fixture, began time.Time) (requests []*auditv1.Event) {
	end := time.Now().Add(time.Second) // Events follow the last status update.
	// The log is written in batches. The controller keeps renewing its lease.
	f.Eventually("the audit log to be written", func(context.Context) (err error) {
		if requests, err = audit.Requests(environment.AuditLog, chart.ControllerUsername); err != nil {
			return err
		}
		return framework.Expect(len(requests) > 0 && requests[len(requests)-1].StageTimestamp.After(end), "it ends before %s", end)
	})
	for _, r := range requests {
		if r.ObjectRef == nil {
			r.ObjectRef = &auditv1.ObjectReference{Namespace: f.Namespace, Resource: "discovery", Name: r.RequestURI}
		}
	}
	slices.SortFunc(requests, func(a, b *auditv1.Event) int {
		return a.RequestReceivedTimestamp.Compare(b.RequestReceivedTimestamp.Time)
	})
	return slices.DeleteFunc(requests, func(r *auditv1.Event) bool {
		return r.Stage != auditv1.StageResponseComplete || r.ObjectRef.Namespace != f.Namespace || !r.RequestReceivedTimestamp.After(began)
	})
}

// trace lists requests in order, and then counts them by verb and resource.
func trace(requests []*auditv1.Event) string {
	lines, counts := []string{fmt.Sprintf("%d requests:", len(requests))}, map[audit.Right]int{}
	for _, r := range requests {
		counts[audit.RightOf(r)]++
		after := r.RequestReceivedTimestamp.Sub(requests[0].RequestReceivedTimestamp.Time)
		lines = append(lines, fmt.Sprintf("%7.3fs %d %s %s", after.Seconds(), r.ResponseStatus.Code, r.Verb, path.Join(r.ObjectRef.Resource, r.ObjectRef.Name, r.ObjectRef.Subresource)))
	}
	for _, right := range slices.Sorted(maps.Keys(counts)) {
		lines = append(lines, fmt.Sprintf("%4d %s", counts[right], right))
	}
	return strings.Join(lines, "\n")
}
