package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Script runs the commands of a transcript.
type Script interface {
	// Run performs one command.
	Run(words []string) error
	// News returns the output since the last call. See [Environment.Output].
	News() string
}

// RunTranscript runs a transcript and returns it with its actual output. A transcript consists of blocks
// of commands, a line of dashes, and output. A # starts a comment.
func RunTranscript(text string, s Script) (string, error) {
	var out strings.Builder
	lines := strings.Split(text, "\n")
	for i := 0; i < len(lines); i++ {
		line := lines[i]
		if line != "----" {
			out.WriteString(line + "\n")
			if command, _, _ := strings.Cut(line, "#"); strings.TrimSpace(command) != "" {
				if err := s.Run(strings.Fields(command)); err != nil {
					return "", fmt.Errorf("line %d: %q: %w", i+1, line, err)
				}
			}
			continue
		}
		out.WriteString("----\n" + s.News() + "\n")
		for i+1 < len(lines) && lines[i+1] != "" { // Skip the old output.
			i++
		}
		i++
	}
	return strings.TrimRight(out.String(), "\n") + "\n", nil
}

// Output returns the log since the last call. Of the lines that contain " waits (", it keeps only the
// latest, at the end. Actors other than the controller are included only if all is true.
func (env *Environment) Output(all bool) string {
	text := env.trace.String()[env.printed:]
	env.printed = env.trace.Len()
	var out []string
	wait := ""
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		what := line[min(len(line), 10):]
		switch {
		case strings.Contains(what, " decides on "):
		case strings.Contains(what, " waits ("):
			wait = line
		case all || isAlwaysShown(what):
			out = append(out, strings.TrimRight(line, " "))
		}
	}
	if wait != "" {
		out = append(out, wait)
	}
	return strings.Join(out, "\n") + "\n"
}

func isAlwaysShown(what string) bool {
	starts := []string{"term", "  event", "race", "VIOLATION", "="}
	return slices.ContainsFunc(starts, func(start string) bool { return strings.HasPrefix(what, start) })
}

// CheckTranscripts compares each transcript in folder with its actual output, or rewrites it if update
// is true. run returns the transcript with its actual output, and any violations.
func CheckTranscripts(t *testing.T, folder string, update bool, run func(text string) (string, []string, error)) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(folder, "*.txt"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no transcripts in %s: %v", folder, err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got, violations, err := run(string(want))
			if err != nil {
				t.Fatal(err)
			}
			if len(violations) > 0 {
				t.Errorf("invariants: %v", violations)
			}
			if update {
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
				return
			}
			if diff := cmp.Diff(string(want), got); diff != "" {
				t.Errorf("the output differs from the transcript (run the test with -update to rewrite it):\n%s", diff)
			}
		})
	}
}
