package inspect

import (
	"context"
	"strings"
	"sync"

	authorizationv1 "k8s.io/api/authorization/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// Attributes returns what an access review asks for a permission on s.
func Attributes(s *explain.Subject, right explain.Right) *authorizationv1.ResourceAttributes {
	asked := &authorizationv1.ResourceAttributes{
		Namespace: s.Namespace, Verb: right.Verb, Group: v1alpha1.GroupVersion.Group, Resource: right.Resource, Subresource: right.Subresource,
	}
	if right != explain.RightToRecord() {
		asked.Name = s.Name // A Role can be limited to named Rollouts. A new Approval has no name yet.
	}
	return asked
}

// deniedCommands returns a sentence that names the decisions in v that this user may not make, or "". It
// leaves out those for which the API server gives no answer.
func deniedCommands(ctx context.Context, c client.Client, v *explain.View) string {
	lacks := func(right explain.Right) bool {
		review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: Attributes(v.Subject, right)}}
		return c.Create(ctx, review) == nil && !review.Status.Allowed
	}
	cannotRecord := sync.OnceValue(func() bool { return lacks(explain.RightToRecord()) })
	var denied []string
	for _, a := range v.Actions {
		if right := explain.RightTo(v.Kind, a.Decision, a.Gate); a.Decision != "" && (lacks(right) || cannotRecord()) {
			denied = append(denied, strings.TrimSpace(strings.ToLower(string(a.Decision))+" "+a.Gate))
		}
	}
	if len(denied) == 0 {
		return ""
	}
	return "You may not run " + strings.Join(denied, ", ") + ": ask someone who has that permission on " + explain.Resource(v.Kind) + ", and may create approvals."
}
