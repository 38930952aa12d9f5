package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Reference returns the command-line arguments that name the subject, including its namespace.
func (s *Subject) Reference() string { return words.Reference(s.Namespace, s.argument) }

// command returns a command line that works regardless of the user's current namespace.
func (s *Subject) command(verb string, args ...string) string {
	return strings.Join(slices.Concat([]string{"kubectl weir", verb, s.argument}, args, []string{"-n", s.Namespace}), " ")
}

// DecisionCommand returns the command line for a decision about the latest release. The command fails if
// it is run against another release. args holds the gate or additional flags.
func (s *Subject) DecisionCommand(verb string, args ...string) string {
	return s.command(verb, args...) + s.preconditions(verb, args)
}

// Upcoming returns the number of the next release, and its revision if that is known. It reports whether
// a revert would withdraw that release instead of ending the latest one.
func (s *Subject) Upcoming() (release int64, revision string, ok bool) {
	return s.Release.Number + 1, s.Next.Revision, s.Release.Number == 0 || s.IsBeforeRelease() && !s.KeepsUpdatedPods
}

// preconditions returns the flags that tie a command with args to the subject's current state.
func (s *Subject) preconditions(verb string, args []string) string {
	uid := s.uidFlag()
	if verb == "expedite" { // Versions that replace each other while they wait share a release number.
		release, revision := s.Target(v1alpha1.ActionExpedite)
		return fmt.Sprintf(" --release %d --revision %s%s", release, revision, uid)
	}
	if verb == "promote" && s.WaitsForSource() {
		return fmt.Sprintf(" --release %d --revision %s%s", s.Release.Number+1, s.Next.Revision, uid)
	}
	if release, revision, ok := s.Upcoming(); ok && slices.Contains(args, "--revert") {
		if revision != "" {
			revision = " --revision " + revision
		}
		return fmt.Sprintf(" --release %d%s%s", release, revision, uid)
	}
	flags := fmt.Sprintf(" --release %d", s.Release.Number)
	if s.Kind == v1alpha1.KindCassandraRollout && s.Revision != "" {
		flags += " --revision " + s.Revision // A release asks for the same approval in each datacenter.
	}
	for _, arg := range args {
		if at := s.Occasion(arg); at != 0 {
			flags += fmt.Sprintf(" --asked-at %d", at)
		}
	}
	return flags + uid
}

func (s *Subject) uidFlag() string {
	if s.UID == "" {
		return ""
	}
	return " --uid " + string(s.UID)
}

// revertCommand returns the command line that restores the stable template.
func (s *Subject) revertCommand() string {
	return s.command("abort") + " --revert" + s.preconditions("abort", []string{"--revert"})
}

// logsOf returns View.Logs.
func logsOf(r *v1alpha1.Rollout) *Action {
	canary, label := r.Status.Canary, "pod-template-hash"
	if canary.Revision == "" || canary.Replicas == 0 {
		return nil
	}
	if r.Spec.IsStatefulSet() {
		label = "controller-revision-hash"
	}
	args := "-l " + label + "=" + words.Line(canary.Revision) + " --prefix --tail 100"
	return &Action{Purpose: "To see the new version's logs", Command: "kubectl logs " + words.Reference(r.Namespace, args)}
}
