package plugin

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestCompletion asks kubectl for completions, as its scripts for the shells do.
func TestCompletion(t *testing.T) {
	w := newWorkstation(t, "completion")
	w.manageWithGate()
	w.addRollout("orders", "db")
	w.run("kubectl apply -f ../../../docs/examples/14-cassandra.yaml; kubectl config set-context staging")
	w.Push("v2", nil)
	w.Await("the gate", framework.InState(v1alpha1.ReasonWaitingForApproval))

	// On a busy machine, a completion can reach its timeout and offer nothing.
	completes := func(script, want string) {
		t.Helper()
		w.Eventually(script, func(context.Context) error {
			got := w.run(script + " 2>/dev/null") // Shells discard kubectl's log.
			return framework.Expect(got == want, "got %q, want %q", got, want)
		})
	}
	for typed, want := range map[string]string{
		"hi":                         "history",
		"get --sel":                  "--selector",
		"why ''":                     "orders shop wcr/shop",
		"why sh":                     "shop",
		"why shop ''":                "",
		"why rollout/":               "rollout/orders rollout/shop",
		"why wcr ''":                 "shop",
		"why sts/":                   "sts/db",
		"why -n default ''":          "",
		"why --as nobody ''":         "",
		"undo ''":                    "orders shop",
		"check ''":                   "orders shop wcr/shop",
		"init deploy/":               "deploy/shop",
		"freeze ''":                  "",
		"get rollouts shop ''":       "orders",
		"approve shop ''":            "sre-leads",
		"reject deploy shop s":       "sre-leads",
		"approve orders ''":          "",
		"approve --gate ''":          "sre-leads",
		"get -n compl":               "completion",
		"freeze sale -n default,com": "default,completion",
		"get --context stag":         "staging",
		"get -o ''":                  "json name wide yaml",
		"history shop --output=":     "json yaml",
	} {
		// The directive 4 keeps the shell from offering files.
		lines := append(strings.Fields(want), ":4\n")
		completes("kubectl __completeNoDesc weir "+typed, strings.Join(lines, "\n"))
	}
	completes("kubectl __complete weir why sh", "shop\tWaitingForApproval\n:4\n")

	t.Log("a server that never answers, and one that is gone")
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	w.Must(err)
	away := fmt.Sprintf("timeout 8 kubectl_complete-weir why --server http://%s ''", silent.Addr())
	w.expect(away, "^:4\n$")
	w.Must(silent.Close())
	w.expect(away, "^:4\n$")
}
