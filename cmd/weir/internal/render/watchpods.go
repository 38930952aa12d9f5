package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/terminal"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// versionLines draws each version of a Rollout with its pods.
func (v *view) versionLines() {
	v.gap()
	for _, version := range v.Versions {
		var tag string
		switch version.Role {
		case inspect.Stable:
			v.label, tag = v.Paint(terminal.Stable, "Stable"), v.release.Stable
		case inspect.Canary:
			if v.label = v.Paint(terminal.Canary, "Canary"); v.release.HasRelease() {
				tag = v.release.Canary
			}
		case inspect.Other:
			v.section("Other")
		}
		name := v.paint(terminal.Bold, cmp.Or(tag, version.Revision))
		if tag != "" && tag != version.Revision {
			name += " " + v.paint(terminal.Faint, version.Revision)
		}
		facts := []string{name, fmt.Sprintf("%d/%d ready", version.Ready, version.Desired)}
		if version.Role == inspect.Other { // Its desired size is unknown.
			facts[1] = fmt.Sprintf("%d ready", version.Ready)
		} else if version.Desired == 0 && version.Listed && len(version.Pods) == 0 {
			facts[1] = "no pods"
		}
		if version.Restarts > 0 || v.pods == 0 && len(version.Pods) > 0 {
			facts = append(facts, v.restarts(version.Restarts))
		}
		if v.pods == 0 && len(version.Pods) > 0 && version.Pods[0].Health == inspect.Failing {
			facts = append(facts, v.paint(terminal.Bad, version.Pods[0].Status))
		}
		v.facts(facts...)
		v.list(len(version.Pods), func(i int) []string { return v.podRow(&version.Pods[i]) })
	}
	if v.release.HasWaitingVersion() {
		waiting := v.release.Canary
		if v.release.HasRelease() {
			waiting = v.release.Next.Revision
		}
		v.section("Waiting")
		v.facts(v.paint(terminal.Bold, waiting), "no pods until its release begins")
	}
	switch v.section("Pods"); {
	case apierrors.IsForbidden(v.PodsErr):
		v.prose("", terminal.Faint, "No permission to read them. The counts are from the status.")
	case v.PodsErr != nil:
		v.prose("", terminal.Bad, "The counts are from the status: "+v.PodsErr.Error())
	}
}

// list draws the first of n rows, and counts those for which there is no room.
func (v *view) list(n int, row func(i int) []string) {
	shown := n
	if n > v.pods {
		shown = max(v.pods-1, 0)
	}
	rows := make([][]string, shown)
	for i := range rows {
		rows[i] = row(i)
	}
	if v.table(rows); 0 < shown && shown < n {
		v.add(v.Paint(terminal.Faint, fmt.Sprintf("  and %d more", n-shown)))
	}
}

func (v *view) restarts(n int32) string {
	if n == 0 {
		return v.Paint(terminal.Faint, "0 restarts")
	}
	return v.Paint(terminal.Bad, words.Count(n, "restart"))
}

func (v *view) podRow(pod *inspect.Pod) []string {
	state, style := explain.StepPending, terminal.Plain
	switch pod.Health {
	case inspect.Failing:
		state, style = explain.StepFailed, terminal.Bad
	case inspect.Starting:
		state = explain.StepCurrent
	case inspect.Ready:
		state = explain.StepDone
	case inspect.Terminating:
		style = terminal.Faint
	}
	name := pod.Name
	if keep := max(v.room()/2, len("-abcde")); len(name) > keep+1 { // The names of pods differ at the end.
		name = "…" + name[len(name)-keep:]
	}
	return []string{
		v.symbol(state) + v.paint(terminal.Plain, name), v.paint(style, pod.Status), v.restarts(pod.Restarts),
		v.Paint(terminal.Faint, age(v.now, pod.Created)), v.paint(terminal.Faint, pod.Node),
	}
}

// datacenters draws each datacenter of a ring with its nodes, beginning with those that are not up and normal.
func (v *view) datacenters(r *v1alpha1.CassandraRollout) {
	v.gap()
	v.section("Nodes")
	for i := range r.Spec.Datacenters {
		name := r.Spec.Datacenters[i].Name
		var normal, others []v1alpha1.CassandraNodeStatus
		var up, updated int
		for _, n := range r.Status.Nodes {
			if n.Datacenter != name {
				continue
			}
			if explain.NodeTemplate(&r.Status, &n) == explain.NewTemplate {
				updated++
			}
			if strings.HasPrefix(n.State, "U") {
				up++
			}
			if explain.NodeStateOf(&r.Status, &n).IsNormal() && !v.release.Obstacles.IsCut(&n) {
				normal = append(normal, n)
			} else {
				others = append(others, n)
			}
		}
		nodes := slices.Concat(others, normal)
		facts := []string{v.paint(terminal.Bold, name), fmt.Sprintf("%d/%d up", up, len(nodes))}
		if len(nodes) == 0 {
			facts[1] = "nodes unknown"
		} else if v.release.HasRelease() && updated > 0 {
			facts = append(facts, fmt.Sprintf("%s %d updated", v.bar(updated, len(nodes)), updated))
		}
		v.facts(facts...)
		v.list(len(nodes), func(i int) []string { return v.nodeRow(r, &nodes[i]) })
	}
}

func (v *view) nodeRow(r *v1alpha1.CassandraRollout, n *v1alpha1.CassandraNodeStatus) []string {
	state, template := explain.NodeStateOf(&r.Status, n), explain.NodeTemplate(&r.Status, n)
	if template == explain.NewTemplate {
		template = v.Paint(terminal.Canary, template)
	}
	label := state.Label
	if state.IsNormal() {
		label = "up" // The template has its own column.
	}
	if v.release.Obstacles.IsCut(n) {
		label, state.Symbol, state.Tone = label+", broken connection", "✕", explain.ToneBad
	}
	style := toneStyle(state.Tone)
	return []string{
		v.Paint(style, state.Symbol) + " " + v.paint(terminal.Plain, n.Name), v.Paint(style, label), template,
		v.paint(terminal.Plain, n.Version), v.paint(terminal.Faint, n.Rack), v.paint(terminal.Faint, n.Address), v.paint(terminal.Faint, n.HostID),
		v.paint(terminal.Plain, explain.Load(n.Load)),
	}
}
