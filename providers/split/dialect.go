package split

import (
	"context"

	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// Dialect reads and writes one kind of route. Its methods may be called concurrently, and all except
// Status are pure.
type Dialect interface {
	// Kind describes the kind of route.
	Kind() Kind
	// Rules returns the object's rules in a stable order. It ignores malformed fields, which the CRD's
	// schema rules out.
	Rules(object *unstructured.Unstructured) []Rule
	// Refuse returns why the object or the given rules cannot be split, or nil.
	Refuse(object *unstructured.Unstructured, rules []Rule) *Refusal
	// Status reports whether the data plane has applied the current object. If live is true, it may read
	// other objects from the API server.
	Status(ctx context.Context, object *unstructured.Unstructured, live bool) Status
	Writer
}

// Writer builds the patches and rules of a dialect.
type Writer interface {
	// Operations returns the JSON patch that applies change to rule. The patch must test each entry
	// before changing it. See [Entries.ListOperations].
	Operations(rule Rule, change Change) []jsonpatch.Operation
	// Matched returns a copy of rule with the given name and entries, plus any matches and fault of the
	// routing rules. It returns a Refusal if the API cannot express them.
	Matched(rule Rule, name string, entries []Copy, routingRules *v1alpha1.Extras) (map[string]any, *Refusal)
	// Mirrored returns an entry that mirrors weight percent of the rule's requests to the backend
	// copied. It returns a Refusal if the API cannot express that.
	Mirrored(rule Rule, copied Copy, weight int32) (map[string]any, *Refusal)
}

// Kind describes a kind of route and its limits.
type Kind struct {
	schema.GroupVersionKind
	// Older lists fallback API versions, newest first. Each field that Weir uses is either the same in
	// them, or unknown and rejected.
	Older []string
	// FirstWins is true if the first matching rule wins, rather than the most specific.
	FirstWins bool
	// Matches names the field of a rule that holds its match conditions.
	Matches string
	// Cookies is true if clients of this kind of route store cookies, which sessions require.
	Cookies bool
	// MaxRules limits the rules per route. Zero means no limit.
	MaxRules int
	// MaxMatches limits the matches per route. Zero means no limit.
	MaxMatches int
	// MaxBackends limits the backends per rule. Zero means no limit.
	MaxBackends int
	// MaxWeight, if not nil, returns the data plane's own limit on weights, and whether it has one.
	MaxWeight func(object *unstructured.Unstructured) (int64, bool)
	// TotalWeight, if not nil, returns the sum that the weights of a split rule should approach but not exceed,
	// for a data plane that rounds small weights. It returns 0 for other data planes.
	TotalWeight func(object *unstructured.Unstructured) int64
	// Install tells users how to install the kind.
	Install string
	// NotFound is an optional hint for the error about a missing object.
	NotFound string
	// Carrier names the controller that serves all objects of the kind. If it is empty, each object's
	// status names the controller. See Part.Counters.
	Carrier string
}

// Rule is one rule of a route, with its weighted backends.
type Rule struct {
	// Name of the rule, empty where it has none.
	Name string
	// List is the field that holds the rule, such as spec.rules, and Place is its index there. List is
	// "spec" if the whole object is one rule.
	List  string
	Place int
	// Entries is the field of the rule with the backends, such as backendRefs.
	Entries  string
	Backends []Backend
	// Mirroring names the rule's field for mirrors. Mirrors lists its entries that mirror to a Service.
	Mirroring string
	Mirrors   []Mirror
	// Raw is the rule as it is written.
	Raw map[string]any
	// totalWeight is the result of Kind.TotalWeight for the rule's route.
	totalWeight int64
}

// Mirror is an entry of a rule that mirrors requests.
type Mirror struct {
	// Place is the entry's index, and Length is the length of its list.
	Place, Length int
	Service       string
	Raw           map[string]any
}

// Backend is one entry of a rule.
type Backend struct {
	// Service is the name of a Service in the route's namespace, empty for any
	// other kind of backend.
	Service string
	// Weight is relative to the other backends, after defaulting. Unset is true if the field is omitted.
	// Zero is true if it is 0 but the backend still gets traffic, as a rule's only backend may.
	Weight      int64
	Unset, Zero bool
	// Raw is the entry as it is written.
	Raw map[string]any
}

// Refusal explains why a route cannot be split. Field is a path in the route.
type Refusal struct{ Field, Problem, Remedy string }

// Status is the data plane's state for one route; see providers.Observation.
type Status struct {
	Accepted, Processed, Rejected, Unannounced, NodePorts bool
	// Message explains which controller has not accepted the route, and why.
	Message string
	// LoadBalancer is a short name of the cloud load balancer that serves the route, or empty.
	LoadBalancer string
	// Carriers names the controllers that serve the route. It is empty until all are known, or if
	// Kind.Carrier is set.
	Carriers []string
	// Unconfirmed maps each controller that does not report which weights it has to an explanation.
	Unconfirmed map[string]string
	// Warnings are reported when a release starts.
	Warnings []string
}

// HasToken reports whether object has a fencing token, which means that Weir has written it and not
// restored it. Other routes send the canary nothing, so a reconcile need not query their data plane.
// That saves most queries, because nearly all Rollouts are idle.
func HasToken(object *unstructured.Unstructured) bool {
	_, found := object.GetAnnotations()[v1alpha1.SeqAnnotation]
	return found
}

// of converts r to an error about object.
func (r Refusal) of(object string) error {
	return &providers.UnsupportedError{Object: object, Field: r.Field, Problem: r.Problem, Remedy: r.Remedy}
}
