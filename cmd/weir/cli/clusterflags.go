package cli

import (
	"path/filepath"

	"github.com/weir-dev/weir/cmd/weir/internal/shell"
)

// clusterFlags returns the --kubeconfig and --context that the user gave, as the end of a shell command.
func (s *session) clusterFlags() string {
	var flags string
	if path := s.rules.ExplicitPath; path != "" {
		if absolute, err := filepath.Abs(path); err == nil {
			path = absolute
		}
		flags += " --kubeconfig " + shell.Quote(path)
	}
	if name := s.overrides.CurrentContext; name != "" {
		flags += " --context " + shell.Quote(name)
	}
	return flags
}
