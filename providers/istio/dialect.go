package istio

import (
	"context"
	"fmt"
	"slices"

	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/providers/split"
)

// dialect implements split.Dialect for VirtualService.
type dialect struct {
	// proxies is nil if Weir does not query istiod.
	proxies Proxies
	// live reads the ports of Services.
	live client.Reader
}

var _ split.Dialect = dialect{}

// Kind implements split.Dialect.
func (dialect) Kind() split.Kind {
	return split.Kind{
		GroupVersionKind: istioKind("VirtualService"),
		FirstWins:        true,
		Matches:          "match",
		Cookies:          true,
		Carrier:          controllerName,
		Install:          "install Istio 1.22 or newer",
		NotFound: "one of another namespace cannot be split, since a Rollout writes in its own only: " +
			"move its rules for this workload to a VirtualService here, to which that one delegates",
	}
}

// lists returns the spec fields of a VirtualService that hold routes.
func lists() []string { return []string{"http", "tls", "tcp"} }

// Rules returns the http, tls and tcp routes. Redirects, direct responses and delegates have no backends.
func (dialect) Rules(object *unstructured.Unstructured) []split.Rule {
	var rules []split.Rule
	for _, list := range lists() {
		for i, raw := range objects.Children(object.Object, "spec", list) {
			rules = append(rules, split.Rule{
				Name: objects.Text(raw, "name"), List: "spec." + list, Place: i, Entries: "route", Mirroring: "mirrors", Raw: raw,
				Backends: readBackends(raw, object.GetNamespace()), Mirrors: readMirrors(raw, object.GetNamespace()),
			})
		}
	}
	return rules
}

// readBackends parses the destinations of a route. A destination with a missing or zero weight gets no
// traffic, unless it is the only one.
func readBackends(rule map[string]any, namespace string) []split.Backend {
	entries := objects.Children(rule, "route")
	out := make([]split.Backend, 0, len(entries))
	for _, raw := range entries {
		host := objects.Text(raw, "destination", "host")
		weight, written := raw["weight"].(int64)
		b := split.Backend{Service: serviceOf(host, namespace), Weight: weight, Unset: !written, Raw: raw}
		if weight == 0 && len(entries) == 1 {
			b.Weight, b.Zero = 1, written
		}
		out = append(out, b)
	}
	return out
}

// Operations implements split.Writer.
func (dialect) Operations(rule split.Rule, change split.Change) []jsonpatch.Operation {
	return entries().ListOperations(rule, change)
}

// entries describes the format of route destinations, which name their Service by host.
func entries() split.Entries {
	return split.Entries{
		Service: "/destination/host",
		Name: func(entry map[string]any, service string) string {
			return hostOf(objects.Text(entry, "destination", "host"), service)
		},
		Adapt: func(copied map[string]any) {
			destination, _ := copied["destination"].(map[string]any)
			delete(destination, "subset")
		},
	}
}

// Refuse rejects a VirtualService that only delegates. It accepts any that has backends of its own,
// because the workload's Services may not be known yet.
func (d dialect) Refuse(object *unstructured.Unstructured, rules []split.Rule) *split.Refusal {
	own := func(r split.Rule) bool { return len(r.Backends) > 0 }
	if len(rules) > 0 || slices.ContainsFunc(d.Rules(object), own) {
		return nil
	}
	for i, route := range objects.Children(object.Object, "spec", "http") {
		delegate, ok := route["delegate"].(map[string]any)
		if !ok {
			continue
		}
		name, _ := delegate["name"].(string)
		where := "in spec.traffic.routeRefs of the Rollout"
		if ns, _ := delegate["namespace"].(string); ns != "" && ns != object.GetNamespace() {
			where += fmt.Sprintf(", from a Rollout in its namespace %q", ns)
		}
		return &split.Refusal{
			Field:   fmt.Sprintf("spec.http[%d].delegate", i),
			Problem: fmt.Sprintf("leaves the rules to VirtualService %q", name),
			Remedy:  "name that one " + where,
		}
	}
	return nil
}

// Status combines the object's status, if Istio writes one, with what istiod serves. For an object
// without a fencing token it queries istiod only on live reads, which precede an action.
func (d dialect) Status(ctx context.Context, object *unstructured.Unstructured, live bool) split.Status {
	reported := statusOf(object)
	if !reported.Accepted || d.proxies == nil || !live && !split.HasToken(object) {
		return reported
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	if problem := d.pending(ctx, object); problem != "" {
		return split.Status{Unannounced: true, Message: "VirtualService/" + object.GetName() + ": " + problem}
	}
	return reported
}
