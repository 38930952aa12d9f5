package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
)

// failureGrace is how long to wait before trusting a failure that may predate the latest change to the
// workload or a related object. The wait is bounded because the status stays the same if a rolled-back
// workload was only scaled. A stale success is never trusted: a wrong failure costs a retry, but a wrong
// success could cost an outage.
const failureGrace = 10 * time.Second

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
the version that you applied. For that, it needs permission to get the workload.

Exit codes:
  0  The workload runs the desired version.
  3  The release has failed or was aborted, or the Rollout cannot continue.
  4  The release is in progress, frozen or queued, or the controller has not seen the
     latest change.
  1  Any other error.`,
		Example: `  kubectl apply -f web.yaml && kubectl weir status web --wait --timeout 30m`,
		Args:    exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := s.resolve(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return t.status(cmd.Context(), wait, timeout, out, cmd.ErrOrStderr())
		},
	}
	c.Flags().VarP(&out, "output", "o", "json or yaml")
	c.Flags().BoolVarP(&wait, "wait", "w", false, "wait for the end of the release")
	c.Flags().BoolVar(&wait, "watch", false, "the same as --wait, as in 'kubectl rollout status'")
	c.Flags().DurationVar(&timeout, "timeout", time.Hour, "maximum time to wait")
	return c
}

func (s rolloutOperations) status(ctx context.Context, wait bool, timeout time.Duration, out format, progressOut io.Writer) (err error) {
	var answer releaseState
	if wait {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		answer, err = awaitOutcome(ctx, s.api, s.object, reportProgress(progressOut))
	} else {
		answer, err = stateOf(ctx, s.api, s.object)
		answer.warnings = append(s.subject.IgnoredDefaults(), answer.unverifiedWarnings()...)
	}
	if err != nil {
		return err
	}
	r := answer.rollout
	state, message := explain.State(r)
	done, err := printObject(s.out, out, r.Status)
	if err == nil && !done {
		err = errors.Join(s.printReport(state, explain.SubjectOf(r).Text(state+": "+message)+"\n"), s.warn(answer.warnings...))
	}
	if err != nil {
		return err
	}
	switch answer.outcome {
	case outcomeFailed:
		return &ExitCodeError{Code: ExitFailed, Err: fmt.Errorf("rollout %s is %s: 'kubectl weir why %s' says what you can do", r.Name, state, explain.Reference(r))}
	case outcomeWaiting:
		if answer.staleNote != "" {
			return &ExitCodeError{Code: ExitWaiting, Err: errors.New(answer.staleNote)}
		}
		return &ExitCodeError{Code: ExitWaiting, Err: fmt.Errorf("rollout %s is %s and has not finished: 'kubectl weir why %s' says what it waits for", r.Name, state, explain.Reference(r))}
	case outcomeDone:
	}
	return nil
}

// releaseState is a Rollout and the outcome of its latest release.
type releaseState struct {
	rollout *v1alpha1.Rollout
	outcome outcome
	// staleNote explains why the status may be stale. It is empty if the status is current.
	staleNote string
	// warnings describe the ignored defaults of the class.
	warnings []string
	// unverified is set if the user may not read the workload, so that the outcome may be an earlier release's.
	unverified error
}

// setUnverified records that reading a workload was forbidden.
func (s *releaseState) setUnverified(kind, name string, err error) {
	s.unverified = explain.Cannot("tell whether the status describes the newest "+kind+" "+name, err)
	s.staleNote = s.unverified.Error()
}

func (s *releaseState) unverifiedWarnings() []string {
	if s.unverified == nil {
		return nil
	}
	return []string{s.unverified.Error()}
}

// isUnverifiedSuccess reports whether a wait must end with an error instead of the outcome.
func (s *releaseState) isUnverifiedSuccess() bool {
	return s.outcome == outcomeDone && s.unverified != nil
}

// stateOf returns the outcome of r. It reads the workload, because the status may describe an older template.
func stateOf(ctx context.Context, c client.Reader, r *v1alpha1.Rollout) (releaseState, error) {
	answer := releaseState{rollout: r, outcome: outcomeOf(r)}
	if answer.outcome == outcomeWaiting {
		return answer, nil
	}
	answer.staleNote = staleRefusalNote(r.Status.Conditions, len(v1alpha1.ValidateSpec(&r.Spec)) > 0)
	ref := r.Spec.WorkloadRef
	w, err := inspect.Read(ctx, c, r)
	switch seen := r.Status.Workload; {
	case apierrors.IsNotFound(err): // Rely on the status alone.
	case apierrors.IsForbidden(err):
		answer.setUnverified(ref.Kind, ref.Name, err)
	case err != nil:
		return answer, fmt.Errorf("cannot tell whether rollout %s has seen the newest %s %s: %w", r.Name, ref.Kind, ref.Name, err)
	case seen.UID != w.GetUID() || seen.ObservedGeneration < w.GetGeneration():
		if answer.outcome == outcomeFailed {
			// The controller records a generation only when it acts on it, so the lag is normal.
			answer.staleNote = fmt.Sprintf("waiting to see whether generation %d of %s %s starts a release", w.GetGeneration(), ref.Kind, ref.Name)
			break
		}
		answer.outcome = outcomeWaiting
		answer.staleNote = fmt.Sprintf("the controller has not looked at generation %d of %s %s yet: if this persists, check that it is running",
			w.GetGeneration(), ref.Kind, ref.Name)
	}
	return answer, nil
}

// staleRefusalNote returns a note if a refusal may predate the object that it complains about, such as a
// template later in the same file. Only a Stalled refusal can depend on the spec alone.
func staleRefusalNote(conditions []metav1.Condition, invalidSpec bool) string {
	ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionReady)
	// Controllers that write Released also support readyWhen, which can mark any refusal as Stalled.
	final := meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionStalled) &&
		(invalidSpec || meta.FindStatusCondition(conditions, v1alpha1.ConditionReleased) == nil)
	if ready == nil || !explain.IsRefusal(ready.Reason) || final {
		return ""
	}
	return ready.Reason + ", waiting to see whether that lasts"
}

// graceTimer applies failureGrace to a series of outcomes. A waiting outcome resets it.
type graceTimer struct {
	failedSince time.Time
}

// isFinal reports whether the outcome is final.
func (p *graceTimer) isFinal(answer releaseState, now time.Time) bool {
	switch {
	case answer.outcome == outcomeWaiting:
		p.failedSince = time.Time{}
		return false
	case answer.staleNote == "":
		return true
	case p.failedSince.IsZero():
		p.failedSince = now
	}
	return now.Sub(p.failedSince) >= failureGrace
}

// reportProgress returns a function that prints a line whenever the state or the reason for waiting changes.
func reportProgress(out io.Writer) func(releaseState) {
	var lastLine string
	return func(answer releaseState) {
		r := answer.rollout
		line, _ := explain.State(r)
		if wait := r.Status.WaitingFor; wait != "" {
			line += ", waiting for " + wait
		}
		if answer.staleNote != "" {
			line = answer.staleNote
		}
		if line != lastLine {
			lastLine = line
			_ = printf(out, "%s: %s\n", r.Name, line) // Progress output is best effort.
		}
	}
}

// awaitOutcome polls until the release succeeds or fails, or the deadline of ctx passes, and returns the
// latest state. It retries while the API server is unavailable.
func awaitOutcome(ctx context.Context, c client.Reader, r *v1alpha1.Rollout, report func(releaseState)) (releaseState, error) {
	var (
		grace  graceTimer
		answer = releaseState{rollout: r, outcome: outcomeWaiting}
		ticker = time.NewTicker(watchInterval)
	)
	defer ticker.Stop()
	for {
		newest, err := readState(ctx, c, client.ObjectKeyFromObject(r))
		switch {
		case ctx.Err() != nil: // Handled below.
		case newest.isUnverifiedSuccess():
			return newest, newest.unverified
		case err == nil:
			if answer = newest; grace.isFinal(answer, time.Now()) {
				return answer, nil
			}
			report(answer)
		case apierrors.IsNotFound(err), apierrors.IsForbidden(err), apierrors.IsUnauthorized(err):
			return answer, err
		default:
			answer = releaseState{rollout: answer.rollout, outcome: outcomeWaiting, staleNote: err.Error()}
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

// readState reads a Rollout and returns its outcome.
func readState(ctx context.Context, c client.Reader, key client.ObjectKey) (releaseState, error) {
	var r v1alpha1.Rollout
	if err := c.Get(ctx, key, &r); err != nil {
		return releaseState{}, fmt.Errorf("cannot read rollout %s: %w", key, err)
	}
	resolved := withClass(ctx, c, &r)
	answer, err := stateOf(ctx, c, resolved.object)
	answer.warnings = resolved.subject.IgnoredDefaults()
	return answer, err
}
