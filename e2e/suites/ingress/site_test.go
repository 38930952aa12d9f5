package ingress

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

const (
	canaryAnnotation = "nginx.ingress.kubernetes.io/canary"
	// window is the shortest time over which a share is counted.
	window = 5 * time.Second
	// users is the name of the default load.
	users = "users"
)

// site is a shop behind the controller of a class.
type site struct {
	*framework.Fixture
	class string
	// rate is the requests per second of each load, and tolerance is in percentage points. Traefik's
	// round robin restarts whenever another test makes it reload.
	rate      int
	tolerance float64
}

func open(t *testing.T, namespace, class string) *site {
	t.Helper()
	// This Traefik uses a terminating pod until it exits, and then loses requests, with or without
	// Weir. So v1 drains for longer than a test lasts after a promotion.
	options := framework.ShopOptions{Replicas: 1, Native: true, Template: func(pod *corev1.PodTemplateSpec) {
		pod.Spec.TerminationGracePeriodSeconds = ptr.To[int64](90)
		pod.Spec.Containers[0].Env = append(pod.Spec.Containers[0].Env, corev1.EnvVar{Name: "DRAIN", Value: "60s"})
	}}
	s := &site{Fixture: environment.NewFixture(t, namespace), class: class, rate: 15, tolerance: 8}
	s.Timeout = timeout
	s.Deploy(options)
	return s
}

// newIngress returns an Ingress with one host. Each path has the form PATH=SERVICE.
func newIngress(namespace, name, class, host string, paths ...string) *networkingv1.Ingress {
	rule := &networkingv1.HTTPIngressRuleValue{}
	for _, p := range paths {
		path, service, _ := strings.Cut(p, "=")
		rule.Paths = append(rule.Paths, networkingv1.HTTPIngressPath{
			Path: path, PathType: ptr.To(networkingv1.PathTypePrefix),
			Backend: networkingv1.IngressBackend{Service: &networkingv1.IngressServiceBackend{Name: service, Port: networkingv1.ServiceBackendPort{Number: 80}}},
		})
	}
	return &networkingv1.Ingress{
		TypeMeta:   metav1.TypeMeta{APIVersion: "networking.k8s.io/v1", Kind: "Ingress"},
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Spec: networkingv1.IngressSpec{
			IngressClassName: &class,
			Rules:            []networkingv1.IngressRule{{Host: host, IngressRuleValue: networkingv1.IngressRuleValue{HTTP: rule}}},
		},
	}
}

// ingress returns the site's Ingress with the given paths, plus / for the shop.
func (s *site) ingress(paths ...string) *networkingv1.Ingress {
	return newIngress(s.Namespace, framework.Name, s.class, s.Host(), append(paths, "/=shop")...)
}

// spec returns a Rollout spec whose steps last until the test ends them.
func spec(weights ...int) v1alpha1.RolloutSpec {
	return v1alpha1.RolloutSpec{
		Traffic: &v1alpha1.Traffic{RouteRefs: []v1alpha1.RouteReference{{Kind: "Ingress", Name: framework.Name}}},
		Steps:   framework.HeldSteps(weights...),
	}
}

// begin creates an Ingress and a Rollout, starts the users' load and pushes v2.
func (s *site) begin(ingress *networkingv1.Ingress, spec v1alpha1.RolloutSpec) {
	s.T.Helper()
	s.Create(ingress)
	s.Manage(spec)
	s.send(users, "")
	s.Push("v2", nil)
}

// awaitServing waits until the controller serves the site.
func (s *site) awaitServing() {
	s.T.Helper()
	inside := &http.Client{Timeout: 5 * time.Second, Transport: environment.Transport()}
	s.Eventually("Traefik to serve the site", func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addresses[s.class], nil)
		s.Must(err)
		request.Host = s.Host()
		response, err := inside.Do(request)
		if err != nil {
			return err
		}
		s.Must(response.Body.Close())
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("status %s", response.Status)
		}
		return nil
	})
}

// send starts a load on a path, with headers as NAME=VALUE.
func (s *site) send(name, path string, headers ...string) {
	s.T.Helper()
	s.awaitServing()
	s.LoadProxy(name, addresses[s.class]+path, s.Host(), load.HTTP, s.rate, headers...)
}

// logUntil waits until the given time and returns the named load's log.
func (s *site) logUntil(name string, until time.Time) *load.Log {
	s.T.Helper()
	s.Must(s.Loads[name].Until(s.T.Context(), until))
	return s.Log(name)
}

// appliedAt waits for a step and returns when Weir confirmed its weight.
func (s *site) appliedAt(step int32) time.Time {
	s.T.Helper()
	return s.Await("the step", framework.AtStep(step)).Status.Release.VerifiedAt.Time
}

// wantShare checks the share of v2 since a time, exactly for 0 and 100. It counts for longer if
// the share is off, because a busy machine reorders the requests at the ends of the window.
func (s *site) wantShare(name string, percent float64, from time.Time) {
	s.T.Helper()
	for to := from.Add(window); to.Sub(from) <= 4*window; to = to.Add(window) {
		share, of := s.logUntil(name, to).DueBetween(from, to).Share("v2")
		s.T.Logf("%s: weight %v%%: v2 answered %.2f%% of %d requests", name, percent, 100*share, of)
		if of > 0 && math.Abs(100*share-percent) <= min(s.tolerance, percent, 100-percent) {
			return
		}
	}
	framework.Unsafe(s.T, "%s: the share is not %v%%", name, percent)
}

// awaitEnd waits until v1 alone has answered the users for a whole window.
func (s *site) awaitEnd() {
	s.T.Helper()
	s.AwaitTraffic("v1 to serve alone", func(context.Context) error {
		from, to := s.Sample(window)
		counts := s.Log(users).DueBetween(from, to)
		return framework.Expect(counts.Of("v1").Total() > 0 && counts.Of("v2").Total() == 0, "the answers are %v", counts)
	})
}

// count returns how many objects of the list's kind Weir has created for the shop.
func (s *site) count(list client.ObjectList) int {
	s.T.Helper()
	s.Must(s.Admin.List(s.T.Context(), list, client.InNamespace(s.Namespace), client.MatchingLabels{v1alpha1.ManagedLabel: framework.Name}))
	return meta.LenList(list)
}

// awaitNone waits until Weir's objects of the list's kind are gone.
func (s *site) awaitNone(list client.ObjectList) {
	s.T.Helper()
	s.Eventually("Weir's objects to go", func(context.Context) error {
		if n := s.count(list); n > 0 {
			return fmt.Errorf("%d left in %T", n, list)
		}
		return nil
	})
}

// awaitUnsupported waits until the Rollout is Unsupported with a message.
func (s *site) awaitUnsupported(message string) *v1alpha1.Rollout {
	s.T.Helper()
	return s.Await("the message "+message, func(r *v1alpha1.Rollout) bool {
		return framework.State(r) == v1alpha1.ReasonUnsupported && strings.Contains(framework.Message(r), message)
	})
}

// wantRefused checks that a message appears, and that no release starts.
func (s *site) wantRefused(message string) {
	s.T.Helper()
	s.awaitUnsupported(message)
	// The message may be older than the new template, which a refused Rollout does not acknowledge.
	s.Consistently("no release starts", 2*time.Second, func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == 0 })
	s.awaitUnsupported(message)
	if n := s.count(&appsv1.ReplicaSetList{}) + s.count(&networkingv1.IngressList{}); n > 0 {
		framework.Unsafe(s.T, "Weir has created %d objects for a release that it refuses", n)
	}
}

// wantOutput runs a command of the plugin, and checks a part of its output.
func (s *site) wantOutput(want string, args ...string) {
	s.T.Helper()
	if out := s.Weir(0, framework.Admin, args...); !strings.Contains(out, want) {
		s.T.Errorf("%v does not print %q:\n%s", args, want, out)
	}
}
