package cli

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/check"
	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
)

// checkInShop runs check on the Rollouts cart, pay and web, whose Deployments are missing. pay is paused.
func checkInShop(t *testing.T, args string) (string, error) {
	t.Helper()
	t.Setenv("KUBECONFIG", "testdata/fleet/kubeconfig")
	objects := []client.Object{fixture.Ring()}
	for _, name := range []string{"cart", "pay", "web"} {
		objects = append(objects, fixture.Rollout(v1alpha1.ReasonStable, "", func(r *v1alpha1.Rollout) {
			r.Name, r.Spec.WorkloadRef.Name, r.Spec.Paused = name, name, name == "pay"
		}))
	}
	server := httptest.NewServer(&apiServer{store: newStore(objects)})
	defer server.Close()
	return run(t, append(strings.Fields("check "+args), "--server", server.URL)...)
}

func TestCheckSeveral(t *testing.T) {
	for args, want := range map[string]struct {
		code  int
		texts []string
	}{
		"--all":           {ExitFailed, []string{"Unknown controller cart, web: it has accepted", "Fail controller pay: the Rollout is paused", "rollout pay could not begin"}},
		"cart web":        {ExitError, []string{"Unknown controller it has accepted", `workload web: Deployment "web"`, "!pay"}},
		"typo pay":        {ExitFailed, []string{`rollout "typo" does not exist`, "Fail controller"}},
		"web wcr/shop":    {ExitError, []string{"controller web: it has", "Warn drain-hook wcr/shop: StatefulSet c"}},
		"deploy typo pay": {ExitFailed, []string{"refers to Deployment typo", "Fail controller"}},
		"typo":            {ExitError, []string{"does not exist", "!RESULT"}},
		"--all -n empty":  {ExitError, []string{"--all finds no Rollout"}},
		"--all web":       {ExitError, []string{"use either names or --all"}},
		"":                {ExitError, []string{"NAME is missing"}},
	} {
		t.Run(args, func(t *testing.T) {
			out, err := checkInShop(t, args)
			if ExitCode(err) != want.code {
				t.Errorf("got exit code %d, want %d", ExitCode(err), want.code)
			}
			fake.Expect(t, fmt.Sprint(out, err), want.texts...)
		})
	}
}

func TestCheckPrintsJSONByName(t *testing.T) {
	var one []check.Line
	var all map[string][]check.Line
	for args, into := range map[string]any{"pay": &one, "--all": &all} {
		out, _ := checkInShop(t, args+" -o json")
		if err := json.Unmarshal([]byte(out), into); err != nil {
			t.Fatalf("%s: %v:\n%s", args, err, out)
		}
	}
	if diff := cmp.Diff(one, all["pay"]); diff != "" || len(one) == 0 || len(all) != 3 {
		t.Errorf("got %v, want three lists, and for pay that of one name (-want +got):\n%s", all, diff)
	}
}

func TestMergeChecks(t *testing.T) {
	line := func(result v1alpha1.CheckResult, name, message string) check.Line {
		return check.Line{Result: result, Name: name, Message: message}
	}
	const pass, warn, fail = v1alpha1.CheckPass, v1alpha1.CheckWarn, v1alpha1.CheckFail
	got := mergeChecks(map[string][]check.Line{
		"cart": {line(pass, "hold", "of cart"), line(pass, "metric", "a"), line(pass, "metric", "b"), line(warn, "hangs", "unseen")},
		"pay":  {line(pass, "hold", "of pay"), line(fail, "metric", "no series"), line(warn, "hangs", "unseen")},
	})
	want := []check.Line{line(pass, "hold", ""), line(pass, "metric", "cart"), line(warn, "hangs", "unseen"), line(fail, "metric", "pay: no series")}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
