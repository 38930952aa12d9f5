package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// backlog is the work that the controller has not processed, which the status cannot show.
type backlog struct {
	// outage warns that the controller is down, and unseen reports a failed read. Each has at most one line.
	outage, unseen []string
	// approvals are the unprocessed Approvals for the latest release.
	approvals []v1alpha1.Approval
}

// readBacklog reads the controller's Lease and the Approvals for s, as far as permissions allow.
func readBacklog(ctx context.Context, c client.Reader, s *explain.Subject) backlog {
	var b backlog
	if outage := readLease(ctx, c).outage(time.Now()); outage != "" {
		b.outage = []string{outage}
	}
	var list v1alpha1.ApprovalList
	if err := c.List(ctx, &list, client.InNamespace(s.Namespace)); err != nil {
		b.unseen = []string{"cannot list the commands that have not been carried out: " + err.Error()}
		return b
	}
	b.approvals = slices.DeleteFunc(list.Items, func(a v1alpha1.Approval) bool {
		release, _ := s.Target(a.Spec.Action)
		return a.Spec.TargetRef.UID != s.UID || a.Spec.Release != release || a.Spec.Approver == nil || a.Name == s.Release.Command.Approval ||
			meta.FindStatusCondition(a.Status.Conditions, v1alpha1.ConditionAccepted) != nil
	})
	return b
}

// pending returns a line for each command that has not been carried out.
func (b *backlog) pending() []string {
	var lines []string
	for i := range b.approvals {
		a := &b.approvals[i]
		lines = append(lines, fmt.Sprintf("%s by %s at %s (Approval %s)", strings.TrimSpace(strings.ToLower(string(a.Spec.Action))+" "+a.Spec.Gate),
			a.Spec.Approver.Username, words.Clock(a.CreationTimestamp.Time), a.Name))
	}
	return lines
}

// withoutRepeats removes advice to run a command that is already pending. It keeps advice about gates,
// which may need more approvers.
func (b *backlog) withoutRepeats(s *explain.Subject, advice []string) []string {
	return slices.DeleteFunc(advice, func(line string) bool {
		return slices.ContainsFunc(b.approvals, func(a v1alpha1.Approval) bool {
			return a.Spec.Gate == "" && strings.Contains(line, s.DecisionCommand(strings.ToLower(string(a.Spec.Action))))
		})
	})
}
