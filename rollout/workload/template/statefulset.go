package template

import (
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/json"
)

// FromRevision returns the pod template in a ControllerRevision, including unknown fields.
func FromRevision(revision *appsv1.ControllerRevision) (map[string]any, error) {
	var patch map[string]any
	if err := json.Unmarshal(revision.Data.Raw, &patch); err != nil {
		return nil, fmt.Errorf("cannot read the data of ControllerRevision %q: %w", revision.Name, err)
	}
	t, ok, _ := unstructured.NestedMap(patch, "spec", "template")
	if !ok {
		return nil, fmt.Errorf("ControllerRevision %q has no pod template", revision.Name)
	}
	delete(t, "$patch") // This is a strategic merge directive, not a field.
	return t, nil
}

// DecodeRevision returns the typed pod template in a ControllerRevision.
func DecodeRevision(revision *appsv1.ControllerRevision) (*corev1.PodTemplateSpec, error) {
	raw, err := FromRevision(revision)
	if err != nil {
		return nil, err
	}
	t := &corev1.PodTemplateSpec{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(raw, t); err != nil {
		return nil, fmt.Errorf("cannot read the template of ControllerRevision %q: %w", revision.Name, err)
	}
	return t, nil
}
