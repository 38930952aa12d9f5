package lint

import (
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/migrate"
)

// leftoverFindings warns of what Argo Rollouts or Flagger has left of the Deployments that Weir releases.
func leftoverFindings(ctx context.Context, objects []Object, all catalog) (findings []Finding) {
	suspects := slices.DeleteFunc(slices.Clone(objects), func(o Object) bool { return !migrate.MayHaveLeftovers(o.GroupKind, o.text) })
	budget := 8 << 20 // Each Rollout reads all suspects again, so limit the bytes.
	decode := func(o *Object, into any) bool {
		budget -= len(o.text)
		return budget > 0 && o.Decode(into) == nil
	}
	for _, o := range objects {
		if len(suspects) == 0 || budget <= 0 || len(findings) > maxFindings || ctx.Err() != nil {
			break
		}
		var r v1alpha1.Rollout
		if !o.isOurs || o.Kind != v1alpha1.KindRollout || !decode(&o, &r) || r.Spec.IsStatefulSet() {
			continue
		}
		var d appsv1.Deployment
		for _, g := range all.groups(v1alpha1.KindDeployment, r.Namespace) {
			if named := g.byName[r.Spec.WorkloadRef.Name]; len(named) > 0 && decode(named[0], &d) {
				break
			}
		}
		var files []string
		var nearby []unstructured.Unstructured
		for _, s := range suspects {
			var u unstructured.Unstructured
			if mayEqual(s.Namespace, r.Namespace) && decode(&s, &u.Object) {
				files, nearby = append(files, s.File), append(nearby, u)
			}
		}
		subject := migrate.SubjectOf(&r, d.Spec.Template.Labels, nearby)
		for i, u := range nearby {
			for _, l := range migrate.Leftovers(&u, subject) {
				findings = append(findings, Finding{File: files[i], Object: u.GetKind() + "/" + u.GetName(), Field: l.Field, Message: l.Message, Warning: true})
			}
		}
	}
	return findings
}
