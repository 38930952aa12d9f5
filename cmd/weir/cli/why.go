package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/words"
	rolloutworkload "github.com/weir-dev/weir/rollout/workload"
)

func (s *session) whyCommand() *cobra.Command {
	var out format
	c := &cobra.Command{
		Use:   "why NAME",
		Short: "Explain what a Rollout is waiting for and what you can do",
		Example: `  # Explain the state of a Rollout
  kubectl weir why web

  # Find the Rollout by its workload
  kubectl weir why deploy/web -n shop`,
		Args: exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := s.resolve(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return t.why(cmd.Context(), out)
		},
	}
	c.Flags().VarP(&out, "output", "o", "json or yaml")
	return c
}

func (s rolloutOperations) why(ctx context.Context, out format) error {
	c, r, subject := s.api, s.object, s.subject
	e := explanation{subject.Explain(time.Now())}
	if err := e.observe(ctx, c, r); err != nil {
		return err
	}
	e.observeFleet(ctx, c, s.resolvedRollout)
	if text := words.NoAnalysis(r); text != "" && s.classErr == nil {
		e.Warnings = append(e.Warnings, text+".")
	}
	if w, err := inspect.Read(ctx, c, r); err == nil {
		if text := rolloutworkload.PartitionWarning(r, w); text != "" {
			e.Warnings = append(e.Warnings, "Less safe: "+text+".")
		}
	}
	b := readBacklog(ctx, c, subject)
	e.Obstacles, e.Unseen = append(b.outage, e.Obstacles...), append(e.Unseen, b.unseen...)
	e.Pending, e.Next = b.pending(), append(b.withoutRepeats(subject, e.Next), deniedCommands(ctx, c, subject)...)
	answer, err := stateOf(ctx, c, r)
	if err != nil {
		return err
	}
	if answer.staleNote != "" && answer.outcome != outcomeFailed {
		e.Message = "This may be outdated: " + answer.staleNote + ". " + e.Message
	}
	if done, err := printObject(s.out, out, e); done {
		return err
	}
	return s.printReport(subject.State, e.text())
}

// observe adds live cluster state. Forbidden reads are listed in Unseen and are not errors, because
// approvers often cannot read pods.
func (e *explanation) observe(ctx context.Context, c client.Client, r *v1alpha1.Rollout) error {
	for _, err := range kindOf(r).describePods(ctx, c, r, e) {
		switch {
		case apierrors.IsForbidden(err):
			e.Unseen = append(e.Unseen, err.Error())
		case err != nil:
			return err
		}
	}
	return nil
}

func (deploymentKind) describePods(ctx context.Context, c client.Client, r *v1alpha1.Rollout, e *explanation) []error {
	obstacles, err := podObstacles(ctx, c, r)
	split, splitErr := splitByPods(ctx, c, r)
	e.Obstacles, e.Split = obstacles, cmp.Or(split, splitByIngress(&r.Status))
	return []error{err, splitErr, e.observeStableCrashes(ctx, c, r)}
}

// splitByPods describes the canary's share of the ready pods behind the workload's Services, or returns "" if a
// route splits the traffic. Unlike the status, it reads the EndpointSlices, which the data plane follows.
func splitByPods(ctx context.Context, c client.Client, r *v1alpha1.Rollout) (string, error) {
	status := &r.Status
	byPods := status.Traffic.Provider == v1alpha1.ProviderKubernetes || status.Traffic.Provider == v1alpha1.ProviderService
	if !byPods || !status.Release.Stage.UnderWay() {
		return "", nil
	}
	share, err := readPodShare(ctx, c, r.Namespace, status.Stable.Revision, status.Canary.Revision)
	if err != nil {
		return "", fmt.Errorf("cannot tell the canary's share of the pods: %w", err)
	}
	if status.Traffic.Provider == v1alpha1.ProviderService {
		share.services = status.Traffic.Services // Other Services select only the stable version.
	}
	services := "no Service"
	if len(share.services) > 0 {
		services = "Service " + strings.Join(share.services, ", ")
	}
	text := fmt.Sprintf("Behind %s the canary has %s of the ready pods", services, v1alpha1.FormatWeight(share.weight))
	if share.late != "" {
		text += "; not all of them get traffic as they should: " + share.late
	}
	return text, nil
}
