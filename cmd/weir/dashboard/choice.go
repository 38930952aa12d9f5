package dashboard

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// choice is the form for one decision. It names the displayed release, so it cannot apply to a newer release.
type choice struct {
	explain.Decision
	// Refusal explains why the user may not make this decision.
	Refusal string
	// AsksFirst is true if the user must confirm. NeedsReason is true if a reason is required.
	AsksFirst, NeedsReason bool

	ID, Kind, Namespace, Name, UID, Revision string
	Release, Occasion                        int64
}

// choices returns the forms for decisions, or nil if the page is read-only.
func (d *dashboard) choices(ctx context.Context, s *subject, decisions []explain.Decision) []choice {
	if !d.isLocal() {
		return nil
	}
	all := make([]choice, 0, len(decisions))
	for _, decision := range decisions {
		release, revision := s.Target(decision.Action)
		about := decision.Gate
		if decision.Action == v1alpha1.ActionExpedite { // Versions that replace each other while they wait share a release number.
			about = revision
		}
		all = append(all, choice{
			Decision: decision, Refusal: d.rights.refusal(ctx, s, decision),
			AsksFirst: decision.Action != v1alpha1.ActionApprove || decision.Consequence != "", NeedsReason: decision.Action == v1alpha1.ActionReject,
			ID:   strings.ToLower(fmt.Sprintf("%s-%s-%s-%d-%s-%s", s.Kind, s.Namespace, s.Name, release, decision.Action, about)),
			Kind: s.Kind, Namespace: s.Namespace, Name: s.Name, UID: string(s.UID),
			Release: release, Revision: revision, Occasion: s.Occasion(decision.Gate),
		})
	}
	return all
}

// approvals returns the forms for the gates that the user may approve. A finding has its form only beside the evidence.
func (d *dashboard) approvals(ctx context.Context, s *subject) []choice {
	decisions := slices.DeleteFunc(s.Decisions(), func(one explain.Decision) bool {
		return one.Action != v1alpha1.ActionApprove || one.Gate == s.FindingGate()
	})
	return slices.DeleteFunc(d.choices(ctx, s, decisions), func(c choice) bool { return c.Refusal != "" })
}
