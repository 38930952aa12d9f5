package lint

import (
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload"
)

// reference is where an object names another one.
type reference struct{ field, kind, name string }

// between finds what does not fit together among objects of the same files. What a Rollout names
// may be elsewhere, so only a name that is nearly there is a finding.
func between(objects []Object) []Finding {
	var findings []Finding
	owners := map[string]string{}
	for _, o := range objects {
		if text := foreign(&o); text != "" {
			findings = append(findings, Finding{File: o.File, Object: o.GetKind() + "/" + o.GetName(), Field: "apiVersion", Message: text, Warning: true})
		}
		var r v1alpha1.Rollout
		if !o.isOurs() || o.GetKind() != v1alpha1.KindRollout || runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &r) != nil {
			continue
		}
		warn := func(field, format string, args ...any) {
			findings = append(findings, Finding{
				File: o.File, Object: v1alpha1.KindRollout + "/" + r.Name, Field: field, Message: fmt.Sprintf(format, args...), Warning: true,
			})
		}
		for _, ref := range references(&r) {
			if like := misspelt(ref, r.Namespace, objects); like != "" {
				warn(ref.field, "there is no %s %s in these files: is it %s?", ref.kind, ref.name, like)
			}
		}
		of := r.Spec.WorkloadRef.Kind + " " + r.Namespace + "/" + r.Spec.WorkloadRef.Name
		if first, ok := owners[of]; ok && first != r.Name {
			warn("spec.workloadRef", "Rollout %s names the same %s, but a workload can have only one Rollout: delete one of the two", first, r.Spec.WorkloadRef.Kind)
		}
		owners[of] = r.Name
		for _, problem := range ingressProblems(&r, objects) {
			warn("spec.traffic.routeRefs", "%s", problem)
		}
		for _, problem := range deploymentProblems(&r, objects) {
			warn("spec.workloadRef", "%s", problem)
		}
		for _, problem := range switchProblems(&r, objects) {
			warn("spec.traffic.serviceRefs", "%s", problem)
		}
	}
	return findings
}

// foreign says whose an object is that people may take for one of Weir.
func foreign(o *Object) string {
	of := map[string]string{"argoproj.io/Rollout": "Argo Rollouts", "argoproj.io/AnalysisTemplate": "Argo Rollouts", "flagger.app/Canary": "Flagger"}
	if name := of[o.GroupVersionKind().Group+"/"+o.GetKind()]; name != "" {
		return "this is an object of " + name + ", which Weir does not read: Weir's objects have apiVersion: " + v1alpha1.GroupVersion.String()
	}
	return ""
}

// references are the objects that a Rollout names.
func references(r *v1alpha1.Rollout) []reference {
	refs := []reference{{"spec.workloadRef.name", r.Spec.WorkloadRef.Kind, r.Spec.WorkloadRef.Name}}
	if traffic := r.Spec.Traffic; traffic != nil {
		for i, ref := range traffic.ServiceRefs {
			refs = append(refs, reference{fmt.Sprintf("spec.traffic.serviceRefs[%d].name", i), "Service", ref.Name})
		}
		for i, ref := range traffic.RouteRefs {
			refs = append(refs, reference{fmt.Sprintf("spec.traffic.routeRefs[%d].name", i), ref.Kind, ref.Name})
		}
	}
	if analysis := r.Spec.Analysis; analysis != nil {
		for i, ref := range analysis.TemplateRefs {
			kind := ref.Kind
			if kind == "" {
				kind = "AnalysisTemplate"
			}
			refs = append(refs, reference{fmt.Sprintf("spec.analysis.templateRefs[%d].name", i), kind, ref.Name})
		}
	}
	return refs
}

// misspelt is the name that a reference may mean; empty if it has the name of an object, or of none.
func misspelt(ref reference, namespace string, objects []Object) string {
	var names []string
	for _, o := range objects {
		if o.GetKind() != ref.kind || !isBeside(namespace, o.GetNamespace()) {
			continue
		}
		if o.GetName() == ref.name {
			return ""
		}
		names = append(names, o.GetName())
	}
	return mostLike(ref.name, names)
}

// isBeside reports whether two namespaces may be the same. Files may leave them to whoever applies
// them.
func isBeside(a, b string) bool { return a == "" || b == "" || a == b }

// deploymentProblems says what keeps the Deployment of a Rollout from being released in steps.
func deploymentProblems(r *v1alpha1.Rollout, objects []Object) []string {
	var texts []string
	for _, o := range objects {
		var d appsv1.Deployment
		if o.GetKind() != r.Spec.WorkloadRef.Kind || o.GetName() != r.Spec.WorkloadRef.Name || !isBeside(r.Namespace, o.GetNamespace()) ||
			runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &d) != nil {
			continue
		}
		for _, problem := range workload.DeploymentProblems(&d) {
			texts = append(texts, problem.Message)
		}
	}
	return texts
}

// switchProblems says why the Services of a Rollout without routes cannot be switched.
func switchProblems(r *v1alpha1.Rollout, objects []Object) []string {
	if r.Spec.Provider() != v1alpha1.ProviderService {
		return nil
	}
	var texts []string
	for _, o := range objects {
		var service corev1.Service
		if o.GetKind() != "Service" || !slices.Contains(r.Spec.Traffic.ServiceRefs, v1alpha1.ServiceReference{Name: o.GetName()}) ||
			!isBeside(r.Namespace, o.GetNamespace()) || runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &service) != nil {
			continue
		}
		for _, problem := range workload.SwitchProblems(&service) {
			texts = append(texts, problem.Message)
		}
	}
	return texts
}
