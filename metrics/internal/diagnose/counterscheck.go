package diagnose

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/promql"
)

// checkCounterSelectors applies a check to each selector of m, which may be nil.
func checkCounterSelectors(m *v1alpha1.CountersMetric, at *field.Path, check func(v1alpha1.Selector, *field.Path) field.ErrorList) (errs field.ErrorList) {
	if m == nil {
		return nil
	}
	for i, text := range m.Work {
		errs = append(errs, check(text, at.Child("work").Index(i))...)
	}
	for i, text := range m.Ignore {
		errs = append(errs, check(text, at.Child("ignore").Index(i))...)
	}
	return errs
}

// validateCounter refuses a selector that cannot match the sums that a Counters metric reads.
func validateCounter(text v1alpha1.Selector, at *field.Path) field.ErrorList {
	selector, err := promql.ParseSelector(string(text))
	switch outcome, others := selector.OfOutcome(); {
	case err != nil:
	case !promql.IsCounter(selector.Name()):
		return field.ErrorList{field.Invalid(at, text, "name a counter of the application that ends in _total or _count, and counts neither bytes nor seconds")}
	case len(others) > 0:
		return field.ErrorList{field.Invalid(at, text, fmt.Sprintf("Weir sums over the label %s: remove it, or use one of %s", others[0], strings.Join(promql.OutcomeLabels(), ", ")))}
	case !outcome.Within(selector):
		return field.ErrorList{field.Invalid(at, text, "write the names of labels with underscores instead of dots")}
	}
	return validateSelector(text, at)
}
