package gatewayapi

import (
	"cmp"
	"context"

	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/providers/split"
)

// Gateway API's limits on rules per route, backends per rule, matches per rule and matches per route.
const maxRules, maxBackends, maxMatches, maxAllMatches = 16, 16, 64, 128

// dialect implements split.Dialect for HTTPRoute and GRPCRoute, which share the fields used here.
type dialect struct {
	kind    string
	parents parents
	classes *classes
}

var _ split.Dialect = dialect{}

func gatewayKind(kind string) schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: gatewayv1.GroupName, Version: gatewayv1.GroupVersion.Version, Kind: kind}
}

// older returns the older API versions of kind that meshes and gateways install.
func older(kind string) []string {
	if kind == grpcRoute {
		return []string{"v1alpha2"}
	}
	return []string{"v1beta1"}
}

// Kind implements split.Dialect.
func (d dialect) Kind() split.Kind {
	return split.Kind{
		GroupVersionKind: gatewayKind(d.kind),
		Older:            older(d.kind),
		Matches:          "matches",
		Cookies:          d.kind != grpcRoute,
		MaxRules:         maxRules,
		MaxMatches:       maxAllMatches,
		MaxBackends:      maxBackends,
		MaxWeight:        gatewayMaxWeight,
		TotalWeight:      totalWeight,
		Install:          "install the CRDs of Gateway API",
		NotFound:         "its API group must be gateway.networking.k8s.io",
	}
}

// Rules implements split.Dialect.
func (dialect) Rules(object *unstructured.Unstructured) []split.Rule {
	list := objects.Children(object.Object, "spec", "rules")
	rules := make([]split.Rule, 0, len(list))
	for i, raw := range list {
		name, _ := raw["name"].(string)
		r := split.Rule{Name: name, List: "spec.rules", Place: i, Entries: "backendRefs", Mirroring: "filters", Raw: raw, Mirrors: readMirrors(raw, object.GetNamespace())}
		for _, entry := range objects.Children(raw, "backendRefs") {
			r.Backends = append(r.Backends, readBackend(entry, object.GetNamespace()))
		}
		rules = append(rules, r)
	}
	return rules
}

// readBackend reads one entry, with the API's defaults.
func readBackend(raw map[string]any, namespace string) split.Backend {
	out := split.Backend{Raw: raw, Weight: 1}
	if w, ok := raw["weight"].(int64); ok {
		out.Weight = w
	}
	text := func(key, absent string) string {
		if s, ok := raw[key].(string); ok {
			return s
		}
		return absent
	}
	if text("group", "") == "" && text("kind", "Service") == "Service" && text("namespace", namespace) == namespace {
		out.Service = text("name", "")
	}
	return out
}

// Operations implements split.Writer.
func (dialect) Operations(rule split.Rule, change split.Change) []jsonpatch.Operation {
	return entries().ListOperations(rule, change)
}

// entries describes the format of backendRefs.
func entries() split.Entries {
	return split.Entries{Service: "/name", Name: func(_ map[string]any, service string) string { return service }}
}

// Refuse rejects routes without a parent, and rules with sessionPersistence.
func (dialect) Refuse(object *unstructured.Unstructured, rules []split.Rule) *split.Refusal {
	if len(objects.Children(object.Object, "spec", "parentRefs")) == 0 && len(objects.Children(object.Object, "status", "parents")) == 0 {
		return &split.Refusal{
			Field: "spec.parentRefs", Problem: "is empty, and nobody reports on this route, so nothing serves it",
			Remedy: "name a Gateway, or a Service of the mesh",
		}
	}
	for _, r := range rules {
		if r.Raw["sessionPersistence"] != nil {
			return &split.Refusal{
				Field: split.RulePath(r, "sessionPersistence"), Problem: "pins sessions to a backend, so that weights do not move them",
				Remedy: "remove it for the time of releases, or leave the rule out of ruleNames of the Rollout",
			}
		}
	}
	return nil
}

// Status returns the status that the route's parents report. If several controllers report on a Gateway, Status
// looks up the responsible one even if live is false. That case is rare, and no event would trigger a live read.
func (d dialect) Status(ctx context.Context, object *unstructured.Unstructured, live bool) split.Status {
	r, err := newReport(object)
	if err != nil {
		return split.Status{Message: r.String() + ": " + err.Error()}
	}
	d.parents.findControllers(ctx, r)
	if live {
		d.parents.findMissing(ctx, r)
	}
	ok, message := r.accepted()
	rejection := r.rejection()
	return split.Status{
		Accepted: ok, Processed: r.processed() || r.unanswered() && d.parents.silence.over(object),
		Rejected: rejection != "", Message: cmp.Or(rejection, message), Unconfirmed: r.unconfirmed(),
		Carriers: r.carriers(), NodePorts: isServedBy(object, awsController), LoadBalancer: r.loadBalancer(),
	}
}
