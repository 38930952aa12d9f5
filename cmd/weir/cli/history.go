package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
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
			t.addExpediteReasons(cmd.Context())
			return table(s.out, historyHeader(), historyRows(t.HistoryRows(time.Now())))
		},
	}
	c.Flags().VarP(&out, "output", "o", "json or yaml")
	return c
}

// addExpediteReasons adds to the history why releases were expedited. Only the Approvals record that, so it
// does nothing if they cannot be read.
func (t *target) addExpediteReasons(ctx context.Context) {
	var list v1alpha1.ApprovalList
	if !slices.ContainsFunc(t.History, func(h v1alpha1.HistoryEntry) bool { return h.ExpeditedBy != "" }) || t.api.List(ctx, &list, client.InNamespace(t.Namespace)) != nil {
		return
	}
	t.History = slices.Clone(t.History)
	for i := range t.History {
		h := &t.History[i]
		if at := slices.IndexFunc(list.Items, func(a v1alpha1.Approval) bool {
			return a.Spec.Action == v1alpha1.ActionExpedite && a.Spec.TargetRef.UID == t.UID && a.Spec.Release == h.Number && a.Spec.Reason != "" &&
				a.Spec.Approver != nil && a.Spec.Approver.Username == h.ExpeditedBy && !meta.IsStatusConditionFalse(a.Status.Conditions, v1alpha1.ConditionAccepted)
		}); at >= 0 {
			h.Message = strings.TrimSuffix("expedited: "+words.Plain(list.Items[at].Spec.Reason)+"; "+h.Message, "; ")
		}
	}
}

func historyHeader() []string {
	header := explain.HistoryHeader()
	for i := range header {
		header[i] = strings.ToUpper(header[i])
	}
	return header
}

// whyWidth is the width at which a table's message column wraps. A failed analysis has a long message.
const whyWidth = 80

// historyRows returns the table rows for history, newest first. Long messages continue on extra rows.
func historyRows(history [][]string) [][]string {
	var rows [][]string
	for _, row := range history {
		last := len(row) - 1
		for i, line := range wrapLines(row[last], whyWidth) {
			if i > 0 {
				row = make([]string, len(row))
			}
			row[last] = line
			rows = append(rows, row)
		}
	}
	return rows
}
