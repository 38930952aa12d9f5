package explain

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/words"
)

// maxNames is how many datacenters or gates a sentence names.
const maxNames = 8

// addRingOptions adds the remaining options of a CassandraRollout, the safer ones first.
func (v *View) addRingOptions() {
	stage, w := v.Release.Stage, v.Wait
	obstacle, isHeld := ring.Kind(w.Obstacle.Type), stage.UnderWay() && w.Reason == v1alpha1.WaitHeld
	if isHeld && (obstacle == ring.NodeDown || obstacle == ring.WrongHost) {
		v.addDecision("To try the node again", v1alpha1.ActionRetry, "")
	}
	back := v.takeBack()
	if stage == v1alpha1.StageProgressing || stage == v1alpha1.StageAborted && v.State == v1alpha1.ReasonHeld {
		back = slices.Insert(back, 0, v.ringAbort())
	}
	for _, a := range back {
		v.add(a)
	}
	if isHeld && obstacle == ring.DataMissing {
		v.addDecision("If no data is missing, to accept the node as it is", v1alpha1.ActionRetry, "Weir then restarts the next node.")
	}
	v.addAcceptance("If the change may go on")
	isAboutOrder := w.Reason == v1alpha1.WaitHeld && len(w.Pods) == 0 && obstacle == "" && v.Release.Command.Action != v1alpha1.ActionPromote
	if stage == v1alpha1.StageProgressing && (w.Reason == v1alpha1.WaitTimedOut || isAboutOrder) {
		v.addPromotion("To go on without the gates of any datacenter", "")
	}
}

// ringAbort returns the advice to abort the release of a ring.
func (s *Subject) ringAbort() Action {
	a := Action{Purpose: "To roll back the updated nodes of this datacenter", Command: s.DecisionCommand("abort"), Decision: v1alpha1.ActionAbort}
	if s.isUntouched() {
		a.Purpose = "To stop the release before " + s.Datacenter
	}
	if s.isUntouched() || len(s.finishedDatacenters()) > 0 {
		a.Note = s.ringAbortEffect()
	}
	return a
}

// ringAbortEffect describes what an abort or a rejection does to the nodes.
func (s *Subject) ringAbortEffect() string {
	rollback := "Weir rolls back the updated nodes of this datacenter, where their data allows it."
	if s.isUntouched() {
		rollback = "No node of " + s.Datacenter + " restarts."
	}
	switch names := namesOf(s.finishedDatacenters()); {
	case names != "":
		return rollback + " The nodes of " + names + " keep their new template."
	case s.isUntouched():
		return rollback
	}
	return rollback + " Finished datacenters keep the new template."
}

// isUntouched reports whether the release waits to enter a datacenter in which an abort has nothing to roll back.
func (s *Subject) isUntouched() bool {
	r := s.ring
	dc := datacenterStatus(r, s.Datacenter)
	hasNewNode := slices.ContainsFunc(r.Status.Nodes, func(n v1alpha1.CassandraNodeStatus) bool {
		return n.Datacenter == dc.Name && NodeTemplate(&r.Status, &n) == NewTemplate
	})
	// Nodes can also have the template of a superseded release.
	wasSuperseded := false
	for i := 0; i < len(s.History) && s.History[i].Result == v1alpha1.ResultSuperseded; i++ {
		wasSuperseded = wasSuperseded || dc.Update.StartTime != nil && !dc.Update.StartTime.Before(s.History[i].StartTime)
	}
	hasBegun := dc.GatesPending || dc.Update.StartTime != nil && !dc.Update.StartTime.Before(s.Release.StartTime)
	return s.isEntering() && !hasNewNode && !wasSuperseded && !hasBegun
}

func namesOf(all []finishedDatacenter) string {
	names := make([]string, len(all))
	for i := range all {
		names[i] = all[i].Name
	}
	return words.List(names, maxNames)
}

// takeBack returns the steps that restore the old templates of a ring, if it has finished datacenters or its
// release was stopped.
func (s *Subject) takeBack() []Action {
	const source = "If Argo CD, Flux or an operator writes the StatefulSets, it would undo this command: revert the change at its source instead."
	finished := slices.DeleteFunc(s.finishedDatacenters(), func(dc finishedDatacenter) bool {
		return dc.byEarlierRelease && (dc.hasOtherChange || dc.Update.Revert)
	})
	isStopped := s.Release.Stage == v1alpha1.StageAborted
	switch {
	case len(finished) == 0 && !isStopped:
		return nil
	case isOperated(s.ring) && len(finished) == 0: // The remedy of the wait names the object to revert.
		return nil
	case isOperated(s.ring) && isStopped:
		return []Action{{Note: "To take " + namesOf(finished) + " back, revert " + operatorObject + "."}}
	case isOperated(s.ring):
		return []Action{{Note: "To take " + namesOf(finished) + " back, abort the release first, and then revert " + operatorObject + "."}}
	}
	revert := Action{Purpose: "To restore the old templates", Command: s.revertCommand(), Note: source}
	if own := namesOf(slices.DeleteFunc(slices.Clone(finished), func(dc finishedDatacenter) bool { return dc.byEarlierRelease })); own != "" {
		revert.Purpose = "To take " + own + " back and restore all old templates"
		revert.Note = "The updated nodes restart again, without gates. So do others that may have read a ConfigMap or Secret of the change. " + source
	} else if len(finished) > 0 {
		revert.Purpose = "To restore the old templates of " + s.Datacenter
		revert.Note = "That does not change " + namesOf(finished) + ". " + source
	}
	all := []Action{revert}
	for _, dc := range finished {
		if dc.byEarlierRelease {
			a := undoDatacenter(s.ring, dc.CassandraDatacenterStatus)
			a.Note = words.Join(" ", a.Note, "That is a new release, with the gates of its steps.", source)
			all = append(all, a)
		}
	}
	return all
}

// operatorObject is where users of cass-operator change the templates.
const operatorObject = "the change in each CassandraDatacenter, or in the K8ssandraCluster if there is one"

// isOperated reports whether r selects StatefulSets by a label of cass-operator, which would overwrite a revert.
func isOperated(r *v1alpha1.CassandraRollout) bool {
	isOperators := func(key string) bool { return strings.HasPrefix(key, "cassandra.datastax.com/") }
	return slices.ContainsFunc(r.Spec.Datacenters, func(dc v1alpha1.CassandraDatacenter) bool {
		for key, value := range dc.Selector.MatchLabels {
			if isOperators(key) || value == "cass-operator" {
				return true
			}
		}
		return slices.ContainsFunc(dc.Selector.MatchExpressions, func(e metav1.LabelSelectorRequirement) bool { return isOperators(e.Key) })
	})
}

// undoDatacenter returns the advice to restore the templates that the latest update of dc has replaced. It names
// their revisions, because 'kubectl rollout undo' defaults to the last one that was pushed, which may have failed.
func undoDatacenter(r *v1alpha1.CassandraRollout, dc *v1alpha1.CassandraDatacenterStatus) Action {
	var revisions []string
	for i := range dc.StatefulSets {
		if set := &dc.StatefulSets[i]; set.Updated {
			revisions = append(revisions, set.PreviousRevision)
		}
	}
	if len(revisions) == 0 || slices.Contains(revisions, "") {
		return Action{Note: "Then, to take " + dc.Name + " back, apply its previous templates again."}
	}
	// The last --context counts, so that of a remote cluster follows the user's flags.
	where := "-n " + r.Namespace + flagsPlaceholder
	if cluster := r.Spec.ClusterOf(dc.Name); cluster != "" {
		where += " --context " + cluster
	}
	// A ControllerRevision is named after its StatefulSet.
	script := fmt.Sprintf("for r in %s; do kubectl rollout undo statefulset/${r%%-*} %s --to-revision=$(kubectl get controllerrevision $r %[2]s -o jsonpath={.revision}); done",
		strings.Join(revisions, " "), where)
	return Action{Purpose: "Then, to take " + dc.Name + " back", Command: strings.ReplaceAll(script, flagsPlaceholder, ""), script: words.Line(script)}
}
