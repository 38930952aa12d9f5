package page

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

const (
	// waitTimeout bounds each wait for a state of a release, or for the page to show it.
	waitTimeout = 2 * time.Minute
	// leads is the gate of the tests, and the group that may answer it.
	leads = "sre-leads"
)

var environment *framework.Environment

func TestMain(m *testing.M) {
	flags := []string{"--scrape-interval=2s", "--bulk-nodes=1"}
	for _, s := range services {
		flags = append(flags, "--image="+s.Image()+"=shop")
	}
	os.Exit(framework.Main(m, "page", flags, prepare))
}

func prepare(ctx context.Context, s *framework.Sandbox) (err error) {
	admin, err := s.Client(framework.Admin, client.Options{Scheme: framework.Scheme()})
	if err != nil {
		return err
	}
	err = chart.Install(ctx, admin, chart.InstallOptions{WithoutController: true, Values: map[string]any{
		"mutatingAdmissionPolicy": map[string]any{"enabled": true},
		"cassandra":               map[string]any{"enabled": false}, // Package fakering runs that reconciler.
		"statefulSets":            map[string]any{"enabled": true},
	}})
	if err != nil {
		return err
	}
	if environment, err = framework.NewEnvironment(ctx, s, framework.Options{Installed: true}); err != nil {
		return err
	}
	return letLeadsApprove(ctx)
}

// newFixture creates a namespace whose releases leave the page when the test ends.
func newFixture(t *testing.T, namespace string) *framework.Fixture {
	t.Helper()
	t.Cleanup(func() {
		_, _, err := environment.Kubectl(context.WithoutCancel(t.Context()), framework.Admin, "",
			"delete", "statefulsets,rollouts,cassandrarollouts", "--all", "--wait=false", "-n", namespace)
		framework.Must(t, err)
	})
	f := environment.NewFixture(t, namespace)
	f.Timeout = waitTimeout
	return f
}

// letLeadsApprove binds the chart's approver role to the leads, and lets them approve their gate.
func letLeadsApprove(ctx context.Context) error {
	gate := &rbacv1.ClusterRole{
		ObjectMeta: metav1.ObjectMeta{Name: leads},
		Rules:      []rbacv1.PolicyRule{{APIGroups: []string{"weir.dev"}, Resources: []string{"rollouts/" + leads}, Verbs: []string{"approve"}}},
	}
	err := environment.Admin.Create(ctx, gate)
	for _, role := range []string{"weir-approver", leads} {
		err = errors.Join(err, environment.Admin.Create(ctx, &rbacv1.ClusterRoleBinding{
			ObjectMeta: metav1.ObjectMeta{Name: leads + "-" + role},
			RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: role},
			Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.GroupKind, Name: leads}},
		}))
	}
	return err
}

// openShop deploys a shop with a Rollout, and optionally an analysis of its errors.
func openShop(t *testing.T, namespace string, spec v1alpha1.RolloutSpec, isAnalyzed bool) *framework.Fixture {
	t.Helper()
	f := newFixture(t, namespace)
	f.Deploy(framework.ShopOptions{Replicas: 2})
	spec.Traffic = framework.RouteRefs()
	if isAnalyzed {
		spec.Analysis = f.ErrorAnalysis()
		f.LoadGateway(60)
	}
	f.Manage(spec)
	return f
}

// serve starts the dashboard as a user and returns its URL. It runs until the test ends, or until end
// interrupts it.
func serve(t *testing.T, user framework.User, args ...string) (url string, end func()) {
	t.Helper()
	binary, err := framework.Binary("weir")
	framework.Must(t, err)
	ctx, stop := context.WithCancel(t.Context())
	cmd := exec.CommandContext(ctx, binary, append([]string{"dashboard", "-A"}, args...)...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+environment.Kubeconfig(user))
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.StdoutPipe()
	framework.Must(t, err)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	framework.Must(t, cmd.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	go func() { _, _ = io.Copy(io.Discard, out) }()
	end = sync.OnceFunc(func() {
		stop()
		if _ = cmd.Wait(); cmd.ProcessState.ExitCode() != 0 || stderr.Len() > 0 {
			t.Errorf("the command leaves with %s: %s", cmd.ProcessState, stderr.String())
		}
	})
	t.Cleanup(end)
	url, found := strings.CutPrefix(strings.TrimSpace(line), "Open ")
	if err != nil || !found {
		t.Fatalf("the command prints %q (%v): %s", line, err, stderr.String())
	}
	return url, end
}
