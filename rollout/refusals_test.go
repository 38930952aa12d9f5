package rollout

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/analysis"
	"github.com/weir-dev/weir/rollout/gate"
)

func setups() map[string]setup {
	route := &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "HTTPRoute", Name: "web"}}}
	return map[string]setup{
		"Surge":        {kind: v1alpha1.KindDeployment},
		"SurgeService": {kind: v1alpha1.KindDeployment, traffic: &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: "web"}}}},
		"SurgeRoute":   {kind: v1alpha1.KindDeployment, traffic: route},
		"Replace":      {kind: v1alpha1.KindDeployment, capacity: v1alpha1.CapacityReplace},
		"ReplaceRoute": {kind: v1alpha1.KindDeployment, capacity: v1alpha1.CapacityReplace, traffic: route},
		"StatefulSet":  {kind: v1alpha1.KindStatefulSet},
	}
}

// endings returns the ways in which a release ends badly.
func endings() map[string]func(*refusing) {
	return map[string]func(*refusing){
		"Abort":   func(r *refusing) { r.command(v1alpha1.ActionAbort) },
		"Restart": func(r *refusing) { r.start(); r.command(v1alpha1.ActionAbort) },
		"Verdict": func(r *refusing) {
			status := r.current().Status
			r.answer, r.handled = &analysis.Answer{Verdict: &gate.Verdict{Release: status.Release.Number, Revision: status.Canary.Revision, Value: v1alpha1.VerdictFail}}, 0
		},
		"Crash": (*refusing).crash,
	}
}

// crash restarts the containers of web:v2 for the third time. They are ready again, so they still get requests.
func (r *refusing) crash() {
	now, before := metav1.Now(), metav1.NewTime(time.Now().Add(-30*time.Second))
	for _, pod := range stored[*corev1.Pod](r.cluster) {
		if pod.Spec.Containers[0].Image == "web:v2" {
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{
				Name: "web", Ready: true, RestartCount: 3, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: now}},
				LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Reason: "Error", StartedAt: before, FinishedAt: now}},
			}}
			r.put(pod)
		}
	}
	r.trouble = true
}

// ownRequests returns the requests without which the canary cannot lose its traffic.
func (s setup) ownRequests(ending string) []string {
	// Each write but a decrease of the weight confirms that the decision is still the latest.
	own := []string{"get Rollout"}
	switch {
	case s.isRouted():
		return []string{"get HTTPRoute", "patch HTTPRoute"}
	case s.kind == v1alpha1.KindStatefulSet:
		return append(own, "get StatefulSet", "patch StatefulSet", "list ControllerRevision", "list Pod", "get Pod", "delete Pod")
	case s.traffic != nil:
		own = append(own, "get Service", "patch Service")
		if ending == "Restart" {
			own = append(own, "get ReplicaSet") // A new process has yet to hash their templates.
		}
	default:
		own = append(own, "get ReplicaSet", "patch ReplicaSet")
		if ending == "Crash" {
			own = append(own, "list Pod")
		}
	}
	return append(own, "get Deployment", "list ReplicaSet")
}

// TestRefusedRequests refuses each request of a step and its rollback in turn.
func TestRefusedRequests(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	for name, s := range setups() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var atStep *refusing
			synctest.Test(t, func(t *testing.T) { atStep = newRefusing(t, s) })
			for ending, end := range endings() {
				var requests []string
				synctest.Test(t, func(t *testing.T) {
					r := atStep.clone(t)
					end(r)
					if r.run(time.Minute); r.state() != v1alpha1.ReasonRolledBack || r.serves("web:v2") {
						t.Fatalf("%s: with all requests allowed, the state is %s: %+v", ending, r.state(), r.current().Status.Wait)
					}
					requests = slices.Sorted(maps.Keys(r.requests))
				})
				for _, request := range requests {
					t.Run(ending+"/"+request, func(t *testing.T) {
						synctest.Test(t, func(t *testing.T) {
							r := atStep.clone(t)
							r.refused = request
							end(r)
							r.checkRollback(slices.Contains(s.ownRequests(ending), request))
						})
					})
				}
			}
		})
	}
}

// checkRollback checks a rollback while a request is refused, and afterward. isOwn is true if it needs the request.
func (r *refusing) checkRollback(isOwn bool) {
	r.t.Helper()
	within := 10 * time.Second
	if r.hangs {
		within = 2 * time.Minute
	}
	if r.run(within); r.serves("web:v2") && !isOwn {
		r.t.Errorf("the canary still has traffic: %+v, with error %v", r.current().Status.Wait, r.err)
	}
	r.run(5 * within)
	wait := r.current().Status.Wait
	isNamed := strings.Contains(wait.Detail, refusal) && r.state() == v1alpha1.ReasonHeld && wait.Remedy != ""
	if r.refused == "update status of Rollout" {
		isNamed = slices.ContainsFunc(r.log, func(line string) bool {
			return strings.HasPrefix(line, "event Warning") && strings.Contains(line, refusal)
		})
	}
	if (r.err != nil || r.state() != v1alpha1.ReasonRolledBack) && !isNamed {
		r.t.Errorf("the state %s does not name the error %v: %+v", r.state(), r.err, wait)
	}
	if !r.serves("web:v1") {
		r.t.Error("the stable version has no traffic")
	}
	r.refused = ""
	if r.run(time.Minute); r.state() != v1alpha1.ReasonRolledBack || r.serves("web:v2") || r.err != nil {
		r.t.Errorf("once the request is allowed, the state is %s: %+v, with error %v", r.state(), r.current().Status.Wait, r.err)
	}
}

// TestLostCanaryWithoutStatus checks that requests leave a canary without a Service while the status cannot be written.
func TestLostCanaryWithoutStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRefusing(t, setups()["SurgeRoute"])
		before := r.weights()
		r.refused = "update status of Rollout"
		r.loseCanaryService()

		if r.run(time.Minute); maps.Equal(r.weights(), before) {
			t.Errorf("the route still has the weights %v, with error %v", before, r.err)
		}
	})
}

func (r *refusing) loseCanaryService() {
	for _, service := range stored[*corev1.Service](r.cluster) {
		if strings.HasSuffix(service.Name, "-canary") {
			r.remove(service)
		}
	}
}

// sideReads are live reads that a step needs, but a rollback does not.
func sideReads() []string {
	return []string{"list Pod", "list Service", "list EndpointSlice", "list Approval", "list Job", "get PersistentVolumeClaim", "list Deployment"}
}

func TestUnansweredReadsStopNoRollback(t *testing.T) {
	for _, request := range sideReads() {
		t.Run(request, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRefusing(t, setups()["SurgeService"])
				r.refused, r.hangs = request, true
				r.command(v1alpha1.ActionAbort)
				r.checkRollback(false)
			})
		})
	}
}

// TestFailedReadsPassNoStep checks that what is unread does not count as absent.
func TestFailedReadsPassNoStep(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	for _, request := range append(sideReads(), "list BackendTLSPolicy", "get HTTPRoute", "get Deployment", "list ReplicaSet") {
		t.Run(request, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRefusing(t, setups()["SurgeRoute"])
				before, weights := r.current().Status, r.weights()
				r.refused = request
				r.command(v1alpha1.ActionApprove)
				if r.run(time.Second); r.current().Status.Record.Seq != before.Record.Seq {
					t.Errorf("a single failure changes the status: %+v", r.current().Status.Wait)
				}
				r.run(time.Minute)
				status := r.current().Status
				if !maps.Equal(r.weights(), weights) || status.Release.StepIndex != 0 || !slices.Equal(status.Traffic.Ports, before.Traffic.Ports) {
					t.Errorf("the release has changed: weights %v, status %+v", r.weights(), status)
				}
				if r.state() != v1alpha1.ReasonHeld || !strings.Contains(status.Wait.Detail, refusal) {
					t.Errorf("the state is %s: %+v", r.state(), status.Wait)
				}
				if r.run(time.Minute); r.current().Status.Record.Seq != status.Record.Seq {
					t.Error("the status keeps being written")
				}
				r.refused = ""
				if r.run(time.Minute); r.current().Status.Release.StepIndex != 1 {
					t.Errorf("the release does not go on: %+v", r.current().Status.Wait)
				}
			})
		})
	}
}
