package cassandra

import (
	"context"
	"path"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/testring"
)

// weir runs a command on the CassandraRollout as a developer.
func (f *fixture) weir(command string, args ...string) string {
	f.T.Helper()
	return f.weirAs(framework.Carol, 0, command, args...)
}

// weirAs runs a command on the CassandraRollout, and returns its output as one line.
func (f *fixture) weirAs(user framework.User, wantCode int, command string, args ...string) string {
	f.T.Helper()
	out, code, err := f.CLI(f.T.Context(), user, append([]string{command, "wcr/" + f.Object.Name}, args...)...)
	f.Must(err)
	if code != wantCode {
		f.T.Fatalf("kubectl weir %s: exit code %d, want %d\n%s", command, code, wantCode, out)
	}
	return strings.Join(strings.Fields(out), " ")
}

// approve approves a gate as Alice, with only the permissions that the guide lists.
func (f *fixture) approve(gate string) {
	f.T.Helper()
	f.grant(gate, string(framework.Alice), rbacv1.PolicyRule{APIGroups: []string{"weir.dev"}, Resources: []string{"cassandrarollouts/" + gate}, Verbs: []string{"approve"}})
	f.weirAs(framework.Alice, 0, "approve", gate)
}

func (f *fixture) grant(role, user string, rule rbacv1.PolicyRule) {
	f.T.Helper()
	for _, object := range []client.Object{
		&rbacv1.Role{ObjectMeta: testring.Named(role), Rules: []rbacv1.PolicyRule{rule}},
		&rbacv1.RoleBinding{ObjectMeta: testring.Named(role), RoleRef: rbacv1.RoleRef{Kind: "Role", Name: role}, Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: user}}},
	} {
		f.Must(client.IgnoreAlreadyExists(f.Admin.Create(f.T.Context(), object)))
	}
}

func (f *fixture) cql(id string, statements ...string) []map[string]any {
	f.T.Helper()
	rows, err := f.Query(f.T.Context(), f.node(id), statements...)
	f.Must(err)
	return rows
}

// push changes the StatefulSets of some datacenters, or of all, as a GitOps tool does.
func (f *fixture) push(change func(*appsv1.StatefulSet), datacenters ...string) {
	f.T.Helper()
	for _, dc := range f.Layout.Datacenters {
		if len(datacenters) > 0 && !slices.Contains(datacenters, dc.Name) {
			continue
		}
		gitops, err := f.Clusters[dc.Name].Client(framework.GitOps, client.Options{})
		f.Must(err)
		sets := &appsv1.StatefulSetList{}
		f.Must(gitops.List(f.T.Context(), sets, client.MatchingLabels(testring.Labels(dc.Name))))
		for i := range sets.Items {
			f.Must(framework.Edit(f.T.Context(), gitops, &sets.Items[i], change))
		}
	}
}

// restartTwo restarts eu1 and eu2. That is enough to show that a release waits for one node and
// goes on with the next.
func (f *fixture) restartTwo() {
	f.T.Helper()
	for _, rack := range []string{"r1", "r2"} {
		f.weir("restart", "--datacenter", "eu-1", "--rack", rack)
	}
}

// env sets a variable of the nodes. An empty value removes it.
func env(name, value string) func(*appsv1.StatefulSet) {
	return func(set *appsv1.StatefulSet) {
		c := &set.Spec.Template.Spec.Containers[0]
		c.Env = slices.DeleteFunc(c.Env, func(e corev1.EnvVar) bool { return e.Name == name })
		if value != "" {
			c.Env = append(c.Env, corev1.EnvVar{Name: name, Value: value})
		}
	}
}

func version(tag string) func(*appsv1.StatefulSet) {
	return func(set *appsv1.StatefulSet) { set.Spec.Template.Spec.Containers[0].Image = testring.Image + ":" + tag }
}

// nodes returns the nodes whose ID starts with prefix.
func (f *fixture) nodes(prefix string) []testring.Node {
	f.T.Helper()
	nodes, err := f.Nodes(f.T.Context())
	f.Must(err)
	return slices.DeleteFunc(nodes, func(n testring.Node) bool { return !strings.HasPrefix(n.ID(), prefix) })
}

func (f *fixture) node(id string) testring.Node {
	f.T.Helper()
	nodes := f.nodes(id)
	if len(nodes) != 1 {
		f.T.Fatalf("%s has %d pods", id, len(nodes))
	}
	return nodes[0]
}

// kill ends a node without a drain. Its StatefulSet makes a new pod.
func (f *fixture) kill(id string) {
	f.T.Helper()
	n := f.node(id)
	f.Recorder.Ignore(n)
	f.Must(f.Clusters[n.Datacenter()].Admin.Delete(f.T.Context(), n.Pod, client.GracePeriodSeconds(0)))
}

// orphan deletes a node's StatefulSet but not its pods, as users do to resize volumes.
func (f *fixture) orphan(id string) (remake func()) {
	f.T.Helper()
	name := path.Base(id)
	set := &appsv1.StatefulSet{ObjectMeta: testring.Named(name[:strings.LastIndexByte(name, '-')])}
	f.Must(f.Admin.Get(f.T.Context(), client.ObjectKeyFromObject(set), set))
	f.Must(f.Admin.Delete(f.T.Context(), set, client.PropagationPolicy(metav1.DeletePropagationOrphan)))
	return func() {
		f.Eventually("the old StatefulSet to go", func(ctx context.Context) error {
			again := &appsv1.StatefulSet{ObjectMeta: testring.Named(set.Name), Spec: set.Spec}
			again.Labels = set.Labels
			return f.Admin.Create(ctx, again)
		})
	}
}
