package workload

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// coreOf returns the revision of a template without its restart marks, and reports whether it has
// any. It returns "" for reads from the caches, which hold no templates.
func (s *snapshot) coreOf(full *corev1.PodTemplateSpec) (core string, marked bool) {
	if !s.live {
		return "", false
	}
	t := template.WithoutRestartMarks(full)
	raw, err := runtime.DefaultUnstructuredConverter.ToUnstructured(t)
	if err != nil {
		return "", false
	}
	digest, err := template.Template(raw).Digest()
	if err != nil {
		return "", false // Then it is a version like any other.
	}
	// Stored cores are compared with this one, so its spelling must not change.
	return template.HexRevision(digest), !template.Equal(t, full)
}

// managedBy returns the tool that applies a Deployment, or "" if none has left its mark.
func managedBy(d *appsv1.Deployment) v1alpha1.Tool {
	wrote := func(managers ...string) bool {
		return slices.ContainsFunc(d.ManagedFields, func(m metav1.ManagedFieldsEntry) bool { return slices.Contains(managers, m.Manager) })
	}
	switch {
	case d.Annotations["argocd.argoproj.io/tracking-id"] != "", d.Labels["argocd.argoproj.io/instance"] != "",
		wrote("argocd-controller", "argocd-application-controller"):
		return v1alpha1.ToolArgoCD
	case d.Labels["kustomize.toolkit.fluxcd.io/name"] != "", d.Labels["helm.toolkit.fluxcd.io/name"] != "",
		wrote("kustomize-controller", "helm-controller"):
		return v1alpha1.ToolFlux
	case d.Annotations["meta.helm.sh/release-name"] != "":
		return v1alpha1.ToolHelm
	default:
		return ""
	}
}
