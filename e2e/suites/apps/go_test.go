package apps

import (
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

const (
	// goRate is the number of requests a second for a Go app's main path.
	goRate = 10
	// holdTimeout is how long a step may last before it holds a harmful version. That takes up to
	// about eight minutes, and the rest allows for a busy machine.
	holdTimeout = 10 * time.Minute
	// sample is how long a test watches the answers to users. It covers three scrapes.
	sample = 30 * time.Second
)

// TestGoApps releases versions that harm users although their metrics show no error, and unchanged ones.
// Each release has a workload of its own, so that all run at once. The test is not parallel to the others:
// together, their apps and users can fill two cores and starve the control plane.
func TestGoApps(t *testing.T) {
	forEach(t, []app{goPromhttp, goOTel}, func(t *testing.T, routed app) {
		unrouted := routed
		unrouted.Unrouted = true
		run := func(name string, a app, test func(*service)) {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				test(start(t, environment, a, goRate))
			})
		}

		run("route-unchanged", routed, func(s *service) { s.expectPromotion("errors") })
		run("route-panics", routed, func(s *service) { s.expectStop(panics, "where its share should give") })
		run("route-endpoint-panics", routed, func(s *service) { s.expectStop(endpointPanics, "where its share should give") })
		run("route-redirects", routed, func(s *service) {
			s.expectStop(redirects, "redirect")
			if routed.Name == goOTel.Name {
				s.expectPromoteEndsHold()
			} else {
				s.expectAbortEndsHold()
			}
		})

		// Without a route, long-lived connections can explain why a version counts 30 % fewer requests.
		run("service-unchanged", unrouted, func(s *service) { s.expectPromotion("errors") })
		run("service-endpoint-panics", unrouted, func(s *service) { s.expectStop(endpointPanics, "") })
		run("service-redirects", unrouted, func(s *service) { s.expectStop(redirects, "") })
	})
}

// expectStop releases a harmful version, which must be held or rolled back before it has all traffic.
// If it is held behind a route, the message must contain seen.
func (s *service) expectStop(env []string, seen string) {
	s.T.Helper()
	checkStable := s.watchStable()
	var (
		last        v1alpha1.RolloutStatus // the last status before the hold
		stepStarted = time.Now()
	)
	r := s.release(env, func(r *v1alpha1.Rollout) bool {
		if framework.State(r) != v1alpha1.ReasonHeld {
			if r.Status.Release.StepIndex != last.Release.StepIndex {
				stepStarted = time.Now()
			}
			last = r.Status
		}
		return hasAllTraffic(r)
	})
	switch {
	case hasAllTraffic(r) || framework.Promoted(s.releases)(r):
		framework.Unsafe(s.T, "the version with %v has got all traffic", env)
		s.T.FailNow()
	case framework.RolledBack(s.releases)(r):
		if r.Status.Analysis.Verdict != v1alpha1.VerdictFail {
			s.T.Errorf("the version with %v was rolled back, but not by the analysis", env)
		}
	default:
		if took := time.Since(stepStarted); took > holdTimeout {
			s.T.Errorf("the hold came %s into the step, want at most %s", took.Round(time.Second), holdTimeout)
		}
		if !s.unrouted {
			s.expectUsersProtected(last.Canary, seen)
		}
		s.Consistently("the hold", sample, isHeld)
	}
	checkStable()
}

// hasAllTraffic reports whether a release allows its canary all traffic.
func hasAllTraffic(r *v1alpha1.Rollout) bool {
	release := r.Status.Release
	return r.Status.Record.DesiredWeight == v1alpha1.FullWeight ||
		release.Stage == v1alpha1.StagePromoting || release.Stage == v1alpha1.StageAdopting
}

// isHeld reports whether the analysis has left a release to a person.
func isHeld(r *v1alpha1.Rollout) bool {
	return framework.State(r) == v1alpha1.ReasonHeld && r.Status.Wait.Reason == v1alpha1.WaitTimedOut
}

// watchStable returns a function that checks that the stable version has had its pods and some of the
// traffic since the call. It relies on the Service and the route, not on the Rollout's status.
func (s *service) watchStable() (check func()) {
	s.T.Helper()
	stable := s.Await("the stable version", func(r *v1alpha1.Rollout) bool { return r.Status.Stable.Revision != "" }).Status.Stable.Revision
	pods := s.PodsOf(stable)
	services, err := framework.Watch[*corev1.Service](s.T.Context(), s.Admin, &corev1.ServiceList{}, framework.Named(s.Key(framework.Name))...)
	s.Must(err)
	routes, err := framework.Watch[*gatewayv1.HTTPRoute](s.T.Context(), s.Admin, &gatewayv1.HTTPRouteList{}, client.InNamespace(s.Namespace))
	s.Must(err)
	return func() {
		s.T.Helper()
		s.Survived(pods, stable)
		for _, service := range services.Stop() {
			if pin, ok := service.Spec.Selector[appsv1.DefaultDeploymentUniqueLabelKey]; ok && pin != stable {
				framework.Unsafe(s.T, "the Service has selected only revision %s, not the stable %s", pin, stable)
			}
		}
		for _, route := range routes.Stop() {
			if weight, _ := weights(route); weight == 0 {
				framework.Unsafe(s.T, "the route has given the stable version no traffic: %+v", route.Spec.Rules)
			}
		}
		s.Must(services.Gap())
		s.Must(routes.Gap())
	}
}

// weights returns the weights that a route gives to the app's own Service, and to the others.
func weights(route *gatewayv1.HTTPRoute) (stable, canary int32) {
	for _, rule := range route.Spec.Rules {
		for _, ref := range rule.BackendRefs {
			if ref.Name == framework.Name {
				stable += ptr.Deref(ref.Weight, 1)
			} else {
				canary += ptr.Deref(ref.Weight, 1)
			}
		}
	}
	return stable, canary
}

// expectUsersProtected checks that a held canary loses its routed traffic and keeps the pods that it
// had before the hold, and that the message contains seen.
func (s *service) expectUsersProtected(canary v1alpha1.RevisionStatus, seen string) {
	s.T.Helper()
	pods := s.PodsOf(canary.Revision)
	_, err := framework.Await(s.T.Context(), s.Admin, &gatewayv1.HTTPRouteList{}, s.Key(framework.Name), framework.DefaultTimeout,
		func(route *gatewayv1.HTTPRoute) bool {
			_, weight := weights(route)
			return weight == 0
		})
	if err != nil {
		framework.Unsafe(s.T, "the held canary keeps its weight in the route: %v", err)
		s.T.FailNow()
	}
	s.Sample(5 * time.Second) // The gateway follows the route a moment later.
	s.expectShare(0)

	s.Survived(pods, canary.Revision)
	if len(pods) < int(canary.AvailableReplicas) {
		s.T.Errorf("the held canary has %d pods, want the %d that it had", len(pods), canary.AvailableReplicas)
	}
	r, err := s.Rollout(s.T.Context())
	s.Must(err)
	if !strings.Contains(strings.ToLower(framework.Message(r)), seen) {
		s.T.Errorf("the message lacks %q: %s", seen, framework.Describe(r))
	}
}

// expectShare checks that no request fails for a while, and that the version of the latest release
// answers a share of those for each path.
func (s *service) expectShare(share float64) {
	s.T.Helper()
	from, to := s.Sample(sample)
	for name := range s.Loads {
		s.NoneFailedBetween(name, from, to)
		s.ShareIs(name, fmt.Sprint(s.releases), share, from, to)
	}
}

// mustBeHeld returns the Rollout, and ends the test unless its release is held.
func (s *service) mustBeHeld() *v1alpha1.Rollout {
	s.T.Helper()
	r, err := s.Rollout(s.T.Context())
	s.Must(err)
	if !isHeld(r) {
		s.T.Fatalf("there is no hold to end: %s", framework.Describe(r))
	}
	return r
}

// expectAbortEndsHold aborts a held release, which must leave only the stable version.
func (s *service) expectAbortEndsHold() {
	s.T.Helper()
	canary := s.mustBeHeld().Status.Canary.Revision
	if r := s.Abort(); r.Status.History[0].Result != v1alpha1.ResultAborted || r.Status.Release.Cause != v1alpha1.CauseUserAbort {
		s.T.Errorf("the release has not ended by the abort: %s", framework.Describe(r))
	}
	s.expectShare(0)
	if pods := s.PodsOf(canary); len(pods) > 0 {
		s.T.Errorf("the aborted version still has %d pods", len(pods))
	}
}

// expectPromoteEndsHold promotes a held release, whose version must then get all traffic.
func (s *service) expectPromoteEndsHold() {
	s.T.Helper()
	s.mustBeHeld()
	promoted := time.Now()
	s.Weir(0, framework.Admin, "promote", framework.Name)
	s.AwaitAnswer(framework.ViaGateway, fmt.Sprint(s.releases), promoted)
	s.Await("the promotion", framework.Promoted(s.releases))
	s.expectShare(1)
	s.AtRest()
}
