package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// nodeTable formats the nodes of each datacenter like `nodetool status`, adding each node's version and
// template.
func nodeTable(r *v1alpha1.CassandraRollout) string {
	var b strings.Builder
	state, _ := explain.RingState(r)
	b.WriteString(state)
	if r.Status.Datacenter != "" && r.Status.Release.Stage != v1alpha1.StageIdle {
		writef(&b, ": %s %s", r.Status.Datacenter, r.Status.Updated)
	}
	b.WriteByte('\n')
	for i := range r.Spec.Datacenters {
		datacenter := r.Spec.Datacenters[i].Name
		writef(&b, "Datacenter: %s\n", datacenter)
		w := tabwriter.NewWriter(&b, 0, 8, 2, ' ', 0)
		for _, row := range append([][]string{explain.NodeHeader()}, explain.Nodes(r, datacenter)...) {
			_, _ = fmt.Fprintln(w, cells(row)) // Writing to a Builder cannot fail.
		}
		_ = w.Flush()
	}
	return b.String()
}

func (s ringOperations) status(ctx context.Context, wait bool, timeout time.Duration, out format, progress io.Writer) error {
	r := s.object
	c, err := s.connectRing(s.api, r)
	if err != nil {
		return err
	}
	current, err := cassandraState(ctx, c, r)
	if err != nil {
		return err
	}
	answer, staleNote := current.outcome, current.staleNote
	if wait {
		answer, staleNote, err = awaitCassandra(ctx, c, r, timeout, progress)
	} else {
		err = s.warn(current.unverifiedWarnings()...)
	}
	if err != nil {
		return err
	}
	done, err := printObject(s.out, out, r.Status)
	if err == nil && !done {
		err = s.printf("%s", multiline(nodeTable(r)))
	}
	state, _ := explain.RingState(r)
	switch {
	case err != nil:
		return err
	case answer == outcomeFailed:
		return &ExitCodeError{Code: ExitFailed, Err: fmt.Errorf("CassandraRollout %s is %s: 'kubectl weir why %s' says what would change that", r.Name, state, explain.RingReference(r))}
	case answer == outcomeWaiting && staleNote != "":
		return &ExitCodeError{Code: ExitWaiting, Err: errors.New(staleNote)}
	case answer == outcomeWaiting:
		return &ExitCodeError{Code: ExitWaiting, Err: fmt.Errorf("CassandraRollout %s is %s and not at its end: 'kubectl weir why %s' says what it waits for", r.Name, state, explain.RingReference(r))}
	}
	return nil
}

// awaitCassandra polls until the release ends or the timeout passes, and returns the last result of
// cassandraState. It updates r in place.
func awaitCassandra(ctx context.Context, c ringClusters, r *v1alpha1.CassandraRollout, timeout time.Duration, progress io.Writer) (outcome, string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	var grace graceTimer
	var lastLine string
	for {
		current, err := cassandraState(ctx, c, r)
		answer, staleNote := current.outcome, current.staleNote
		switch {
		case err != nil:
			answer = outcomeWaiting
		case current.isUnverifiedSuccess():
			return outcomeWaiting, "", current.unverified
		case grace.isFinal(current, time.Now()):
			return answer, staleNote, nil
		}
		state, _ := explain.RingState(r)
		if r.Status.WaitingFor != "" {
			state += ", waiting for " + r.Status.WaitingFor
		}
		if line := strings.TrimSpace(r.Status.Datacenter + " " + r.Status.Updated + " " + state); line != lastLine {
			lastLine = line
			_ = printf(progress, "%s: %s\n", r.Name, line) // Progress output is best effort.
		}
		select {
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return answer, staleNote, nil
			}
			return outcomeWaiting, staleNote, fmt.Errorf("cannot wait for CassandraRollout %s: %w", r.Name, ctx.Err())
		case <-ticker.C:
		}
		newest := &v1alpha1.CassandraRollout{}
		err = c.local().Get(ctx, client.ObjectKeyFromObject(r), newest)
		switch {
		case err == nil:
			*r = *newest
		case apierrors.IsNotFound(err), apierrors.IsForbidden(err), apierrors.IsUnauthorized(err):
			return outcomeWaiting, "", explain.Cannot("read CassandraRollout "+r.Name, err)
		}
	}
}

func (s ringOperations) why(ctx context.Context, out format) error {
	c, r := s.api, s.object
	e, subject := explain.NewRing(r), explain.SubjectOf(r)
	b := readBacklog(ctx, c, subject)
	e.Obstacles, e.Pending, e.Unseen, e.Next = b.outage, b.pending(), b.unseen, b.withoutRepeats(subject, e.Next)
	e.Next = append(e.Next, deniedCommands(ctx, c, subject)...)
	if done, err := printObject(s.out, out, e); done {
		return err
	}
	return s.printReport(e.State, ringText(&e))
}

// ringText formats the explanation of a CassandraRollout.
func ringText(e *explain.Ring) string {
	var b strings.Builder
	writef(&b, "%s is %s.\n%s\n", e.CassandraRollout, e.Standing(), wrapped(e.Message))
	if len(e.Gates) > 0 {
		b.WriteString("\n" + explain.RingGatesTitle + ":\n")
		gateLines(&b, e.Gates)
	}
	printParts(&b, e.Parts())
	return b.String()
}
