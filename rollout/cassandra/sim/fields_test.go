package sim

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
)

// This file models the fields of templates, and checks K27 and K28: what one datacenter shows counts for the next.

// fieldPaths names the fields of the templates.
var fieldPaths = [...]string{"cassandra.image", "env[HEAP]", "env[LOG]"}

// severalFields holds the values of each template under Config.Fields: B sets the heap, C the log level, D both,
// E the image and the log level, and F another heap.
var severalFields = [maxTemplates + 1][len(fieldPaths)]int{2: {0, 1, 0}, 3: {0, 0, 1}, 4: {0, 1, 1}, 5: {1, 0, 1}, 6: {0, 2, 0}}

// changedFields returns the fields in which template to differs from template from in a datacenter.
func (env *environment) changedFields(datacenter int, from, to template) (changed []v1alpha1.ChangedField) {
	switch {
	case from == 0, env.version(from) == env.version(to):
		return nil
	case env.cfg.Checksums:
		return []v1alpha1.ChangedField{{Path: "checksum", Value: datacenterNames[datacenter] + to.String()}}
	case !env.cfg.Fields:
		return []v1alpha1.ChangedField{{Path: fieldPaths[0], Value: images[env.version(to)]}}
	}

	for i, value := range severalFields[to] {
		if value != severalFields[from][i] {
			changed = append(changed, v1alpha1.ChangedField{Path: fieldPaths[i], Value: fmt.Sprint(value)})
		}
	}

	return changed
}

// describeFields adds the fields of the change of StatefulSet i to set, while the status lacks its template.
func (env *environment) describeFields(set *decide.Set, i int, one *set, st *v1alpha1.CassandraRolloutStatus) {
	k := cmp.Or(env.knownIn(st, i), &v1alpha1.StatefulSetStatus{})
	if k.Revision == set.UpdateRevision {
		return
	}

	stable := cmp.Or(templateNamed(cmp.Or(k.From, k.Revision)), one.current)
	set.ChangedFields = env.changedFields(env.datacenters[i], stable, one.update)
	if env.cfg.Fields {
		set.Diff, set.Change.Images = v1alpha1.TemplateChange{}, v1alpha1.Images{}
		for _, field := range set.ChangedFields {
			set.Diff.Fields += field.Path[len(field.Path)-2:]
			set.Diff.Values += field.Path[len(field.Path)-2:] + field.Value
		}
	}
}

// A trial is a value of a field that Weir has given to one datacenter before the others.
type trial struct {
	field      v1alpha1.ChangedField
	datacenter int
	// followed marks the datacenters that have got the value since.
	followed [maxDatacenters]bool
}

// checkTrials checks the first update of a node with a value that another datacenter had before.
func (env *environment) checkTrials(s *reconciler, node int, st *v1alpha1.CassandraRolloutStatus) {
	l, here, k := &env.ledger, env.places[node].datacenter, env.known(env.places[node].set)
	if !env.cfg.FollowsFields || !isChanged(k) {
		return
	}

	isReturn := k.Revision == k.PreviousRevision
	for _, field := range env.changedFields(here, templateNamed(k.From), templateNamed(k.Revision)) {
		for i := range l.trials { // Another value ends the datacenter's wait for this one.
			t := &l.trials[i]
			if env.cfg.Fields && t.field.Path == field.Path && t.field != field && t.datacenter != here {
				t.followed[here] = true
			}
		}

		at := slices.IndexFunc(l.trials, func(t trial) bool { return t.field == field })
		if at < 0 {
			l.trials = append(l.trials, trial{field: field, datacenter: here})
			l.trials[len(l.trials)-1].followed = [maxDatacenters]bool{isReturn, isReturn, isReturn}
			continue
		}

		t := &l.trials[at]
		if t.datacenter != here && !t.followed[here] && !isReturn {
			env.checkTrial(s, t, here, st)
		}
		t.followed[here] = true
	}
}

// checkTrial checks that a trial has gone well, or that a user has decided to go on.
func (env *environment) checkTrial(s *reconciler, t *trial, here int, st *v1alpha1.CassandraRolloutStatus) {
	name := datacenterNames[t.datacenter]
	if gates := env.cfg.Between.Approvals; len(gates) > 0 && !env.wasApproved(gates[0].Name, here) {
		env.Violate("K27", "%s gets %s after %s without the approval between datacenters", st.Datacenter, t.field.Path, name)
	}

	if env.ledger.hasAccepted[v1alpha1.FindingWithdrawn] {
		return
	}

	crashes, lacking := int32(0), 0
	for node, at := range env.places {
		p := &s.readPods[node]
		if at.datacenter != t.datacenter {
			continue
		}

		if !env.hasValue(s.readSets[at.set].template, t.field) {
			env.Violate("K27", "%s gets %s, although %s has withdrawn it", st.Datacenter, t.field.Path, name)
			return
		}

		if p.template != s.readSets[at.set].template {
			continue
		}
		if p.crashes > 0 && s.Clock().Sub(p.crashedAt) < 24*time.Hour {
			crashes += p.crashes
		}
		if env.nodes[node].running == hiding {
			lacking++
		}
	}

	if crashes >= decide.MaxCrashes && !env.ledger.hasAccepted[v1alpha1.FindingCrashes] {
		env.Violate("K28", "%s gets %s, although the nodes of %s have crashed %d times with it", st.Datacenter, t.field.Path, name, crashes)
	}
	if lacking > 0 && !env.ledger.hasAccepted[v1alpha1.FindingDataLoss] {
		env.Violate("K28", "%s gets %s, although %d nodes of %s have lost their data", st.Datacenter, t.field.Path, lacking, name)
	}
}

// hasValue reports whether a template has the value of a field.
func (env *environment) hasValue(t template, field v1alpha1.ChangedField) bool {
	if !env.cfg.Fields {
		return images[t] == field.Value
	}

	return fmt.Sprint(severalFields[t][slices.Index(fieldPaths[:], field.Path)]) == field.Value
}

// sharesReplacedValue reports whether the change of k has a value of a template that a user has replaced, or
// sets the same field. Weir cannot tell another value from the same change with a value for each datacenter.
func (env *environment) sharesReplacedValue(k *v1alpha1.StatefulSetStatus) bool {
	for t, isReplaced := range env.ledger.replaced {
		isShared := func(field v1alpha1.ChangedField) bool {
			if !env.cfg.Fields {
				return false
			}
			return env.hasValue(template(t), field) || severalFields[t][slices.Index(fieldPaths[:], field.Path)] != 0
		}
		if isReplaced && (env.version(template(t)) == env.version(templateNamed(k.Revision)) || slices.ContainsFunc(k.ChangedFields, isShared)) {
			return true
		}
	}

	return false
}

// wasApproved reports whether a user has approved a gate for the present templates of a datacenter.
func (env *environment) wasApproved(gate string, datacenter int) bool {
	return slices.ContainsFunc(*env.approvals.Live(), func(a v1alpha1.Approval) bool {
		return a.Spec.Gate == gate && env.ledger.datacenterOf[a.Spec.Revision] == datacenterNames[datacenter]
	})
}

// trackDecisions notes which kinds of findings users have accepted. A retry accepts the crashes so far, and the
// loss of a restarting node.
func (env *environment) trackDecisions(old, now *v1alpha1.CassandraRolloutStatus) {
	l := &env.ledger
	if l.hasAccepted == nil {
		l.hasAccepted = map[v1alpha1.FindingType]bool{}
	}

	for _, a := range now.Release.Accepted {
		l.hasAccepted[a.Findings[0].Type] = true
	}
	if isRetry(old, now) {
		l.hasAccepted[v1alpha1.FindingCrashes], l.hasAccepted[v1alpha1.FindingDataLoss] = true, true
	}
}

// rename replaces the CassandraRollout by one without a status. The StatefulSets keep the memory of the old one.
func (env *environment) rename() {
	old := *env.owner.Live()
	env.memories = decide.Memories(&old.Status)
	env.ledger.release, env.ledger.isRunning = release{}, false

	// The sequence numbers go on, because the new owner continues from the fencing tokens.
	o := env.owner.Next()
	o.UID += "1"
	o.Status = v1alpha1.CassandraRolloutStatus{Record: old.Status.Record}
	env.ledger.isRenamed = true
	env.Log("user: renames the CassandraRollout")
}

// deleteOrRecreate is like remove, but the StatefulSets keep their memory. With remove they lose it, as when the
// whole ring is restored from Git.
func (env *environment) deleteOrRecreate() {
	if o := env.owner.Live(); o.exists {
		env.memories = decide.Memories(&o.Status)
		env.remove()
		return
	}

	history, failed := env.ledger.history, env.ledger.failed
	env.remove()
	env.ledger.history, env.ledger.failed, env.ledger.isRenamed = history, failed, true
}
