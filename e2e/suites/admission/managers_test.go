package admission

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
)

// managersOf returns an object's managed fields, excluding subresources.
func managersOf(o client.Object) []metav1.ManagedFieldsEntry {
	return slices.DeleteFunc(o.GetManagedFields(), func(m metav1.ManagedFieldsEntry) bool { return m.Subresource != "" })
}

// TestManagersAreKept checks that Weir's writes to a Service or Deployment leave field ownership with
// the user, so an apply without force does not conflict.
func TestManagersAreKept(t *testing.T) {
	checkManagersAreKept(t, newNamespace(t))
}

func checkManagersAreKept(t *testing.T, c cluster) {
	t.Helper()
	apply := func(manifest string) {
		t.Helper()
		c.kubectl(t, framework.GitOps, manifest, "apply", "--server-side", "-f", "-")
	}
	apply(service)
	apply(manifest("v1"))
	s, d := managersOf(c.service(t)), managersOf(c.deployment(t))
	c.patchService(t, `{"metadata":{"labels":{"weir.dev/pin":"abc","weir.dev/rollout":"web"}},"spec":{"selector":{"pod-template-hash":"abc"}}}`)
	hold := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"labels":{"weir.dev/rollout":"web"}},"spec":{"paused":true}}`))
	framework.Must(t, c.client(t, framework.Weir).Patch(t.Context(), c.deployment(t), hold))
	if diff := cmp.Diff(s, managersOf(c.service(t))); diff != "" {
		t.Errorf("managers of the Service (-before +after):\n%s", diff)
	}
	if diff := cmp.Diff(d, managersOf(c.deployment(t))); diff != "" {
		t.Errorf("managers of the Deployment (-before +after):\n%s", diff)
	}
	apply(service)
	apply(manifest("v2"))
	// The opt-out label can also come from Git.
	apply(strings.Replace(manifest("v2"), "  name: web\n", "  name: web\n  labels: {weir.dev/rollout: \"off\"}\n", 1))
}

// otherPolicy is the format of a policy with matchConditions, and takes a name and a namespace. It
// matches all built-in kinds that Weir's policies mutate, but labels only the Service probe.
const otherPolicy = `---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: %[1]s}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[2]s}}
    resourceRules:
      - {apiGroups: ["", apps], apiVersions: [v1], resources: [services, deployments, statefulsets], operations: [CREATE, UPDATE]}
  matchConditions: [{name: probe, expression: "object.metadata.name == 'probe'"}]
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration: {expression: "Object{metadata: Object.metadata{labels: {'%[1]s': 'seen'}}}"}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: %[1]s}
spec: {policyName: %[1]s}
`

// addOtherPolicies installs policies with matchConditions in the namespace until the test ends. The API
// server evaluates policies in random order, so it takes many for one to be likely to precede Weir's.
func (c cluster) addOtherPolicies(t *testing.T) {
	t.Helper()
	const count = 20
	var policies strings.Builder
	for i := range count {
		fmt.Fprintf(&policies, otherPolicy, fmt.Sprintf("%s-%d", c.namespace, i), c.namespace)
	}
	c.kubectl(t, framework.Admin, policies.String(), "create", "-f", "-")
	t.Cleanup(func() {
		_, _, err := c.Kubectl(context.WithoutCancel(t.Context()), framework.Admin, policies.String(), "delete", "--wait=false", "-f", "-")
		framework.Must(t, err)
	})
	admin := c.client(t, framework.Admin)
	framework.Eventually(t, waitTimeout, "the other policies to be enforced", func(ctx context.Context) error {
		probe := &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: "probe"},
			Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}},
		}
		if err := admin.Create(ctx, probe, client.DryRunAll); err != nil {
			return err
		}
		if len(probe.Labels) < count {
			return fmt.Errorf("only %d are", len(probe.Labels))
		}
		return nil
	})
}

// TestWithOtherPolicies checks that Weir's policies work after another policy has evaluated
// matchConditions. The API server then passes built-in objects to CEL in a different representation.
func TestWithOtherPolicies(t *testing.T) {
	c := newNamespace(t)
	c.addOtherPolicies(t)
	t.Run("managers of a Service and a Deployment", func(t *testing.T) {
		checkManagersAreKept(t, c)
	})
	t.Run("managers of a StatefulSet", func(t *testing.T) {
		c.kubectl(t, framework.GitOps, ring("v1", partitioned(held)), "apply", "--server-side", "-f", "-")
		before := managersOf(c.statefulSet(t))
		c.setPartition(t, 2)
		if diff := cmp.Diff(before, managersOf(c.statefulSet(t))); diff != "" {
			t.Errorf("managers (-before +after):\n%s", diff)
		}
		c.kubectl(t, framework.GitOps, "", "label", "statefulset/cassandra", "team=shop")
		if got := partition(c.statefulSet(t)); got != 2 {
			t.Errorf("a write that keeps the template set the partition to %d, want 2", got)
		}
	})
	t.Run("copies of ConfigMaps", func(t *testing.T) {
		c.kubectl(t, framework.GitOps, "", "delete", "--ignore-not-found", "deployment/web")
		checkConfigOfWorkload(t, c, manifest("v1"), `"paused": true`)
	})
	t.Run("held selector and port", func(t *testing.T) {
		c.kubectl(t, framework.GitOps, "", "delete", "--ignore-not-found", "service/web")
		c.kubectl(t, framework.GitOps, retargetedService, "apply", "--server-side", "-f", "-")
		c.patchService(t, hold)
		want := targetsOf(c.service(t))
		c.kubectl(t, framework.GitOps, retargetedService, "replace", "-f", "-")
		if diff := cmp.Diff(want, targetsOf(c.service(t))); diff != "" {
			t.Errorf("-want, +got:\n%s", diff)
		}
	})
}
