package decide

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// isFailure reports whether a rollback for the cause counts against the version.
func isFailure(cause v1alpha1.Cause) bool {
	return cause == v1alpha1.CauseFailed || cause == v1alpha1.CauseUserAbort || cause == v1alpha1.CauseDeadlineExceeded
}

// isDownAfterRollback reports whether the workload wants pods and no version has an available one.
func (d *decider) isDownAfterRollback() bool {
	return d.isStableDown() && d.st.Record.StandIn == "" && d.available == 0
}

// rolledBackText says what a rollback has left, and what to do about it.
func (d *decider) rolledBackText() string {
	pods, serves := "Its pods are gone", "serves"
	if d.keepsPods() {
		pods = "Its pods are kept for debugging, without traffic"
	}
	if d.stable == nil || d.stable.Available == 0 {
		serves = "has no available pod"
	}
	if trouble := d.st.Stable.Trouble; trouble != "" {
		serves += cannotStart + trouble
	}
	retry := words.Command("retry", d.reference())
	advice := fmt.Sprintf("revert the template, push a fix, or run %s or %s", words.Command("abort", d.reference()+" --revert"), retry)
	switch tool := d.st.Workload.ManagedBy; {
	case tool.SyncsFromGit():
		advice = fmt.Sprintf("%s manages the workload, so revert the change in Git, push a fix, or run %s", tool, retry)
	case tool == v1alpha1.ToolHelm:
		advice = "run 'helm rollback', upgrade to a fix, or run " + retry
	}
	return fmt.Sprintf("Revision %s was rolled back: %s. %s, and stable revision %s %s; %s", cmp.Or(d.st.Canary.Revision, d.st.Release.FailedRevision),
		strings.TrimSuffix(d.st.Release.Message, "."), pods, d.st.Stable.Revision, serves, advice)
}
