package conformance

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/alb"
	"github.com/weir-dev/weir/providers/conformance"
)

const (
	albActions    = "alb.ingress.kubernetes.io/actions."
	albConditions = "alb.ingress.kubernetes.io/conditions."
)

// TestALB runs the suite with the chart's policies.
func TestALB(t *testing.T) { conformance.Run(t, albHarness(t, sandbox)) }

// TestALBWithoutPolicy runs the suite on a cluster without MutatingAdmissionPolicy.
func TestALBWithoutPolicy(t *testing.T) { conformance.Run(t, albHarness(t, withoutPolicies(t))) }

func albHarness(t *testing.T, s *framework.Sandbox) conformance.Harness {
	t.Helper()
	h := newHarness(t, s)
	h.New = func(c client.Client) providers.Router { return &alb.Provider{Client: c, Live: c} }
	h.Dialect = albIngresses{}
	h.Capabilities = conformance.Capabilities{
		Kinds: []string{"Ingress"}, Annotations: true, SmallRules: true, WholePercent: true,
		SharedRoutes: true, MixedRules: true, SplitPolicy: s == sandbox,
	}
	h.Namespace = func(t *testing.T) string {
		t.Helper()
		namespace := newNamespace(t, s)
		for _, name := range []string{"web", "web-canary", "pay", "pay-canary"} {
			framework.Must(t, h.Weir.Create(t.Context(), &corev1.Service{
				ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}, Spec: corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone},
			}))
		}
		return namespace
	}
	return h
}

// albIngresses is the dialect of ALB Ingresses. Each rule is a host with an action of the same name.
type albIngresses struct{}

func (albIngresses) Manifest(r conformance.Route) *unstructured.Unstructured {
	annotations := map[string]string{"kubernetes.io/ingress.class": "alb"}
	var rules []any
	for _, rule := range r.Rules {
		var groups []string
		for i, b := range rule.Backends {
			groups = append(groups, fmt.Sprintf(`  {"serviceName": %q, "servicePort": %d, "weight": %d}`, b.Service, 80+i, b.Weight))
		}
		annotations[albActions+rule.Name] = `{"type": "forward", "forwardConfig": {"targetGroups": [` + "\n" + strings.Join(groups, ",\n") + "\n]}}\n"
		backend := map[string]any{"service": map[string]any{"name": rule.Name, "port": map[string]any{"name": "use-annotation"}}}
		rules = append(rules, map[string]any{
			"host": rule.Name, "http": map[string]any{"paths": []any{map[string]any{"path": "/", "pathType": "Prefix", "backend": backend}}},
		})
	}
	u := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"rules": rules}}}
	u.SetGroupVersionKind(networkingv1.SchemeGroupVersion.WithKind("Ingress"))
	u.SetNamespace(r.Namespace)
	u.SetName(r.Name)
	u.SetAnnotations(annotations)
	return u
}

func (albIngresses) Rules(u *unstructured.Unstructured) (out []conformance.Rule) {
	rules, _, _ := unstructured.NestedSlice(u.Object, "spec", "rules")
	for _, item := range rules {
		name := item.(map[string]any)["host"].(string)
		var action struct {
			Type          string
			ForwardConfig struct {
				TargetGroups []struct {
					ServiceName         string
					ServicePort, Weight int64
				}
			}
		}
		err := json.Unmarshal([]byte(u.GetAnnotations()[albActions+name]), &action)
		rule := conformance.Rule{Name: name, Rest: fmt.Sprint(item, action.Type, err, u.GetAnnotations()[albConditions+name])}
		for _, g := range action.ForwardConfig.TargetGroups {
			rule.Backends = append(rule.Backends, conformance.Backend{Service: g.ServiceName, Weight: g.Weight, Rest: fmt.Sprint(g.ServicePort)})
		}
		out = append(out, rule)
	}
	return out
}

func (albIngresses) TwinRest(rest string) string { return rest }

// Annotate sets a condition of the rule. TestALBEdits changes the actions themselves.
func (albIngresses) Annotate(u *unstructured.Unstructured, rule string, n int) {
	annotate(u, albConditions+rule, fmt.Sprintf(`[{"field":"source-ip","sourceIpConfig":{"values":["10.%d.0.0/16"]}}]`, n))
}

// Accept does nothing, because an Ingress reports no acceptance.
func (albIngresses) Accept(*unstructured.Unstructured) {}

// annotate sets an annotation, or removes it if value is empty.
func annotate(u *unstructured.Unstructured, key, value string) {
	annotations := u.GetAnnotations()
	if annotations[key] = value; value == "" {
		delete(annotations, key)
	}
	u.SetAnnotations(annotations)
}
