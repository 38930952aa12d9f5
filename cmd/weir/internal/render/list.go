package render

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
)

// Scope says where a command has found nothing. An empty namespace means all.
func Scope(namespace string) string {
	if namespace == "" {
		return "in any namespace"
	}
	return fmt.Sprintf("in namespace %q: add -A for all namespaces", namespace)
}

// A List lays out the tables of the get command.
type List struct {
	Kind string
	// Namespaces adds a first column, and Wide adds last ones.
	Namespaces, Wide bool
}

// row returns the cells that the list shows.
func (l List) row(namespace string, cells []string, wide ...string) []string {
	if l.Namespaces {
		cells = slices.Insert(cells, 0, namespace)
	}
	if l.Wide {
		cells = append(cells, wide...)
	}
	return cells
}

// States returns a table with the columns of 'kubectl get'.
func (l List) States(subjects []*explain.Subject, now time.Time) (header []string, rows [][]string) {
	header = l.row("NAMESPACE", []string{"NAME", "STATUS", "STEP", "WEIGHT", "MEASURED", "VERDICT", "WAITING FOR", "AGE"}, "WORKLOAD", "STABLE", "CANARY", "MESSAGE")
	if l.Kind == v1alpha1.KindCassandraRollout {
		header = l.row("NAMESPACE", []string{"NAME", "STATUS", "DATACENTER", "UPDATED", "WAITING FOR", "AGE"}, "MESSAGE")
	}
	for _, s := range subjects {
		state, cells, wide := s.Standing(now), []string{s.Datacenter, s.Updated}, []string{message(s, now)}
		if r, ok := s.Object.(*v1alpha1.Rollout); ok {
			workload, verdict := r.Spec.WorkloadRef.Name, s.Analysis.Verdict
			if r.Spec.IsStatefulSet() {
				workload = v1alpha1.KindStatefulSet + "/" + workload
			}
			if state.Health != explain.Healthy && !s.HasRelease() {
				verdict = "" // It predates the fault.
			}
			x := r.Status.Exposure
			if !s.Release.Stage.GoesUp() {
				x.Measured = "" // It predates the weight.
			}
			if s.Release.Stage == v1alpha1.StageAdopting && x.Configured == "0%" {
				x.Configured = "" // The new version serves through the stable Service.
			}
			cells = []string{s.Release.Position, x.Configured, x.Measured, string(verdict)}
			wide = slices.Insert(wide, 0, workload, r.Status.Stable.Revision, r.Status.Canary.Revision)
		}
		cells = slices.Concat([]string{s.Name, state.Status}, cells, []string{waitingFor(s, now), age(now, s.CreationTimestamp.Time)})
		rows = append(rows, l.row(s.Namespace, cells, wide...))
	}
	return header, rows
}

// Waiters returns the table of 'get --waiting'.
func (l List) Waiters(waiters []inspect.Waiter, now time.Time) (header []string, rows [][]string) {
	for _, w := range waiters {
		what := w.WaitingFor(now)
		if w.Position == 1 {
			what += " (next)"
		} else if w.Position > 1 {
			what += fmt.Sprintf(" (%d ahead)", w.Position-1)
		}
		rows = append(rows, l.row(w.Namespace, []string{w.Name, w.Status, what, age(now, w.WaitingSince())}, message(w.Subject, now)))
	}
	return l.row("NAMESPACE", []string{"NAME", "STATUS", "WAITING FOR", "SINCE"}, "MESSAGE"), rows
}

// waitingFor returns the wait in words that neither read as a result nor need cutting.
func waitingFor(s *explain.Subject, now time.Time) string {
	if s.Wait.Reason == v1alpha1.WaitTimedOut && s.FindingGate() != "" {
		return "a decision: see 'kubectl weir why'"
	}
	return strings.Replace(s.WaitingFor(now), "analysis Pass", "the analysis to pass", 1)
}

// message returns the message of the condition that matters most.
func message(s *explain.Subject, now time.Time) string {
	if s.Standing(now).Health == explain.Degraded {
		return s.Degraded()
	}
	return s.Message
}
