package class

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/conditions"
)

// Names of defaults. Whether the capacity fits a Rollout also depends on its workload.
const (
	FieldSteps    = "steps"
	FieldAnalysis = "analysis"
	FieldCapacity = "capacity"
)

// ConditionCapacityIgnored is set on a Rollout while the controller finds that the default capacity does not fit.
const ConditionCapacityIgnored = "DefaultCapacityIgnored"

// Ignored is a default that a Rollout cannot use.
type Ignored struct {
	// Field is the name of the field in the spec, such as steps.
	Field  string `json:"field"`
	Reason string `json:"reason"`
}

// CapacityCondition returns the condition that records why the default capacity is ignored.
func CapacityCondition(reason string) metav1.Condition {
	return metav1.Condition{Type: ConditionCapacityIgnored, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonUnsupported, Message: reason}
}

// IgnoredCapacity returns the default capacity if the conditions record that it is ignored.
func IgnoredCapacity(status *v1alpha1.RolloutStatus) []Ignored {
	if c := conditions.Find(status.Conditions, ConditionCapacityIgnored); c.Status == metav1.ConditionTrue {
		return []Ignored{{Field: FieldCapacity, Reason: c.Message}}
	}
	return nil
}

// Resolved is the effective spec of a Rollout and its origin.
type Resolved struct {
	// Spec shares memory with the Rollout and the class, and must not be modified.
	Spec v1alpha1.RolloutSpec
	// Defaulted names the fields that come from the class.
	Defaulted []string
	Ignored   []Ignored
}

// Effective returns a shallow copy of a stored Rollout with its effective spec, or the Rollout itself if c
// is nil. The copy must not be modified or written to the API server.
func Effective(rollout *v1alpha1.Rollout, c *v1alpha1.RolloutClass) *v1alpha1.Rollout {
	if c == nil {
		return rollout
	}
	effective := *rollout
	effective.Spec = Resolve(rollout, c).Spec
	return &effective
}

// Resolve fills in the fields that a stored Rollout omits from the defaults of c, which may be nil. It ignores
// the defaults that would make the spec invalid, and those that the Rollout's conditions rule out.
func Resolve(rollout *v1alpha1.Rollout, c *v1alpha1.RolloutClass) Resolved {
	return ResolveWithout(rollout, c, IgnoredCapacity(&rollout.Status))
}

// ResolveWithout is like [Resolve], but ignores the defaults in unfit instead of those in the conditions.
func ResolveWithout(rollout *v1alpha1.Rollout, c *v1alpha1.RolloutClass, unfit []Ignored) Resolved {
	if c == nil {
		return Resolved{Spec: rollout.Spec}
	}
	r := &resolver{Resolved: Resolved{Spec: rollout.Spec}, unfit: unfit}
	spec, d := &r.Spec, &c.Spec.Defaults
	if len(spec.Steps) == 0 && len(d.Steps) > 0 && r.accept(FieldSteps, stepsConflict(*spec, d.Steps)) {
		spec.Steps = d.Steps
	}
	// The analysis is never ignored: if it cannot run, a release has to wait rather than go unjudged.
	if spec.Analysis == nil && d.Analysis != nil {
		spec.Analysis = d.Analysis
		r.Defaulted = append(r.Defaulted, FieldAnalysis)
	}
	fill(r, "watchAfterPromotion", &spec.WatchAfterPromotion, d.WatchAfterPromotion)
	fill(r, "expedite", &spec.Expedite, d.Expedite)
	fill(r, FieldCapacity, &spec.Capacity, d.Capacity)
	fill(r, "progressDeadline", &spec.ProgressDeadline, d.ProgressDeadline)
	fill(r, "onFailure", &spec.OnFailure, d.OnFailure)
	fill(r, "onNewVersion", &spec.OnNewVersion, d.OnNewVersion)
	fill(r, "onScaledToZero", &spec.OnScaledToZero, d.OnScaledToZero)
	fill(r, "onStableDown", &spec.OnStableDown, d.OnStableDown)
	if len(spec.Notifications) == 0 && len(d.Notifications) > 0 && r.accept("notifications", "") {
		spec.Notifications = d.Notifications
	}
	fill(r, "deletionPolicy", &spec.DeletionPolicy, d.DeletionPolicy)
	return r.Resolved
}

type resolver struct {
	Resolved
	unfit []Ignored
}

// fill sets an omitted field of r.Spec to its default, unless that conflicts with the fields so far.
func fill[T comparable](r *resolver, name string, field *T, value T) {
	var omitted T
	if *field != omitted || value == omitted {
		return
	}
	if *field = value; !r.accept(name, conflict(&r.Spec)) {
		*field = omitted
	}
}

// accept reports whether the default of a field applies, and notes the result.
func (r *resolver) accept(field, conflict string) bool {
	switch i := slices.IndexFunc(r.unfit, func(i Ignored) bool { return i.Field == field }); {
	case conflict != "":
		r.Ignored = append(r.Ignored, Ignored{Field: field, Reason: conflict})
	case i >= 0:
		r.Ignored = append(r.Ignored, r.unfit[i])
	default:
		r.Defaulted = append(r.Defaulted, field)
		return true
	}
	return false
}

// conflict returns why the fields of a spec do not go together, or "". Along with stepsConflict, it repeats
// the rules of the schema, which never sees an effective spec.
func conflict(spec *v1alpha1.RolloutSpec) string {
	stateful, replaces, queues := spec.IsStatefulSet(), spec.CapacityType() == v1alpha1.CapacityReplace, spec.OnNewVersion == v1alpha1.NewVersionQueue
	switch {
	case stateful && spec.Capacity != nil:
		return "a StatefulSet's pods are always replaced in place"
	case stateful && spec.OnScaledToZero != "":
		return "a StatefulSet without pods always takes its newest template"
	case stateful && queues:
		return "a StatefulSet cannot queue a version"
	case replaces && queues:
		return "capacity.type Replace does not work with onNewVersion Queue"
	case replaces && spec.Provider() == v1alpha1.ProviderService:
		return "capacity.type Replace cannot switch Services between full sets of pods"
	}
	return ""
}

// stepsConflict returns why a spec cannot have the default steps, or "".
func stepsConflict(spec v1alpha1.RolloutSpec, steps []v1alpha1.Step) string {
	spec.Steps = steps
	isFraction := func(s v1alpha1.Step) bool { return s.Weight != nil && s.Weight.Type == intstr.String }
	if spec.Provider() == v1alpha1.ProviderIngress && slices.ContainsFunc(steps, isFraction) {
		return "an Ingress supports only whole percentages"
	}
	if errs := v1alpha1.ValidateSpec(&spec); len(errs) > 0 {
		return inDefaults(errs[0].Field) + ": " + errs[0].Detail
	}
	return ""
}

// inDefaults converts the path of a Rollout's field to that of its default.
func inDefaults(path string) string { return "spec.defaults" + strings.TrimPrefix(path, "spec") }
