package decide

import (
	"slices"
	"strings"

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
			d.do(Effect{Kind: EffectEnsureBackend, Name: b.Name, Revision: revision, Why: "the data plane may still send requests to it"})
		}
		turned = turned && b.Revision == revision && b.Seen == revision
	}
	return turned || d.await(WaitPin, "the canary's Services to select the stable version")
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
