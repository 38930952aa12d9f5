package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// decision is an action that the user requests, with its preconditions.
type decision struct {
	action       v1alpha1.ApprovalAction
	gate, reason string
	omitsGate    bool
	// reverts is true if an abort also restores the stable template.
	reverts bool
	// isAfterPush is true if the workload's template was written just before the command.
	isAfterPush bool

	// The preconditions describe the release that the user saw. Each applies only if its flag is set.
	flags            *pflag.FlagSet
	uid, revision    string
	release, askedAt int64
}

// bind adds the flags of a decision to its command.
func (d *decision) bind(c *cobra.Command, reasonUsage string) {
	d.bindPreconditions(c)
	d.flags.StringVar(&d.reason, "reason", "", reasonUsage)
}

// bindPreconditions adds the precondition flags to c.
func (d *decision) bindPreconditions(c *cobra.Command) {
	d.flags = c.Flags()
	d.flags.Int64Var(&d.release, "release", 0, "refuse unless this is the number of the latest release")
	d.flags.StringVar(&d.revision, "revision", "", "refuse unless the latest release is at this revision")
	d.flags.StringVar(&d.uid, "uid", "", "refuse unless this is the UID of the Rollout or CassandraRollout, or its first 8 characters")
	if d.action == v1alpha1.ActionApprove || d.action == v1alpha1.ActionReject {
		d.flags.Int64Var(&d.askedAt, "asked-at", 0, "refuse unless Weir's own gate of a CassandraRollout asked at this Unix time")
	}
}

// namesVersion reports whether a flag says which version the user means.
func (d *decision) namesVersion() bool {
	return d.flags.Changed("release") || d.flags.Changed("revision")
}

// namesLatest reports whether a flag names the latest release of s, or an earlier one.
func (d *decision) namesLatest(s *explain.Subject) bool {
	if d.flags.Changed("release") {
		return d.release <= s.Release.Number
	}
	return d.flags.Changed("revision") && d.revision == s.Revision
}

// stops reports whether the decision ends a release.
func (d *decision) stops() bool {
	return d.action == v1alpha1.ActionAbort || d.action == v1alpha1.ActionReject
}

// target returns the release and the revision that the decision is about. Expedite means a version
// that waits behind the release under way, unless a flag names that release.
func (d *decision) target(s *explain.Subject) (release int64, revision string) {
	if d.promotesQueued(s) {
		return s.Release.Number + 1, s.Release.QueuedRevision
	}
	release, revision = s.Target(d.action)
	if d.action == v1alpha1.ActionExpedite && s.Behind() != "" && d.release != release && d.revision != revision {
		return s.Release.Number + 1, s.Behind()
	}
	return release, revision
}

// about returns the decision as the spec of an Approval for s.
func (d *decision) about(s *explain.Subject) v1alpha1.ApprovalSpec {
	release, revision := d.target(s)
	return v1alpha1.ApprovalSpec{
		TargetRef: v1alpha1.TargetOf(s.Kind, s.Object), Release: release, Revision: revision, Action: d.action, Gate: d.gate, Reason: d.reason,
	}
}

// check returns an error if s does not meet the preconditions.
func (d *decision) check(s *explain.Subject) error {
	var differs string
	release, revision := d.target(s)
	if next, waiting, ok := s.Upcoming(); ok && d.action == v1alpha1.ActionAbort && d.release == next {
		release, revision = next, waiting
	}
	switch {
	case d.flags.Changed("uid") && d.uid != string(s.UID) && (len(d.uid) < render.ShortUID || !strings.HasPrefix(string(s.UID), d.uid)):
		return fmt.Errorf("--uid %s: %s has UID %s, so the command is for another cluster or for an object that was deleted. Nothing was changed: check your context",
			d.uid, s.Title, s.UID)
	case d.flags.Changed("release") && d.release != release:
		differs = fmt.Sprintf("--release %d: the latest release of %s is release %d", d.release, s.Title, release)
	case d.flags.Changed("revision") && d.revision != revision:
		differs = fmt.Sprintf("--revision %s: release %d of %s is now at revision %s", d.revision, release, s.Title, revision)
	case d.flags.Changed("asked-at") && d.askedAt != s.Occasion(d.gate):
		differs = fmt.Sprintf("--asked-at %d: that approval request of gate %s is no longer open", d.askedAt, d.gate)
	case d.action != v1alpha1.ActionExpedite || d.namesVersion():
		return nil
	case s.Behind() != "":
		expedite := func(revision string) string { return words.Command("expedite", s.Reference()+" --revision "+revision) }
		return fmt.Errorf("revision %s waits behind release %d. Nothing was changed: to expedite that release, run %s. To end it and begin the newer version, run %s",
			revision, s.Release.Number, expedite(s.Revision), expedite(revision))
	case s.Release.QueuedRevision != "":
		// The user probably means the newer version, but the Approval would exempt the older one.
		return fmt.Errorf("revision %s waits for release %d of revision %s to end (onNewVersion is Queue). Nothing was changed: "+
			"to expedite that release, add --release %[2]d. To expedite the newer version, first run %[4]s",
			s.Release.QueuedRevision, release, revision, words.Command("abort", s.Reference()))
	default:
		return nil
	}
	return fmt.Errorf("%s. Nothing was changed: run %s and decide again", differs, words.Command("why", s.Reference()))
}
