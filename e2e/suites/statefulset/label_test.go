package statefulset

import (
	"context"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// commonLabels are the labels that a chart gives to each object of a ring.
func commonLabels(app string) map[string]string {
	return map[string]string{"app": app, v1alpha1.RolloutLabel: framework.Name}
}

// newLabeled applies a StatefulSet with the ring's label, the given container name, and a Service of its own.
func newLabeled(f *framework.Fixture, name, container string) *framework.StatefulSet {
	f.T.Helper()
	s := f.NewStatefulSet(1)
	set := s.Manifest
	set.Name, set.Labels, set.Spec.ServiceName = name, commonLabels(name), name
	set.Spec.Selector.MatchLabels, set.Spec.Template.Labels = map[string]string{"app": name}, commonLabels(name)
	set.Spec.Template.Spec.Containers[0].Name = container
	s.Apply()
	s.AwaitPods("v1")
	return s
}

// neighbors are the objects beside a ring that have its label but run no nodes.
type neighbors struct {
	set        *framework.StatefulSet
	deployment *appsv1.Deployment
	service    *corev1.Service
}

func newNeighbors(f *framework.Fixture) neighbors {
	f.T.Helper()
	n := neighbors{set: newLabeled(f, "reaper", "reaper")}
	n.service = &corev1.Service{ObjectMeta: f.Meta("cassandra"), Spec: corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone, Selector: map[string]string{"app": "cassandra"}}}
	n.deployment = &appsv1.Deployment{ObjectMeta: f.Meta("exporter"), Spec: appsv1.DeploymentSpec{
		Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "exporter"}}, Template: *n.set.Manifest.Spec.Template.DeepCopy(),
	}}
	n.service.Labels, n.deployment.Labels, n.deployment.Spec.Template.Labels = commonLabels("cassandra"), commonLabels("exporter"), commonLabels("exporter")
	f.Create(n.service)
	f.Create(n.deployment)
	f.AwaitDeploymentNamed("exporter")
	return n
}

// expectUnmanaged checks that the workloads take a new version as they would without Weir, that nobody is
// told about a Rollout, and that all objects keep the label.
func (n neighbors) expectUnmanaged(version string) {
	f := n.set.Fixture
	f.T.Helper()
	n.set.Push(version, nil)
	n.set.AwaitPods(version)
	for _, command := range []string{"set env deployment/exporter SETTING=" + version, "rollout undo deployment/exporter"} {
		_, warnings, err := f.Kubectl(f.T.Context(), framework.GitOps, "", append(strings.Fields(command), "-n", f.Namespace)...)
		if f.Must(err); strings.Contains(warnings, "Rollout") {
			f.T.Errorf("kubectl %s warns: %s", command, warnings)
		}
		f.Eventually("the exporter's update", func(context.Context) error {
			d := &appsv1.Deployment{}
			f.Get("exporter", d)
			return framework.Expect(!d.Spec.Paused && framework.RolledOut(d), "paused: %t, %+v", d.Spec.Paused, d.Status)
		})
	}
	for name, object := range map[string]client.Object{"reaper": &appsv1.StatefulSet{}, "exporter": &appsv1.Deployment{}, "cassandra": &corev1.Service{}} {
		if f.Get(name, object); object.GetLabels()[v1alpha1.RolloutLabel] != framework.Name {
			f.T.Errorf("%T %s has lost its label", object, name)
		}
	}
	service := &corev1.Service{}
	if f.Get("cassandra", service); service.ResourceVersion != n.service.ResourceVersion {
		f.T.Errorf("the Service was written: %+v", service)
	}
}

// TestRingLabelOnOtherObjects checks that the ring's label affects only StatefulSets that run nodes.
func TestRingLabelOnOtherObjects(t *testing.T) {
	t.Parallel()
	f := newSet(t, 1).Fixture
	_, owner := newRing(f)
	newNeighbors(f).expectUnmanaged("v2")

	rack := newLabeled(f, "rack2", "cassandra")
	rack.Push("v2", nil)
	f.Eventually("the ring to report only the rack", func(context.Context) error {
		f.Get(framework.Name, owner)
		ready := meta.FindStatusCondition(owner.Status.Conditions, v1alpha1.ConditionReady)
		isReported := strings.Contains(ready.Message, "rack2 is held by its label") && !strings.Contains(ready.Message, "reaper")
		return framework.Expect(isReported, "it says: %s", ready.Message)
	})
	rack.AwaitPartition(v1alpha1.HeldPartition)
	rack.AwaitPods("v1")
}

// TestRingLabelBesideRollout checks that neither the release nor the deletion of a Rollout with the ring's name
// affects the ring's other objects.
func TestRingLabelBesideRollout(t *testing.T) {
	t.Parallel()
	s := midRelease(t)
	newRing(s.Fixture)
	n := newNeighbors(s.Fixture)
	n.expectUnmanaged("v2")
	r := s.NewRollout(v1alpha1.RolloutSpec{})
	s.Delete(r)
	s.AwaitGone(r)
	n.expectUnmanaged("v3")
}
