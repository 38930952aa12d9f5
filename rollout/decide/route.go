package decide

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Route is the worst case over all routes and rules. A missing route is reported as a Problem instead.
type Route struct {
	// Split is true if any rule has the canary backend. Otherwise all rules are as the user wrote them.
	Split bool
	// Unsplit is true if some route lacks the canary backend, although Split is true.
	Unsplit bool
	// Weight and LowestWeight are the canary's highest and lowest weight in any rule.
	Weight, LowestWeight int32
	// Extras is the ID of the requested routing rules if any of them is applied. Whole is true if all
	// are applied everywhere, and Stray if there are unexpected ones.
	Extras       string
	Whole, Stray bool
	// Loose is true if a rule lacks the session affinity that the allowed weight needs.
	Loose bool
	// Sticky is true if the user's own configuration keeps clients with one version.
	Sticky bool
	// Accepted is true if the data plane has accepted all current routes. If not, Message explains why.
	Accepted bool
	Message  string
	// Rejected is true if the data plane refuses all or part of a current route.
	Rejected bool
	// Unconfirmed explains why Accepted and Processed are only assumed. It is empty if they are known.
	Unconfirmed string
	// Unannounced is true if acceptance causes no watch event and must be polled.
	Unannounced bool
	// Processed is true if the data plane has seen all current routes, which is enough for a decrease.
	Processed bool
	// Stamp and HighestStamp are the routes' lowest and highest fencing token. A missing token is 0.
	Stamp, HighestStamp int64
	// ForeignWriter is the field manager that undid the split, if it is undone.
	ForeignWriter string
	// ForeignWriteTime is when it did, or zero if that is not known.
	ForeignWriteTime time.Time
	// Routes lists the routes as Kind/name, for display.
	Routes []string
}

// Backend is a user's Service, a canary Service or the preview Service.
type Backend struct {
	Name string
	// Canary is true for a canary Service, which Weir creates.
	Canary bool
	// Exists is false if the Service is missing or not cached, or is a preview that Weir does not own.
	Exists bool
	// Beside is true if the Service is unrouted: not behind a route or, without routes, not in serviceRefs.
	Beside bool
	// Orphan is true for a canary Service whose unrouted original is gone or now selects other workloads.
	Orphan bool
	// Apart is true if a user's Service is incompatible: its ports or labels fit only one of the revisions.
	Apart bool
	// MissesCanary is true if a user's Service fits the template but not the canary. Only live reads set it.
	MissesCanary bool
	// Mixed is true if a user's Service also selects pods of other workloads, which a pin would cut off.
	Mixed bool
	// Ports are the ports and target ports of a user's Service, such as 80/TCP=8080.
	Ports []string
	// Revision is the revision that the selector is pinned to, v1alpha1.PinBoth, or empty if unpinned.
	Revision string
	// PinnedByOther is true if another Rollout has pinned a user's Service.
	PinnedByOther bool
	// Seen is the Revision that the EndpointSlices reflect, from their copy of the weir.dev/pin label.
	Seen string
	// ReadyCanary is the number of ready canary endpoints.
	ReadyCanary int32
	// ReadyOthers is the number of other ready pods. Only live reads set it, if otherCallers is Shared.
	ReadyOthers int32
	// Stamp is the fencing token, or 0.
	Stamp int64
	// Outdated is true if a canary Service lags behind its original. For a user's Service, it is true if
	// the Service does not fit its pinned revision, or is unpinned but still marked as pinned.
	Outdated bool
}

// Measured is the share of the requests that the canary served.
type Measured struct {
	// Canary and Total are requests counted from Start to End.
	Canary, Total int64
	Start, End    time.Time
	// IncludesUnrouted is true if Total may include requests that bypass the route. ByPods is true if
	// the pods have counted them.
	IncludesUnrouted, ByPods bool
	// Problem says why nothing is counted. Failed is true if that keeps the step from passing.
	Problem string
	Failed  bool
}

// exposes reports whether any rule sends traffic to the canary.
func (r *Route) exposes() bool {
	return r.exceeds(0, "")
}

// exceeds reports whether the routes send the canary more than the given weight and routing rules.
func (r *Route) exceeds(weight int32, rules string) bool {
	return r != nil && (r.Weight > weight || r.Stray || r.Extras != "" && r.Extras != rules)
}

// carries reports whether every rule has exactly the given weight and routing rules.
func (r *Route) carries(weight int32, rules string) bool {
	return r != nil && r.Weight == weight && r.LowestWeight == weight &&
		!r.Stray && r.Extras == rules && (rules == "" || r.Whole)
}

// hasStaleToken reports whether the routes' token predates the last change of exposure in the recorded release.
func (r *Route) hasStaleToken(record *v1alpha1.Record) bool {
	return record.ExposureSeq > record.ReleaseSeq && r.Stamp < record.ExposureSeq
}

// mayBeRaised reports whether a write from an older status could still increase a weight.
func (r *Route) mayBeRaised(record *v1alpha1.Record) bool { return r.Split && r.hasStaleToken(record) }

// isOutdated reports whether a write from an older status or process could still change the routes.
func (r *Route) isOutdated(record *v1alpha1.Record) bool {
	return r.hasStaleToken(record) || r.Split && r.Stamp < max(record.TermSeq, record.ExposureSeq)
}

// isMarked reports whether the routes, which may be nil, have a split or a token.
func (r *Route) isMarked() bool { return r != nil && (r.Split || r.HighestStamp > 0) }

func (r *Route) isSplit() bool { return r != nil && r.Split }

func (b *Backend) isRouted() bool  { return b.Exists && !b.Beside }
func (b *Backend) exists() bool    { return b.Exists }
func (b *Backend) isMissing() bool { return !b.Exists && !b.Beside }

// isPinnedTo is like selects, but false for the user's own selector.
func (b *Backend) isPinnedTo(hash string) bool { return b.Revision == hash || b.Revision == both }

// selects reports whether the selector of a Service matches the pods with a hash.
func (b *Backend) selects(hash string) bool { return selectsAll(b.Revision) || b.Revision == hash }
