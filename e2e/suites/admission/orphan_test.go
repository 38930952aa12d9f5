package admission

import (
	"context"
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

func TestOrphanDeployment(t *testing.T) {
	t.Parallel()
	testOrphanDeployment(t, sandbox)
}

func testOrphanDeployment(t *testing.T, s *framework.Sandbox) {
	c := newPaused(t, s)
	c.scaleUp(t, func(s appsv1.DeploymentStatus) int32 { return s.UpdatedReplicas })
	remove := func(options metav1.DeleteOptions) error {
		return c.client(t, framework.GitOps).Delete(t.Context(), c.deployment(t), &client.DeleteOptions{Raw: &options, PropagationPolicy: options.PropagationPolicy}, client.DryRunAll)
	}
	orphan := metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationOrphan)}
	if err := remove(orphan); err != nil {
		t.Errorf("with no template held: %v", err)
	}

	c.kubectl(t, framework.GitOps, "", "set", "image", "deployment/web", "app=example/web:v2")
	framework.Must(t, remove(metav1.DeleteOptions{}))
	c.kubectl(t, framework.GitOps, "", "patch", "deployment/web", "-p", `{"metadata":{"finalizers":["orphan"]}}`)
	c.awaitSeen(t)
	for name, options := range map[string]metav1.DeleteOptions{
		"propagationPolicy": orphan,
		"orphanDependents":  {OrphanDependents: new(true)},
		"finalizer":         {},
	} {
		if err := refusal(remove(options), "may not be deleted without its ReplicaSets"); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	framework.Must(t, remove(metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)}))
	c.kubectl(t, framework.GitOps, "", "label", "--overwrite", "deployment/web", "weir.dev/rollout=off")
	framework.Must(t, remove(orphan))
}

// unlabeledRing is like ring, without Weir's label.
func unlabeledRing(version string, more ...string) string {
	return edit(ring(version, more...), "  labels: {weir.dev/rollout: shop}\n", "")
}

// holdRing creates a StatefulSet with one pod, has Weir label it, and changes its template.
func (c cluster) holdRing(t *testing.T, manifest string, flags ...string) {
	t.Helper()
	c.kubectl(t, framework.GitOps, edit(manifest, "replicas: 0", "replicas: 1"), append([]string{"apply", "-f", "-"}, flags...)...)
	framework.Eventually(t, waitTimeout, "the pod", func(context.Context) error {
		if status := c.statefulSet(t).Status; status.Replicas != 1 {
			return fmt.Errorf("the status is %+v", status)
		}
		return nil
	})
	c.kubectl(t, framework.Weir, "", "label", "--field-manager=weir", "--overwrite", "statefulset/cassandra", "weir.dev/rollout=shop")
	c.setPartition(t, held)
	c.kubectl(t, framework.GitOps, "", "set", "image", "statefulset/cassandra", "cassandra=example/cassandra:v2")
}

var orphanRing = []string{"delete", "statefulset/cassandra", "--cascade=orphan"}

func testOrphanStatefulSetIsRefused(t *testing.T, s *framework.Sandbox) {
	c := newNamespaceOf(t, s)
	c.holdRing(t, unlabeledRing("v1"))
	c.expectRefusal(t, "add the label weir.dev/rollout=shop to the manifest", "", orphanRing...)
	c.kubectl(t, framework.GitOps, edit(ring("v2"), "replicas: 0", "replicas: 1"), "apply", "-f", "-")
	c.kubectl(t, framework.GitOps, "", append(orphanRing, "--wait=false")...)

	c = newNamespaceOf(t, s)
	c.holdRing(t, ring("v1", partitioned(held)), "--server-side")
	c.kubectl(t, framework.GitOps, "", append(orphanRing, "--wait=false")...)
}

// TestOrphanStatefulSet checks that a recreated StatefulSet of a CassandraRollout is held, regardless of
// its manifest.
func TestOrphanStatefulSet(t *testing.T) {
	t.Parallel()
	c := newNamespace(t)
	c.holdRing(t, unlabeledRing("v1"))
	owner := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: "shop"}}
	selector := metav1.LabelSelector{MatchLabels: map[string]string{"app": "cassandra"}}
	owner.Spec.Datacenters = []v1alpha1.CassandraDatacenter{
		{Name: "eu-1", Selector: selector},
		{Name: "us-1", Selector: selector, ClusterRef: &v1alpha1.ClusterReference{Name: "us"}},
	}
	framework.Must(t, c.client(t, framework.GitOps).Create(t.Context(), owner))
	owner.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{
		{Name: "eu-1", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "cassandra"}}},
		{Name: "us-1", StatefulSets: []v1alpha1.StatefulSetStatus{{Name: "remote"}}},
	}
	framework.Must(t, c.client(t, framework.Weir).Status().Update(t.Context(), owner))

	if _, stderr := c.kubectl(t, framework.GitOps, "", orphanRing...); !strings.Contains(stderr, "add the label weir.dev/rollout=shop") {
		t.Errorf("the deletion has the warning %q", stderr)
	}
	create := func(name string) string {
		out, _ := c.kubectl(t, framework.GitOps, edit(unlabeledRing("v2"), "  name: cassandra\n", "  name: "+name+"\n"), "create", "-f", "-", "--dry-run=server",
			"-o", `jsonpath={.metadata.labels.weir\.dev/rollout}/{.spec.updateStrategy.rollingUpdate.partition}`)
		return out
	}
	// The policy reads the CassandraRollout from a cache.
	framework.Eventually(t, waitTimeout, "the new StatefulSet to be held", func(context.Context) error {
		if got := create("cassandra"); got != "shop/1000000" {
			return fmt.Errorf("label and partition are %s", got)
		}
		return nil
	})
	for _, name := range []string{"remote", "other"} {
		if got := create(name); got != "/0" {
			t.Errorf("StatefulSet %s has label and partition %s", name, got)
		}
	}
}
