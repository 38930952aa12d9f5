package lint

import (
	"cmp"
	"context"
	"reflect"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload"
)

// service returns the named Service, which is empty if the files lack it.
func (f *reader) service(ctx context.Context, name string) *corev1.Service {
	s := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: name}}
	_ = f.Get(ctx, f.key(name), s)
	return s
}

func (f *reader) serviceRefs() (names []string) {
	for _, ref := range cmp.Or(f.rollout.Spec.Traffic, &v1alpha1.Traffic{}).ServiceRefs {
		names = append(names, ref.Name)
	}
	return names
}

// assumedServices returns the Rollout's Services, or else the backends of its routes, for which the files do not
// show whether they select the workload's pods. Kustomize may add the labels later.
func (f *reader) assumedServices(ctx context.Context) []string {
	names, isCanary := f.serviceRefs(), map[string]bool{}
	if names == nil {
		names = slices.Clone(f.backends)
	}
	for _, name := range f.backends {
		isCanary[workload.CanaryServiceName(name)] = true
	}
	return slices.DeleteFunc(unique(names), func(name string) bool {
		return isCanary[name] || f.only != nil && name != *f.only || len(f.pod.Labels) > 0 && len(f.service(ctx, name).Spec.Selector) > 0
	})
}

// podOwner is the part of a workload that shows which Services lead to it.
type podOwner struct {
	metav1.PartialObjectMetadata `json:",inline"`
	Spec                         struct {
		Replicas *int32                       `json:"replicas"`
		Template metav1.PartialObjectMetadata `json:"template"`
	} `json:"spec"`
}

// endpointSlices returns a slice for each Service of the workload, with one pod of each workload that it selects.
func (f *reader) endpointSlices(ctx context.Context) (all []runtime.Object) {
	for _, s := range f.items(ctx, schema.GroupKind{Kind: "Service"}, f.rollout.Namespace, reflect.TypeFor[corev1.Service]()) {
		service, slice := s.(*corev1.Service), &discoveryv1.EndpointSlice{}
		if !objects.Selects(service, f.pod.Labels) {
			continue
		}
		slice.Labels = map[string]string{discoveryv1.LabelServiceName: service.Name, discoveryv1.LabelManagedBy: "endpointslice-controller.k8s.io"}
		for _, kind := range []string{v1alpha1.KindDeployment, v1alpha1.KindStatefulSet, "DaemonSet"} {
			for _, o := range f.items(ctx, schema.GroupKind{Group: appsv1.GroupName, Kind: kind}, f.rollout.Namespace, reflect.TypeFor[podOwner]()) {
				if w := o.(*podOwner); ptr.Deref(w.Spec.Replicas, 1) > 0 && objects.Selects(service, w.Spec.Template.Labels) {
					pod := &corev1.ObjectReference{Kind: "Pod", Name: w.Name + "-*", UID: types.UID(w.Name)}
					slice.Endpoints, f.podLabels[pod.Name] = append(slice.Endpoints, discoveryv1.Endpoint{TargetRef: pod}), w.Spec.Template.Labels
				}
			}
		}
		all = append(all, slice)
	}
	return all
}
