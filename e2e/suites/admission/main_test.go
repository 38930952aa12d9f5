// Package admission tests the chart's schemas and admission policies on a real API server, with the
// writes that users and GitOps tools make.
package admission

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// waitTimeout bounds every wait for the control plane.
const waitTimeout = 30 * time.Second

// noTraffic disables the sandbox components that admission tests do not need.
var noTraffic = []string{"--no-prometheus", "--no-gateway", "--nodes=1"}

var (
	scheme  = runtime.NewScheme()
	sandbox *framework.Sandbox
)

func init() {
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
	utilruntime.Must(v1alpha1.AddToScheme(scheme))
}

func TestMain(m *testing.M) {
	os.Exit(framework.Main(m, "admission", noTraffic, func(ctx context.Context, s *framework.Sandbox) error {
		sandbox = s
		admin, err := s.Client(framework.Admin, client.Options{Scheme: scheme})
		if err != nil {
			return err
		}
		// By default, all sandbox users can edit all workloads. Here each test grants its own permissions.
		everywhere := &rbacv1.ClusterRoleBinding{ObjectMeta: metav1.ObjectMeta{Name: "sandbox-developers"}}
		if err := client.IgnoreNotFound(admin.Delete(ctx, everywhere)); err != nil {
			return err
		}
		values := map[string]any{"versionedConfigMaps": map[string]any{"enabled": true}}
		return chart.Install(ctx, admin, chart.InstallOptions{Values: values, WithoutController: true})
	}))
}

// cluster is a namespace of a sandbox, with clients for its users.
type cluster struct {
	*framework.Sandbox
	namespace string
}

// newNamespace makes a namespace of the suite's sandbox in which gitops and
// carol have the role edit, and alice and bob, of sre-leads, have no role.
func newNamespace(t *testing.T) cluster {
	t.Helper()
	return newNamespaceOf(t, sandbox)
}

func newNamespaceOf(t *testing.T, s *framework.Sandbox) cluster {
	t.Helper()
	c := cluster{Sandbox: s}
	admin := c.client(t, framework.Admin)
	// The namespace is never deleted, because that takes more requests than most tests make.
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "test-"}}
	framework.Must(t, admin.Create(t.Context(), ns))
	c.namespace = ns.Name
	framework.Must(t, admin.Create(t.Context(), &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: "devs"},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "edit"},
		Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.GroupKind, Name: "devs"}},
	}))
	// The chart aggregates Weir's kinds into the edit role.
	c.awaitRight(t, framework.GitOps, right{verb: "create", group: v1alpha1.GroupVersion.Group, resource: "rollouts"})
	c.awaitRight(t, framework.GitOps, right{verb: "update", group: appsv1.GroupName, resource: "deployments"})
	return c
}

// client returns a user's client, with the field manager of an ordinary program.
func (c cluster) client(t *testing.T, u framework.User) client.Client {
	t.Helper()
	cl, err := c.Client(u, client.Options{Scheme: scheme})
	framework.Must(t, err)
	return cl
}

// kubectl runs kubectl in the namespace and fails the test on error.
func (c cluster) kubectl(t *testing.T, u framework.User, stdin string, args ...string) (stdout, stderr string) {
	t.Helper()
	stdout, stderr, err := c.Kubectl(t.Context(), u, stdin, append([]string{"--namespace", c.namespace}, args...)...)
	framework.Must(t, err)
	return stdout, stderr
}

// right is an RBAC permission.
type right struct{ verb, group, resource, subresource, name string }

func (r right) String() string {
	return fmt.Sprintf("%s %s.%s/%s %q", r.verb, r.resource, r.group, r.subresource, r.name)
}

// may reports whether a client's user has a permission in a namespace.
func may(t *testing.T, user client.Client, namespace string, r right) bool {
	t.Helper()
	review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{
		ResourceAttributes: &authorizationv1.ResourceAttributes{
			Namespace: namespace, Verb: r.verb, Group: r.group, Resource: r.resource, Subresource: r.subresource, Name: r.name,
		},
	}}
	framework.Must(t, user.Create(t.Context(), review))
	return review.Status.Allowed
}

// awaitRight waits until RBAC gives a user a right in the namespace.
func (c cluster) awaitRight(t *testing.T, u framework.User, r right) {
	t.Helper()
	framework.Eventually(t, waitTimeout, fmt.Sprintf("%s may %s", u, r), func(context.Context) error {
		if !may(t, c.client(t, u), c.namespace, r) {
			return errors.New("is not allowed")
		}
		return nil
	})
}

// deployment reads the Deployment web.
func (c cluster) deployment(t *testing.T) *appsv1.Deployment {
	t.Helper()
	d := &appsv1.Deployment{}
	framework.Must(t, c.client(t, framework.Admin).Get(t.Context(), client.ObjectKey{Namespace: c.namespace, Name: "web"}, d))
	return d
}

// edit changes the Deployment web as a user, retrying on conflicts.
func (c cluster) edit(t *testing.T, u framework.User, change func(*appsv1.Deployment)) {
	t.Helper()
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: "web"}}
	framework.Must(t, framework.Edit(t.Context(), c.client(t, u), d, change))
}
