package linkerd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"time"

	"github.com/linkerd/linkerd2/controller/gen/apis/serviceprofile/v1alpha2"
	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/split"
)

// overrides is the JSON pointer to a profile's weights.
const overrides = "/spec/dstOverrides"

// Streams reports what Linkerd's destination controller streams to proxies.
type Streams interface {
	// Weights returns the overrides for authority in ten-thousandths, keyed by destination without port.
	// The port of authority defaults to 80. An error means that the controller cannot be queried.
	Weights(ctx context.Context, authority string) (map[string]uint32, error)
}

// profile is the dialect of ServiceProfile: one rule for all requests.
type profile struct {
	// streams is nil if Weir does not query the destination controller.
	streams Streams
	live    client.Reader
}

var _ split.Dialect = profile{}

// Kind implements split.Dialect.
func (profile) Kind() split.Kind {
	return split.Kind{
		GroupVersionKind: profileKind(),
		Carrier:          destinationController,
		Install:          "install Linkerd with its ServiceProfiles, or use an HTTPRoute with the Service as its parent",
		NotFound:         "it has the full name of the Service, such as web.shop.svc.cluster.local, and lies in the namespace of the Service",
	}
}

// Rules returns the profile as a single rule. Without overrides, its Service is the implicit backend.
func (profile) Rules(object *unstructured.Unstructured) []split.Rule {
	rule := split.Rule{List: "spec", Entries: "dstOverrides"}
	rule.Raw, _ = object.Object["spec"].(map[string]any)
	entries := decode(object).Spec.DstOverrides
	if len(entries) == 0 {
		authority := object.GetName()
		rule.Backends = []split.Backend{{
			Service: serviceOf(authority, object.GetNamespace()), Weight: 1, Unset: true, Raw: map[string]any{"authority": authority},
		}}
		return []split.Rule{rule}
	}
	list, _ := rule.Raw["dstOverrides"].([]any)
	for i, entry := range entries {
		raw, _ := list[i].(map[string]any)
		rule.Backends = append(rule.Backends, split.Backend{
			Service: serviceOf(entry.Authority, object.GetNamespace()), Weight: entry.Weight.MilliValue(), Raw: raw,
		})
	}
	return []split.Rule{rule}
}

// decode parses a profile. It returns an empty one for invalid input, which the CRD's schema rules out.
func decode(object *unstructured.Unstructured) v1alpha2.ServiceProfile {
	var p v1alpha2.ServiceProfile
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &p); err != nil {
		return v1alpha2.ServiceProfile{}
	}
	return p
}

// serviceOf returns the Service in namespace that authority names, or "". Linkerd accepts only fully
// qualified names, with an optional port.
func serviceOf(authority, namespace string) string {
	host, _, _ := strings.Cut(authority, ":")
	name, rest, _ := strings.Cut(host, ".")
	if strings.HasPrefix(rest, namespace+".svc.") {
		return name
	}
	return ""
}

// authorityOf replaces the Service name in the authority like with service.
func authorityOf(like any, service string) string {
	text, _ := like.(string)
	_, rest, _ := strings.Cut(text, ".")
	return service + "." + rest
}

// written formats a weight in thousandths as a quantity.
func written(weight int64) string {
	return resource.NewMilliQuantity(weight, resource.DecimalSI).String()
}

// Operations implements split.Writer. It rewrites the whole list of overrides.
func (profile) Operations(rule split.Rule, change split.Change) []jsonpatch.Operation {
	entries := make([]map[string]any, len(rule.Backends))
	for i, b := range rule.Backends {
		entries[i] = runtime.DeepCopyJSON(b.Raw)
	}
	none := false
	for _, e := range change.Edits {
		none = none || e.Unset
		switch {
		case e.Remove:
			entries[e.Index] = nil
			continue
		case e.Service != "":
			entries[e.Index]["authority"] = authorityOf(rule.Backends[e.Index].Raw["authority"], e.Service)
		}
		entries[e.Index]["weight"] = written(e.Weight)
	}
	for _, t := range change.Copies {
		entries = append(entries, map[string]any{"authority": authorityOf(rule.Backends[t.From].Raw["authority"], t.Service), "weight": written(t.Weight)})
	}
	var list []any
	for _, entry := range entries {
		if entry != nil {
			list = append(list, entry)
		}
	}
	if none {
		list = nil
	}
	return setOverrides(rule.Raw, list, len(change.Edits) > 0)
}

// setOverrides returns the operations that set the overrides to list, or remove them if list is nil.
func setOverrides(spec map[string]any, list []any, asked bool) []jsonpatch.Operation {
	have, there := spec["dstOverrides"]
	switch {
	case !asked, !there && list == nil, reflect.DeepEqual(have, any(list)):
		return nil
	case there && list == nil:
		return []jsonpatch.Operation{jsonpatch.NewOperation("test", overrides, have), jsonpatch.NewOperation("remove", overrides, nil)}
	case there:
		return []jsonpatch.Operation{jsonpatch.NewOperation("test", overrides, have), jsonpatch.NewOperation("replace", overrides, list)}
	case spec == nil:
		return []jsonpatch.Operation{jsonpatch.NewOperation("add", "/spec", map[string]any{}), jsonpatch.NewOperation("add", overrides, list)}
	default:
		return []jsonpatch.Operation{jsonpatch.NewOperation("add", overrides, list)}
	}
}

// Matched always refuses, because overrides apply to all requests.
func (profile) Matched(rule split.Rule, _ string, _ []split.Copy, _ *v1alpha1.Extras) (map[string]any, *split.Refusal) {
	return nil, refuseRoutingRules(rule, "matches")
}

// Mirrored always refuses, because Linkerd cannot mirror.
func (profile) Mirrored(rule split.Rule, _ split.Copy, _ int32) (map[string]any, *split.Refusal) {
	return nil, refuseRoutingRules(rule, "mirror")
}

func refuseRoutingRules(rule split.Rule, what string) *split.Refusal {
	return &split.Refusal{
		Field: rule.List + "." + rule.Entries, Problem: "has weights and nothing else, and a step has " + what,
		Remedy: "take " + what + " out of the steps" + map[string]string{"matches": ", or use an HTTPRoute with the Service as its parent"}[what],
	}
}

// Refuse rejects a profile that proxies would ignore or that Weir could not restore exactly.
func (profile) Refuse(object *unstructured.Unstructured, rules []split.Rule) *split.Refusal {
	spec, _ := object.Object["spec"].(map[string]any)
	if list, there := spec["dstOverrides"].([]any); there && len(list) == 0 {
		return &split.Refusal{Field: "spec.dstOverrides", Problem: "is an empty list, which could not be given back as it is", Remedy: "take the field out"}
	}
	if routes, _ := spec["routes"].([]any); len(routes) == 0 && spec["dstOverrides"] == nil {
		return &split.Refusal{
			Field: "spec.routes", Problem: "is empty, so proxies that are busy with this Service ignore the profile and any weights added to it",
			Remedy: "add a route, and then restart the callers",
		}
	}
	for _, r := range rules {
		for _, b := range r.Backends {
			if text, ok := b.Raw["weight"].(string); !b.Unset && (!ok || text != written(b.Weight)) {
				return &split.Refusal{
					Field: "spec.dstOverrides[].weight", Problem: "is not written as Weir can give it back",
					Remedy: "write it as " + cmp.Or(written(b.Weight), "0"),
				}
			}
		}
	}
	return nil
}

// streamTimeout bounds a query to the control plane, which blocks a reconcile.
const streamTimeout = 2 * time.Second

// Status compares the profile with what the destination controller streams. It checks a profile without
// a fencing token only on live reads, which precede an action.
func (p profile) Status(ctx context.Context, object *unstructured.Unstructured, live bool) split.Status {
	if p.streams == nil {
		return split.Status{Accepted: true, Processed: true, Unconfirmed: map[string]string{
			destinationController: "Weir does not ask Linkerd's destination controller (chart value linkerd.destination)",
		}}
	}
	if !live && !split.HasToken(object) {
		return split.Status{Accepted: true, Processed: true}
	}
	ctx, cancel := context.WithTimeout(ctx, streamTimeout)
	defer cancel()
	pending := func(problem string) split.Status {
		return split.Status{Unannounced: true, Message: "ServiceProfile/" + object.GetName() + ": " + problem}
	}
	authority, err := p.authority(ctx, object)
	if err != nil {
		return pending(err.Error())
	}
	switch served, err := p.streams.Weights(ctx, authority); {
	case err != nil:
		return pending(fmt.Sprintf("Linkerd's destination controller cannot be asked: %v", err))
	case !maps.Equal(served, streamed(object)):
		return pending("Linkerd's destination controller streams other weights yet")
	default:
		return split.Status{Accepted: true, Processed: true}
	}
}

// authority returns the name of a profile with a port of its Service. For any other port, the
// destination controller answers with an empty profile.
func (p profile) authority(ctx context.Context, object *unstructured.Unstructured) (string, error) {
	name := serviceOf(object.GetName(), object.GetNamespace())
	if name == "" {
		return object.GetName(), nil
	}
	service, err := readService(ctx, p.live, client.ObjectKey{Namespace: object.GetNamespace(), Name: name})
	if ports := tcpPorts(service, 0); len(ports) > 0 {
		return fmt.Sprintf("%s:%d", object.GetName(), ports[0].Port), nil
	}
	return object.GetName(), err
}

// streamed returns the weights that Streams.Weights should report for a profile.
func streamed(object *unstructured.Unstructured) map[string]uint32 {
	out := map[string]uint32{}
	for _, o := range decode(object).Spec.DstOverrides {
		host, _, _ := strings.Cut(o.Authority, ":") // The controller adds a port to every authority.
		out[strings.TrimSuffix(host, ".")] += uint32(o.Weight.MilliValue() * 10)
	}
	return out
}
