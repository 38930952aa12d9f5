package versions

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
)

// clientSide is the flag that the chart's README has for Helm 4 only.
const clientSide = "--server-side=false"

// documentedSwitch returns the arguments with which the chart's README adopts an installation.
func documentedSwitch(t *testing.T) []string {
	t.Helper()
	readme, err := os.ReadFile("../../../charts/weir/README.md")
	framework.Must(t, err)
	command := regexp.MustCompile(`(?m)^\$ helm install weir \S+\.tgz (.*)$`).FindSubmatch(readme)
	if command == nil {
		t.Fatal("the chart's README does not install a packaged chart")
	}
	return append([]string{"install", "weir", packagedChart(t, "v0.1.0")}, strings.Fields(string(command[1]))...)
}

// upgrade upgrades to a version. It runs no hooks, because they need Weir's image.
func upgrade(t *testing.T, s *framework.Sandbox, helm, version string, flags ...string) error {
	t.Helper()
	args := []string{"upgrade", "weir", packagedChart(t, version), "--namespace=weir-system", "--reset-then-reuse-values", "--no-hooks"}
	return try(t, s, helm, append(args, flags...)...)
}

// checkUpgrade checks that Helm can change and remove fields that kubectl has applied.
func checkUpgrade(t *testing.T, s *framework.Sandbox, helm string) {
	t.Helper()
	framework.Must(t, upgrade(t, s, helm, "v0.3.0", "--set=replicas=1,resources.limits=null"))
	got := kubectl(t, s, "get", "deployment/weir", "--namespace=weir-system", "-o",
		"jsonpath={.spec.replicas} {.spec.template.spec.containers[0]['image','resources.limits']} {.spec.template.spec.containers[0].env[*].name}")
	if want := "1 weir-dev/weir:v0.3.0 POD_NAMESPACE POD_NAME"; got != want {
		t.Errorf("the controller has %q, want %q", got, want)
	}
	if old := kubectl(t, s, "get", "clusterroles,validatingadmissionpolicies,mutatingadmissionpolicies", "-o", "name",
		"-l", "app.kubernetes.io/name=weir,app.kubernetes.io/version!=v0.3.0"); old != "" {
		t.Errorf("not upgraded:\n%s", old)
	}
}

func TestSwitchToHelm(t *testing.T) {
	t.Parallel()
	s := start(t, "1.37", "", installOnly...)
	for name, adopt := range map[string]func(*testing.T) (helm string){
		"Helm 4": func(t *testing.T) string {
			t.Helper()
			run(t, s, helm4, documentedSwitch(t)...)
			return helm4
		},
		"Helm 3": func(t *testing.T) string {
			t.Helper()
			run(t, s, helm3, slices.DeleteFunc(documentedSwitch(t), func(arg string) bool { return arg == clientSide })...)
			return helm3
		},
		"after a server-side adoption": func(t *testing.T) string {
			t.Helper()
			run(t, s, helm4, "install", "weir", packagedChart(t, "v0.1.0"), "--namespace=weir-system", "--take-ownership", "--force-conflicts")
			if err := upgrade(t, s, helm4, "v0.2.0"); err == nil || !regexp.MustCompile(`conflicts with \W+kubectl`).MatchString(err.Error()) {
				t.Fatalf("got %v, want the conflict that the README describes", err)
			}
			framework.Must(t, upgrade(t, s, helm4, "v0.2.0", clientSide))
			return helm4
		},
	} {
		passed := t.Run(name, func(t *testing.T) {
			applyManifest(t, s, currentManifest)
			helm := adopt(t)
			checkUpgrade(t, s, helm)
			uninstall(t, s, helm)
		})
		if !passed {
			return // The next case needs a cluster without Weir.
		}
	}
}
