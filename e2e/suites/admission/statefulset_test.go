package admission

import (
	"context"
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// held is the partition at which no pod of a StatefulSet takes a new template.
const held = 1000000

// ring returns the labeled StatefulSet cassandra at a version, as stored in Git. It appends more to the spec.
func ring(version string, more ...string) string {
	return fmt.Sprintf(`apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: cassandra
  labels: {weir.dev/rollout: shop}
spec:
  replicas: 0
  serviceName: cassandra
  selector: {matchLabels: {app: cassandra}}
  template:
    metadata: {labels: {app: cassandra}}
    spec:
      containers:
      - {name: cassandra, image: "example/cassandra:%s"}
%s`, version, strings.Join(more, ""))
}

// partitioned returns the manifest line that sets a partition.
func partitioned(at int) string {
	return fmt.Sprintf("  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: %d}}\n", at)
}

// statefulSet reads the StatefulSet cassandra.
func (c cluster) statefulSet(t *testing.T) *appsv1.StatefulSet {
	t.Helper()
	set := &appsv1.StatefulSet{}
	framework.Must(t, c.client(t, framework.Admin).Get(t.Context(), client.ObjectKey{Namespace: c.namespace, Name: "cassandra"}, set))
	return set
}

// editSet changes the StatefulSet cassandra as a user.
func (c cluster) editSet(t *testing.T, u framework.User, change func(*appsv1.StatefulSet)) {
	t.Helper()
	set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: "cassandra"}}
	framework.Must(t, framework.Edit(t.Context(), c.client(t, u), set, change))
}

// setPartition writes the partition and a fencing token as Weir does.
func (c cluster) setPartition(t *testing.T, at int32) {
	t.Helper()
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{"weir.dev/seq":"7"}},"spec":{"updateStrategy":{"rollingUpdate":{"partition":%d}}}}`, at)
	framework.Must(t, c.client(t, framework.Weir).Patch(t.Context(), c.statefulSet(t), client.RawPatch(types.MergePatchType, patch)))
	if got := partition(c.statefulSet(t)); got != at {
		t.Fatalf("Weir cannot set the partition: it is %d, want %d", got, at)
	}
}

func partition(set *appsv1.StatefulSet) int32 {
	if set.Spec.UpdateStrategy.RollingUpdate == nil {
		return -1
	}
	return ptr.Deref(set.Spec.UpdateStrategy.RollingUpdate.Partition, 0)
}

// overwrite returns an edit that overwrites the StatefulSet as an operator does, dropping the fields that
// others added.
func overwrite(version string) func(*appsv1.StatefulSet) {
	return func(set *appsv1.StatefulSet) {
		set.Labels, set.Annotations = map[string]string{"app": "cassandra"}, nil
		set.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{Type: appsv1.RollingUpdateStatefulSetStrategyType}
		set.Spec.Template.Spec.Containers = []corev1.Container{{Name: "cassandra", Image: "example/cassandra:" + version}}
	}
}

// TestStatefulSetIsHeld checks that no template change restarts a pod until Weir allows it.
func TestStatefulSetIsHeld(t *testing.T) {
	cases := map[string]struct {
		reason string
		// at is the partition before the write, as Weir has set it.
		at    int32
		write func(*testing.T, cluster)
		want  int32
		// free is true if the write must remove Weir's label.
		free bool
	}{
		"Apply": {"GitOps in the manner of kubectl apply", held, func(t *testing.T, c cluster) {
			c.kubectl(t, framework.GitOps, ring("v2"), "apply", "-f", "-")
		}, held, false},
		"ServerSideApply": {"a manifest that names a partition of its own", held, func(t *testing.T, c cluster) {
			c.kubectl(t, framework.GitOps, ring("v2", partitioned(0)), "apply", "--server-side", "--force-conflicts", "-f", "-")
		}, held, false},
		"Replace": {"a replace drops the partition", held, func(t *testing.T, c cluster) {
			c.awaitObserved(t)
			c.kubectl(t, framework.GitOps, ring("v2"), "replace", "-f", "-")
		}, held, false},
		"ReplaceWithoutLabel": {"and the label, if the manifest lacks it", held, func(t *testing.T, c cluster) {
			c.awaitObserved(t)
			c.kubectl(t, framework.GitOps, edit(ring("v2"), "  labels: {weir.dev/rollout: shop}\n", ""), "replace", "-f", "-")
		}, held, false},
		"Operator":          {"an operator writes the object as it makes it", held, func(t *testing.T, c cluster) { c.editSet(t, framework.GitOps, overwrite("v2")) }, held, false},
		"OperatorWithoutIt": {"also when the template stays", held, func(t *testing.T, c cluster) { c.editSet(t, framework.GitOps, overwrite("v1")) }, held, false},
		"Restart": {"kubectl rollout restart", held, func(t *testing.T, c cluster) {
			c.kubectl(t, framework.Carol, "", "rollout", "restart", "statefulset/cassandra")
		}, held, false},
		"MidRelease": {"while Weir lets pods restart, a new template holds them again", 2, func(t *testing.T, c cluster) {
			c.kubectl(t, framework.GitOps, ring("v2"), "apply", "-f", "-")
		}, held, false},
		"MidReleaseSame": {"and a write without a new template changes nothing", 2, func(t *testing.T, c cluster) { c.editSet(t, framework.GitOps, overwrite("v1")) }, 2, false},
		"Higher": {"users may hold more", 2, func(t *testing.T, c cluster) {
			c.editSet(t, framework.Carol, func(set *appsv1.StatefulSet) { set.Spec.UpdateStrategy.RollingUpdate.Partition = ptr.To[int32](7) })
		}, 7, false},
		"OnDeleteAndBack": {"another strategy had no partition", held, func(t *testing.T, c cluster) {
			onDelete := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}`))
			framework.Must(t, c.client(t, framework.Weir).Patch(t.Context(), c.statefulSet(t), onDelete))
			c.editSet(t, framework.Carol, func(set *appsv1.StatefulSet) {
				set.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{Type: appsv1.RollingUpdateStatefulSetStrategyType}
			})
		}, held, false},
		"Off": {"the way out takes two writes", held, func(t *testing.T, c cluster) {
			c.kubectl(t, framework.Carol, "", "label", "--overwrite", "statefulset/cassandra", "weir.dev/rollout=off")
			c.editSet(t, framework.Carol, func(set *appsv1.StatefulSet) { set.Spec.UpdateStrategy.RollingUpdate.Partition = ptr.To[int32](0) })
		}, 0, true},
		"LabelRemoved": {"the label stays", held, func(t *testing.T, c cluster) {
			c.kubectl(t, framework.Carol, "", "label", "statefulset/cassandra", "weir.dev/rollout-")
		}, held, false},
		"LabelRenamed": {"and keeps its value", held, func(t *testing.T, c cluster) {
			c.kubectl(t, framework.Carol, "", "label", "--overwrite", "statefulset/cassandra", "weir.dev/rollout=other")
		}, held, false},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newNamespace(t)
			c.kubectl(t, framework.GitOps, ring("v1"), "apply", "-f", "-")
			if at := partition(c.statefulSet(t)); at != held {
				t.Fatalf("a new StatefulSet has partition %d", at)
			}
			c.setPartition(t, tc.at)
			tc.write(t, c)
			set := c.statefulSet(t)
			if at := partition(set); at != tc.want {
				t.Errorf("%s: partition %d, want %d", tc.reason, at, tc.want)
			}
			if free := set.Labels["weir.dev/rollout"] != "shop"; free != tc.free {
				t.Errorf("%s: labels %v", tc.reason, set.Labels)
			}
			if !tc.free && set.Annotations["weir.dev/seq"] != "7" {
				t.Errorf("%s: the fencing token is gone: %v", tc.reason, set.Annotations)
			}
		})
	}
}

// TestScaleToZeroForgetsTheTemplate checks that scaling to zero is rejected while the pods run an older
// template, which the StatefulSet would forget.
func TestScaleToZeroForgetsTheTemplate(t *testing.T) {
	t.Parallel()
	c := newNamespace(t)
	c.kubectl(t, framework.GitOps, edit(ring("v1"), "replicas: 0", "replicas: 1"), "apply", "-f", "-")
	c.awaitObserved(t)
	zero := func(version string) error {
		_, _, err := c.Kubectl(t.Context(), framework.GitOps, ring(version), "--namespace", c.namespace, "apply", "-f", "-")
		return err
	}
	refused := func(reason string, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), "put the old template back first") {
			t.Errorf("%s: want a refusal with the remedy, got %v", reason, err)
		}
	}
	refused("with a new template in the same write", zero("v2"))
	c.kubectl(t, framework.GitOps, edit(ring("v2"), "replicas: 0", "replicas: 1"), "apply", "-f", "-")
	c.awaitObserved(t)
	refused("while a new template is held", zero("v2"))
	scale := func(ctx context.Context, replicas string) error {
		_, _, err := c.Kubectl(ctx, framework.GitOps, "", "--namespace", c.namespace, "scale", "statefulset/cassandra", "--dry-run=server", "--replicas", replicas)
		return err
	}
	// The policy of the subresource reads the StatefulSet from a cache.
	framework.Eventually(t, waitTimeout, "kubectl scale to be refused", func(ctx context.Context) error {
		return refusal(scale(ctx, "0"), "put the old template back first")
	})
	framework.Must(t, scale(t.Context(), "2"))
	c.kubectl(t, framework.GitOps, edit(ring("v1"), "replicas: 0", "replicas: 1"), "apply", "-f", "-")
	c.awaitObserved(t)
	if err := zero("v1"); err != nil {
		t.Errorf("with the old template back: %v", err)
	}
	c.kubectl(t, framework.GitOps, "", "scale", "statefulset/cassandra", "--replicas=1")
	framework.Eventually(t, waitTimeout, "kubectl scale to pass", func(ctx context.Context) error { return scale(ctx, "0") })
}

// awaitObserved waits until the StatefulSet controller has observed the latest generation. kubectl
// replace fails if a status update lands between its read and its write.
func (c cluster) awaitObserved(t *testing.T) {
	t.Helper()
	framework.Eventually(t, waitTimeout, "the StatefulSet's controller", func(context.Context) error {
		if set := c.statefulSet(t); set.Status.ObservedGeneration != set.Generation || set.Status.UpdateRevision == "" {
			return fmt.Errorf("has seen generation %d of %d", set.Status.ObservedGeneration, set.Generation)
		}
		return nil
	})
}

// testStatefulSetIsRefused checks that without mutating policies, a write that would restart pods is
// rejected with the lines to add.
func testStatefulSetIsRefused(t *testing.T, s *framework.Sandbox) {
	const remedy = "Add this to the manifest: updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1000000}}"
	c := newNamespaceOf(t, s)
	apply := func(manifest string, args ...string) error {
		_, _, err := c.Kubectl(t.Context(), framework.GitOps, manifest, append([]string{"--namespace", c.namespace}, append(args, "-f", "-")...)...)
		return err
	}
	refused := func(reason string, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), remedy) {
			t.Errorf("%s: want a refusal with the remedy, got %v", reason, err)
		}
	}
	refused("creation without a partition", apply(ring("v1"), "apply"))
	framework.Must(t, apply(ring("v1", partitioned(held)), "apply"))
	framework.Must(t, apply(ring("v2", partitioned(held)), "apply"))
	refused("a lower partition", apply(ring("v2", partitioned(0)), "apply"))
	c.awaitObserved(t)
	refused("a replace that drops it", apply(ring("v2"), "replace"))
	c.setPartition(t, 2)
	refused("a new template while pods are free", apply(ring("v3", partitioned(2)), "apply"))
	framework.Must(t, apply(ring("v3", partitioned(held)), "apply"))
	c.kubectl(t, framework.GitOps, "", "label", "--overwrite", "statefulset/cassandra", "weir.dev/rollout=off")
	framework.Must(t, apply(edit(ring("v3", partitioned(0)), "weir.dev/rollout: shop", `weir.dev/rollout: "off"`), "apply"))
}

func TestRevertRing(t *testing.T) { testRevertRing(t, sandbox) }

// testRevertRing checks that abort --revert restores the template of a StatefulSet while its partition
// is lowered.
func testRevertRing(t *testing.T, s *framework.Sandbox) {
	c := newNamespaceOf(t, s)
	push := func(version string) string {
		c.kubectl(t, framework.GitOps, ring(version, partitioned(held)), "apply", "-f", "-")
		c.awaitObserved(t)
		return c.statefulSet(t).Status.UpdateRevision
	}
	recorded := v1alpha1.StatefulSetStatus{Name: "cassandra", From: push("v1"), Revision: push("v2")}
	c.setPartition(t, 2)
	owner := &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: "shop"}}
	owner.Spec.Datacenters = []v1alpha1.CassandraDatacenter{{Name: "eu-1", Selector: metav1.LabelSelector{MatchLabels: map[string]string{v1alpha1.RolloutLabel: "shop"}}}}
	framework.Must(t, c.client(t, framework.GitOps).Create(t.Context(), owner))
	owner.Status.Datacenters = []v1alpha1.CassandraDatacenterStatus{{Name: "eu-1", StatefulSets: []v1alpha1.StatefulSetStatus{recorded}}}
	framework.Must(t, c.client(t, framework.Weir).Status().Update(t.Context(), owner))

	shop := &framework.Shop{Environment: &framework.Environment{Sandbox: s}, Namespace: c.namespace}
	out, _, err := shop.CLI(t.Context(), framework.Carol, "abort", "shop", "--revert")
	if err != nil || !strings.Contains(out, "write wcr/shop") {
		t.Errorf("without the kind: %v: %s", err, out)
	}
	out, code, err := shop.CLI(t.Context(), framework.Carol, "abort", "wcr/shop", "--revert")
	framework.Must(t, err)
	set := c.statefulSet(t)
	if image := set.Spec.Template.Spec.Containers[0].Image; code != 0 || image != "example/cassandra:v1" || partition(set) != held {
		t.Errorf("exit code %d, image %s, partition %d: %s", code, image, partition(set), out)
	}
}
