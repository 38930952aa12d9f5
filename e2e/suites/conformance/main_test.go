// Package conformance runs the conformance suite of the traffic providers on a
// real API server, with Weir's chart installed: once with the split policies, and
// once on a cluster without MutatingAdmissionPolicy.
package conformance

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/providers/conformance"
	"github.com/weir-dev/weir/providers/istio"
	"github.com/weir-dev/weir/providers/linkerd"
)

var (
	// noTraffic starts a sandbox without a data plane, which the suite simulates.
	noTraffic = []string{"--no-prometheus", "--no-gateway", "--nodes=1"}
	scheme    = runtime.NewScheme()
	sandbox   *framework.Sandbox
)

// timeout bounds every wait for the control plane.
const timeout = 30 * time.Second

func init() {
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
}

func TestMain(m *testing.M) {
	code := framework.Main(m, "conformance", noTraffic, func(ctx context.Context, s *framework.Sandbox) error {
		sandbox = s
		if err := install(ctx, s, true); err != nil {
			return err
		}
		return errors.Join(
			awaitSplit(ctx, s, gatewayRoutes{}, gatewayRouteKinds()...),
			awaitSplit(ctx, s, virtualServices{lists: []string{"http"}}, virtualServiceKind),
		)
	})
	if plain.sandbox != nil {
		if err := plain.sandbox.Down(context.Background()); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = max(code, 1)
		}
	}
	os.Exit(code)
}

// install installs the chart without the controller, and then the mesh CRDs. The order tests that the
// policies work for CRDs that are added later.
func install(ctx context.Context, s *framework.Sandbox, policies bool) error {
	admin, err := s.Client(framework.Admin, client.Options{Scheme: scheme})
	if err != nil {
		return err
	}
	err = chart.Install(ctx, admin, chart.InstallOptions{
		WithoutController: true,
		Values:            map[string]any{"alb": true, "mutatingAdmissionPolicy": map[string]any{"enabled": policies}},
	})
	if err != nil {
		return err
	}
	return errors.Join(installIstio(ctx, admin), installLinkerd(ctx, admin))
}

// plain holds the sandbox without MutatingAdmissionPolicy, which starts on first use.
var plain struct {
	once    sync.Once
	sandbox *framework.Sandbox
	err     error
}

// withoutPolicies returns the shared sandbox without MutatingAdmissionPolicy.
func withoutPolicies(t *testing.T) *framework.Sandbox {
	t.Helper()
	plain.once.Do(func() {
		ctx := context.Background() // It outlives the test.
		if plain.sandbox, plain.err = framework.Up(ctx, "conformance-plain", append(noTraffic, "--disable-mutating-policies")...); plain.err != nil {
			return
		}
		plain.err = install(ctx, plain.sandbox, false)
	})
	if plain.err != nil {
		t.Fatal(plain.err)
	}
	return plain.sandbox
}

// newHarness returns a harness with the fields that all providers share.
func newHarness(t *testing.T, s *framework.Sandbox) conformance.Harness {
	t.Helper()
	return conformance.Harness{
		Weir: weir(t, s),
		User: user(t, s),
		Namespace: func(t *testing.T) string {
			t.Helper()
			return newNamespace(t, s)
		},
	}
}

// weir returns a client that impersonates the controller.
func weir(t *testing.T, s *framework.Sandbox) client.WithWatch {
	t.Helper()
	config, err := s.Config(framework.Admin)
	framework.Must(t, err)
	config.Impersonate = rest.ImpersonationConfig{UserName: chart.ControllerUsername}
	return watching(t, config)
}

// user returns a client for the GitOps user.
func user(t *testing.T, s *framework.Sandbox) client.WithWatch {
	t.Helper()
	config, err := s.Config(framework.GitOps)
	framework.Must(t, err)
	return watching(t, config)
}

func watching(t *testing.T, config *rest.Config) client.WithWatch {
	t.Helper()
	c, err := client.NewWithWatch(config, client.Options{Scheme: scheme})
	framework.Must(t, err)
	return c
}

// newNamespace creates a namespace in which the GitOps user may write routes and their status.
func newNamespace(t *testing.T, s *framework.Sandbox) string {
	t.Helper()
	admin, err := s.Client(framework.Admin, client.Options{Scheme: scheme})
	framework.Must(t, err)
	// It stays until the sandbox ends: deleting a namespace takes more requests than most tests.
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "conformance-"}}
	framework.Must(t, admin.Create(t.Context(), ns))
	role := rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: "routes"}
	for _, o := range []client.Object{
		&rbacv1.Role{
			ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: role.Name},
			Rules: []rbacv1.PolicyRule{{
				APIGroups: []string{gatewayv1.GroupName}, Resources: []string{"httproutes", "httproutes/status", "grpcroutes", "grpcroutes/status"},
				Verbs: []string{"*"},
			}, {
				APIGroups: []string{istio.Group}, Resources: []string{"virtualservices"}, Verbs: []string{"*"},
			}, {
				APIGroups: []string{linkerd.Group}, Resources: []string{"serviceprofiles"}, Verbs: []string{"*"},
			}, {
				APIGroups: []string{"networking.k8s.io"}, Resources: []string{"ingresses"}, Verbs: []string{"*"},
			}},
		},
		&rbacv1.RoleBinding{
			ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: role.Name},
			RoleRef:    role,
			Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: string(framework.GitOps)}},
		},
	} {
		framework.Must(t, admin.Create(t.Context(), o))
	}
	awaitRights(t, s, ns.Name)
	return ns.Name
}
