package words

import (
	"cmp"
	"strings"
	"unicode/utf8"

	"github.com/weir-dev/weir/apis/plaintext"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/internal/image"
)

// NoAnalysis returns a warning without a final period if no analysis can roll back a release of r, and
// otherwise "". r must have the defaults of its class.
func NoAnalysis(r *v1alpha1.Rollout) string {
	workload := r.Spec.WorkloadRef.Name
	if r.Spec.IsStatefulSet() {
		workload = "sts/" + workload
	}
	switch {
	case r.Spec.Analysis == nil:
		return "No analysis: failed requests will not roll a release back. " + Command("init", Reference(r.Namespace, workload)) + " prints one"
	case r.Spec.Analysis.Reports():
		return "The analysis only reports: failed requests will not roll a release back until you remove enforcement: Report"
	}
	return ""
}

// Comparison returns a metric's results side by side, as in "Errors: 6.4% on v2, 0.1% on v1", or "" if m is
// nil or has no values. Versions with the same image are called the canary and stable.
func Comparison(m *v1alpha1.MetricStatus, images v1alpha1.Images) string {
	if m == nil || m.CanaryValue == "" {
		return ""
	}
	stable, canary := image.Names(images)
	stable, canary = cmp.Or(stable, "stable"), cmp.Or(canary, "the canary")
	text := m.CanaryValue + " with " + canary // A single value may be that of the whole service.
	if m.StableValue != "" {
		text = m.CanaryValue + " on " + canary + ", " + m.StableValue + " on " + stable
	}
	if m.Note != "" {
		text += " (" + m.Note + ")"
	}
	if m.Slice != "" {
		return Capitalize(m.Name) + " of " + plaintext.Plain(m.Slice) + ": " + text
	}
	return Capitalize(m.Name) + ": " + text
}

// Capitalize returns s with its first letter in upper case.
func Capitalize(s string) string {
	_, n := utf8.DecodeRuneInString(s)
	return strings.ToUpper(s[:n]) + s[n:]
}

// Blind says what an analysis cannot see if none of its required metrics counts failures.
const Blind = "no metric shows whether requests or jobs fail"
