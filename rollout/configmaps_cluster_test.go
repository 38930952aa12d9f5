package rollout

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	clienttesting "k8s.io/client-go/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// cluster is the storage of a fake API server with Kubernetes's controllers for one workload. Pods start at once.
type cluster struct {
	clienttesting.ObjectTracker
	scheme *runtime.Scheme
	// objects mirrors the tracker, which is slow to list.
	objects map[string]client.Object
	writes  int
	watch   func(client.Object)
	// lacksPolicy is true if pods are not pointed at the copies.
	lacksPolicy bool
	// isDeleting is true while watch gets a deleted object.
	isDeleting bool
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (c *cluster) Create(gvr schema.GroupVersionResource, obj runtime.Object, ns string, _ ...metav1.CreateOptions) error {
	o := obj.(client.Object)
	o.SetUID(types.UID(fmt.Sprint("uid-", c.writes)))
	o.SetCreationTimestamp(metav1.Now().Rfc3339Copy())
	o.SetGeneration(1)
	return c.mirror(gvr, o, c.ObjectTracker.Create(gvr, obj, ns))
}

func (c *cluster) Update(gvr schema.GroupVersionResource, obj runtime.Object, ns string, _ ...metav1.UpdateOptions) error {
	o := obj.(client.Object)
	old := c.objects[gvr.Resource+"/"+o.GetName()]
	if !equality.Semantic.DeepEqual(specOf(old), specOf(o)) || gvr.Resource == "deployments" && !maps.Equal(old.GetAnnotations(), o.GetAnnotations()) {
		o.SetGeneration(old.GetGeneration() + 1)
	}
	return c.mirror(gvr, o, c.ObjectTracker.Update(gvr, obj, ns))
}

func (c *cluster) Patch(gvr schema.GroupVersionResource, obj runtime.Object, ns string, _ ...metav1.PatchOptions) error {
	return c.Update(gvr, obj, ns)
}

func (c *cluster) Delete(gvr schema.GroupVersionResource, ns, name string, _ ...metav1.DeleteOptions) error {
	defer delete(c.objects, gvr.Resource+"/"+name)
	c.isDeleting = true
	defer func() { c.isDeleting = false }()
	return c.mirror(gvr, c.objects[gvr.Resource+"/"+name], c.ObjectTracker.Delete(gvr, ns, name))
}

func (c *cluster) mirror(gvr schema.GroupVersionResource, o client.Object, err error) error {
	if err == nil {
		c.writes++
		c.objects[gvr.Resource+"/"+o.GetName()] = o.DeepCopyObject().(client.Object)
		c.watch(o)
	}
	return err
}

func specOf(o client.Object) any {
	if spec := reflect.ValueOf(o).Elem().FieldByName("Spec"); spec.IsValid() {
		return spec.Interface()
	}
	return nil
}

func (c *cluster) resource(o client.Object) schema.GroupVersionResource {
	gvr, _ := meta.UnsafeGuessKindToResource(must(apiutil.GVKForObject(o, c.scheme)))
	return gvr
}

// put creates or updates an object, unless it is unchanged.
func (c *cluster) put(o client.Object) {
	o.SetNamespace(web.Namespace)
	switch old := c.objects[c.resource(o).Resource+"/"+o.GetName()]; {
	case old == nil:
		o.SetResourceVersion("1")
		must(0, c.Create(c.resource(o), o, web.Namespace))
	case !reflect.DeepEqual(old, o):
		o.SetResourceVersion(strconv.Itoa(must(strconv.Atoi(old.GetResourceVersion())) + 1))
		must(0, c.Update(c.resource(o), o, web.Namespace))
	}
}

func (c *cluster) remove(o client.Object) {
	must(0, c.Delete(c.resource(o), web.Namespace, o.GetName()))
}

// stored returns copies of the objects of a type, oldest first.
func stored[T client.Object](c *cluster) []T {
	var list []T
	for _, o := range c.objects {
		if _, ok := o.(T); ok {
			list = append(list, o.DeepCopyObject().(T))
		}
	}
	slices.SortFunc(list, func(a, b T) int { return cmp.Or(len(a.GetUID())-len(b.GetUID()), cmp.Compare(a.GetUID(), b.GetUID())) })
	return list
}

func ownedBy(owner client.Object, kind string) []metav1.OwnerReference {
	return []metav1.OwnerReference{*metav1.NewControllerRef(owner, appsv1.SchemeGroupVersion.WithKind(kind))}
}

func checksum(v any) string { return fmt.Sprint(crc32.ChecksumIEEE(must(json.Marshal(v)))) }

// newPod returns a ready pod, as the chart's policy admits it.
func (c *cluster) newPod(name string, t *corev1.PodTemplateSpec, owners []metav1.OwnerReference) *corev1.Pod {
	t = t.DeepCopy()
	pod := &corev1.Pod{ObjectMeta: t.ObjectMeta, Spec: t.Spec}
	pod.Name, pod.OwnerReferences, pod.Status.Phase = name, owners, corev1.PodRunning
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	for _, from := range pod.Spec.Containers[0].EnvFrom {
		if ref := from.ConfigMapRef; ref != nil && !c.lacksPolicy && slices.Contains(strings.Split(t.Annotations[v1alpha1.ConfigMapsAnnotation], ","), ref.Name) {
			ref.Name += "-" + t.Labels[v1alpha1.ConfigLabel]
		}
		if ref := from.ConfigMapRef; ref != nil && !c.lacksPolicy && c.keptFor(pod)[ref.Name].UseCopy {
			ref.Name += "-" + c.keptFor(pod)[ref.Name].Hash
		}
	}
	return pod
}

// keptFor returns what the policy weir-config-kept finds for a pod.
func (c *cluster) keptFor(pod *corev1.Pod) map[string]v1alpha1.KeptConfigMap {
	owner := metav1.GetControllerOf(pod)
	for _, index := range stored[*v1alpha1.ConfigIndex](c) {
		for _, workload := range index.Workloads {
			kept := workload.Revisions[cmp.Or(pod.Labels[template.HashLabel], pod.Labels[appsv1.StatefulSetRevisionLabel])]
			if owner != nil && (kept.Owner == "" || kept.Owner == owner.UID || strings.HasSuffix(owner.Name, "-weir-restart")) {
				return kept.ConfigMaps
			}
		}
	}

	return nil
}

// runControllers runs Kubernetes's controllers until they have nothing left to do.
func (c *cluster) runControllers() {
	for before := -1; before != c.writes; {
		before = c.writes
		for _, d := range stored[*appsv1.Deployment](c) {
			c.syncDeployment(d)
		}
		for _, set := range stored[*appsv1.ReplicaSet](c) {
			c.syncReplicaSet(set)
		}
		for _, set := range stored[*appsv1.StatefulSet](c) {
			c.syncStatefulSet(set)
		}
		for _, o := range c.objects {
			if owner := metav1.GetControllerOfNoCopy(o); owner != nil && owner.Kind == "ReplicaSet" && c.objects["replicasets/"+owner.Name] == nil {
				c.remove(o)
			}
		}
	}
}

func (c *cluster) syncDeployment(d *appsv1.Deployment) {
	sets := slices.DeleteFunc(stored[*appsv1.ReplicaSet](c), func(s *appsv1.ReplicaSet) bool { return s.Labels["app"] == "" })
	newest := slices.IndexFunc(sets, func(s *appsv1.ReplicaSet) bool { return template.Equal(&s.Spec.Template, &d.Spec.Template) })
	if newest < 0 && !d.Spec.Paused && d.Annotations[v1alpha1.HandoverAnnotation] == "" {
		t, hash := d.Spec.Template.DeepCopy(), checksum(d.Spec.Template)
		t.Labels[template.HashLabel] = hash
		newest, sets = len(sets), append(sets, &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Name: "web-" + hash, Labels: t.Labels}, Spec: appsv1.ReplicaSetSpec{Template: *t}})
	}
	d.Status = appsv1.DeploymentStatus{ObservedGeneration: d.Generation}
	excess := len(sets) - 1 - int(*d.Spec.RevisionHistoryLimit)
	for i, set := range sets {
		switch set.OwnerReferences = ownedBy(d, "Deployment"); {
		case d.Spec.Paused || newest < 0:
		case i == newest:
			set.Spec.Replicas = d.Spec.Replicas
		case excess > 0 && set.Status.Replicas == 0:
			excess--
			c.remove(set)
			continue
		default:
			set.Spec.Replicas = new(int32)
		}
		d.Status.Replicas += set.Status.Replicas
		c.put(set)
	}
	c.put(d)
}

func (c *cluster) syncReplicaSet(set *appsv1.ReplicaSet) {
	n := *set.Spec.Replicas
	for i := range max(n, set.Status.Replicas) {
		name := fmt.Sprint(set.Name, "-", i)
		if pod := c.objects["pods/"+name]; pod == nil && i < n {
			c.put(c.newPod(name, &set.Spec.Template, ownedBy(set, "ReplicaSet")))
		} else if pod != nil && i >= n {
			c.remove(pod)
		}
	}
	set.Status = appsv1.ReplicaSetStatus{ObservedGeneration: set.Generation, Replicas: n, ReadyReplicas: n, AvailableReplicas: n}
	c.put(set)
}

func (c *cluster) syncStatefulSet(set *appsv1.StatefulSet) {
	update, n, owners := "web-"+checksum(set.Spec.Template), *set.Spec.Replicas, ownedBy(set, "StatefulSet")
	if c.objects["controllerrevisions/"+update] == nil {
		c.put(&appsv1.ControllerRevision{
			ObjectMeta: metav1.ObjectMeta{Name: update, Labels: set.Spec.Template.Labels, OwnerReferences: owners}, Revision: set.Generation,
			Data: runtime.RawExtension{Raw: must(json.Marshal(map[string]any{"spec": map[string]any{"template": set.Spec.Template}}))},
		})
	}
	status := appsv1.StatefulSetStatus{ObservedGeneration: set.Generation, Replicas: n, ReadyReplicas: n, UpdateRevision: update, CurrentRevision: cmp.Or(set.Status.CurrentRevision, update)}
	pods := map[string]int32{update: 0, status.CurrentRevision: 0}
	for i := range n {
		name, revision := fmt.Sprint("web-", i), update
		if pod := c.objects["pods/"+name]; i < statefulset.Partition(set) {
			revision = status.CurrentRevision
		} else if pod != nil && pod.GetLabels()[appsv1.StatefulSetRevisionLabel] != update {
			c.remove(pod)
		}
		if c.objects["pods/"+name] == nil {
			t := must(template.DecodeRevision(c.objects["controllerrevisions/"+revision].(*appsv1.ControllerRevision)))
			t.Labels[appsv1.StatefulSetRevisionLabel] = revision
			c.put(c.newPod(name, t, owners))
		}
		pods[c.objects["pods/"+name].GetLabels()[appsv1.StatefulSetRevisionLabel]]++
	}
	if status.UpdatedReplicas = pods[update]; status.UpdatedReplicas == n {
		status.CurrentRevision = update
	}
	old := slices.DeleteFunc(stored[*appsv1.ControllerRevision](c), func(r *appsv1.ControllerRevision) bool {
		_, live := pods[r.Name]
		return live || !metav1.IsControlledBy(r, set)
	})
	if len(old) > int(*set.Spec.RevisionHistoryLimit) {
		c.remove(old[0])
	}
	set.Status = status
	c.put(set)
}
