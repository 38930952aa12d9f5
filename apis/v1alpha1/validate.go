package v1alpha1

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// ValidateSpec returns the errors in a spec that its schema cannot express. The controller reports them
// as InvalidSpec, and lint reports them offline. It does not check references to other objects.
func ValidateSpec(spec *RolloutSpec) field.ErrorList {
	path := field.NewPath("spec", "steps")
	var (
		errs  field.ErrorList
		above int32
	)
	for i := range spec.Steps {
		step := &spec.Steps[i]
		weight, err := ParseWeight(step.Weight)
		if err != nil {
			errs = append(errs, field.Invalid(path.Index(i).Child("weight"), step.Weight.String(), err.Error()))
			continue
		}
		// CEL orders whole percents; two weights below one percent are ordered here.
		if weight < above {
			errs = append(errs, field.Invalid(path.Index(i).Child("weight"), FormatWeight(weight),
				"weights may not go down: the step before has "+FormatWeight(above)))
		}
		above = weight
		if spec.Provider() == ProviderService && step.Replicas != nil && weight > 0 && weight < FullWeight {
			errs = append(errs, field.Invalid(path.Index(i).Child("replicas"), step.Replicas.String(),
				"without a route, a weight of "+FormatWeight(weight)+" already sets the number of pods: remove replicas from this step"))
		}
		if i > 0 && spec.Traffic == nil {
			errs = append(errs, validateReplicas(spec.Steps[i-1].Replicas, step.Replicas, path.Index(i).Child("replicas"))...)
		}
		errs = append(errs, validateGates(step.Gates, path.Index(i).Child("gates"))...)
		for j := range step.Matches {
			m, at := &step.Matches[j], path.Index(i).Child("matches").Index(j)
			errs = append(errs, validateValues(m.Headers, at.Child("headers"), true)...)
			errs = append(errs, validateValues(m.Cookies, at.Child("cookies"), true)...)
			errs = append(errs, validateValues(m.QueryParams, at.Child("queryParams"), false)...)
		}
	}
	return errs
}

// validateValues finds values for which a gateway may reject the whole route.
func validateValues(matches []ValueMatch, path *field.Path, inHeader bool) field.ErrorList {
	var errs field.ErrorList
	for i, m := range matches {
		at := path.Index(i).Child("value")
		if inHeader && strings.ContainsFunc(m.Value, func(r rune) bool { return r != '\t' && unicode.IsControl(r) }) {
			errs = append(errs, field.Invalid(at, m.Value, "a header cannot contain line breaks or other control characters: remove them"))
		}
		if m.Type != MatchRegularExpression {
			continue
		}
		_, err := regexp.Compile(m.Value)
		if err == nil { // Routes put it in a group, whose end an open \Q would quote.
			_, err = regexp.Compile("(?:" + m.Value + ")")
		}
		if err != nil {
			errs = append(errs, field.Invalid(at, m.Value, err.Error()+": use RE2 syntax, in which .* matches any text"))
		}
	}
	return errs
}

// validateReplicas finds a step with fewer pods than the one before it, which without routes is
// less exposure. Numbers and percentages cannot be compared.
func validateReplicas(before, now *intstr.IntOrString, path *field.Path) field.ErrorList {
	if before == nil || now == nil || before.Type != now.Type {
		return nil
	}
	a, errBefore := intstr.GetScaledValueFromIntOrPercent(before, 100, true)
	b, errNow := intstr.GetScaledValueFromIntOrPercent(now, 100, true)
	// Above a hundred pods nothing is compared: Rollouts with such numbers are stored as valid.
	if errBefore != nil || errNow != nil || b >= min(a, 100) {
		return nil
	}
	return field.ErrorList{field.Invalid(path, now.String(), fmt.Sprintf(
		"the step before has %s: without routes the number of pods is the exposure, which may not go down", before.String()))}
}

// validateGates returns an error for each duration that does not parse.
func validateGates(gates *Gates, path *field.Path) field.ErrorList {
	if gates == nil {
		return nil
	}
	var errs field.ErrorList
	check := func(d Duration, path *field.Path) {
		if d == "" {
			return
		}
		if _, err := d.Parse(); err != nil {
			errs = append(errs, field.Invalid(path, string(d), err.Error()))
		}
	}
	check(gates.Hold, path.Child("hold"))
	if gates.Analysis != nil {
		check(gates.Analysis.Timeout, path.Child("analysis", "timeout"))
	}
	for i := range gates.Approvals {
		check(gates.Approvals[i].Timeout, path.Child("approvals").Index(i).Child("timeout"))
	}
	for i := range gates.Jobs {
		check(gates.Jobs[i].Timeout, path.Child("jobs").Index(i).Child("timeout"))
	}
	return errs
}
