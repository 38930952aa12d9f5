package cli

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
)

func (s *session) whyCommand() *cobra.Command {
	var out format
	var details bool
	c := &cobra.Command{
		Use:   "why NAME",
		Short: "Explain what a Rollout is waiting for and what you can do",
		Example: `  # Explain the state of a Rollout
  kubectl weir why web

  # Find the Rollout by its workload
  kubectl weir why deploy/web -n shop`,
		Args: exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := s.resolve(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			report, err := inspect.ReadReport(cmd.Context(), t.api, t.Subject, time.Now())
			if err != nil {
				return err
			}
			if done, err := printObject(s.out, out, report); done {
				return err
			}
			return render.Why(s.out, report, s.clusterFlags(), details, time.Now())
		},
	}
	c.Flags().VarP(&out, "output", "o", "json or yaml")
	c.Flags().BoolVar(&details, "details", false, "also print the statistics, the class, and all gates and options")
	return c
}
