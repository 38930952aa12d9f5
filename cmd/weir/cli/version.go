package cli

import (
	"runtime/debug"

	"github.com/spf13/cobra"
)

// version is set at link time by the Makefile.
var version string

func (s *session) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version of this binary",
		Example: `  # Print the version
  kubectl weir version`,
		Args: exactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return s.printf("weir %s\n", cmd.Root().Version)
		},
	}
}

// buildVersion returns the version that the linker set, or else the module version that the go
// command recorded, as `go install` does. info may be nil.
func buildVersion(linked string, info *debug.BuildInfo) string {
	switch {
	case linked != "":
		return linked
	case info != nil && info.Main.Version != "" && info.Main.Version != "(devel)":
		return info.Main.Version
	}
	return "dev"
}
