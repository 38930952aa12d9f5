package decide

import (
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// A data plane without confirmations may have stale routes and still send requests to the canary
// Services. So these Services are kept after the release, and select the pods that serve.

func (d *decider) keepsCanaryService(b *Backend) bool {
	if r := d.in.Route; r == nil || r.Unconfirmed == "" || d.deleting || d.unmanaged || !b.Canary || !b.Exists || b.Beside {
		return false
	}
	if d.in.Target.UID != d.st.Workload.UID {
		return false // It is garbage-collected with its workload.
	}
	// A canary Service is copied from the user's Service, which is cached only while it is pinned.
	return !d.in.Fresh || !slices.ContainsFunc(d.userServices, func(user Backend) bool { return !user.Exists && !user.Beside })
}

// keptRevision returns the revision that a kept canary Service selects.
func (d *decider) keptRevision(b *Backend) string {
	if d.stage == v1alpha1.StageAdopting {
		if s := d.survivor(); s != nil {
			return s.Hash
		}
	} else if base := d.base(); base != "" {
		return base
	}
	return b.Revision
}

// ensureKeptServices points kept canary Services at the serving pods, and waits for their endpoints.
func (d *decider) ensureKeptServices() bool {
	turned := true
	for i := range d.canaryServices {
		b := &d.canaryServices[i]
		if !d.keepsCanaryService(b) {
			continue
		}
		revision := d.keptRevision(b)
		if b.Revision != revision {
			if !d.awaitWeights() {
				return false
			}
			d.do(Effect{Kind: EffectEnsureBackend, Name: b.Name, Revision: revision, Why: "the data plane may still send requests to it"})
		}
		turned = turned && b.Revision == revision && b.Seen == revision
	}
	return turned || d.await(WaitPin, "the canary's Services to select the stable version")
}

// divertAfter is how long a rollback waits for the data plane before it takes the traffic away by other means.
const divertAfter = 5 * time.Second

// isRollbackUnconfirmed reports whether the data plane should have confirmed the weight 0 of a rollback by now.
func (d *decider) isRollbackUnconfirmed() bool {
	return d.lacksConfirmation() && d.hasCome(d.divertAt())
}

func (d *decider) lacksConfirmation() bool {
	r := d.in.Route
	return d.stage == v1alpha1.StageRollingBack && d.st.Release.DrainUntil == nil && r != nil && r.Split && !r.Processed && !r.exposes()
}

func (d *decider) divertAt() time.Time { return d.waitsSince().Add(divertAfter + d.delay) }

// divertCanaryServices points the canary Services at the serving pods while a rollback is not confirmed.
// A data plane that gets no routes may still get endpoints.
func (d *decider) divertCanaryServices() {
	base := d.base()
	serves := slices.ContainsFunc(d.groups, func(g podGroup) bool { return g.Hash == base && g.Size > 0 && g.Available > 0 })
	if !d.lacksConfirmation() || !d.awaitTime(d.divertAt()) || !serves || d.in.Target.UID != d.st.Workload.UID {
		return
	}
	if d.delay > 0 && slices.ContainsFunc(d.userServices, func(b Backend) bool { return b.Apart || b.MissesCanary }) {
		return // They cannot select both versions, and would be left without a registered pod.
	}
	for _, b := range d.canaryServices {
		if !b.Exists || b.Beside || b.Revision == base {
			continue
		}
		if next := d.delayPin(&b, base); next != "" {
			d.do(Effect{Kind: EffectEnsureBackend, Name: b.Name, Revision: next, Why: "the data plane may still send requests to it"})
		}
	}
}

// describeUnconfirmedRollback says where the canary's share goes while a rollback is not confirmed.
func (d *decider) describeUnconfirmedRollback(r *report) {
	if !d.isRollbackUnconfirmed() {
		return
	}
	text := "The canary may still get traffic"
	if !slices.ContainsFunc(d.canaryServices, func(b Backend) bool { return !b.Beside && b.Revision != d.st.Stable.Revision }) {
		text += ", so Weir has pointed its Services at the stable pods"
	}
	if r.add(text); !d.isStalled() {
		r.advise(checkDataPlane)
	}
}

// keptText returns what the Ready condition adds about kept canary Services, or "".
func (d *decider) keptText() string {
	var names []string
	for i := range d.canaryServices {
		if b := &d.canaryServices[i]; d.keepsCanaryService(b) {
			names = append(names, "Service "+b.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "Weir keeps " + strings.Join(names, " and ") + " for the stable pods, because it cannot confirm that the data plane has the restored routes: " + d.in.Route.Unconfirmed
}
