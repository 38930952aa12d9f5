package decide

import (
	"cmp"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

func (d *decider) termsBetween() gate.Terms {
	between := d.in.Rollout.Spec.GatesBetween()
	return gate.Terms{Hold: between.Hold.Or(0), Approvals: between.Approvals}
}

// isBetweenEdited reports whether spec.between has changed since the release passed it for this datacenter.
func (d *decider) isBetweenEdited() bool {
	passed := d.passed().Between
	return passed != "" && d.in.Rollout.Spec.Between != nil && passed != hashGates("", d.termsBetween())
}

// isGuarded reports whether spec.between applies to the entry into a datacenter. follows is true if the release goes
// through another one first. Otherwise reverts are exempt, and so is the first datacenter unless another had its change.
func (d *decider) isGuarded(datacenter string, follows bool) bool {
	isSecond := datacenter != d.datacenters()[0].Name || d.firstToHave(datacenter) != ""
	return (follows || isSecond && !d.isRevert(datacenter)) && !d.isAdmitted(datacenter)
}

// isAdmitted reports whether other racks of a datacenter have passed spec.between with the same change, and no other
// datacenter has changed since.
func (d *decider) isAdmitted(datacenter string) bool {
	u := d.updateOf(datacenter)
	return d.continuesUpdate(datacenter) && u.Between == hashGates("", d.termsBetween()) &&
		!slices.ContainsFunc(d.st.Datacenters, func(other v1alpha1.CassandraDatacenterStatus) bool {
			return other.Name != datacenter && (u.BetweenTime.Before(other.Update.EndTime) || u.BetweenTime.Before(other.Update.StartTime))
		})
}

// passBetween evaluates spec.between if it applies, and reports whether the release may go on.
func (d *decider) passBetween() bool {
	isEntry := d.st.Release.StepIndex == atEntry && d.isGuarded(d.st.Datacenter, d.followsDatacenter())
	if !isEntry && !d.isBetweenEdited() {
		return true
	}
	terms, p := d.termsBetween(), d.passed()
	if !d.evaluateGates(terms) {
		return false
	}
	p.Between = hashGates("", terms)
	d.pass(p, terms.Approvals)
	if d.beginUpdate(); !d.checkPromoted() { // A promotion covers only its own release.
		u := d.editUpdate(d.st.Datacenter)
		u.Between, u.BetweenTime = p.Between, gate.Second(d.in.Now)
	}
	return true
}

// soakStart returns when a soak time begins in a ring that is healthy now. Before a datacenter's first step, that is when
// the others had finished, and all their updated nodes were back from their last failure.
func (d *decider) soakStart() time.Time {
	if d.st.Release.StepIndex != atEntry {
		return d.in.Now
	}
	times := []time.Time{{}}
	for i := range d.nodes {
		n := &d.nodes[i]
		datacenter, isWatched := n.set.Datacenter, d.isWatched(n)
		if datacenter == d.st.Datacenter || !isWatched && !d.isTest(datacenter) {
			continue
		}
		u, f := d.updateOf(datacenter), d.fact(n)
		switch {
		case f == nil || n.pod == nil, isWatched && !u.IsFinished() && !d.isReverting(datacenter):
			return d.in.Now
		case u.IsFinished():
			times = append(times, u.EndTime.Time, cmp.Or(u.RejoinTime, u.EndTime).Time)
		default: // Weir has not seen it finish.
			times = append(times, n.pod.CreatedAt)
		}
		if isWatched {
			times = append(times, d.exitOf(n).Ended, d.upSinceCrash(n))
		}
		if isEvicted := u.IsFinished() && n.pod.CreatedAt.After(u.EndTime.Time); isWatched && !isEvicted {
			times = append(times, d.readyChangedAt(n, f))
		}
	}
	if last := slices.MaxFunc(times, time.Time.Compare); !last.IsZero() && last.Before(d.in.Now) {
		return last
	}
	return d.in.Now
}

// noteReturn records that a node is back after minutes. If its failure has stopped the soak time, that starts over now.
func (d *decider) noteReturn(n *node) {
	if d.stage() == v1alpha1.StageProgressing && d.st.Release.VerifiedAt == nil && d.isWatched(n) {
		d.editUpdate(n.set.Datacenter).RejoinTime = gate.Second(d.in.Now)
	}
}

// followsDatacenter reports whether the change has been through another datacenter, even if that lacks pods now.
func (d *decider) followsDatacenter() bool {
	return slices.ContainsFunc(d.datacenters(), func(dc v1alpha1.CassandraDatacenter) bool {
		if dc.Name == d.st.Datacenter || d.isReverting(dc.Name) {
			return false
		}
		_, updated, old := d.count(dc.Name) // A superseded release may have passed it.
		return updated > 0 && old == 0 || slices.Contains(d.passed().Datacenters, dc.Name)
	})
}
