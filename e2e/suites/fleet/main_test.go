// Package fleet tests RolloutClasses, their queue and Freezes. The suite gitops upgrades a Helm chart
// during a Freeze, and the suite install checks the rights that classes and Freezes need.
package fleet

import (
	"context"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/framework/server"
)

const (
	// Exit codes of the plugin.
	exitError, exitNotDone = 1, 4
	// quiet is how long a test watches a release that must not move.
	quiet = 3 * time.Second
	// lightRate is a load, in requests per second, that shows which version serves.
	lightRate = 10
)

var (
	environment *framework.Environment
	weirServer  *server.Server
)

func TestMain(m *testing.M) {
	flags := []string{"--scrape-interval=1s", "--bulk-nodes=1", "--no-audit"}
	if framework.PausedMode() {
		flags = append(flags, "--disable-mutating-policies")
	}
	os.Exit(framework.Main(m, "fleet", flags, prepare))
}

func prepare(ctx context.Context, s *framework.Sandbox) error {
	admin, err := s.Client(framework.Admin, client.Options{Scheme: framework.Scheme()})
	if err != nil {
		return err
	}
	err = chart.Install(ctx, admin, chart.InstallOptions{WithoutController: true, Values: map[string]any{
		"analysisTemplates": map[string]any{"goldenSignals": map[string]any{"create": true}},
		"server":            map[string]any{"enabled": true, "clusterName": server.Cluster},
	}})
	if err != nil {
		return err
	}
	environment, err = framework.NewEnvironment(ctx, s, framework.Options{Installed: true, WithoutMutatingPolicies: framework.PausedMode()})
	if err != nil {
		return err
	}
	if _, _, err := s.Kubectl(ctx, framework.Admin, "", "apply", "-f", "../../../docs/examples/32-classes.yaml"); err != nil {
		return err
	}
	weirServer, err = server.StartBehindProxy(ctx, environment, http.NewServeMux())
	return err
}

// A team has a namespace that is named after its test.
type team struct{ *framework.Fixture }

func newTeam(t *testing.T) team {
	t.Helper()
	return team{weirServer.NewFixture(t, strings.ToLower(strings.TrimPrefix(t.Name(), "Test")))}
}

// start deploys one pod behind an HTTPRoute, and creates its Rollout.
func (f team) start(spec v1alpha1.RolloutSpec) {
	f.T.Helper()
	f.Deploy(framework.ShopOptions{Replicas: 1})
	f.CheckWeights()
	spec.Traffic = framework.RouteRefs()
	f.Manage(spec)
}

// createClass creates a class with the name of the namespace, and gives it to the namespace.
func (f team) createClass(spec v1alpha1.RolloutClassSpec) {
	f.T.Helper()
	f.Create(&v1alpha1.RolloutClass{ObjectMeta: metav1.ObjectMeta{Name: f.Namespace}, Spec: spec})
	f.useClass(f.Namespace)
}

func (f team) useClass(name string) {
	f.T.Helper()
	f.label(v1alpha1.RolloutClassLabel + "=" + name)
}

func (f team) label(label string) {
	f.T.Helper()
	f.MustKubectl(framework.Admin, "", "label", "--overwrite", "namespace", f.Namespace, label)
}

func (f team) editClass(name string, change func(*v1alpha1.RolloutClassSpec)) {
	f.T.Helper()
	class := &v1alpha1.RolloutClass{ObjectMeta: metav1.ObjectMeta{Name: name}}
	f.Must(framework.Edit(f.T.Context(), f.Admin, class, func(c *v1alpha1.RolloutClass) { change(&c.Spec) }))
}

// editSpec changes the Rollout with a developer's rights, and waits until the controller has seen that.
func (f team) editSpec(change func(*v1alpha1.RolloutSpec)) {
	f.T.Helper()
	edited := &v1alpha1.Rollout{ObjectMeta: f.Meta(framework.Name)}
	f.Must(framework.Edit(f.T.Context(), f.GitOps, edited, func(r *v1alpha1.Rollout) { change(&r.Spec) }))
	f.Await("the edit to be observed", func(r *v1alpha1.Rollout) bool { return r.Status.ObservedGeneration >= edited.Generation })
}

// bind gives a user a role of the chart, and waits until "kubectl auth can-i" confirms a right.
func (f team) bind(kind, role string, user framework.User, verb, resource string) {
	f.T.Helper()
	f.MustKubectl(framework.Admin, "", "create", kind, f.Namespace+"-"+role, "--clusterrole="+role, "--user="+string(user))
	f.Eventually("the role to take effect", func(ctx context.Context) error {
		_, _, err := f.Kubectl(ctx, user, "", "auth", "can-i", verb, resource, "--namespace", f.Namespace)
		return err
	})
}

// weir runs the plugin as a developer, and returns its output.
func (f team) weir(args ...string) string {
	f.T.Helper()
	return f.Weir(0, framework.Carol, args...)
}

// expectText checks that a text has all the parts. Any run of white space counts as one space.
func (f team) expectText(text string, parts ...string) {
	f.T.Helper()
	f.T.Log("\n" + text)
	for _, part := range parts {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), part) {
			f.T.Errorf("the text above lacks %q", part)
		}
	}
}

// expectReplicaSets checks how many ReplicaSets of the namespace ask for pods.
func (f team) expectReplicaSets(want int) {
	f.T.Helper()
	var list appsv1.ReplicaSetList
	f.Must(f.Admin.List(f.T.Context(), &list, client.InNamespace(f.Namespace)))
	var active []string
	for _, rs := range list.Items {
		if *rs.Spec.Replicas > 0 {
			active = append(active, rs.Name)
		}
	}
	if len(active) != want {
		framework.Unsafe(f.T, "%d ReplicaSets have pods, want %d: %v", len(active), want, active)
	}
}

// inState is met when the Rollout has a state, and its latest release has a number.
func inState(reason string, number int64) framework.Condition {
	return func(r *v1alpha1.Rollout) bool {
		return framework.State(r) == reason && r.Status.Release.Number == number
	}
}

// atWeight is met when a step with this percentage of the traffic is verified.
func atWeight(percent int32) framework.Condition {
	return func(r *v1alpha1.Rollout) bool {
		return framework.AtStep(r.Status.Release.StepIndex)(r) && r.Status.Record.DesiredWeight == percent*v1alpha1.FullWeight/100
	}
}
