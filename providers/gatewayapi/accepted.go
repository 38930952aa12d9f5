package gatewayapi

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
)

// coreGroup is how some implementations write the empty group in status.
const coreGroup = "core"

// report holds the status that a route's parents have reported.
type report struct {
	object *unstructured.Unstructured
	spec   gatewayv1.CommonRouteSpec
	status gatewayv1.RouteStatus
	// gone are the parents that are known not to exist.
	gone []parentKey
	// inCharge maps a parent to its controller, if that was looked up.
	inCharge map[parentKey]gatewayv1.GatewayController
}

// newReport parses the status of a route. On error it returns an empty report.
func newReport(object *unstructured.Unstructured) (*report, error) {
	r := &report{object: object, inCharge: map[parentKey]gatewayv1.GatewayController{}}
	var route struct {
		Spec   gatewayv1.CommonRouteSpec `json:"spec"`
		Status gatewayv1.RouteStatus     `json:"status"`
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &route); err != nil {
		return r, fmt.Errorf("its status cannot be read: %w", err)
	}
	r.spec, r.status = route.Spec, route.Status
	if len(r.spec.ParentRefs) == 0 {
		// A delegated route may omit parentRefs, so take its parents from the status.
		for _, s := range r.status.Parents {
			r.spec.ParentRefs = append(r.spec.ParentRefs, s.ParentRef)
		}
	}
	// A Server of Linkerd only authorizes requests. It splits none, and never reports ResolvedRefs.
	r.spec.ParentRefs = slices.DeleteFunc(r.spec.ParentRefs, func(p gatewayv1.ParentReference) bool {
		k := r.parentKey(p)
		return k.group == "policy.linkerd.io" && k.kind == "Server"
	})
	return r, nil
}

// String returns the route's Kind/name.
func (r *report) String() string { return r.object.GetKind() + "/" + r.object.GetName() }

// accepted reports whether every parent has accepted the current generation. If not, it also returns a
// message with the parent and the reason.
func (r *report) accepted() (bool, string) {
	for _, parent := range r.spec.ParentRefs {
		if slices.Contains(r.gone, r.parentKey(parent)) {
			return false, fmt.Sprintf("%s: %s: does not exist", r, r.parentName(parent))
		}
		if problem := r.parentProblem(parent); problem != "" {
			return false, fmt.Sprintf("%s: %s: %s", r, r.parentName(parent), problem)
		}
	}
	if len(r.spec.ParentRefs) == 0 {
		return false, fmt.Sprintf("%s: has no parentRefs, and nobody has reported on it", r)
	}
	return true, ""
}

// rejection returns why a parent refuses the route as it is now, or "" if none does.
func (r *report) rejection() string {
	for _, parent := range r.spec.ParentRefs {
		for _, s := range r.answersOf(parent) {
			for i := range s.Conditions {
				if c := &s.Conditions[i]; r.current(c) && isRefusal(c) {
					return fmt.Sprintf("%s: %s: %s is %s: %s: %s", r, r.parentName(parent), c.Type, c.Status, c.Reason, c.Message)
				}
			}
		}
	}
	return ""
}

// isRefusal reports whether a condition says that all or part of a route is not served.
func isRefusal(c *metav1.Condition) bool {
	if c.Type == string(gatewayv1.RouteConditionPartiallyInvalid) {
		return c.Status == metav1.ConditionTrue
	}
	return slices.Contains(requiredConditions(), c.Type) && c.Status == metav1.ConditionFalse && c.Reason != string(gatewayv1.RouteReasonPending)
}

// unconfirmed returns the controllers whose conditions do not prove a weight, for split.Status.
func (r *report) unconfirmed() map[string]string {
	out := map[string]string{}
	for _, parent := range r.spec.ParentRefs {
		for _, s := range r.answersOf(parent) {
			if c, ok := clouds[s.ControllerName]; ok && c.applied == "" {
				out[string(s.ControllerName)] = string(s.ControllerName) + " does not report when the load balancer has a weight"
			} else if !slices.ContainsFunc(s.Conditions, func(c metav1.Condition) bool { return c.ObservedGeneration != 0 }) {
				out[string(s.ControllerName)] = string(s.ControllerName) + " reports no observedGeneration"
			}
		}
	}
	return out
}

// processed reports whether every existing parent has reported on the current generation, whatever the result.
func (r *report) processed() bool {
	return !slices.ContainsFunc(r.spec.ParentRefs, r.isPending)
}

// unanswered reports whether all pending parents have never reported on any generation of the route.
func (r *report) unanswered() bool {
	return !slices.ContainsFunc(r.spec.ParentRefs, func(p gatewayv1.ParentReference) bool { return r.isPending(p) && len(r.answersOf(p)) > 0 })
}

// isPending reports whether parent exists and has yet to report on the current generation.
func (r *report) isPending(parent gatewayv1.ParentReference) bool {
	return !r.parentProcessed(parent) && !slices.Contains(r.gone, r.parentKey(parent))
}

// answersOf returns the status entries for a parent. Several controllers may report on it, such as two
// meshes on a Service. If the parent's controller is known, only its entries count, because even an
// entry for the current generation may be left over from a former controller.
//
// Otherwise all controllers must agree. An outdated entry may belong to a removed controller or to a
// slow one, and ignoring a slow one would delete a canary that still gets requests.
func (r *report) answersOf(parent gatewayv1.ParentReference) []gatewayv1.RouteParentStatus {
	key := r.parentKey(parent)
	inCharge, known := r.inCharge[key]
	var out []gatewayv1.RouteParentStatus
	for _, s := range r.status.Parents {
		if r.isAbout(s.ParentRef, parent) && (!known || s.ControllerName == inCharge) {
			out = append(out, s)
		}
	}
	return out
}

// isAbout reports whether a status entry refers to parent. It compares listener and port only if the route names
// the same parent several times, because some implementations add the listener and some omit the port.
func (r *report) isAbout(reported, parent gatewayv1.ParentReference) bool {
	key, wanted, got := r.parentKey(parent), partOf(parent), partOf(reported)
	if r.parentKey(reported) != key {
		return false
	}
	var parts []part
	for _, p := range r.spec.ParentRefs {
		if r.parentKey(p) == key {
			parts = append(parts, partOf(p))
		}
	}
	return len(parts) == 1 || got == wanted || !slices.Contains(parts, got) && got.mayBe(wanted)
}

// carriers returns the sorted controller names of all parents, or nil if any parent has not reported.
func (r *report) carriers() []string {
	names := map[string]bool{}
	for _, parent := range r.spec.ParentRefs {
		answers := r.answersOf(parent)
		if len(answers) == 0 {
			return nil
		}
		for _, a := range answers {
			names[string(a.ControllerName)] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// severalControllers reports whether the entries come from more than one controller.
func severalControllers(answers []gatewayv1.RouteParentStatus) bool {
	return slices.ContainsFunc(answers, func(s gatewayv1.RouteParentStatus) bool {
		return s.ControllerName != answers[0].ControllerName
	})
}

// requiredConditions returns the condition types that every parent must report.
func requiredConditions() []string {
	return []string{string(gatewayv1.RouteConditionAccepted), string(gatewayv1.RouteConditionResolvedRefs)}
}

// parentProcessed reports whether a parent has reported on the current generation, and has no update pending.
func (r *report) parentProcessed(parent gatewayv1.ParentReference) bool {
	answers := r.answersOf(parent)
	for _, s := range answers {
		if r.updateProblem(s) != "" {
			return false
		}
		for _, kind := range requiredConditions() {
			if c := meta.FindStatusCondition(s.Conditions, kind); c == nil || !r.current(c) {
				return false
			}
		}
	}
	return len(answers) > 0
}

// parentProblem returns why a parent has not accepted the current generation, or "". If several
// controllers report on it, the message names the one that objects, because the user must delete the
// entry of a removed controller.
func (r *report) parentProblem(parent gatewayv1.ParentReference) string {
	answers := r.answersOf(parent)
	for _, s := range answers {
		problem := r.entryProblem(s)
		if problem != "" && severalControllers(answers) {
			return fmt.Sprintf("%s: %s (others answer for it, too: if this controller is gone, take its entry out of status.parents)", s.ControllerName, problem)
		}
		if problem != "" {
			return problem
		}
	}
	if len(answers) == 0 {
		return "has not reported on the route yet"
	}
	return ""
}

// entryProblem returns why a status entry does not accept the route, or "".
func (r *report) entryProblem(s gatewayv1.RouteParentStatus) string {
	for _, kind := range requiredConditions() {
		if problem := r.conditionProblem(s.Conditions, kind); problem != "" {
			return problem
		}
	}
	partly := meta.FindStatusCondition(s.Conditions, string(gatewayv1.RouteConditionPartiallyInvalid))
	if partly != nil && partly.Status == metav1.ConditionTrue && r.current(partly) {
		return fmt.Sprintf("serves the route in part only: %s: %s", partly.Reason, partly.Message)
	}
	return r.updateProblem(s)
}

// conditionProblem returns why a condition is not true for the current generation, or "".
func (r *report) conditionProblem(conditions []metav1.Condition, kind string) string {
	c := meta.FindStatusCondition(conditions, kind)
	switch {
	case c == nil:
		return "has not reported " + kind + " yet"
	case !r.current(c):
		return fmt.Sprintf("has reported on generation %d, not yet on %d", c.ObservedGeneration, r.object.GetGeneration())
	case c.Status != metav1.ConditionTrue:
		return fmt.Sprintf("%s is %s: %s: %s", kind, c.Status, c.Reason, c.Message)
	}
	return ""
}

// current reports whether c refers to the current generation. The API requires observedGeneration, but
// some implementations never set it; see unconfirmed.
func (r *report) current(c *metav1.Condition) bool {
	return c.ObservedGeneration == 0 || c.ObservedGeneration >= r.object.GetGeneration()
}

// part is the listener and port that a parent reference names. Both are optional.
type part struct {
	section string
	port    int32
}

func partOf(p gatewayv1.ParentReference) part {
	return part{section: string(ptr.Deref(p.SectionName, "")), port: ptr.Deref(p.Port, 0)}
}

// mayBe reports whether p and other agree in every field that both set.
func (p part) mayBe(other part) bool {
	return (p.section == "" || other.section == "" || p.section == other.section) && (p.port == 0 || other.port == 0 || p.port == other.port)
}

// parentKey identifies a parent after the API's defaults.
type parentKey struct{ group, kind, namespace, name string }

func (r *report) parentKey(p gatewayv1.ParentReference) parentKey {
	k := parentKey{
		group:     string(ptr.Deref(p.Group, gatewayv1.GroupName)),
		kind:      string(ptr.Deref(p.Kind, gatewayKindName)),
		namespace: cmp.Or(string(ptr.Deref(p.Namespace, "")), r.object.GetNamespace()),
		name:      string(p.Name),
	}
	if k.group == coreGroup {
		k.group = ""
	}
	return k
}

// parentName returns Kind/name for messages, plus the namespace if it is not the route's.
func (r *report) parentName(p gatewayv1.ParentReference) string {
	k := r.parentKey(p)
	if k.namespace != r.object.GetNamespace() {
		return fmt.Sprintf("%s/%s in namespace %s", k.kind, k.name, k.namespace)
	}
	return k.kind + "/" + k.name
}
