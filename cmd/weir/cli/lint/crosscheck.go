package lint

import (
	"cmp"
	"context"
	"fmt"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// reference is a field that names another object.
type reference struct{ field, kind, name string }

// crossCheck returns the inconsistencies between objects. A referenced object may be defined elsewhere, so
// a missing name is reported only if a similar name exists.
func (l *Linter) crossCheck(ctx context.Context, objects []Object, classes *Classes) []Finding {
	var findings []Finding
	owners, all := map[string]string{}, classes.all
	consumers, order := newConsumerIndex(objects), releaseOrder{}
	for _, o := range objects {
		if len(findings) > maxFindings || ctx.Err() != nil {
			break
		}
		warn := warnAbout(&o, &findings)
		checkSpelling := func(refs []reference) {
			for _, ref := range refs {
				if like := all.misspelled(ref, o.Namespace); like != "" {
					warn(ref.field, "there is no %s %s in these files: is it %s?", ref.kind, ref.name, like)
				}
			}
		}
		if text := foreignKindWarning(&o); text != "" {
			warn("apiVersion", "%s", text)
		}
		checkTemplates(&o, all, warn)
		var r v1alpha1.Rollout
		if !o.isOurs || o.Kind != v1alpha1.KindRollout || o.Decode(&r) != nil {
			checkSpelling(classes.references(&o))
			continue
		}
		checkSpelling(references(&r))
		choice := classes.Of(&r)
		if choice.Problem != "" {
			warn("spec.rolloutClassName", "%s", choice.Problem)
		}
		if !o.isInvalid {
			resolved, refusals := classes.Preflight(ctx, &r, choice.Class, o.File)
			r.Spec, findings = resolved.Spec, append(findings, refusals...)
			for _, ignored := range resolved.Ignored {
				warn("spec."+ignored.Field, "the default of RolloutClass %s is ignored: %s", choice.Name, ignored.Reason)
			}
			for _, e := range l.warnings(ctx, &r) {
				warn(e.Field, "%s", e.Detail)
			}
		}
		of := r.Spec.WorkloadRef.Kind + " " + r.Namespace + "/" + r.Spec.WorkloadRef.Name
		if first, ok := owners[of]; ok && first != r.Name {
			warn("spec.workloadRef", "Rollout %s names the same %s, but a workload can have only one Rollout: delete one of the two", first, r.Spec.WorkloadRef.Kind)
		}
		owners[of] = r.Name
		consumers.check(&r, warn)
		for _, problem := range configMapProblems(all, &r) {
			warn("spec.versionedConfigMaps", "%s", problem)
		}
		order.check(&r, warn)
	}
	return findings
}

// foreignKindWarning returns a warning if o is an Argo Rollouts or Flagger object, which users may mistake for Weir's.
func foreignKindWarning(o *Object) string {
	of := map[string]string{"argoproj.io/Rollout": "Argo Rollouts", "argoproj.io/AnalysisTemplate": "Argo Rollouts", "flagger.app/Canary": "Flagger"}
	if name := of[o.Group+"/"+o.Kind]; name != "" {
		return "this is an object of " + name + ", which Weir does not read: Weir's objects have apiVersion: " + v1alpha1.GroupVersion.String() +
			", and 'kubectl weir init' prints them for a running service"
	}
	return ""
}

// references returns the references in the spec of r.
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
	if name := r.Spec.RolloutClassName; name != "" {
		refs = append(refs, reference{"spec.rolloutClassName", kindClass, name})
	}
	return append(refs, templateReferences("spec", r.Spec.Analysis)...)
}

// templateReferences returns the references of an analysis, which may be nil. parent is the path above it.
func templateReferences(parent string, analysis *v1alpha1.Analysis) []reference {
	if analysis == nil {
		return nil
	}
	var refs []reference
	for i, ref := range analysis.TemplateRefs {
		refs = append(refs, reference{fmt.Sprintf("%s.analysis.templateRefs[%d].name", parent, i), cmp.Or(ref.Kind, "AnalysisTemplate"), ref.Name})
	}
	return refs
}
