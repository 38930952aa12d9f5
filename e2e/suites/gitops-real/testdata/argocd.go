// Argocd runs one of Argo CD's servers. Argo CD's own main package has many more, and takes longer to build.
package main

import (
	"os"

	"github.com/spf13/cobra"

	controller "github.com/argoproj/argo-cd/v3/cmd/argocd-application-controller/commands"
	repo "github.com/argoproj/argo-cd/v3/cmd/argocd-repo-server/commands"
	server "github.com/argoproj/argo-cd/v3/cmd/argocd-server/commands"
)

func main() {
	root := &cobra.Command{Use: "argocd"}
	root.AddCommand(controller.NewCommand(), repo.NewCommand(), server.NewCommand())
	if root.Execute() != nil {
		os.Exit(1)
	}
}
