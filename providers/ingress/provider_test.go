package ingress

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// The contract is tested on a real API server, in e2e/suites/ingress.

const userIngress = `
metadata:
  name: front
  namespace: shop
  labels: {team: a}
  annotations: {kubernetes.io/ingress.class: nginx, cert-manager.io/issuer: ca, nginx.ingress.kubernetes.io/affinity: cookie}
spec:
  tls: [{secretName: front}]
  rules:
  - host: empty.example
  - host: a.example
    http:
      paths:
      - {path: /, pathType: Prefix, backend: {service: {name: web, port: {name: http}}}}
      - {path: /pay, pathType: Prefix, backend: {service: {name: pay, port: {number: 80}}}}
      - {path: /icons, pathType: Prefix, backend: {resource: {kind: Bucket, name: icons}}}
  - http: {paths: [{path: /x, pathType: Exact, backend: {service: {name: web, port: {number: 80}}}}]}
`

type fixedChecker Report

func (fixedChecker) Knows(string) bool                                { return true }
func (c fixedChecker) Follow(context.Context, string, Subject) Report { return Report(c) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func parse(t *testing.T, text string) *networkingv1.Ingress {
	t.Helper()
	ingress := &networkingv1.Ingress{}
	must(t, yaml.UnmarshalStrict([]byte(text), ingress))
	return ingress
}

func setUp(t *testing.T) (*Provider, providers.Target) {
	t.Helper()
	c := fake.NewClientBuilder().WithObjects(parse(t, userIngress)).Build()
	return &Provider{Client: c, Live: c, Checker: fixedChecker{Verdict: Obeys, InForce: true}, CopyLabels: maps.Clone[map[string]string]},
		providers.Target{
			Namespace: "shop", Owner: "web", OwnerUID: "1234", Releasing: true,
			Routes: []v1alpha1.RouteReference{{Kind: Kind, Name: "front"}}, Pairs: []providers.Pair{{Stable: "web", Canary: "web-canary"}},
		}
}

func get(t *testing.T, p *Provider, name string) *networkingv1.Ingress {
	t.Helper()
	ingress := &networkingv1.Ingress{}
	must(t, p.Live.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: name}, ingress))
	return ingress
}

// TestCreatedWithoutWeight checks that the canary Ingress stays at weight 0 if Confirm fails after the create.
func TestCreatedWithoutWeight(t *testing.T) {
	p, target := setUp(t)
	answers := []error{nil, errors.New("outdated")}
	err := p.Raise(t.Context(), target, 2500, 7, func(context.Context) (answer error) {
		answer, answers = answers[0], answers[1:]
		return answer
	})
	if err == nil {
		t.Error("the update was not confirmed")
	}
	want := parse(t, `
metadata:
  name: weir-web-front
  namespace: shop
  resourceVersion: "1"
  labels: {team: a, weir.dev/rollout: web, weir.dev/managed-by: web}
  ownerReferences: [{apiVersion: weir.dev/v1alpha1, kind: Rollout, name: web, uid: "1234", controller: true}]
  annotations:
    kubernetes.io/ingress.class: nginx
    external-dns.kubernetes.io/controller: weir
    external-dns.alpha.kubernetes.io/controller: weir
    nginx.ingress.kubernetes.io/canary: "true"
    nginx.ingress.kubernetes.io/canary-weight: "0"
    nginx.ingress.kubernetes.io/affinity-canary-behavior: legacy
    weir.dev/seq: "7"
spec:
  rules:
  - host: a.example
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web-canary, port: {name: http}}}}]}
  - http: {paths: [{path: /x, pathType: Exact, backend: {service: {name: web-canary, port: {number: 80}}}}]}
`)
	if diff := cmp.Diff(want, get(t, p, want.Name)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// TestAffinity checks that cookie affinity applies during a release, but not after a rollback.
func TestAffinity(t *testing.T) {
	p, target := setUp(t)
	must(t, p.Raise(t.Context(), target, 2500, 1, nil))
	o, err := p.Observe(t.Context(), target, true)
	must(t, err)
	during := get(t, p, "weir-web-front").Annotations[behaviorAnnotation]
	must(t, p.Lower(t.Context(), target, 0, 2))
	if after := get(t, p, "weir-web-front").Annotations[behaviorAnnotation]; !o.Sticky || during != "" || after != "legacy" {
		t.Errorf("sticky %t, behavior %q during the release and %q after it", o.Sticky, during, after)
	}
}

// TestEdits checks that Lower removes any traffic that a manual edit has given the canary.
func TestEdits(t *testing.T) {
	for name, tc := range map[string]struct {
		ingress, annotation string
		wantWeight          int32
	}{
		"cookie":        {"weir-web-front", nginx + "canary-by-cookie", 2500},
		"no canary":     {"weir-web-front", canaryAnnotation, 2500},
		"no number":     {"weir-web-front", weightAnnotation, 0},
		"another class": {"front", classAnnotation, 0},
	} {
		t.Run(name, func(t *testing.T) {
			p, target := setUp(t)
			must(t, p.Raise(t.Context(), target, 2500, 1, nil))
			edited := get(t, p, tc.ingress)
			edited.Annotations[tc.annotation] = "edited"
			must(t, p.Client.Update(t.Context(), edited))
			before, err := p.Observe(t.Context(), target, true)
			must(t, errors.Join(err, p.Lower(t.Context(), target, 2500, 1)))
			if after, err := p.Observe(t.Context(), target, true); err != nil || !before.Stray || after.Stray || after.Weight != tc.wantWeight {
				t.Errorf("before: %+v\nafter: %+v, %v", before, after, err)
			}
		})
	}
}

// TestRefusals checks that neither Raise nor Lower creates a canary Ingress that cannot work.
func TestRefusals(t *testing.T) {
	for want, change := range map[string]func(*Provider){
		"set ingress.CLASS":        func(p *Provider) { p.Checker = nil },
		"has not been checked yet": func(p *Provider) { p.Checker = fixedChecker{} },
		"does not obey":            func(p *Provider) { p.Checker = fixedChecker{Verdict: Ignores} },
		"it is taken": func(p *Provider) {
			must(t, p.Client.Create(t.Context(), &networkingv1.Ingress{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "weir-web-front"}}))
		},
	} {
		p, target := setUp(t)
		observer := *p
		change(p)
		if err := p.Raise(t.Context(), target, 2500, 1, nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		must(t, p.Lower(t.Context(), target, 0, 2))
		if split, err := observer.Splits(t.Context(), "shop", "web"); split || err != nil {
			t.Errorf("%s: split %t, %v", want, split, err)
		}
	}
}

func TestDeletedOnceWeightZeroIsApplied(t *testing.T) {
	p, target := setUp(t)
	must(t, p.Raise(t.Context(), target, v1alpha1.FullWeight, 1, nil))
	for _, applied := range []bool{false, true} {
		p.Checker = fixedChecker{Verdict: Obeys, InForce: applied}
		must(t, p.Restore(t.Context(), target, 2, nil))
		if o, err := p.Observe(t.Context(), target, true); err != nil || o.Exposes() || o.Split == applied {
			t.Errorf("applied %t: %+v, %v", applied, o, err)
		}
	}
}

// failing refuses updates, as the API server does when it cannot reach a webhook or etcd.
type failing struct {
	client.Client
	cause string
}

func (f failing) Patch(context.Context, client.Object, client.Patch, ...client.PatchOption) error {
	return apierrors.NewInternalError(errors.New(f.cause))
}

// TestEndWithoutWebhook checks that a broken webhook blocks neither a rollback nor a promotion, and that
// other errors are returned for a retry.
func TestEndWithoutWebhook(t *testing.T) {
	for cause, stays := range map[string]bool{`failed calling webhook "nginx"`: false, "etcdserver: request timed out": true} {
		for _, rollback := range []bool{true, false} {
			p, target := setUp(t)
			must(t, p.Raise(t.Context(), target, 2500, 1, nil))
			p.Client = failing{p.Client, cause}
			var ended error
			if rollback {
				ended = p.Lower(t.Context(), target, 0, 2)
			} else {
				ended = p.Restore(t.Context(), target, 2, nil)
			}
			split, err := p.Splits(t.Context(), "shop", "web")
			must(t, err)
			if split != stays || (ended != nil) != stays {
				t.Errorf("%s, rollback %t: split %t, %v", cause, rollback, split, ended)
			}
		}
	}
}
