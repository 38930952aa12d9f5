package decide

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// A data plane without confirmations may have stale routes and still send requests to the canary
// Services. So these Services are kept after the release, and select the pods that serve.

func (o *observation) keepsCanaryService(b *Backend) bool {
	if r := o.in.Route; r == nil || r.Unconfirmed == "" || !o.isManaged() || !b.Canary || !b.isRouted() {
		return false
	}
	if o.in.Target.UID != o.st.Workload.UID {
		return false // It is garbage-collected with its workload.
	}
	// A canary Service is copied from the user's Service, which is cached only while it is pinned.
	return !o.in.Fresh || !slices.ContainsFunc(o.userServices, (*Backend).isMissing)
}

// keptRevision returns the revision that a kept canary Service selects.
func (o *observation) keptRevision(b *Backend) string {
	if o.stage == v1alpha1.StageAdopting {
		return cmp.Or(o.survivor().orEmpty().Hash, b.Revision)
	}
	return cmp.Or(o.base(), b.Revision)
}

// keptServices returns the selectors that point kept canary Services at the serving pods.
func (o *observation) keptServices() (list []selector) {
	for _, b := range filter(o.canaryServices, o.keepsCanaryService) {
		list = append(list, selector{service: b, revision: o.keptRevision(b)})
	}
	return list
}

// divertAfter is how long a rollback waits for the data plane before it takes the traffic away by other means.
const divertAfter = 5 * time.Second

// isRollbackUnconfirmed reports whether the data plane should have confirmed the weight 0 of a rollback by now.
func (o *observation) isRollbackUnconfirmed() bool {
	return o.lacksConfirmation() && o.hasCome(o.divertAt())
}

func (o *observation) lacksConfirmation() bool {
	r := o.in.Route
	return o.stage == v1alpha1.StageRollingBack && o.st.Release.DrainUntil == nil && r.isSplit() && !r.Processed && !r.exposes()
}

func (o *observation) divertAt() time.Time { return o.waitsSince().Add(divertAfter + o.delay) }

// divertedServices is like keptServices while a rollback is not confirmed.
func (o *observation) divertedServices() []selector {
	base := o.base()
	serves := slices.ContainsFunc(o.groups, func(g *podGroup) bool { return g.Hash == base && g.serves() })
	if !o.isRollbackUnconfirmed() || !serves || o.in.Target.UID != o.st.Workload.UID {
		return nil
	}
	if o.delay > 0 && slices.ContainsFunc(o.userServices, func(b *Backend) bool { return b.Apart || b.MissesCanary }) {
		return nil // They cannot select both versions, and would be left without a registered pod.
	}
	return selectEach(o.canaryServices, (*Backend).isRouted, selector{revision: base})
}

// describeUnconfirmedRollback says where the canary's share goes while a rollback is not confirmed.
func (d *description) describeUnconfirmedRollback(r *report) {
	if !d.isRollbackUnconfirmed() {
		return
	}
	text := "The canary may still get traffic"
	if !slices.ContainsFunc(d.canaryServices, func(b *Backend) bool { return !b.Beside && b.Revision != d.st.Stable.Revision }) {
		text += ", so Weir has pointed its Services at the stable pods"
	}
	if r.add(text); !d.isStalled() {
		r.advise(checkDataPlane)
	}
}

// keptText returns what the Ready condition adds about kept canary Services, or "".
func (d *description) keptText() string {
	var names []string
	for _, b := range filter(d.canaryServices, d.keepsCanaryService) {
		names = append(names, "Service "+b.Name)
	}
	if len(names) == 0 {
		return ""
	}
	return "Weir keeps " + strings.Join(names, " and ") + " for the stable pods, because it cannot confirm that the data plane has the restored routes: " + d.in.Route.Unconfirmed
}
