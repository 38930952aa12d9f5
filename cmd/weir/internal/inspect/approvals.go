package inspect

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// observePending adds the decisions that the controller has not carried out, and withdraws the advice to
// repeat them. It keeps advice about gates, which may need more approvers.
func (r *Report) observePending(ctx context.Context, c client.Reader) {
	var list v1alpha1.ApprovalList
	if err := c.List(ctx, &list, client.InNamespace(r.Namespace)); err != nil {
		r.Facts.Unseen = append(r.Facts.Unseen, "cannot list the commands that have not been carried out: "+err.Error())
	}
	for _, a := range list.Items {
		release, _ := r.Target(a.Spec.Action)
		if a.Spec.TargetRef.UID != r.UID || a.Spec.Release != release || a.Spec.Approver == nil || a.Name == r.Release.Command.Approval ||
			meta.FindStatusCondition(a.Status.Conditions, v1alpha1.ConditionAccepted) != nil {
			continue
		}
		r.Facts.Pending = append(r.Facts.Pending, fmt.Sprintf("%s by %s at %s (Approval %s)", strings.TrimSpace(strings.ToLower(string(a.Spec.Action))+" "+a.Spec.Gate),
			a.Spec.Approver.Username, words.Clock(a.CreationTimestamp.Time), a.Name))
		isPending := func(advice explain.Action) bool { return advice.Decision == a.Spec.Action && advice.Gate == "" }
		if slices.IndexFunc(r.Actions, isPending) == 0 { // The alternative must not become the next step.
			r.Actions[0] = explain.Action{Note: "Wait for the controller to carry out Approval " + a.Name + "."}
		}
		r.Actions = slices.DeleteFunc(r.Actions, isPending)
	}
}

// AddExpediteReasons adds to the history why releases were expedited. Only the Approvals record that, so it
// does nothing if they cannot be read.
func AddExpediteReasons(ctx context.Context, c client.Reader, s *explain.Subject) {
	var list v1alpha1.ApprovalList
	if !slices.ContainsFunc(s.History, func(h v1alpha1.HistoryEntry) bool { return h.ExpeditedBy != "" }) || c.List(ctx, &list, client.InNamespace(s.Namespace)) != nil {
		return
	}
	s.History = slices.Clone(s.History)
	for i := range s.History {
		h := &s.History[i]
		if at := slices.IndexFunc(list.Items, func(a v1alpha1.Approval) bool {
			return a.Spec.Action == v1alpha1.ActionExpedite && a.Spec.TargetRef.UID == s.UID && a.Spec.Release == h.Number && a.Spec.Reason != "" &&
				a.Spec.Approver != nil && a.Spec.Approver.Username == h.ExpeditedBy && !meta.IsStatusConditionFalse(a.Status.Conditions, v1alpha1.ConditionAccepted)
		}); at >= 0 {
			h.Message = strings.TrimSuffix("expedited: "+words.Plain(list.Items[at].Spec.Reason)+"; "+h.Message, "; ")
		}
	}
}
