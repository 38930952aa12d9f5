package cli

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
)

func (s *session) historyCommand() *cobra.Command {
	var out format
	c := &cobra.Command{
		Use:   "history NAME",
		Short: "List recent releases and their results",
		Example: `  # List how the latest releases ended
  kubectl weir history web

  # Print them for a script
  kubectl weir history rollout/web -o json`,
		Args: exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := s.resolve(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if done, err := printObject(s.out, out, t.History); done {
				return err
			}
			if len(t.History) == 0 {
				return s.printf("No release of %s %s has ended yet.\n", t.noun, t.Name)
			}
			inspect.AddExpediteReasons(cmd.Context(), t.api, t.Subject)
			return render.History(s.out, t.Subject, time.Now())
		},
	}
	c.Flags().VarP(&out, "output", "o", "json or yaml")
	return c
}
