// Package providers defines the interface between a release and the routes that carry its traffic.
//
// A provider knows about routes and weights, but not about steps, analysis or workloads. It reports the
// state of the routes, and moves weight between a user's Service (the stable backend) and Weir's canary
// Service. It owns those two backends in each rule that refers to the user's Service, and whatever it
// adds for matches, sessions and mirrors. It leaves all other fields and rules unchanged.
//
// The contract, checked by package conformance:
//
//   - Every method is idempotent and safe to repeat after a crash at any point.
//   - Every write is a compare-and-swap against a live read by the same call. It changes at most one
//     of the user's rules, plus generated rules, and keeps the ratio of the user's backends.
//   - A write fails with ErrFenced if the object has a newer fencing token (annotation weir.dev/seq).
//   - Lower never increases a live weight, and always writes the token. On a route that is not split
//     it writes nothing else.
//   - Across several routes, all decreases happen before any increase.
//   - Raise with weight 0 adds the canary backend without traffic. Lower keeps it; only Restore removes it.
//   - Restore reverts each rule to what the user wrote.
//   - A route that cannot be split is refused with an *UnsupportedError that names the object, the
//     field and the remedy. No step is skipped silently.
//
// A provider may instead keep the split and the fencing token in a separate object. Only Raise creates
// that object, and it starts at weight 0.
package providers

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Pair is a user's Service and the corresponding canary Service.
type Pair struct {
	// Stable is the user's Service.
	Stable string
	// Canary is the Service that Weir made for the canary.
	Canary string
}

// Target is where the traffic of one workload is split.
type Target struct {
	// Namespace of the Rollout, its routes and its Services.
	Namespace string
	// Owner is the name of the Rollout. It distinguishes the Rollouts that share a route.
	Owner string
	// OwnerUID is the UID of the Rollout, which owns the objects that a provider creates.
	OwnerUID string
	// Releasing is true if a release is about to start or may still increase the weight. A provider that
	// has to test its data plane first does so only then.
	Releasing bool
	// Starting is true if a release is about to start. A provider that creates objects of its own
	// then finds out, on live reads, whether the cluster would refuse them.
	Starting bool
	// Ending is true during a rollback, and after a promotion's last increase. Observe should then not
	// refuse what matters only to an increase, because a refusal holds up the promotion.
	Ending bool
	// RollingBack is the pod-template-hash of the canary during a rollback, for live reads only.
	RollingBack string
	// Watching is true while the stable version's metrics are evaluated after a release. A provider that
	// tests its data plane to determine Observation.Requests keeps testing meanwhile.
	Watching bool
	// Routes that carry the traffic.
	Routes []v1alpha1.RouteReference
	// Pairs of Services, sorted by name. Empty before they are discovered.
	Pairs []Pair
	// Extras holds the current step's routing rules (matches, mirror and fault), or nil.
	Extras *v1alpha1.Extras
	// Planned holds the routing rules of all steps, so that unsupported ones are reported before a
	// release starts.
	Planned []*v1alpha1.Extras
	// PlannedWeights are the weights of all steps, for the same purpose.
	PlannedWeights []int32
	// Session keeps each user with one version; nil for none.
	Session *Session
	// Policies checks the copies that a provider makes. If it is nil, only a few well-known kinds are
	// checked, and only for Services.
	Policies Policies
	// Reads, if not nil, lets consecutive calls share their live reads.
	Reads Reads
}

// Reads holds what a Router has read live, so that Observe, Raise and Restore need not read it again. The
// Router chooses the keys, and empties it when it writes. The caller empties it when it is too old.
type Reads map[string]any

// Session keeps each user on their assigned version with a cookie that names the release. Raise sets a
// rule's session and weight in the same write. There are no sessions at weight 0.
type Session struct {
	// Cookie is the name of the cookie, MaxAge how long a browser keeps it.
	Cookie string
	MaxAge time.Duration
	// Release combines the canary revision and the release number. A cookie is therefore valid for only
	// one release, even if the same revision is released again.
	Release string
	// Weight is the share of users assigned to the canary, in parts per 10,000. Sessions are not used at
	// 0 or at the full weight.
	Weight int32
	// Before is the previous weight at which users were assigned, or 0 if there was none.
	Before int32
}

// Keeps reports whether users must stay on their assigned version.
func (s *Session) Keeps() bool { return s != nil && s.Weight > 0 && s.Weight < v1alpha1.FullWeight }

// Canary returns the cookie value for users of the canary.
func (s *Session) Canary() string { return "canary-" + s.Release }

// Stable returns the cookie value for users assigned to stable at weight. The value includes the weight,
// so that they are reassigned at the next one.
func (s *Session) Stable(weight int32) string {
	return fmt.Sprintf("stable-%s-%d", s.Release, weight)
}

// Again returns the share of stable's users that must move to take the canary from Before to Weight. Using
// Weight itself would overshoot: going from 25% to 50%, half of the remaining 75% would give the canary 62.5%.
func (s *Session) Again() int32 {
	left := int64(v1alpha1.FullWeight - s.Before)
	if s.Before <= 0 || left <= 0 {
		return s.Weight
	}
	return int32((int64(s.Weight-s.Before)*int64(v1alpha1.FullWeight) + left/2) / left)
}

// SetCookie returns the Set-Cookie header for value. It omits Secure, because browsers would drop the
// cookie on hosts without TLS, and the value is not secret.
func (s *Session) SetCookie(value string) string {
	return fmt.Sprintf("%s=%s; Path=/; Max-Age=%d; HttpOnly; SameSite=Lax", s.Cookie, value, int64(s.MaxAge.Seconds()))
}

// Observation is the state of a target's routes. For several routes and rules it holds the worst case,
// such as the highest weight and the lowest fencing token.
type Observation struct {
	// Split is true if any rule has the canary backend, or if the split policy will add it on the next
	// write. Otherwise all rules are as the user wrote them.
	Split bool
	// Unsplit is true if any route lacks the canary backend. It matters only if Split is true, too.
	Unsplit bool
	// Weight is the highest weight of the canary in any rule, in parts per
	// 10,000. LowestWeight is the lowest.
	Weight, LowestWeight int32
	// Extras is true if any of the target's routing rules is applied, and Whole if all are applied
	// everywhere. Stray is true if the owner has unexpected routing rules.
	Extras, Whole, Stray bool
	// Loose is true if session affinity is missing or outdated in an otherwise correct rule. Session
	// rules that send the canary too much set Stray instead.
	Loose bool
	// Sticky is true if the user's own configuration keeps clients with one version. The
	// share of the requests then lags behind the weight.
	Sticky bool
	// Accepted is true if the data plane has accepted the current version of every route. Otherwise
	// Message names the route and the reason.
	Accepted bool
	Message  string
	// Rejected is true when the data plane has seen a route as it is now and refuses all or part
	// of it. Message is then about that route.
	Rejected bool
	// Unconfirmed says why Accepted and Processed are only assumed: the data plane does not report
	// which weights it has, and cannot be asked. It is empty if they are known.
	Unconfirmed string
	// Unannounced is true if no watch event will signal a change, so the caller must poll.
	Unannounced bool
	// LoadBalancer is a short name of the cloud load balancer that serves a route, or empty. It is also
	// set on cached reads and between releases.
	LoadBalancer string
	// NodePorts is true when the data plane may reach Services by their node ports.
	NodePorts bool
	// Processed is true if the data plane has seen the current version of every route, or is known to be
	// gone. A backend without weight then gets no traffic. Unlike Accepted, it ignores errors in
	// unrelated rules, which must not block the removal of a canary.
	Processed bool
	// Stamp and HighestStamp are the lowest and highest fencing tokens of the routes. Stamp is
	// math.MaxInt64 if there is no object whose weight a stale write could increase.
	Stamp, HighestStamp int64
	// ForeignWriter is the field manager that last wrote rules lacking the requested split, if any. If
	// the route has no split annotation, it is the last writer of the rules.
	ForeignWriter string
	// ForeignWriteTime is when the API server says it did, or zero. Of several routes, it is the earliest time.
	ForeignWriteTime time.Time
	// Services lists the user's Services behind the routes, which are candidates for Pair.Stable. The
	// caller decides whether they select the workload.
	Services []string
	// Routes found, as Kind/name.
	Routes []string
	// Requests describes the series in which the data plane counts requests per Service. It is nil until the
	// data plane is identified. It is also nil if no series are known, and Uncounted then explains why.
	Requests  *evidence.RequestCounters
	Uncounted string
	// Warnings describe side effects of the split. They are reported when a release starts.
	Warnings []string
}

// Exposes reports whether any rule sends traffic to the canary.
func (o Observation) Exposes() bool { return o.Weight > 0 || o.Extras || o.Stray }

// Confirm returns an error if the decision behind a write is outdated, which aborts the call. It runs
// between reading and writing an object. A process that stalled before its read fails Confirm, and one
// that stalled later loses the compare-and-swap. A nil Confirm always succeeds.
type Confirm func(ctx context.Context) error

// Router splits traffic. Methods may be called from several goroutines, for
// different targets at the same time.
type Router interface {
	// Observe reads the routes, bypassing the cache if live is true. It returns a *NotFoundError for
	// each missing route and an *UnsupportedError for each route that cannot be split, joined into one
	// error. The observation then still describes the routes that exist.
	Observe(ctx context.Context, target Target, live bool) (Observation, error)
	// Lower decreases the canary's weight to at most weight in every rule, removes routing and session
	// rules that the target does not request, and writes the fencing token. A failure on one route does
	// not affect the others.
	Lower(ctx context.Context, target Target, weight int32, token int64) error
	// Raise sets the canary's weight to exactly weight in every rule, applies the target's routing rules
	// and session, and writes the fencing token. It makes all decreases first. If another writer reverts
	// the split during the call, Raise may leave that route alone and return nil, as if the revert had
	// come just after the call.
	Raise(ctx context.Context, target Target, weight int32, token int64, confirm Confirm) error
	// Restore reverts every rule to what the user wrote and removes the fencing tokens. It ignores
	// missing routes.
	Restore(ctx context.Context, target Target, token int64, confirm Confirm) error
}

// ErrFenced means that the object has a newer fencing token than the caller, which must read again.
var ErrFenced = errors.New("object carries a newer fencing token")

// NotFoundError reports that a route does not exist.
type NotFoundError struct {
	Kind, Name string
	// Hint is optional advice for the user.
	Hint string
}

// Error names the route and the remedy.
func (e *NotFoundError) Error() string {
	text := fmt.Sprintf("%s %q does not exist in this namespace: create it, or correct spec.traffic.routeRefs", e.Kind, e.Name)
	if e.Hint != "" {
		text += "; " + e.Hint
	}
	return text
}

// UnsupportedError reports that a route cannot be split.
type UnsupportedError struct {
	// Object is Kind/name, and Field is a path in that object. Problem and Remedy are for users to read.
	Object, Field, Problem, Remedy string
}

// Error names the object, the field and the remedy.
func (e *UnsupportedError) Error() string {
	return fmt.Sprintf("%s: %s: %s: %s", e.Object, e.Field, e.Problem, e.Remedy)
}

// AddForeignWrite notes that a field manager has undone the split of a route. The earliest write is kept.
func (o *Observation) AddForeignWrite(manager string, at time.Time) {
	if manager != "" && (o.ForeignWriter == "" || at.Before(o.ForeignWriteTime)) {
		o.ForeignWriter, o.ForeignWriteTime = manager, at
	}
}
