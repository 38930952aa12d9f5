package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

func (s *session) approveCommand() *cobra.Command {
	var all, yes bool
	var selector selectorFlag
	d := &decision{action: v1alpha1.ActionApprove}
	c := &cobra.Command{
		Use:   "approve NAME [GATE] | --gate GATE [-A] [-l SELECTOR]",
		Short: "Approve a gate of the current release",
		Long: `Approve a gate of the current release. Without GATE, it approves the only open gate of the spec.

If the analysis holds a Rollout for a difference that is on purpose, approve the finding that
'kubectl weir why' names, or the gate harm for whichever holds it now. The release continues at
its step, with all later gates, and any other finding still stops it. This needs the verb promote.

With --gate, the command lists the Rollouts that wait at that gate, asks you to confirm, and
approves exactly the releases that it listed. It leaves out CassandraRollouts.`,
		Example: `  kubectl weir approve web sre-leads
  kubectl weir approve web finding-3f9c01b2de --reason "the page has moved"
  kubectl weir approve -A --gate sre-leads --reason "base image update"`,
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case d.gate == "" && all:
				return usageError(cmd, errors.New("-A needs --gate"))
			case d.gate == "" && selector.parsed != nil:
				return usageError(cmd, errors.New("-l needs --gate"))
			case selector.parsed != nil && selector.parsed.Empty(): // It usually comes from an unset variable.
				return usageError(cmd, errors.New("-l is empty: to approve regardless of labels, omit it"))
			case d.gate == "":
				return nameAndGate(cmd, args)
			case len(args) > 0 || slices.ContainsFunc([]string{"release", "revision", "uid", "asked-at"}, d.flags.Changed):
				return usageError(cmd, errors.New("--gate approves every Rollout that waits at the gate: for one release, write NAME GATE without --gate"))
			case all && d.flags.Changed("namespace"):
				return usageError(cmd, errors.New("use either -A or -n"))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return s.approveAll(cmd.Context(), d, selector, all, yes, cmd.InOrStdin())
			}
			return s.decide(cmd.Context(), d.takeGate(args), d)
		},
	}
	d.bind(c, "reason to record with the decision")
	c.Flags().StringVar(&d.gate, "gate", "", "approve all Rollouts in the namespace that wait at this gate")
	c.Flags().BoolVarP(&all, "all-namespaces", "A", false, "with --gate, approve in all namespaces")
	c.Flags().VarP(&selector, "selector", "l", "with --gate, approve only Rollouts with these labels")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "with --gate, do not ask for confirmation")
	return c
}

// nameAndGate validates the arguments NAME [GATE].
func nameAndGate(cmd *cobra.Command, args []string) error {
	if len(args) < 2 {
		return exactArgs("NAME")(cmd, args)
	}
	return exactArgs("NAME", "GATE")(cmd, args)
}

// takeGate stores the GATE of such arguments, and returns the NAME. An empty GATE is not an omitted one.
func (d *decision) takeGate(args []string) string {
	if d.omitsGate = len(args) < 2; !d.omitsGate {
		d.gate = args[1]
	}
	return args[0]
}

// resolveGate completes the gate. A finding, a ring's own gate or another system's must be named, because of the risk.
func (d *decision) resolveGate(s *explain.Subject) error {
	switch open := s.PendingApprovals(); {
	case !d.omitsGate, d.flags.Changed("gate"): // An empty --gate is not an omitted one either.
		d.gate = s.GateToApprove(d.gate)
	case len(open) == 1 && s.Occasion(open[0]) == 0 && s.ChannelOf(open[0]) == "" && s.FindingGate() == "":
		d.gate = open[0]
	default:
		return fmt.Errorf("GATE is missing: %s shows what %s waits for", words.Command("why", s.Reference()), s.Title)
	}
	return nil
}

// approveAll approves the releases that wait at a gate. One failure does not stop the others.
func (s *session) approveAll(ctx context.Context, d *decision, selector selectorFlag, all, yes bool, in io.Reader) error {
	var list v1alpha1.RolloutList
	c, namespace, err := s.list(ctx, "rollouts", all, &list, &client.ListOptions{LabelSelector: selector.parsed})
	if err != nil {
		return err
	}
	user, err := currentUser(ctx, c)
	if err != nil {
		return err
	}
	var subjects []*explain.Subject
	var rows [][]string
	var notices []string
	for i := range list.Items {
		r := explain.SubjectOf(&list.Items[i])
		if g := r.Waiting(d.gate); g != nil && !slices.Contains(g.Approvers, user) {
			subjects = append(subjects, r)
			rows = append(rows, []string{r.Namespace, r.Name, strconv.FormatInt(r.Release.Number, 10), r.Revision, r.Weight, string(r.Analysis.Verdict), r.Change()})
			for _, n := range r.Release.Notices {
				notices = append(notices, r.Title+": "+words.Line(n.Message))
			}
		}
	}
	if len(subjects) == 0 {
		return s.printf("No rollout waits for your approval at gate %s %s.\n", d.gate, selector.scopeText(namespace))
	}
	if err := render.Table(s.out, []string{"NAMESPACE", "NAME", "RELEASE", "REVISION", "WEIGHT", "VERDICT", "CHANGE"}, rows); err != nil {
		return err
	}
	if err := s.warn(notices...); err != nil {
		return err
	}
	if !yes && !s.confirm(in, fmt.Sprintf("Approve gate %s of %s as %s?", d.gate, words.Count(int32(len(subjects)), "release"), user)) {
		return errors.New("nothing was approved: answer y, or add --yes")
	}
	var recorded []*v1alpha1.Approval
	var failures []error
	for _, r := range subjects {
		if a, err := createApproval(ctx, c, r.Namespace, user, d.about(r)); err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", r.Title, err))
		} else {
			recorded = append(recorded, a)
		}
	}
	failures = append(failures, s.printf("Recorded %d of %s.\n", len(recorded), words.Count(int32(len(subjects)), "Approval")))
	return errors.Join(append(failures, s.awaitAnswers(ctx, c, recorded))...)
}

// awaitAnswers waits for the controller to answer Approvals, and returns an error for each that does not count.
func (s *session) awaitAnswers(ctx context.Context, c client.Reader, open []*v1alpha1.Approval) error {
	if len(open) == 0 {
		return nil
	}
	var failures []error
	counted := 0
	// A timeout leaves the unanswered Approvals in open.
	_ = wait.PollUntilContextTimeout(ctx, inspect.Interval, answerLimit, true, func(ctx context.Context) (bool, error) {
		open = slices.DeleteFunc(open, func(a *v1alpha1.Approval) bool {
			accepted := readAccepted(ctx, c, a)
			switch {
			case accepted == nil:
			case accepted.Status == metav1.ConditionTrue, accepted.Reason == v1alpha1.ReasonSameUser:
				counted++
			default:
				failures = append(failures, fmt.Errorf("%s/%s: the approval does not count: %s", a.Namespace, a.Spec.TargetRef.Name, words.Line(accepted.Message)))
			}
			return accepted != nil
		})
		return len(open) == 0, nil
	})
	text := fmt.Sprintf("The controller has accepted %d.", counted)
	if len(open) > 0 {
		text += fmt.Sprintf(" It has not acted on %d yet. They stay in effect.", len(open))
		if outage := inspect.ReadLease(ctx, c).Outage(time.Now()); outage != "" {
			failures = append(failures, errors.New(outage))
		}
	}
	return errors.Join(append(failures, s.printf("%s\n", text))...)
}
