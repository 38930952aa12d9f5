package ingress

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/conformance"
	"github.com/weir-dev/weir/providers/ingress"
)

func TestConformance(t *testing.T) {
	conformance.Run(t, conformance.Harness{
		New: func(c client.Client) providers.Router {
			return &ingress.Provider{Client: c, Live: c, Checker: passed{}, CopyLabels: maps.Clone[map[string]string]}
		},
		Weir: asWeir(t), User: environment.Admin, Namespace: newNamespace, Dialect: dialect{},
		Capabilities: conformance.Capabilities{
			Kinds: []string{ingress.Kind}, Beside: true, SplitPolicy: true, Unwritten: true,
			WholePercent: true, SharedRoutes: true, Matches: true, OneHeader: true,
		},
	})
}

// TestPolicy checks that the chart's policy limits Weir to its own canary Ingresses.
func TestPolicy(t *testing.T) {
	type object = networkingv1.Ingress
	weir, namespace := client.NewDryRunClient(asWeir(t)), newNamespace(t)
	user := newIngress(namespace, "web", "silent", "policy.example.com", "/=web")
	framework.Must(t, environment.Admin.Create(t.Context(), user))
	canary := newIngress(namespace, "weir-web-web", "silent", "policy.example.com", "/=web-canary")
	canary.Labels = map[string]string{v1alpha1.ManagedLabel: "web"}
	canary.Annotations = map[string]string{canaryAnnotation: "true", canaryAnnotation + "-weight": "0"}
	create := func(change func(*object)) error {
		changed := canary.DeepCopy()
		change(changed)
		return weir.Create(t.Context(), changed)
	}
	adopted := canary.DeepCopy()
	adopted.Name = user.Name
	moved := canary.DeepCopy()
	moved.Name = "weir-web-moved"
	framework.Must(t, environment.Admin.Create(t.Context(), moved))
	moved.Spec.IngressClassName = ptr.To("alb")
	framework.Must(t, create(func(*object) {}))
	for name, err := range map[string]error{
		"delete a user's": weir.Delete(t.Context(), user),
		"adopt a user's":  weir.Patch(t.Context(), adopted, client.Merge),
		"move its own":    weir.Patch(t.Context(), moved, client.Merge),
		"TLS":             create(func(i *object) { i.Spec.TLS = []networkingv1.IngressTLS{{SecretName: "web"}} }),
		"no label":        create(func(i *object) { i.Labels = nil }),
		"no canary":       create(func(i *object) { delete(i.Annotations, canaryAnnotation) }),
		"a weight":        create(func(i *object) { i.Annotations[canaryAnnotation+"-weight"] = "5" }),
		"a snippet":       create(func(i *object) { i.Annotations["nginx.ingress.kubernetes.io/server-snippet"] = "" }),
		"another class":   create(func(i *object) { i.Spec.IngressClassName = ptr.To("alb") }),
		"another Service": create(func(i *object) { i.Spec = user.Spec }),
	} {
		if !strings.Contains(fmt.Sprint(err), "may only") {
			t.Errorf("%s: got %v, want a refusal by the policy", name, err)
		}
	}
}

func asWeir(t *testing.T) client.WithWatch {
	t.Helper()
	config, err := environment.Config(framework.Weir)
	framework.Must(t, err)
	c, err := client.NewWithWatch(config, client.Options{Scheme: framework.Scheme()})
	framework.Must(t, err)
	return c
}

// newNamespace creates a namespace and deletes its Ingresses after the test, to reduce Traefik's load.
func newNamespace(t *testing.T) string {
	t.Helper()
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "test-"}}
	framework.Must(t, environment.Admin.Create(t.Context(), namespace))
	t.Cleanup(func() {
		framework.Must(t, environment.Admin.DeleteAllOf(context.Background(), &networkingv1.Ingress{}, client.InNamespace(namespace.Name)))
	})
	return namespace.Name
}

// passed is a Checker that always succeeds. The conformance suite sends no requests.
type passed struct{}

func (passed) Knows(string) bool { return true }

func (passed) Follow(context.Context, string, ingress.Subject) ingress.Report {
	return ingress.Report{Verdict: ingress.Obeys, InForce: true}
}

func untyped(typed *networkingv1.Ingress) *unstructured.Unstructured {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
	utilruntime.Must(err)
	delete(content, "status")
	return &unstructured.Unstructured{Object: content}
}

// dialect writes each rule as a path, and keeps Rule.Rest in an annotation named after the rule.
type dialect struct{}

func (dialect) Manifest(r conformance.Route) *unstructured.Unstructured {
	var paths []string
	for _, rule := range r.Rules {
		paths = append(paths, "/"+rule.Name+"="+rule.Backends[0].Service)
	}
	return untyped(newIngress(r.Namespace, r.Name, "silent", r.Name+".example.com", paths...))
}

// Rules reads a canary Ingress as one rule with both versions, since it has one weight.
func (dialect) Rules(u *unstructured.Unstructured) (rules []conformance.Rule) {
	var typed networkingv1.Ingress
	utilruntime.Must(runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, &typed))
	for _, p := range typed.Spec.Rules[0].HTTP.Paths {
		name, service := p.Path[1:], p.Backend.Service.Name
		if weight, err := strconv.ParseInt(typed.Annotations[canaryAnnotation+"-weight"], 10, 64); err == nil {
			return []conformance.Rule{{Backends: []conformance.Backend{{Service: strings.TrimSuffix(service, "-canary"), Weight: 100 - weight}, {Service: service, Weight: weight}}}}
		}
		rules = append(rules, conformance.Rule{Name: name, Rest: typed.Annotations[name], Backends: []conformance.Backend{{Service: service, Weight: 1}}})
	}
	return rules
}

func (dialect) TwinRest(rest string) string { return rest }

func (dialect) Annotate(u *unstructured.Unstructured, rule string, n int) {
	utilruntime.Must(unstructured.SetNestedField(u.Object, strconv.Itoa(n), "metadata", "annotations", rule))
}

// Accept does nothing, because the status of an Ingress does not report applied weights.
func (dialect) Accept(*unstructured.Unstructured) {}
