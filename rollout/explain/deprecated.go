package explain

import (
	"regexp" //nolint:depguard // Only the deprecated Subject.Text uses it.
	"slices"
	"strings"

	"github.com/weir-dev/weir/rollout/words"
)

// Questions returns the names of the approval gates that are waiting for a decision.
//
// Deprecated: Use [Subject.PendingApprovals].
func (s *Subject) Questions() []string { return s.PendingApprovals() }

// quotedDecision matches a decision as words.Command prints it.
var quotedDecision = regexp.MustCompile(`'kubectl weir (?:approve|reject|promote|abort|retry|undo|expedite) [a-z0-9./ -]+'`)

// Text formats a message about the latest release for display. It puts the message on one line, and adds
// precondition flags to the decision commands for this subject. The status has no room for these flags.
//
// Deprecated: Use the Actions of [Subject.View].
func (s *Subject) Text(message string) string {
	return quotedDecision.ReplaceAllStringFunc(words.Line(message), func(quoted string) string {
		command := strings.Trim(quoted, "'")
		fields := strings.Fields(command)
		verb, args := fields[2], fields[3:]
		if len(args) == 0 || args[0] != s.argument || slices.Contains(args, "--release") {
			return quoted
		}
		return "'" + command + s.preconditions(verb, args[1:]) + "'"
	})
}

// PodObstacle precedes the reason why pods cannot start in status.waitingFor.
//
// Deprecated: Use status.wait.
const PodObstacle = "canary pods to be available: "
