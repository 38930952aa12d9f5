package ingress

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/ownership"
)

// admissionProblem creates the missing canary Ingresses in a dry run, and returns the first refusal.
// Other errors are left to the real write.
func (p *Provider) admissionProblem(ctx context.Context, v *view) error {
	for _, name := range v.names() {
		user := v.users[name]
		if user == nil || v.canaries[name] != nil {
			continue
		}
		canary := routed(newCanary(v.Target, user, p.CopyLabels(user.Labels)), canaryPaths(user, v.Pairs), routing(0, nil), 0)
		err := p.Client.Create(ctx, copyUpstream(canary, user), client.DryRunAll, client.FieldOwner(ownership.Controller))
		var refusal apierrors.APIStatus
		// A webhook that cannot be called is an internal error, and may be back in a moment.
		if errors.As(err, &refusal) && (apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || isFromWebhook(err) && !apierrors.IsInternalError(err)) {
			return refuse(user.Name, rulesField, "the cluster refuses its canary Ingress ("+refusal.Status().Message+")",
				"exempt Ingresses with the label "+v1alpha1.ManagedLabel+" from the policy, raise the quota, or use spec.traffic.serviceRefs or an HTTPRoute")
		}
	}
	return nil
}
