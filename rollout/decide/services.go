package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// The user's Services belong to the workload. During a release with spec.traffic all of them are
// narrowed to the stable version, so that callers beside the routes get that. A Service that
// the push has turned to what only the new version has, another port or other labels, is
// narrowed whatever carries the traffic: it can serve one version at a time, and as long as
// the new template is held, that is the stable one.

// againInterval is how often it is looked whether a Service that was deleted is there again.
// No event tells: caches have only those that take part in a release.
// Without a canary there is less hurry.
const (
	againInterval = 500 * time.Millisecond
	againLater    = 5 * time.Second
)

// base is the revision that serves those who do not meet the canary.
func (d *decider) base() string {
	s := d.replacement
	if s == nil && d.stage.GoesUp() && (d.stable == nil || d.stable.Size == 0) {
		s = d.lone // It has no available pod, but a fix cannot start before the Services are narrowed.
	}
	if !d.fallback().isActive() && s != nil {
		return s.Hash // The workload has gone to another version by itself.
	}
	return cmp.Or(d.st.Record.StandIn, d.st.Stable.Revision)
}

// baseText names it.
func (d *decider) baseText() string {
	if !d.fallback().isActive() {
		return "the stable version"
	}
	return "revision " + d.st.Record.StandIn
}

// isNarrowed reports whether a Service has to be narrowed to what serves in the place of the canary.
// One that was narrowed stays so until the release ends, though a push has turned it back to what
// all versions have: else it would stay at one whose pods are about to go.
// While something stands in for stable that has lost its pods, too, Services stay as they are.
func (d *decider) isNarrowed(b *Backend) bool {
	if d.fallback().isActive() {
		if s := d.standIn(); s == nil || s.Available == 0 {
			return false
		}
	}
	was := b.Revision != "" && (d.stage.GoesUp() || d.stage == v1alpha1.StageRollingBack)
	return b.Apart || d.narrows || was
}

// ensurePinned narrows the user's Services to the stable version where they are not. It
// is true when all are. Until then no gate passes, but the clock of the step goes on: where no
// policy keeps the pins, a tool may take them away each minute, and the step would never end.
func (d *decider) ensurePinned() bool {
	pinned, stable := true, d.base()
	for i := range d.users {
		b, want, unfenced := &d.users[i], stable, false
		if d.switched {
			want, unfenced = d.loweredPin(b), d.isUnfenced(b)
		}
		if !d.isNarrowed(b) || b.Revision == want && !b.Outdated && !unfenced {
			continue
		}
		if !b.Exists && b.Beside {
			d.lookAgain(b)
			continue
		}
		pinned = false
		switch {
		case !b.Exists:
			d.lookAgain(b)
		case want != stable || want == b.Revision && unfenced:
			d.pin(b, Effect{Revision: want, Why: "it must not select more than the record allows"})
		default:
			d.pinToStable(b)
		}
	}
	return pinned
}

// lookAgain looks for a Service that was deleted. Only live reads show one that was made anew.
func (d *decider) lookAgain(b *Backend) {
	if d.in.Fresh {
		d.wake(d.in.Now.Add(againInterval))
	} else {
		d.pinToStable(b)
	}
}

// pinToStable narrows a Service to the stable version, if that is all that runs, or to what
// stands in for it.
func (d *decider) pinToStable(b *Backend) {
	// What a rollback is to take away is worse than any other, also while the workload rolls to a third version.
	goes := d.stage == v1alpha1.StageRollingBack && (b.Revision == d.st.Canary.Revision || b.Revision == both || d.isOfWeir(b.Revision)) && (d.stableAvailable > 0 || d.replacement != nil)
	if stable := d.base(); !b.Mixed && (d.fallback().isActive() || d.active == 0 || d.lone != nil && d.lone.Hash == stable || goes) {
		d.pin(b, Effect{Revision: stable, Why: "its callers get " + d.baseText()})
	}
}

// isOfWeir reports whether Weir has made the set of a revision, and the workload has not adopted it.
func (d *decider) isOfWeir(revision string) bool {
	return slices.ContainsFunc(d.groups, func(s podGroup) bool { return s.ByWeir && s.Hash == revision })
}

// pin moves the selector of a Service toward the revision of an effect.
func (d *decider) pin(b *Backend, e Effect) {
	e.Kind, e.Name = EffectPin, b.Name
	if d.switched {
		if e.Revision = d.nextPin(b, e.Revision); e.Revision == "" {
			return
		}
	}
	d.do(e)
}

// awaitPinned waits until the user's Services are narrowed, and the endpoint controller has
// acted on that.
func (d *decider) awaitPinned() bool {
	if !d.ensurePinned() {
		for i := range d.users {
			if b := &d.users[i]; !b.Exists && !b.Beside && d.in.Fresh {
				return d.await(WaitPin, fmt.Sprintf("the deleted Service %s to be recreated", b.Name))
			}
		}
		if d.in.Target.Replicas == 0 {
			return d.await(WaitScaledToZero, "the workload to be scaled up from zero")
		}
		return d.await(WaitPin, "the Services to select only "+d.baseText())
	}
	if d.switched {
		return d.awaitSeen()
	}
	for i := range d.users {
		if b := &d.users[i]; (b.Exists || !b.Beside) && d.isNarrowed(b) && b.Seen != d.base() {
			return d.await(WaitPin, fmt.Sprintf("EndpointSlices of Service %s to list only %s", b.Name, d.baseText()))
		}
	}
	return true
}

// awaitSeen waits until the endpoint controller has acted on where the user's Services lead.
func (d *decider) awaitSeen() bool {
	for i := range d.users {
		if b := &d.users[i]; b.Exists && b.Seen != b.Revision {
			return d.await(WaitPin, fmt.Sprintf("EndpointSlices of Service %s to show which version it selects", b.Name))
		}
	}
	return true
}

// home is the revision to which a Service is narrowed when no canary has to be kept from its
// callers; empty for none, so that it takes all pods of the workload.
func (d *decider) home(b *Backend) string {
	switch {
	case d.stage == v1alpha1.StageAdopting && b.Apart && d.in.Target.Replicas == 0 && d.mostAvailable() == "":
		return "" // Nobody can be served, and the workload adopts only what the Service may lead to.
	case d.stage == v1alpha1.StageAdopting && b.Apart && !d.runsAlone():
		return cmp.Or(d.successor(), d.mostAvailable(), b.Revision)
	case d.stage == v1alpha1.StageAdopting && !b.Apart && d.isNarrowed(b):
		return d.successor()
	case d.isHolding() && (b.Apart || d.isWaiting() && d.isNarrowed(b) || d.stage == v1alpha1.StageIdle && b.Revision == d.st.Stable.Revision) && !b.Mixed:
		return d.st.Stable.Revision
	default:
		return ""
	}
}

// isHolding reports whether a new template is held while the stable version runs, and with
// it what was pushed beside it.
func (d *decider) isHolding() bool {
	t, stable := &d.in.Target, d.st.Stable.Revision
	return d.stage != v1alpha1.StageAdopting && !d.deleting && !d.takenOut && d.held &&
		t.Revision != stable && d.lone != nil && d.lone.Hash == stable
}

// isWaiting reports whether something keeps a release from its start. What is pushed until
// then is seen only on Services that are marked.
func (d *decider) isWaiting() bool {
	return d.stage == v1alpha1.StageIdle && (d.in.Rollout.Spec.Paused || len(d.in.Problems) > 0 || d.pausedByOthers)
}

// runsAlone reports whether the workload has adopted the canary, or gone to another template,
// and no pod of another version is left to serve.
func (d *decider) runsAlone() bool {
	if !d.handedOver || d.lone == nil || d.lone.Revision != d.in.Target.Revision {
		return false
	}
	for i := range d.groups {
		if s := &d.groups[i]; s != d.lone && s.Available > 0 {
			return false
		}
	}
	return true
}

// mostAvailable is the version with the most available pods, the canary among equals; empty
// if none has any.
func (d *decider) mostAvailable() string {
	best, available := "", int32(0)
	if d.available > 0 && d.bypass == nil { // Else the canary is about to go.
		best, available = d.canary.Hash, d.available
	}
	if s := d.busiest; s != nil && s.Available > available {
		return s.Hash
	}
	return best
}

// ensureHome gives the user's Services their own selectors back, but for those that can serve
// only one version at a time and have two. It is true when nothing is left to do.
func (d *decider) ensureHome() bool {
	done := true
	for i := range d.users {
		b := &d.users[i]
		if !b.Exists || b.Revision == d.home(b) && !b.Outdated {
			continue
		}
		done = false
		if home := d.home(b); home != "" {
			d.pin(b, Effect{Revision: home, Why: "it can serve only one version at a time"})
			continue
		}
		widen := Effect{Kind: EffectWiden, Name: b.Name, Why: "all pods of the workload may serve"}
		if b.Apart {
			widen.Revision = d.remaining()
		}
		d.do(widen)
	}
	return done
}

// isAnothers reports whether another Rollout may own what is found for the workload.
func (d *decider) isAnothers() bool {
	return d.takenOut || slices.ContainsFunc(d.in.Problems, func(p Problem) bool { return p.Field == "spec.workloadRef.name" })
}

// holdServices has the user's Services fit the stable version while a new template is held
// and no release of it is under way. It is true when nothing is left to do.
func (d *decider) holdServices() bool {
	if d.isAnothers() {
		return true
	}
	if !d.strategy.hold(holdWhileWaiting) {
		return false
	}
	if !d.isHolding() {
		return true
	}
	gone := slices.ContainsFunc(d.users, func(b Backend) bool { return !b.Exists })
	if gone {
		d.wake(d.in.Now.Add(againLater))
	}
	if !d.in.Fresh && (gone || d.isWaiting()) {
		d.needLive = true // The caches do not have a Service that was turned or made just now.
		return false
	}
	return d.ensureHome() || d.await(WaitPin, "the Services to select only the stable version")
}

// rememberPorts records where the ports of the user's Services lead while they are known to
// fit the stable version: when that is all there is, and when a release begins. Once a push
// has turned a Service, nothing else tells what it was like.
func (d *decider) rememberPorts() {
	stable, ports := d.st.Stable.Revision, &d.st.Traffic.Ports
	begins := d.st.Release.Number != d.old.Release.Number
	if stable != d.old.Stable.Revision {
		*ports = nil
	}
	alone := d.stage == v1alpha1.StageIdle && stable != "" && d.in.Target.Revision == stable
	begins = begins && d.stage.GoesUp() && !slices.ContainsFunc(d.users, func(b Backend) bool { return b.Apart })
	if !d.in.Fresh || !alone && !begins {
		return
	}
	*ports = nil
	for i := range d.users {
		for _, port := range d.users[i].Ports {
			*ports = append(*ports, d.users[i].Name+":"+port)
		}
	}
	*ports = (*ports)[:min(len(*ports), maxPorts)]
}

// maxPorts is how many ports of Services are recorded.
const maxPorts = 64

// remaining is the revision that a Service has to fit once it is the user's again: that of
// the workload's template, unless Weir lets go of the workload at its stable version.
func (d *decider) remaining() string {
	t, stable, policy := &d.in.Target, d.st.Stable.Revision, d.in.Rollout.Spec.DeletionPolicy
	if !d.deleting || !d.held || d.lone == nil || d.lone.Hash != stable {
		return t.Revision
	}
	// As giveBackWorkload does.
	if d.pausedByOthers || policy == v1alpha1.DeletionKeepPaused || d.hasFailed() && policy != v1alpha1.DeletionRelease {
		return stable
	}
	return t.Revision
}
