package workload

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// redirectProblems returns a problem if a pod of the canary uses a versioned ConfigMap instead of its copy. A stamp
// does nothing without the admission policy, so the steps would test content that is not the version's.
func redirectProblems(rollout *v1alpha1.Rollout, canary *corev1.PodTemplateSpec, pods []corev1.Pod) []decide.Problem {
	stamp := template.StampOf(canary)
	if stamp.Hash == "" || !rollout.Status.Release.Stage.GoesUp() {
		return nil
	}
	for i := range pods {
		if names := template.ListedConfigMaps(stamp.Names, &pods[i].Spec); len(names) > 0 && !podstatus.IsEnding(&pods[i]) {
			return []decide.Problem{{Reason: v1alpha1.ReasonHeld, Field: "spec.versionedConfigMaps", Message: fmt.Sprintf(
				"spec.versionedConfigMaps: pod %q uses ConfigMap %q instead of its copy %q: restore the chart's MutatingAdmissionPolicy weir-config-pods and its binding, then delete the pod",
				pods[i].Name, names[0], stamp.CopyName(names[0]))}}
		}
	}
	return nil
}

// markUnversioned returns t, or a marked copy if t uses a ConfigMap of which stable has a copy. The content may have
// changed since t was last stable, so its core hash must not make it a revert, which skips steps and Freezes.
func markUnversioned(t, stable *corev1.PodTemplateSpec) *corev1.PodTemplateSpec {
	if len(template.LostCopies(stable, t)) > 0 {
		t = t.DeepCopy()
		t.Name = "unversioned"
	}
	return t
}

// recordRevert updates the label weir.dev/config-seen in memory, if the workload has it. A return to the template
// would otherwise look like a push, which takes the content of the sources.
func recordRevert(workload metav1.Object, to *corev1.PodTemplateSpec) {
	if labels := workload.GetLabels(); labels[v1alpha1.ConfigSeenLabel] != "" {
		labels[v1alpha1.ConfigSeenLabel] = template.NewSeen(to, template.StampOf(to)).String()
		workload.SetLabels(labels)
	}
}
