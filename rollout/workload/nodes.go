package workload

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// nodeConflict returns the field that keeps a template's pods from sharing a node with pods of any
// revision, or "". With such a field, the canary needs additional nodes.
func nodeConflict(t *corev1.PodTemplateSpec) string {
	for _, c := range slices.Concat(t.Spec.InitContainers, t.Spec.Containers) {
		if len(hostPorts(c.Ports)) > 0 {
			return "hostPort"
		}
	}
	if t.Spec.Affinity == nil || t.Spec.Affinity.PodAntiAffinity == nil {
		return ""
	}
	for _, term := range t.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
		selector, err := metav1.LabelSelectorAsSelector(term.LabelSelector)
		if err == nil && selector.Matches(labels.Set(t.Labels)) && !slices.Contains(term.MatchLabelKeys, HashLabel) {
			return "podAntiAffinity"
		}
	}
	return ""
}

// nodesText returns advice for a canary that cannot share nodes with the stable pods.
func nodesText(by string) string {
	text := "its pods cannot share a node with stable pods because of " + by + ": add a node to the cluster"
	if by == "podAntiAffinity" {
		text += fmt.Sprintf(", or add matchLabelKeys: [%s] to the term, so that it only separates pods of the same version", HashLabel)
	}
	return text
}

// nodeWarnings warns if the canary needs additional nodes.
func (s *snapshot) nodeWarnings() []string {
	if by := nodeConflict(&s.target.Spec.Template); by != "" && extraPods(&s.rollout.Spec, s.target) > 0 {
		return []string{"the canary needs nodes of its own: " + nodesText(by)}
	}
	return nil
}
