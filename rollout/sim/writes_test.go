package sim

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/weir-dev/weir/rollout/faults"
)

// TestWrites checks what Weir writes in many short scenarios, and when.
func TestWrites(t *testing.T) {
	faults.CheckTranscripts(t, transcripts+"/writes", *update, func(text string) (string, []string, error) {
		var s scenarios
		got, err := faults.RunTranscript(text, &s)
		return got, s.violations, err
	})
}

// scenarios runs a transcript in which each line is a whole scenario, with semicolons between its commands.
type scenarios struct {
	writes, violations []string
}

// writePattern matches a write in the log, with its time.
var writePattern = regexp.MustCompile(`(?m)^( *\S+)  term-\d+: (.*)`)

// Run runs one scenario. The writes of one command at one time share a line.
func (s *scenarios) Run(words []string) error {
	var one script
	s.writes = nil
	scenario := strings.Join(words, " ")
	for i, command := range strings.Split(scenario, "; ") {
		if err := one.Run(strings.Fields(command)); err != nil {
			return err
		}
		one.env.cfg.Validates = false // TestTranscripts checks statuses against the CRD, which is slow.
		last := ""
		for _, match := range writePattern.FindAllStringSubmatch(one.News(), -1) {
			at, write := match[1], match[2]
			if at == last {
				s.writes[len(s.writes)-1] += ", " + write
			} else {
				s.writes = append(s.writes, fmt.Sprintf("%s %2d  %s", at, i, write))
			}
			last = at
		}
	}
	for _, violation := range one.env.Violations {
		s.violations = append(s.violations, scenario+": "+violation)
	}
	s.writes = append(s.writes, "           = "+one.env.objects())
	return nil
}

// News returns the writes of the last scenario, and the objects at its end.
func (s *scenarios) News() string { return strings.Join(s.writes, "\n") + "\n" }
