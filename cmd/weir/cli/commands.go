package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/explain"
)

func (s *session) rejectCommand() *cobra.Command {
	d := &decision{action: v1alpha1.ActionReject}
	c := &cobra.Command{
		Use:   "reject NAME [GATE] --reason WHY",
		Short: "Reject a gate, which rolls the release back",
		Long: `Reject a gate, which rolls the release back.

In a Cassandra ring, only the updated nodes of the current datacenter go back. Finished
datacenters keep the new template: 'kubectl weir why' says how to take them back.`,
		Example: `  # Roll back, and tell the authors why
  kubectl weir reject web sre-leads --reason "the migration has not run"`,
		Args: nameAndGate,
		RunE: func(cmd *cobra.Command, args []string) error {
			if d.reason == "" {
				return errors.New("a rejection needs --reason: those who made the change will read it")
			}
			return s.decide(cmd.Context(), d.takeGate(args), d)
		},
	}
	d.bind(c, "reason to show to the authors of the change")
	return c
}

// deciding completes a command that only records an action for NAME.
func (s *session) deciding(action v1alpha1.ApprovalAction, c *cobra.Command) *cobra.Command {
	d := &decision{action: action}
	d.bind(c, "reason to record with the decision")
	c.Args = exactArgs("NAME")
	c.RunE = func(cmd *cobra.Command, args []string) error { return s.decide(cmd.Context(), args[0], d) }
	return c
}

func (s *session) promoteCommand() *cobra.Command {
	return s.deciding(v1alpha1.ActionPromote, &cobra.Command{
		Use:   "promote NAME",
		Short: "Skip the remaining steps with their soak times and approvals",
		Long: `Skip the remaining steps, with their soak times, smoke tests and approvals, and the wait for
verdicts. A failing analysis still rolls a Rollout back. The command lists what it skips on
standard error. On a terminal, it asks first. To pass only one approval, use 'approve'.

Right after a push, the command applies to the pushed version, and waits until its release has
begun. To promote only the version that you have seen, add --release.

It waits for the approvals that the Rollout's class requires, for a Freeze that holds all
progress, and for the Rollouts in spec.releaseAfter. It also releases a version that waits for a
MetricSource that is down.

For a Cassandra ring, it skips the gates of all datacenters and those between them, and metrics
can no longer stop the release. Weir still checks the ring before each restart, and asks for
its own approvals. To end only the wait for templates, use expedite.`,
		Example: `  # Finish release 7, unless a newer one has begun
  kubectl weir promote web --release 7`,
	})
}

func (s *session) retryCommand() *cobra.Command {
	return s.deciding(v1alpha1.ActionRetry, &cobra.Command{
		Use:   "retry NAME",
		Short: "Release the rolled-back version again, from the first step",
		Example: `  # Try the same version again
  kubectl weir retry web --reason "the database was down"`,
	})
}

func (s *session) abortCommand() *cobra.Command {
	d := &decision{action: v1alpha1.ActionAbort}
	c := &cobra.Command{
		Use:   "abort NAME",
		Short: "Roll the release back; with --revert, also restore the stable template",
		Long: `Roll the release back. With --revert, also restore the stable template.

If Argo CD or Flux manages the workload, omit --revert, and then revert the change in Git.

In a Cassandra ring, only the updated nodes of the current datacenter go back. With --revert,
so do the other datacenters that this release has updated, without gates. If an operator
writes the StatefulSets, omit --revert, and then revert the operator's object.`,
		Example: `  # Return all traffic to the stable version
  kubectl weir abort web --reason "checkout is slow"

  # Also restore the workload's template
  kubectl weir abort web --revert`,
		Args: exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !d.reverts {
				return s.decide(cmd.Context(), args[0], d)
			}
			if name, ok := cassandraName(args[0]); ok {
				return s.abortAndRevertRing(cmd.Context(), name, d)
			}
			r, err := s.rollout(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return r.abortAndRevert(cmd.Context(), d)
		},
	}
	d.bind(c, "reason to record with the decision")
	c.Flags().BoolVar(&d.reverts, "revert", false, "write the stable version's template back into the workload")
	return c
}

func (s *session) pauseCommand(pause bool) *cobra.Command {
	verb, patch, short := "pause", `{"spec":{"paused":true}}`, "Pause the release at its current step (a Rollout is still rolled back)"
	if !pause {
		verb, patch, short = "resume", `{"spec":{"paused":null}}`, "Resume a paused release"
	}
	return &cobra.Command{
		Use:     verb + " NAME",
		Short:   short,
		Example: "  kubectl weir " + verb + " web",
		Args:    exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := s.resolve(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if t.IsPaused == pause {
				return s.printf("%s %s is %s\n", t.noun, t.Name, map[bool]string{true: "paused already", false: "not paused"}[pause])
			}
			if err := t.api.Patch(cmd.Context(), t.Object, client.RawPatch(types.MergePatchType, []byte(patch))); err != nil {
				return explain.Cannot(verb+" "+t.noun+" "+t.Name, err)
			}
			if !pause {
				return s.printf("%s %s resumed\n", t.noun, t.Name)
			}
			return s.printf("%s %s paused%s\n", t.noun, t.Name, t.pauseNote)
		},
	}
}

// printf writes sanitized text to the session's output.
func (s *session) printf(text string, args ...any) error { return render.Printf(s.out, text, args...) }

// warn prints each text as a warning.
func (s *session) warn(texts ...string) error {
	for _, text := range texts {
		if err := render.Printf(s.errOut, "Warning: %s\n", text); err != nil {
			return err
		}
	}
	return nil
}

// decide records one decision of the caller as an Approval, and waits for the controller to act on it.
func (s *session) decide(ctx context.Context, name string, d *decision) error {
	t, err := s.resolve(ctx, name)
	if err != nil {
		return err
	}
	subject, err := s.awaitPush(ctx, t.api, t.Subject, d)
	if err != nil {
		return err
	}
	approval, err := s.record(ctx, t.api, subject, d)
	if err != nil {
		return err
	}
	return s.awaitAnswer(ctx, t.api, subject, approval)
}

// record creates an Approval for the latest release of subject and prints a confirmation. The Approval
// names that release, so it cannot apply to a later release.
func (s *session) record(ctx context.Context, c client.Client, subject *explain.Subject, d *decision) (*v1alpha1.Approval, error) {
	if err := cmp.Or(d.check(subject), d.resolveGate(subject)); err != nil {
		return nil, err
	}
	if err := d.applicable(subject); err != nil {
		return nil, err
	}
	if err := s.warnOfQueued(subject, d); err != nil {
		return nil, err
	}
	if err := s.confirmDecision(subject, d.about(subject)); err != nil {
		return nil, err
	}
	approval, err := recordDecision(ctx, c, subject.Namespace, d.about(subject))
	if err != nil {
		return nil, err
	}
	err = s.printf("%s\n", explain.Recorded(approval))
	skips := subject.Accepts(d.gate)
	if d.action == v1alpha1.ActionPromote {
		skips = promotionSkips(subject, approval.Spec)
	}
	if skips != "" && s.answers == nil {
		_ = render.Printf(s.errOut, "%s\n", render.Wrapped(skips)) // Scripts read the standard output.
	}
	return approval, err
}

// recordDecision writes a decision as an Approval in the caller's name.
func recordDecision(ctx context.Context, c client.Client, namespace string, decision v1alpha1.ApprovalSpec) (*v1alpha1.Approval, error) {
	user, err := currentUser(ctx, c)
	if err != nil {
		return nil, err
	}
	return createApproval(ctx, c, namespace, user, decision)
}

// currentUser returns the name under which the API server knows the caller.
func currentUser(ctx context.Context, c client.Client) (string, error) {
	review := &authenticationv1.SelfSubjectReview{}
	if err := c.Create(ctx, review); err != nil {
		return "", fmt.Errorf("cannot get your user name, which the Approval needs: %w", err)
	}
	return review.Status.UserInfo.Username, nil
}

// createApproval creates an Approval for decision, with user as the approver.
func createApproval(ctx context.Context, c client.Client, namespace, user string, decision v1alpha1.ApprovalSpec) (*v1alpha1.Approval, error) {
	decision.Approver = &v1alpha1.Approver{Username: user}
	approval := &v1alpha1.Approval{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, GenerateName: decision.TargetRef.Name + "-"}, Spec: decision}
	if err := c.Create(ctx, approval); err != nil {
		return nil, fmt.Errorf("cannot record the decision as an Approval: %w", err)
	}
	return approval, nil
}
