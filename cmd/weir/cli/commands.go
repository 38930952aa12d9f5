package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	wording "github.com/weir-dev/weir/rollout/explain"
)

func (s *session) approveCommand() *cobra.Command {
	var reason string
	c := &cobra.Command{
		Use:   "approve NAME GATE",
		Short: "Approve a gate of the current release",
		Args:  takes("NAME", "GATE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.decide(cmd.Context(), args[0], v1alpha1.ActionApprove, args[1], reason)
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "reason to record with the decision")
	return c
}

func (s *session) rejectCommand() *cobra.Command {
	var reason string
	c := &cobra.Command{
		Use:   "reject NAME GATE --reason WHY",
		Short: "Reject a gate, which rolls the release back",
		Args:  takes("NAME", "GATE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if reason == "" {
				return errors.New("a rejection needs --reason: those who made the change will read it")
			}
			return s.decide(cmd.Context(), args[0], v1alpha1.ActionReject, args[1], reason)
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "reason to show to the authors of the change")
	return c
}

func (s *session) promoteCommand() *cobra.Command {
	var reason string
	c := &cobra.Command{
		Use:   "promote NAME",
		Short: "Skip the remaining steps and their approvals (a failing analysis still rolls back)",
		Args:  takes("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.decide(cmd.Context(), args[0], v1alpha1.ActionPromote, "", reason)
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "reason to record with the decision")
	return c
}

func (s *session) retryCommand() *cobra.Command {
	var reason string
	c := &cobra.Command{
		Use:   "retry NAME",
		Short: "Release the rolled-back version again, from the first step",
		Args:  takes("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.decide(cmd.Context(), args[0], v1alpha1.ActionRetry, "", reason)
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "reason to record with the decision")
	return c
}

func (s *session) abortCommand() *cobra.Command {
	var (
		reason string
		revert bool
	)
	c := &cobra.Command{
		Use:   "abort NAME",
		Short: "Roll the release back; with --revert, also restore the stable template",
		Args:  takes("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if ring, ok := cassandraName(args[0]); ok && revert {
				return s.abortAndRevertCassandra(cmd.Context(), ring, reason)
			}
			if revert {
				return s.abortAndRevert(cmd.Context(), args[0], reason)
			}
			return s.decide(cmd.Context(), args[0], v1alpha1.ActionAbort, "", reason)
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "reason to record with the decision")
	c.Flags().BoolVar(&revert, "revert", false, "write the stable version's template back into the workload")
	return c
}

func (s *session) pauseCommand(pause bool) *cobra.Command {
	verb, short := "pause", "Pause the release at its current step (rollbacks still happen)"
	if !pause {
		verb, short = "resume", "Resume a paused release"
	}
	return &cobra.Command{
		Use:   verb + " NAME",
		Short: short,
		Args:  takes("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if ring, ok := cassandraName(args[0]); ok {
				return s.pauseCassandra(cmd.Context(), ring, pause)
			}
			c, r, err := s.rollout(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if r.Spec.Paused == pause {
				return s.say("rollout %s is %s\n", r.Name, map[bool]string{true: "paused already", false: "not paused"}[pause])
			}
			before := r.DeepCopy()
			r.Spec.Paused = pause
			if err := c.Patch(cmd.Context(), r, client.MergeFrom(before)); err != nil {
				return fmt.Errorf("cannot %s rollout %s: %w", verb, r.Name, err)
			}
			return s.say("rollout %s %sd\n", r.Name, verb)
		},
	}
}

// say prints a line for people.
func (s *session) say(text string, args ...any) error {
	_, err := fmt.Fprintf(s.out, text, args...)
	return err
}

// decide records one decision of the caller as an Approval.
func (s *session) decide(ctx context.Context, name string, action v1alpha1.ApprovalAction, gate, reason string) error {
	if ring, ok := cassandraName(name); ok {
		return s.decideCassandra(ctx, ring, action, gate, reason)
	}
	c, r, err := s.rollout(ctx, name)
	if err != nil {
		return err
	}
	if err := wording.Applicable(r, action, gate); err != nil {
		return err
	}
	return s.record(ctx, c, r.Namespace, v1alpha1.ApprovalSpec{
		TargetRef: v1alpha1.TargetOf(v1alpha1.KindRollout, r), Release: r.Status.Release.Number, Revision: wording.Revision(r),
		Action: action, Gate: gate, Reason: reason,
	})
}

// record writes a decision as an Approval in the caller's name, and says so.
func (s *session) record(ctx context.Context, c client.Client, namespace string, decision v1alpha1.ApprovalSpec) error {
	approval, err := recordDecision(ctx, c, namespace, decision)
	if err != nil {
		return err
	}
	return s.say("%s\n", wording.Recorded(approval))
}

// recordDecision writes a decision as an Approval in the caller's name.
func recordDecision(ctx context.Context, c client.Client, namespace string, decision v1alpha1.ApprovalSpec) (*v1alpha1.Approval, error) {
	approval, err := newApproval(ctx, c, namespace, decision)
	if err != nil {
		return nil, err
	}
	if err := c.Create(ctx, approval); err != nil {
		return nil, fmt.Errorf("cannot record the decision as an Approval: %w", err)
	}
	return approval, nil
}

// newApproval makes the Approval of a decision, in the caller's name.
func newApproval(ctx context.Context, c client.Client, namespace string, decision v1alpha1.ApprovalSpec) (*v1alpha1.Approval, error) {
	review := &authenticationv1.SelfSubjectReview{}
	if err := c.Create(ctx, review); err != nil {
		return nil, fmt.Errorf("cannot get your user name, which the Approval needs: %w", err)
	}
	decision.Approver = &v1alpha1.Approver{Username: review.Status.UserInfo.Username}
	return &v1alpha1.Approval{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, GenerateName: decision.TargetRef.Name + "-"},
		Spec:       decision,
	}, nil
}
