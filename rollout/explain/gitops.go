package explain

import (
	"cmp"
	"fmt"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// gitTool returns the tool that applies the workload from Git, or "" if there is none.
func (s *Subject) gitTool() v1alpha1.Tool {
	if r := s.rollout; r != nil && r.Status.Workload.ManagedBy.SyncsFromGit() {
		return r.Status.Workload.ManagedBy
	}
	return ""
}

// afterAbort says what has to follow an abort, if the workload comes from Git.
func (s *Subject) afterAbort() string {
	if tool := s.gitTool(); tool != "" && s.Release.Stage.UnderWay() && !s.hasFailed() && s.Release.QueuedRevision == "" {
		return fmt.Sprintf("Then revert the change in Git. A revert alone may come too late, because %s can be waiting for this release.", tool)
	}
	return ""
}

// withdrawals returns a warning if the latest releases had the same version, and a revert has ended each.
func (s *Subject) withdrawals() []string {
	version := func(h *v1alpha1.HistoryEntry) string { return cmp.Or(h.VersionHash, h.Core, h.Revision) }
	n, h := 0, s.History
	for n < len(h) && h[n].Cause == v1alpha1.CauseReverted && version(&h[n]) == version(&h[0]) {
		n++
	}
	if n < 2 {
		return nil
	}
	advice := "If a tool rolls back when its wait times out, turn that off or raise its timeout."
	if s.gitTool() == v1alpha1.ToolFlux {
		advice = "A HelmRelease's remediation does that at its timeout: set its spec.upgrade.strategy.name to RetryOnFailure."
	}
	return []string{fmt.Sprintf("The same version was withdrawn %d times in a row, in releases %d to %d, because the workload got its stable template back. %s",
		n, h[n-1].Number, h[0].Number, advice)}
}
