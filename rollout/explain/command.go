package explain

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Reference returns the subject as commands take it, from whatever namespace.
func (s *Subject) Reference() string { return words.Reference(s.Namespace, s.argument) }

// command returns a command that people can paste, whatever their current namespace is.
func (s *Subject) command(verb string, args ...string) string {
	return strings.Join(slices.Concat([]string{"kubectl weir", verb, s.argument}, args, []string{"-n", s.Namespace}), " ")
}

// DecisionCommand returns the command for a decision about the latest release, which is refused for
// any other. args are the gate or further flags.
func (s *Subject) DecisionCommand(verb string, args ...string) string {
	return s.command(verb, args...) + s.preconditions(args)
}

// preconditions returns the flags that name what the reader of a command with args has seen.
func (s *Subject) preconditions(args []string) string {
	flags := fmt.Sprintf(" --release %d", s.Release.Number)
	if s.Kind == v1alpha1.KindCassandraRollout && s.Revision != "" {
		flags += " --revision " + s.Revision // One release asks again in each datacenter.
	}
	for _, arg := range args {
		if at := s.Occasion(arg); at != 0 {
			flags += fmt.Sprintf(" --asked-at %d", at)
		}
	}
	if s.UID != "" {
		flags += " --uid " + string(s.UID)
	}
	return flags
}

// quotedDecision matches a decision as words.Command prints it.
var quotedDecision = regexp.MustCompile(`'kubectl weir (?:approve|reject|promote|abort|retry|undo) [a-z0-9./ -]+'`)

// Text returns a message about the latest release as people are to read it: on one line, and with
// preconditions in the commands that decide about this subject. The status has no room for those.
func (s *Subject) Text(message string) string {
	return quotedDecision.ReplaceAllStringFunc(words.Line(message), func(quoted string) string {
		command := strings.Trim(quoted, "'")
		args := strings.Fields(command)[3:]
		if len(args) == 0 || args[0] != s.argument || slices.Contains(args, "--release") {
			return quoted
		}
		return "'" + command + s.preconditions(args[1:]) + "'"
	})
}

// texts applies Text to each of lines, in place.
func (s *Subject) texts(lines []string) []string {
	for i := range lines {
		lines[i] = s.Text(lines[i])
	}
	return lines
}

// gates returns a copy of the subject's gates with Text applied to their messages.
func (s *Subject) gates() []v1alpha1.GateStatus {
	gates := slices.Clone(s.Gates)
	for i := range gates {
		gates[i].Message = s.Text(gates[i].Message)
	}
	return gates
}
