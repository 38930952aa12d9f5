package policy

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/providers"
)

const istioGroup, envoyGroup = "networking.istio.io", "gateway.envoyproxy.io"

var destinationRule = schema.GroupKind{Group: istioGroup, Kind: "DestinationRule"}

// ownFormats has a parser for each kind that names its targets in a way of its own. namespace is the policy's.
var ownFormats = map[schema.GroupKind]func(spec map[string]any, namespace string) []target{
	destinationRule:                               parseDestinationRule,
	{Group: istioGroup, Kind: "EnvoyFilter"}:      parseEnvoyFilter,
	{Group: envoyGroup, Kind: "EnvoyPatchPolicy"}: parseEnvoyPatchPolicy,
}

// parseHost completes t with the Service that a fully qualified host names, if any.
func parseHost(host string, t target) []target {
	parts := strings.Split(host, ".")
	if len(parts) < 3 || parts[2] != "svc" {
		return nil
	}
	t.kind, t.namespace, t.name = serviceKind, parts[1], parts[0]
	return []target{t}
}

// parseDestinationRule returns the Service of another namespace that gets a traffic policy. Package istio
// checks the DestinationRules beside a Service, together with their subsets. A rule that one caller keeps to
// itself does not count, because it would let that caller stop another team's releases.
func parseDestinationRule(spec map[string]any, namespace string) []target {
	hasPolicy := func(o map[string]any) bool { return o["trafficPolicy"] != nil }
	isPrivate := slices.Equal(items[string](spec["exportTo"]), []string{"."}) || spec["workloadSelector"] != nil
	if isPrivate || !slices.ContainsFunc(append(items[map[string]any](spec["subsets"]), spec), hasPolicy) {
		return nil
	}
	return slices.DeleteFunc(parseHost(objects.Text(spec, "host"), target{field: "spec.host"}), func(t target) bool { return t.namespace == namespace })
}

// parseEnvoyFilter returns the clusters and routes that an EnvoyFilter patches. A proxy has the routes of all
// namespaces. Istio names them RULE or RULE.MATCH, and the unnamed rules of Gateway API NAMESPACE.ROUTE.INDEX.
func parseEnvoyFilter(spec map[string]any, _ string) []target {
	var targets []target
	for i, patch := range items[map[string]any](spec["configPatches"]) {
		field := fmt.Sprintf("spec.configPatches[%d].match", i)
		cluster := cmp.Or(objects.Text(patch, "match", "cluster", "name"), objects.Text(patch, "match", "cluster", "service"))
		host := cluster[strings.LastIndex(cluster, "|")+1:] // A name is DIRECTION|PORT|SUBSET|HOST.
		targets = append(targets, parseHost(host, target{field: "spec.configPatches", isInList: true})...)
		name := objects.Text(patch, "match", "routeConfiguration", "vhost", "route", "name")
		if name == "" || objects.Text(patch, "match", "context") == "SIDECAR_INBOUND" {
			continue
		}
		virtualHost, _, _ := strings.Cut(objects.Text(patch, "match", "routeConfiguration", "vhost", "name"), ":")
		targets = append(targets, target{field: field, namesRule: func(namespace string, rule providers.Rule) bool {
			isNamed := rule.Name != "" && hasFirstLabels(name, rule.Name) || hasFirstLabels(name, namespace+"."+rule.RouteName)
			return isNamed && mayServe(virtualHost, rule.Hosts)
		}})
	}
	return targets
}

// hasFirstLabels reports whether a dotted name equals prefix, or continues it after a dot.
func hasFirstLabels(name, prefix string) bool { return strings.HasPrefix(name+".", prefix+".") }

// mayServe reports whether a virtual host, which is empty for all, may have the rules of a route with these hosts.
func mayServe(virtualHost string, hosts []string) bool {
	return virtualHost == "" || len(hosts) == 0 || slices.ContainsFunc(hosts, func(host string) bool {
		return strings.HasPrefix(host, "*") || hasFirstLabels(virtualHost, host)
	})
}

// These match the names that Envoy Gateway gives to a rule's routes and clusters, and to a Service's merged clusters.
var (
	envoyRuleName    = regexp.MustCompile(`(http|grpc)route/([^/\s]+)/([^/\s]+)/rule/\d`)
	envoyServiceName = regexp.MustCompile(`[^-\w/]service/([^/\s]+)/([^/\s]+)/\d`)
)

// parseEnvoyPatchPolicy returns the Services that a patch names, and the routes whose rules it names. A rule's
// name has its index, which the copy of any other rule may shift.
func parseEnvoyPatchPolicy(spec map[string]any, _ string) []target {
	const field = "spec.jsonPatches"
	var targets []target
	patches := fmt.Sprint(spec["jsonPatches"])
	for _, m := range envoyServiceName.FindAllStringSubmatch(patches, -1) {
		targets = append(targets, target{field: field, isInList: true, kind: serviceKind, namespace: m[1], name: m[2]})
	}
	for _, m := range envoyRuleName.FindAllStringSubmatch(patches, -1) {
		targets = append(targets, target{
			field: field, kind: strings.ToUpper(m[1]) + "Route", namespace: m[2],
			namesRule: func(_ string, rule providers.Rule) bool { return rule.RouteName == m[3] },
		})
	}
	return targets
}
