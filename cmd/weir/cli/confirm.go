package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

var errDeclined = errors.New("nothing was changed: answer y, or add --yes")

// confirmed adds --yes to a command that can skip gates. Without that flag, it asks a user at a terminal first.
func (s *session) confirmed(c *cobra.Command) *cobra.Command {
	yes := c.Flags().BoolP("yes", "y", false, "on a terminal, do not ask before skipping gates")
	run := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if !*yes && s.isInteractive(cmd.InOrStdin(), s.out, s.errOut) {
			s.answers = cmd.InOrStdin()
		}
		return run(cmd, args)
	}
	return c
}

// confirm asks a question, and reports whether the answer is yes.
func (s *session) confirm(in io.Reader, question string) bool {
	if render.Printf(s.errOut, "%s [y/N] ", question) != nil {
		return false
	}
	answer, _ := bufio.NewReader(in).ReadString('\n') // Without input, the answer is no.
	answer = strings.ToLower(strings.TrimSpace(answer))
	return answer == "y" || answer == "yes"
}

// confirmSkips prints what a command skips, and returns an error unless the user agrees. It does nothing if
// skips is empty or there is nobody to ask.
func (s *session) confirmSkips(skips, question string) error {
	if s.answers == nil || skips == "" {
		return nil
	}
	if err := render.Printf(s.errOut, "%s\n", render.Wrapped(skips)); err != nil {
		return err
	}
	if !s.confirm(s.answers, question) {
		return errDeclined
	}
	return nil
}

// confirmDecision asks before a decision that skips gates or accepts a difference.
func (s *session) confirmDecision(subject *explain.Subject, a v1alpha1.ApprovalSpec) error {
	var skips string
	switch a.Action {
	case v1alpha1.ActionPromote:
		skips = promotionSkips(subject, a)
		for _, g := range subject.Gates {
			if g.Type == v1alpha1.GateApproval && !isQueued(subject, a) && subject.Waiting(g.Name) != nil {
				skips += fmt.Sprintf(" To pass only the gate %s, use 'kubectl weir approve' instead.", g.Name)
			}
		}
	case v1alpha1.ActionApprove:
		skips = subject.Accepts(a.Gate)
	case v1alpha1.ActionExpedite:
		skips = expediteSkips(subject)
	default:
	}
	version := words.Join(", ", subject.Tag(a.Revision), "revision "+a.Revision)
	return s.confirmSkips(skips, fmt.Sprintf("%s release %d of %s (%s)?", a.Action, a.Release, subject.Title, version))
}

// promotionSkips describes the gates that a promotion skips.
func promotionSkips(s *explain.Subject, a v1alpha1.ApprovalSpec) string {
	if isQueued(s, a) {
		return "This skips all steps of the version that waits, with their soak times, smoke tests and approvals, except those that a class requires."
	}
	return s.PromotionSkips()
}

// expediteSkips describes the waits from which expedite exempts a release.
func expediteSkips(s *explain.Subject) string {
	waits := "Freezes, windows and the queue"
	if r, ok := s.Object.(*v1alpha1.Rollout); !ok {
		waits = "Freezes, and the wait for the templates of other racks and earlier datacenters"
	} else if len(r.Spec.ReleaseAfter) > 0 {
		var titles []string
		for _, p := range r.Spec.ReleaseAfter {
			titles = append(titles, p.Title())
		}
		waits = "Freezes, windows, the queue and the wait for " + words.List(titles, len(titles)) + " (spec.releaseAfter)"
	}
	if s.WaitsForSource() {
		waits = "the wait for the MetricSource before the first step, " + waits
	}
	text := "This skips " + waits + ". The release still runs all its steps."
	if s.WaitsForTurn() {
		text += " It now waits for " + s.WaitingFor(time.Now()) + "."
	}
	return text
}

// allSkips describes what a version skips if it goes through no step.
func allSkips(r inspect.Resolved) string {
	spec := &r.Rollout.Spec
	var approvals, jobs []string
	for _, step := range spec.Steps {
		if step.Gates == nil {
			continue
		}
		for _, a := range step.Gates.Approvals {
			approvals = gate.AddNames(approvals, "the approval "+a.Name)
		}
		for _, job := range step.Gates.Jobs {
			jobs = gate.AddNames(jobs, "the smoke test "+job.Name)
		}
	}
	if class := r.Subject.Class; class != nil {
		for _, a := range class.Spec.Policy.Approvals {
			approvals = gate.AddNames(approvals, "the approval "+a.Name)
		}
	}
	gates := slices.Concat(approvals, jobs, []string{"all soak times"})
	if spec.Analysis != nil {
		gates = append(gates, "the wait for verdicts of the analysis")
	}
	return "This skips all steps, including " + words.List(gates, len(gates)) + "."
}

// confirmLetGo asks before the workload of a Rollout rolls out without Weir.
func (s *session) confirmLetGo(ctx context.Context, name string) error {
	if s.answers == nil {
		return nil
	}
	skips := "This skips all gates." // The command also works if the Rollout is gone.
	if r, err := s.rollout(ctx, name); err == nil {
		name, skips = r.Subject.Title, allSkips(r.Resolved)
	}
	return s.confirmSkips("The workload will roll out its current template and all later ones, tested or not, even during a Freeze. "+skips,
		"Take "+name+" away from Weir?")
}

// confirmRingRevert asks before datacenters go back without gates. It returns r as it is after the answer.
func (s *session) confirmRingRevert(ctx context.Context, r *v1alpha1.CassandraRollout) (*v1alpha1.CassandraRollout, error) {
	skips := ringRevertSkips(r)
	if s.answers == nil || skips == "" {
		return r, nil
	}
	if err := s.confirmSkips(skips, "Revert "+explain.SubjectOf(r).Title+"?"); err != nil {
		return nil, err
	}
	_, newest, err := s.cassandra(ctx, r.Name)
	if err == nil && (newest.Status.Release.Number != r.Status.Release.Number || ringRevertSkips(newest) != skips) {
		err = fmt.Errorf("the release has changed since the question, so nothing was reverted: run %s and decide again", words.Command("why", explain.RingReference(r)))
	}
	return newest, err
}

// ringRevertSkips describes what abort --revert does to a ring, or returns "" if it would restore no template.
func ringRevertSkips(r *v1alpha1.CassandraRollout) string {
	var names []string
	for _, datacenter := range r.Status.Datacenters {
		if len(revertibleSets(r, &datacenter)) > 0 {
			names = append(names, datacenter.Name)
		}
	}
	if names == nil {
		return ""
	}
	return "This restores the old templates in " + words.List(names, len(names)) +
		". Nodes that this release has updated restart without soak times, analysis or the approvals of their steps."
}
