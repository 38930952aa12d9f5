package decide

import (
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// A data plane that confirms nothing may have stopped following the routes, and still send requests
// to the canary's Services. So these stay after the release, and select the pods that serve.

// keepsTwin reports whether one of the canary's Services stays after the release.
func (d *decider) keepsTwin(b *Backend) bool {
	if r := d.in.Route; r == nil || r.Unconfirmed == "" || d.deleting || d.takenOut || !b.Canary || !b.Exists || b.Beside {
		return false
	}
	if d.in.Target.UID != d.st.Workload.UID {
		return false // It goes with the workload that owns it.
	}
	// A twin is made from the user's Service, which the caches have only while it is narrowed.
	return !d.in.Fresh || !slices.ContainsFunc(d.users, func(user Backend) bool { return !user.Exists && !user.Beside })
}

// twinRevision returns the revision that a twin selects while it is kept.
func (d *decider) twinRevision(b *Backend) string {
	if d.stage == v1alpha1.StageAdopting {
		if s := d.survivor(); s != nil {
			return s.Hash
		}
	} else if base := d.base(); base != "" {
		return base
	}
	return b.Revision
}

// ensureKeptTwins turns the twins that are kept to the pods that serve. It reports whether their
// endpoints have followed.
func (d *decider) ensureKeptTwins() bool {
	turned := true
	for i := range d.twins {
		b := &d.twins[i]
		if !d.keepsTwin(b) {
			continue
		}
		revision := d.twinRevision(b)
		if b.Revision != revision {
			d.do(Effect{Kind: EffectEnsureBackend, Name: b.Name, Revision: revision, Why: "the data plane may still send requests to it"})
		}
		turned = turned && b.Revision == revision && b.Seen == revision
	}
	return turned || d.await(WaitPin, "the canary's Services to select the stable version")
}

// keptText returns what the Ready condition adds about twins that are kept, or "".
func (d *decider) keptText() string {
	var names []string
	for i := range d.twins {
		if b := &d.twins[i]; d.keepsTwin(b) {
			names = append(names, "Service "+b.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "; Weir keeps " + strings.Join(names, " and ") + " for the stable pods, because it cannot confirm that the data plane has the restored routes: " + d.in.Route.Unconfirmed
}
