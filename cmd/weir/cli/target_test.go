package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
)

// TestCommandsOnBothKinds checks the output and exit codes of the commands that accept NAME and wcr/NAME.
func TestCommandsOnBothKinds(t *testing.T) {
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "none"))
	ring := fixture.Ring()
	ring.Status.Release.Stage = v1alpha1.StageAborted
	const prefix = "/apis/weir.dev/v1alpha1"
	objects := map[string]any{
		"/api":          metav1.APIVersions{},
		"/apis":         metav1.APIGroupList{},
		"/apis/apps/v1": metav1.APIResourceList{APIResources: []metav1.APIResource{{Name: "deployments", Kind: "Deployment", Namespaced: true}}},
		prefix: metav1.APIResourceList{APIResources: []metav1.APIResource{
			{Name: "rollouts", Kind: v1alpha1.KindRollout, Namespaced: true},
			{Name: "cassandrarollouts", Kind: v1alpha1.KindCassandraRollout, Namespaced: true},
		}},
		prefix + "/namespaces/shop/rollouts/web":           fixture.Rollout(v1alpha1.ReasonStable, "It serves.", nil),
		prefix + "/namespaces/shop/cassandrarollouts/shop": ring,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); r.Method != http.MethodGet && string(body) != `{"spec":{"paused":true}}` {
			t.Errorf("unexpected %s of %s: %s", r.Method, r.URL.Path, body)
		}
		if objects[r.URL.Path] == nil {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(objects[r.URL.Path])
	}))
	defer server.Close()
	for args, want := range map[string]struct {
		code int
		text string
	}{
		"pause web":                  {0, "rollout web paused\n"},
		"pause wcr/shop":             {0, "CassandraRollout shop paused: the current restart finishes"},
		"resume wcr/shop":            {0, "CassandraRollout shop is not paused"},
		"history web":                {0, "No release of rollout web"},
		"history wcr/shop":           {0, "No release of CassandraRollout shop"},
		"status web --wait":          {0, "Stable: It serves."},
		"status wcr/shop":            {ExitFailed, "Datacenter: us-1"},
		"watch wcr/shop --until-end": {0, "has received nothing"},
		"why web":                    {0, "shop/web  Stable\n"},
		"approve web":                {ExitError, "GATE is missing: 'kubectl weir why web"},
		"plan web":                   {ExitError, "no release has measured that"},
		"why wcr/shop":               {0, "kubectl weir retry wcr/shop"},
		"why shop":                   {ExitError, "write wcr/shop"},
		"letgo wcr/shop":             {ExitError, "works only on Rollouts"},
		"undo wcr/shop":              {ExitError, "works only on Rollouts"},
		"promote wcr/shop":           {ExitError, "nothing to promote"},
		"abort web --revert":         {ExitError, "nothing to abort"},
		"abort wcr/shop --revert":    {ExitError, "no StatefulSet of CassandraRollout shop"},
	} {
		out, err := run(t, append(strings.Fields(args), "--server", server.URL, "-n", "shop")...)
		if ExitCode(err) != want.code || !strings.Contains(fmt.Sprint(out, err), want.text) {
			t.Errorf("%s: got %q and error %v, want %q and exit code %d", args, out, err, want.text, want.code)
		}
	}
}
