package workload

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// mutationProblems returns a problem if admission has changed the template of the canary ReplicaSet. The
// steps would test the wrong pods, and the Deployment would never adopt them.
func (c *Client) mutationProblems(ctx context.Context, s *snapshot) ([]decide.Problem, error) {
	status := &s.rollout.Status
	at := slices.IndexFunc(s.sets, func(set set) bool { return set.owner == decide.OwnerWeir && set.hash() == status.Canary.Revision })
	if at < 0 || s.sets[at].digest == s.digest || !status.Release.Stage.UnderWay() || status.Release.Stage == v1alpha1.StageRollingBack {
		return nil, nil
	}
	canary := s.sets[at]
	if s.revision(s.digest) != status.Canary.Revision {
		// The Deployment has a newer template, so only the canary's hash identifies the original.
		if s.ownRevision(canary.digest) == canary.hash() {
			return nil, nil
		}
		return []decide.Problem{{Reason: v1alpha1.ReasonHeld, Message: fmt.Sprintf("the template of ReplicaSet %q was changed", canary.Name)}}, nil
	}
	// One of the digests may be from before an upgrade of the API server, which adds defaults.
	want, err := c.readTemplate(ctx, deploymentKind, s.target)
	if err != nil {
		return nil, err
	}
	got, err := c.readTemplate(ctx, replicaSetKind, canary.ReplicaSet)
	if err != nil {
		return nil, err
	}
	fields := differences("spec.template", map[string]any(want.WithHash(canary.hash())), map[string]any(got))
	if len(fields) == 0 {
		return nil, nil
	}
	reference := words.Reference(s.rollout.Namespace, s.rollout.Name)
	return []decide.Problem{{Reason: v1alpha1.ReasonHeld, Message: fmt.Sprintf(
		"an admission policy or webhook has changed %s of ReplicaSet %q, so Deployment %q could not adopt its pods: make the same change in the Deployment, "+
			"or exempt ReplicaSets from the policy and run %s, and after the rollback %s",
		words.List(fields, 3), canary.Name, s.target.Name, words.Command("abort", reference), words.Command("retry", reference))}}, nil
}

// readTemplate reads an object's full pod template and refreshes its cached digest.
func (c *Client) readTemplate(ctx context.Context, kind schema.GroupVersionKind, obj client.Object) (template.Template, error) {
	whole, err := c.digests.ReadWhole(ctx, kind, obj)
	if err != nil {
		return nil, err
	}
	if _, err := c.digests.OfWhole(whole); err != nil {
		return nil, err
	}
	return template.Of(whole)
}

// differences returns the paths at which two JSON values differ.
func differences(path string, a, b any) []string {
	var paths []string
	mapA, _ := a.(map[string]any)
	mapB, _ := b.(map[string]any)
	listA, _ := a.([]any)
	listB, _ := b.([]any)
	switch {
	case mapA != nil && mapB != nil:
		both := maps.Clone(mapA)
		maps.Copy(both, mapB)
		for _, key := range slices.Sorted(maps.Keys(both)) {
			paths = append(paths, differences(path+"."+key, mapA[key], mapB[key])...)
		}
	case listA != nil && len(listA) == len(listB):
		for i := range listA {
			paths = append(paths, differences(fmt.Sprintf("%s[%d]", path, i), listA[i], listB[i])...)
		}
	case !reflect.DeepEqual(a, b):
		paths = []string{path}
	}
	return paths
}
