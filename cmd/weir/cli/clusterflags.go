package cli

import (
	"path/filepath"
	"regexp"
	"strings"
)

// clusterFlags returns the --kubeconfig and --context that the user gave, as the end of a shell command.
func (s *session) clusterFlags() string {
	var flags string
	if path := s.rules.ExplicitPath; path != "" {
		if absolute, err := filepath.Abs(path); err == nil {
			path = absolute
		}
		flags += " --kubeconfig " + shellQuote(path)
	}
	if name := s.overrides.CurrentContext; name != "" {
		flags += " --context " + shellQuote(name)
	}
	return flags
}

var plainWord = regexp.MustCompile(`^[\w@:./-]+$`)

// shellQuote returns text as one word for a POSIX shell.
func shellQuote(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
