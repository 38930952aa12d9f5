package policies

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/client-go/discovery"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/providers/policy"
)

// crdFormat takes a plural, a kind, labels and the schema of the spec.
const crdFormat = `
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]s.example.org, labels: {%[3]s}}
spec:
  group: example.org
  scope: Namespaced
  names: {plural: %[1]s, kind: %[2]s}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {spec: %[4]s}}}}]
`

// unavailableAPI is an extension API server whose Service does not exist.
const unavailableAPI = `
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1.down.example.org}
spec: {group: down.example.org, version: v1, groupPriorityMinimum: 1, versionPriority: 1, service: {namespace: default, name: down}}
`

// TestDiscovery checks which kinds count as policies on a cluster that cannot answer for all its API groups.
func TestDiscovery(t *testing.T) {
	const anyFields = "{type: object, x-kubernetes-preserve-unknown-fields: true}"
	with := func(field string, properties ...string) string {
		return fmt.Sprintf("{type: object, properties: {%s: {type: object, properties: {%s: {type: string}}}}}", field, strings.Join(properties, ": {type: string}, "))
	}
	manifests := unavailableAPI
	for kind, crd := range map[string]struct{ labels, spec string }{
		"Guard":         {"", with("targetRef", "group", "kind", "name", "sectionName")},
		"HealthCheck":   {"", with("targetReference", "group", "kind", "name")},
		"OpenPolicy":    {"", anyFields},
		"Labeled":       {"gateway.networking.k8s.io/policy: Direct", anyFields},
		"ByAnnotation":  {"gateway.networking.k8s.io/policy: Direct", with("hashOn", "header")},
		"Open":          {"", anyFields},
		"Autoscaler":    {"", with("targetRef", "apiVersion", "kind", "name")},
		"NetworkPolicy": {"", with("selector", "app")},
	} {
		manifests += fmt.Sprintf(crdFormat, strings.ToLower(kind)+"s", kind, crd.labels, crd.spec)
	}
	install(t, manifests)
	config, err := environment.Config(framework.Admin)
	framework.Must(t, err)
	d := policy.Discovery{API: discovery.NewDiscoveryClientForConfigOrDie(config), Reader: environment.Admin}
	framework.Eventually(t, framework.DefaultTimeout, "the kinds of policy", func(ctx context.Context) error {
		kinds, err := d.Kinds(ctx)
		framework.Must(t, err)
		namesRules := map[string]bool{}
		for _, k := range kinds {
			if k.Group != "gateway.envoyproxy.io" { // Another test installs those.
				namesRules[k.Kind] = k.NamesRules
			}
		}
		diff := cmp.Diff(map[string]bool{"Guard": true, "HealthCheck": false, "OpenPolicy": true, "Labeled": true}, namesRules)
		return framework.Expect(diff == "", "-want +got:\n%s", diff)
	})
}
