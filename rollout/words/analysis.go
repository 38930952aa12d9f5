package words

import "github.com/weir-dev/weir/apis/v1alpha1"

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
