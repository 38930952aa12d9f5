package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/terminal"
)

// run runs the command line and returns its output and error.
func run(t *testing.T, args ...string) (string, error) {
	t.Helper()
	return runWithInput(t, "", args...)
}

// runWithInput is like run, with text on standard input.
func runWithInput(t *testing.T, input string, args ...string) (string, error) {
	t.Helper()
	return runWith(t, terminal.IsInteractive, input, args...)
}

// runWith is like runWithInput, with a function that reports whether the command runs on a terminal.
func runWith(t *testing.T, isInteractive func(...any) bool, input string, args ...string) (string, error) {
	t.Helper()
	var out bytes.Buffer
	root := &cobra.Command{Use: "weir", SilenceErrors: true}
	addCommands(root, isInteractive)
	root.SetIn(strings.NewReader(input))
	root.SetOut(&out)
	root.SetErr(&out)
	root.SetArgs(args)
	err := root.ExecuteContext(t.Context())
	return out.String(), err
}

func TestErrors(t *testing.T) {
	t.Setenv("KUBECONFIG", "/does/not/exist")
	cases := map[string]struct {
		reason string
		args   []string
		want   string
	}{
		"MissingName": {
			reason: "the error names the missing argument and points to the help",
			args:   []string{"status"},
			want:   "NAME is missing: see 'weir status --help'",
		},
		"ApprovalWithoutName": {
			reason: "the error names only the missing argument",
			args:   []string{"approve"},
			want:   "NAME is missing: see 'weir approve --help'",
		},
		"TooMany": {
			reason: "the error quotes the extra argument",
			args:   []string{"why", "web", "shop"},
			want:   `"shop" is one argument too many: see 'weir why --help'`,
		},
		"Flag": {
			reason: "the error names the invalid flag value and lists the valid values",
			args:   []string{"get", "-o", "xml"},
			want:   `"xml" is not one of json, yaml, wide and name: see 'weir get --help'`,
		},
		"NoCluster": {
			reason: "a missing kubeconfig gets Weir's advice, not the client library's",
			args:   []string{"get"},
			want:   "set KUBECONFIG or --kubeconfig",
		},
		"Reject": {
			reason: "a rejection without a reason is refused before the cluster is asked",
			args:   []string{"reject", "web", "sre-leads"},
			want:   "a rejection needs --reason",
		},
		"DashboardPort": {
			reason: "an invalid port is rejected",
			args:   []string{"dashboard", "--port", "80000"},
			want:   `invalid argument "80000" for "--port"`,
		},
		"LintWithoutFiles": {
			reason: "lint needs files",
			args:   []string{"lint"},
			want:   "-f is missing: name a file",
		},
		"LintMissing": {
			reason: "the error names the missing path",
			args:   []string{"lint", "-f", "/does/not/exist"},
			want:   "cannot find manifests at -f /does/not/exist",
		},
		"LintNothing": {
			reason: "a folder without manifests is an error that asks for the right one",
			args:   []string{"lint", "-f", t.TempDir()},
			want:   "no object of weir.dev was found",
		},
		"PlanOfWhat": {
			reason: "plan takes either one Rollout or files",
			args:   []string{"plan", "web", "-f", "web.yaml", "--rate", "5"},
			want:   "either the NAME of a Rollout in the cluster, or files with -f: see 'weir plan --help'",
		},
		"PlanWithoutRate": {
			reason: "the request rate is required",
			args:   []string{"plan", "-f", "-"},
			want:   "--rate is missing: say how many requests a second the workload gets",
		},
		"PlanBaseline": {
			reason: "the baseline needs a unit",
			args:   []string{"plan", "web", "--rate", "5", "--baseline", "0.1"},
			want:   `"0.1" is not a percentage such as 0.1%`,
		},
		"PlanWithoutTemplate": {
			reason: "a template that the Rollout refers to must exist",
			args:   []string{"plan", "-f", "../../../docs/examples/08-golden-signals.yaml", "--rate", "5"},
			want:   "ClusterAnalysisTemplate golden-signals is in none of the files: add its file with -f",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			out, err := run(t, tc.args...)
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("%s: got error %v, want one with %q", tc.reason, err, tc.want)
			}
			if strings.Contains(out, "Usage:") {
				t.Errorf("want an error without the list of flags, got:\n%s", out)
			}
		})
	}
}

func TestLintPrintsAnEmptyListForMachines(t *testing.T) {
	out, err := run(t, "lint", "-f", "../../../docs/examples", "-o", "json")
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.TrimSpace(out); got != "[]" {
		t.Errorf("without findings, want an empty list instead of null: got %s", got)
	}
}

func TestAllFound(t *testing.T) {
	items := subjectsOf(&v1alpha1.RolloutList{Items: []v1alpha1.Rollout{{ObjectMeta: metav1.ObjectMeta{Name: "web"}}}})
	cases := map[string]struct {
		reason    string
		names     []string
		namespace string
		want      string
	}{
		"Twice": {
			reason: "a name given twice is found twice",
			names:  []string{"web", "web"}, namespace: "shop",
		},
		"Missing": {
			reason: "each missing name is reported once",
			names:  []string{"web", "pay", "pay"}, namespace: "shop",
			want: `no rollout pay in namespace "shop": 'kubectl weir get -A' lists all`,
		},
		"AnyNamespace": {
			reason: "with -A there is no namespace to name",
			names:  []string{"pay"},
			want:   `no rollout pay in any namespace: 'kubectl weir get -A' lists all`,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			var got string
			if err := (&listing{names: tc.names, namespace: tc.namespace}).allFound(items); err != nil {
				got = err.Error()
			}
			if got != tc.want {
				t.Errorf("%s: got %q, want %q", tc.reason, got, tc.want)
			}
		})
	}
}
