package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	wording "github.com/weir-dev/weir/rollout/explain"
)

// failureGrace is how long a wait gives the controller to look at a workload or
// another object that may be newer than a failure. The failure is believed after
// that: a rolled back workload that was only scaled is answered so, and a failure
// told late costs a retry, while a success told early would cost an outage.
const failureGrace = 10 * time.Second

// statusCommand tells a script, by its exit code, how the newest release went.
func (s *session) statusCommand() *cobra.Command {
	var (
		out     format
		wait    bool
		timeout time.Duration
	)
	c := &cobra.Command{
		Use:   "status NAME [--wait]",
		Short: "Show the result of the latest release",
		Long: `Show the result of the latest release.

With --wait, the command waits until the release ends or --timeout passes, and prints
progress to standard error. You can run it right after 'kubectl apply': it waits for
the version that you applied.

Exit codes:
  0  The workload runs the desired version.
  3  The release was rolled back, or the Rollout cannot continue.
  4  The release is in progress, or the controller has not seen the latest change.
  1  Any other error.`,
		Example: `  kubectl apply -f web.yaml && kubectl weir status web --wait --timeout 30m`,
		Args:    takes("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := s.resolve(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return t.status(cmd.Context(), wait, timeout, out, cmd.ErrOrStderr())
		},
	}
	c.Flags().VarP(&out, "output", "o", "json or yaml")
	c.Flags().BoolVar(&wait, "wait", false, "wait for the end of the release")
	c.Flags().DurationVar(&timeout, "timeout", time.Hour, "maximum time to wait")
	return c
}

func (s rolloutOperations) status(ctx context.Context, wait bool, timeout time.Duration, out format, progressOut io.Writer) (err error) {
	var answer standing
	if wait {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		answer, err = awaitOutcome(ctx, s.api, s.object, progress(progressOut))
	} else {
		answer, err = standingOf(ctx, s.api, s.object)
	}
	if err != nil {
		return err
	}
	r := answer.rollout
	state, message := wording.State(r)
	done, err := printObject(s.out, out, r.Status)
	if err == nil && !done {
		err = s.say("%s: %s\n", state, wording.SubjectOf(r).Text(message))
	}
	if err != nil {
		return err
	}
	switch answer.outcome {
	case outcomeFailed:
		return &ExitCodeError{Code: ExitFailed, Err: fmt.Errorf("rollout %s is %s: 'kubectl weir why %s' says what you can do", r.Name, state, wording.Reference(r))}
	case outcomeWaiting:
		if answer.behind != "" {
			return &ExitCodeError{Code: ExitWaiting, Err: errors.New(answer.behind)}
		}
		return &ExitCodeError{Code: ExitWaiting, Err: fmt.Errorf("rollout %s is %s and has not finished: 'kubectl weir why %s' says what it waits for", r.Name, state, wording.Reference(r))}
	case outcomeDone:
	}
	return nil
}

// standing is where a Rollout stands, as a waiting script wants to know it.
type standing struct {
	rollout *v1alpha1.Rollout
	outcome outcome
	// behind says what the status does not answer for yet.
	behind string
}

// standingOf compares the status with the workload as it is now. A status that
// was written for an older template is not the outcome of the newest one.
func standingOf(ctx context.Context, c client.Reader, r *v1alpha1.Rollout) (standing, error) {
	answer := standing{rollout: r, outcome: outcomeOf(r)}
	if answer.outcome == outcomeWaiting {
		return answer, nil
	}
	answer.behind = othersBehind(r.Status.Conditions, len(v1alpha1.ValidateSpec(&r.Spec)) > 0)
	ref := r.Spec.WorkloadRef
	var workload appsv1.Deployment
	err := c.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: ref.Name}, &workload)
	switch seen := r.Status.Workload; {
	case apierrors.IsNotFound(err), apierrors.IsForbidden(err): // The status is all that there is to go by.
	case err != nil:
		return answer, fmt.Errorf("cannot tell whether rollout %s has seen the newest %s %s: %w", r.Name, ref.Kind, ref.Name, err)
	case seen.UID != workload.UID || seen.ObservedGeneration < workload.Generation:
		if answer.outcome == outcomeFailed {
			// The controller records a generation only when it acts on it, so this is no sign of trouble.
			answer.behind = fmt.Sprintf("waiting to see whether generation %d of %s %s starts a release", workload.Generation, ref.Kind, ref.Name)
			break
		}
		answer.outcome = outcomeWaiting
		answer.behind = fmt.Sprintf("the controller has not looked at generation %d of %s %s yet: if this persists, check that it is running",
			workload.Generation, ref.Kind, ref.Name)
	}
	return answer, nil
}

// othersBehind says so if a refusal may be older than the object that is to blame, such as a
// template that comes later in the same file. Only a Stalled refusal can depend on the spec alone.
func othersBehind(conditions []metav1.Condition, invalidSpec bool) string {
	ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionReady)
	// Controllers that write Released also have readyWhen, with which every refusal may be Stalled.
	final := meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionStalled) &&
		(invalidSpec || meta.FindStatusCondition(conditions, v1alpha1.ConditionReleased) == nil)
	if ready == nil || !wording.IsRefusal(ready.Reason) || final {
		return ""
	}
	return ready.Reason + ", waiting to see whether that lasts"
}

// patience decides when an outcome is one. It starts anew with every state that is
// none.
type patience struct {
	failedSince time.Time
}

// over says whether there is nothing more to wait for.
func (p *patience) over(answer standing, now time.Time) bool {
	switch {
	case answer.outcome == outcomeWaiting:
		p.failedSince = time.Time{}
		return false
	case answer.behind == "":
		return true
	case p.failedSince.IsZero():
		p.failedSince = now
	}
	return now.Sub(p.failedSince) >= failureGrace
}

// progress prints where a Rollout stands while somebody waits for it, a line for each
// state or wait.
func progress(out io.Writer) func(standing) {
	var said string
	return func(answer standing) {
		r := answer.rollout
		line, _ := wording.State(r)
		if wait := r.Status.WaitingFor; wait != "" {
			line += ", waiting for " + wait
		}
		if answer.behind != "" {
			line = answer.behind
		}
		if line != said {
			said = line
			_ = printf(out, "%s: %s\n", r.Name, line) // The outcome is what counts.
		}
	}
}

// awaitOutcome looks once a second until the Rollout is done or failed, and gives
// its newest state also when the time is over before that. An API server that is
// away for a while is waited for.
func awaitOutcome(ctx context.Context, c client.Reader, r *v1alpha1.Rollout, tell func(standing)) (standing, error) {
	var (
		patience patience
		answer   = standing{rollout: r, outcome: outcomeWaiting}
		ticker   = time.NewTicker(watchInterval)
	)
	defer ticker.Stop()
	for {
		newest, err := readStanding(ctx, c, client.ObjectKeyFromObject(r))
		switch {
		case ctx.Err() != nil: // said below
		case err == nil:
			if answer = newest; patience.over(answer, time.Now()) {
				return answer, nil
			}
			tell(answer)
		case apierrors.IsNotFound(err), apierrors.IsForbidden(err), apierrors.IsUnauthorized(err):
			return answer, err
		default:
			answer = standing{rollout: answer.rollout, outcome: outcomeWaiting, behind: err.Error()}
		}
		select {
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return answer, nil
			}
			return answer, fmt.Errorf("cannot wait for rollout %s: %w", r.Name, ctx.Err())
		case <-ticker.C:
		}
	}
}

// readStanding reads where a Rollout stands now.
func readStanding(ctx context.Context, c client.Reader, key client.ObjectKey) (standing, error) {
	var r v1alpha1.Rollout
	if err := c.Get(ctx, key, &r); err != nil {
		return standing{}, fmt.Errorf("cannot read rollout %s: %w", key, err)
	}
	return standingOf(ctx, c, &r)
}
