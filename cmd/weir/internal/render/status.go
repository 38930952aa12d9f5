package render

import (
	"cmp"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/terminal"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// Status prints the state of a Rollout on one line, or the nodes of a ring like 'nodetool status'.
func Status(w io.Writer, v *explain.View, now time.Time) error {
	account := words.Join(" ", headline(v, now), v.Detail)
	if v.NeedsPerson && len(v.Actions) > 0 {
		account += " " + v.Actions[0].String()
	}
	r, isRing := v.Object.(*v1alpha1.CassandraRollout)
	if !isRing {
		return printReport(w, v.Standing, words.Line(v.Status)+": "+account+"\n")
	}
	lines := []string{v.Status}
	if v.HasRelease() && v.Datacenter != "" {
		lines[0] += ": " + v.Datacenter + " " + v.Updated
	}
	for _, datacenter := range r.Spec.Datacenters {
		rows := append([][]string{explain.NodeHeader()}, explain.Nodes(r, datacenter.Name)...)
		lines = slices.Concat(lines, []string{"Datacenter: " + datacenter.Name}, terminal.Table(rows, 2))
	}
	lines = append(lines, v.Finished...)
	if v.Health != explain.Healthy {
		lines = append(lines, account)
	}
	var b strings.Builder
	for _, line := range lines {
		writef(&b, "%s\n", line)
	}
	return printReport(w, v.Standing, b.String())
}

// Progress returns a function that prints a line whenever the state or the reason for waiting changes.
func Progress(w io.Writer) func(inspect.State) {
	var last string
	return func(state inspect.State) {
		s, now := state.Subject, time.Now()
		line := words.Join(" ", s.Datacenter, s.Updated, words.Join(", waiting for ", s.Standing(now).Status, s.WaitingFor(now)))
		if line = cmp.Or(state.StaleNote, line); line != last {
			last = line
			_ = Printf(w, "%s: %s\n", s.Name, line) // Progress output is best effort.
		}
	}
}
