package gate

import (
	"slices"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// RenameCause describes a hold for which [IsRename] is true.
const RenameCause = "the new version has renamed a metric"

// IsRename reports whether g holds a version only because its analysis cannot see a series that it has renamed.
func IsRename(g v1alpha1.GateStatus) bool {
	return slices.ContainsFunc(g.Findings, func(f v1alpha1.Finding) bool { return f.Type == v1alpha1.FindingRenamed })
}

// findingGate is like [HarmGate] for a hold that has the given findings.
func findingGate(message string, findings []v1alpha1.Finding, rollout string) *Gate {
	g := HarmGate(message, rollout).about(findings)
	if IsRename(g.GateStatus) {
		g.Wait.Message = "a decision, because " + RenameCause + " (" + promoteOrAbort(rollout) + "): " + g.Message
	}
	return g
}
