package cli

import (
	"context"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// deniedCommands returns a line that names the decisions about s that are possible now, but not for this
// user. It leaves out those for which the API server gives no answer.
func deniedCommands(ctx context.Context, c client.Client, s *explain.Subject) []string {
	var denied []string
	check := func(action v1alpha1.ApprovalAction, gate string) {
		if s.Applicable(action, gate) != nil {
			return
		}
		right := explain.RightTo(s.Kind, action, gate)
		review := &authorizationv1.SelfSubjectAccessReview{}
		review.Spec.ResourceAttributes = &authorizationv1.ResourceAttributes{
			Namespace: s.Namespace, Name: s.Name, Verb: right.Verb, Group: v1alpha1.GroupVersion.Group, Resource: right.Resource, Subresource: right.Subresource,
		}
		if c.Create(ctx, review) == nil && !review.Status.Allowed {
			denied = append(denied, strings.TrimSpace(right.Verb+" "+gate))
		}
	}
	if s.HasWaitingVersion() || s.Release.QueuedRevision != "" || s.State == v1alpha1.ReasonFrozen || s.State == v1alpha1.ReasonQueued {
		check(v1alpha1.ActionExpedite, "")
	}
	for _, gate := range s.PendingApprovals() {
		check(v1alpha1.ActionApprove, gate)
	}
	for _, action := range []v1alpha1.ApprovalAction{v1alpha1.ActionPromote, v1alpha1.ActionAbort, v1alpha1.ActionRetry} {
		check(action, "")
	}
	if len(denied) == 0 {
		return nil
	}
	return []string{"You may not run " + strings.Join(denied, ", ") + ": ask someone who has that permission on " + explain.Resource(s.Kind) + "."}
}
