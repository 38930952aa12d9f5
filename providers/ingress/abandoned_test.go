package ingress

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestAbandoned(t *testing.T) {
	p, target := setUp(t)
	must(t, p.Raise(t.Context(), target, 2500, 9, nil))
	must(t, p.DeleteAbandoned(t.Context(), "shop", "other"))
	if found, err := p.Abandoned(t.Context(), "shop", "web"); err != nil || len(found) != 1 || found[0].GetName() != "weir-web-front" {
		t.Fatalf("got %v, %v", found, err)
	}
	must(t, p.DeleteAbandoned(t.Context(), "shop", "web"))
	if found, err := p.Abandoned(t.Context(), "shop", "web"); err != nil || len(found) > 0 {
		t.Errorf("after the deletion: %v, %v", found, err)
	}
	get(t, p, "front")
}

// otherClasses is the Checker of a chart that does not list the class.
type otherClasses struct{}

func (otherClasses) Knows(string) bool { return false }
func (otherClasses) Follow(context.Context, string, Subject) Report {
	panic("the class is unknown")
}

func TestClassRemoved(t *testing.T) {
	for _, restore := range []bool{false, true} {
		p, target := setUp(t)
		must(t, p.Raise(t.Context(), target, 2500, 1, nil))
		p.Checker = otherClasses{}
		o, err := p.Observe(t.Context(), target, true)
		checkError(t, "before", err, "set ingress.nginx")
		if o.Weight != 2500 || o.Accepted || len(o.Routes) != 1 {
			t.Errorf("want the weight, but not applied: %+v", o)
		}
		if restore {
			must(t, p.Restore(t.Context(), target, 2, nil))
		} else {
			must(t, p.Lower(t.Context(), target, 0, 2))
		}
		o, err = p.Observe(t.Context(), target, true)
		checkError(t, "after", err, "set ingress.nginx")
		if o.Split || !o.Processed {
			t.Errorf("restore %t: want no canary Ingress, and nothing to wait for: %+v", restore, o)
		}
	}
}

// TestTerminatingPods checks that a rollback waits for terminating pods, unless the controller is known
// not to use them.
func TestTerminatingPods(t *testing.T) {
	for name, tc := range map[string]struct {
		checker Checker
		waits   bool
	}{
		"Traefik":       {fixedChecker{Verdict: Obeys, Controller: Traefik, InForce: true}, true},
		"ingress-nginx": {fixedChecker{Verdict: Obeys, Controller: NGINX, InForce: true}, false},
		"after a start": {fixedChecker{InForce: true}, true},
		"class removed": {otherClasses{}, true},
		"value removed": {nil, true},
	} {
		p, target := setUp(t)
		p.Checker, target.Releasing = tc.checker, false
		must(t, p.Client.Create(t.Context(), &discoveryv1.EndpointSlice{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web-canary-1", Labels: map[string]string{discoveryv1.LabelServiceName: "web-canary"}},
			Endpoints:  []discoveryv1.Endpoint{{Conditions: discoveryv1.EndpointConditions{Terminating: new(true), Serving: new(true)}}},
		}))
		if o, err := p.Observe(t.Context(), target, true); o.Processed == tc.waits || o.Unannounced != tc.waits {
			t.Errorf("%s: %+v, %v", name, o, err)
		}
	}
}

// TestTerminatingPodsWithoutEndpoints covers a rollback that has pointed the canary's Service at the stable pods.
func TestTerminatingPodsWithoutEndpoints(t *testing.T) {
	for name, tc := range map[string]struct {
		hash           string
		ready          corev1.ConditionStatus
		deleted, waits bool
	}{
		"terminating": {"w1", corev1.ConditionTrue, true, true},
		"unready":     {"w1", corev1.ConditionFalse, true, false},
		"running":     {"w1", corev1.ConditionTrue, false, false},
		"stable":      {"a", corev1.ConditionTrue, true, false},
	} {
		p, target := setUp(t)
		target.Releasing, target.RollingBack = false, "w1"
		pod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web-1", Labels: map[string]string{"pod-template-hash": tc.hash}, Finalizers: []string{"example.com/keep"}},
			Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: tc.ready}}},
		}
		if must(t, p.Client.Create(t.Context(), pod)); tc.deleted {
			must(t, p.Client.Delete(t.Context(), pod))
		}
		if o, err := p.Observe(t.Context(), target, true); err != nil || o.Processed == tc.waits {
			t.Errorf("%s: %+v, %v", name, o, err)
		}
	}
}
