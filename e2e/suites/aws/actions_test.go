package aws

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/aws-load-balancer-controller/v3/pkg/annotations"
	"sigs.k8s.io/aws-load-balancer-controller/v3/pkg/ingress"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/alb"
)

const (
	prefix = annotations.AnnotationPrefixIngress + "/"
	web    = `{"serviceName":"web","servicePort":80,"weight":90}`
)

var target = providers.Target{
	Owner: "web", Routes: []v1alpha1.RouteReference{{Kind: "Ingress", Name: "shop"}}, Pairs: []providers.Pair{{Stable: "web", Canary: "web-canary"}},
}

type settings = map[string]string

func forwardTo(groups ...string) string {
	return `{"type":"forward","forwardConfig":{"targetGroups":[` + strings.Join(groups, ",") + `]}}`
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newProvider returns a provider for a cluster with one Ingress, whose default backend is the action.
func newProvider(action string, onIngress, onService settings) *alb.Provider {
	meta := func(name string, s settings) metav1.ObjectMeta {
		m := metav1.ObjectMeta{Name: name, Annotations: settings{}}
		for key, value := range s {
			m.Annotations[prefix+key] = value
		}
		return m
	}
	backend := &networkingv1.IngressServiceBackend{Name: "main", Port: networkingv1.ServiceBackendPort{Name: "use-annotation"}}
	shop := &networkingv1.Ingress{ObjectMeta: meta("shop", onIngress), Spec: networkingv1.IngressSpec{
		IngressClassName: ptr.To("public"), DefaultBackend: &networkingv1.IngressBackend{Service: backend},
	}}
	shop.Annotations[prefix+"actions.main"] = action
	c := fake.NewClientBuilder().WithObjects(shop,
		&networkingv1.IngressClass{ObjectMeta: meta("public", nil), Spec: networkingv1.IngressClassSpec{Controller: ingress.IngressClassControllerALB}},
		&corev1.Service{ObjectMeta: meta("web", onService)}, &corev1.Service{ObjectMeta: meta("web-canary", onService)},
	).Build()
	return &alb.Provider{Client: c, Live: c}
}

func stored(t *testing.T, p *alb.Provider) *networkingv1.Ingress {
	t.Helper()
	shop := &networkingv1.Ingress{}
	must(t, p.Live.Get(t.Context(), client.ObjectKey{Name: "shop"}, shop))
	return shop
}

// build returns the backend as the AWS controller reads it.
func build(t *testing.T, p *alb.Provider) (ingress.EnhancedBackend, error) {
	t.Helper()
	shop, parser := stored(t, p), annotations.NewSuffixAnnotationParser(annotations.AnnotationPrefixIngress)
	builder := ingress.NewDefaultEnhancedBackendBuilder(p.Client, parser, ingress.NewDefaultAuthConfigBuilder(parser), false, false)
	return builder.Build(t.Context(), shop, *shop.Spec.DefaultBackend)
}

func isRefusal(err error) bool { return errors.As(err, new(*providers.UnsupportedError)) }

// TestWeights checks that a split changes nothing but the weights and the canary's target group.
func TestWeights(t *testing.T) {
	guards := settings{
		"conditions.main": `[{"field":"source-ip","sourceIpConfig":{"values":["10.0.0.0/8"]}}]`,
		"jwt-validation":  `{"jwksEndpoint":"https://example.com/keys","issuer":"https://example.com"}`,
	}
	for _, tc := range []struct{ action, at20 string }{
		{forwardTo(`{"serviceName":"web","servicePort":80}`), "[80 20]"},
		{forwardTo(`{"serviceName":"web","servicePort":"http","weight":999,"note":["<&>"],"targetGroupARN":null}`), "[80 20]"},
		{forwardTo(web, `{"targetGroupARN":"arn:aws:old","weight":10}`), "[720 100 180]"},
		{forwardTo(web, `{"targetGroupName":"a","weight":3}`, `{"targetGroupName":"b","weight":7}`, `{"targetGroupName":"c","weight":0}`), "[720 30 70 0 180]"},
		{`{
		  "Type": "forward",
		  "ForwardConfig": {
		    "TargetGroups": [{"ServiceName": "web", "ServicePort": "80", "Weight": 100}],
		    "TargetGroupStickinessConfig": {"Enabled": true, "DurationSeconds": 30}
		  }
		}`, "[80 20]"},
	} {
		p := newProvider(tc.action, guards, nil)
		written := stored(t, p).Annotations
		want, err := build(t, p)
		must(t, err)
		config := want.Action.ForwardConfig
		config.TargetGroups = append(config.TargetGroups, ingress.TargetGroupTuple{ServiceName: ptr.To("web-canary"), ServicePort: config.TargetGroups[0].ServicePort})
		for percent := range int32(101) {
			must(t, p.Raise(t.Context(), target, 100*percent, 1, nil))
			got, err := build(t, p)
			must(t, err)
			var weights []int32
			for i, g := range got.Action.ForwardConfig.TargetGroups {
				weights, config.TargetGroups[i].Weight = append(weights, *g.Weight), g.Weight
			}
			stable, canary := weights[0], weights[len(weights)-1]
			if 100*canary != percent*(stable+canary) || stable+canary > 999 || percent == 20 && fmt.Sprint(weights) != tc.at20 {
				t.Fatalf("%s has the weights %v at %d%%", tc.action, weights, percent)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Fatalf("%s at %d%% (-want +got):\n%s", tc.action, percent, diff)
			}
		}
		must(t, p.Restore(t.Context(), target, 2, nil))
		if diff := cmp.Diff(written, stored(t, p).Annotations); diff != "" {
			t.Errorf("restored (-want +got):\n%s", diff)
		}
	}
}

// TestInvalid checks that Weir refuses the actions that the AWS controller rejects.
func TestInvalid(t *testing.T) {
	for _, action := range []string{
		"", "null", "[]", forwardTo(web) + ",", `{"type":"forward"}`, forwardTo(web, "null"),
		strings.Replace(forwardTo(web), "forward", "Forward", 1),
		strings.Replace(forwardTo(web), "{", `{"targetGroupARN":"arn",`, 1),
		strings.Replace(forwardTo(web), "]", `],"targetGroupStickinessConfig":{"durationSeconds":"1"}`, 1),
		forwardTo(`{"serviceName":"web"}`), forwardTo(web, `{"targetGroupARN":"arn"}`),
		forwardTo(`{"serviceName":"web","servicePort":80,"weight":"1"}`),
		forwardTo(`{"serviceName":"web","servicePort":80,"weight":0.5}`),
		forwardTo(`{"serviceName":"web","servicePort":80,"targetGroupARN":"arn"}`),
	} {
		p := newProvider(action, nil, nil)
		_, theirs := build(t, p)
		if ours := p.Raise(t.Context(), target, 0, 1, nil); theirs == nil || !isRefusal(ours) {
			t.Errorf("%s: the AWS controller says %v, and Weir %v", action, theirs, ours)
		}
	}
}

// TestLogins checks that Weir refuses exactly the setups in which the canary's target group changes a login.
func TestLogins(t *testing.T) {
	all := []settings{
		nil, {"auth-type": "none"}, {"auth-type": "oidc"}, {"auth-type": "cognito"},
		{"auth-scope": "email"}, {"auth-on-unauthenticated-request": "deny"}, {"auth-session-timeout": "60"}, {"auth-session-cookie": "id"},
		{"auth-type": "oidc", "auth-idp-oidc": `{"issuer":"a"}`}, {"auth-type": "cognito", "auth-idp-cognito": `{"userPoolARN":"a"}`},
	}
	for _, groups := range []string{web, web + `,{"targetGroupARN":"arn","weight":10}`} {
		for _, onIngress := range all {
			for _, onService := range all {
				p := newProvider(forwardTo(groups), onIngress, onService)
				before, err := build(t, p)
				must(t, err)
				after, err := build(t, newProvider(forwardTo(groups, `{"serviceName":"web-canary","servicePort":80,"weight":0}`), onIngress, onService))
				must(t, err)
				hasLogin := before.AuthConfig.Type != ingress.AuthTypeNone || after.AuthConfig.Type != ingress.AuthTypeNone
				changes := hasLogin && !cmp.Equal(before.AuthConfig, after.AuthConfig)
				if err := p.Raise(t.Context(), target, 0, 1, nil); isRefusal(err) != changes {
					t.Errorf("%s, Ingress %v, Service %v: the login changes: %t; Weir says %v", groups, onIngress, onService, changes, err)
				}
			}
		}
	}
}
