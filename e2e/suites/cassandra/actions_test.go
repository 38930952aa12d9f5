package cassandra

import (
	"context"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/testring"
)

// weir runs a command on the CassandraRollout as a developer.
func (s *scene) weir(command string, args ...string) string {
	s.t.Helper()
	return s.weirAs(framework.Carol, 0, command, args...)
}

// weirAs runs a command on the CassandraRollout, and returns its output as one line.
func (s *scene) weirAs(user framework.User, wantCode int, command string, args ...string) string {
	s.t.Helper()
	out, code, err := s.CLI(s.t.Context(), user, append([]string{command, "wcr/" + s.rollout.Name}, args...)...)
	s.must(err)
	if code != wantCode {
		s.t.Fatalf("kubectl weir %s: exit code %d, want %d\n%s", command, code, wantCode, out)
	}
	return strings.Join(strings.Fields(out), " ")
}

// approve lets Alice approve a gate, with no more rights than the guide names.
func (s *scene) approve(gate string) {
	s.t.Helper()
	s.grant(gate, string(framework.Alice), rbacv1.PolicyRule{APIGroups: []string{"weir.dev"}, Resources: []string{"cassandrarollouts/" + gate}, Verbs: []string{"approve"}})
	s.weirAs(framework.Alice, 0, "approve", gate)
}

func (s *scene) grant(role, user string, rule rbacv1.PolicyRule) {
	s.t.Helper()
	for _, object := range []client.Object{
		&rbacv1.Role{ObjectMeta: testring.Named(role), Rules: []rbacv1.PolicyRule{rule}},
		&rbacv1.RoleBinding{ObjectMeta: testring.Named(role), RoleRef: rbacv1.RoleRef{Kind: "Role", Name: role}, Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: user}}},
	} {
		s.must(client.IgnoreAlreadyExists(s.Admin.Create(s.t.Context(), object)))
	}
}

func (s *scene) sandbox(args ...string) {
	s.t.Helper()
	_, err := s.Run(s.t.Context(), args...)
	s.must(err)
}

func (s *scene) cql(id string, statements ...string) []map[string]any {
	s.t.Helper()
	rows, err := s.Query(s.t.Context(), s.node(id), statements...)
	s.must(err)
	return rows
}

// push changes the StatefulSets of some datacenters, or of all, as a GitOps tool does.
func (s *scene) push(change func(*appsv1.StatefulSet), datacenters ...string) {
	s.t.Helper()
	for _, dc := range s.Layout.Datacenters {
		if len(datacenters) > 0 && !slices.Contains(datacenters, dc.Name) {
			continue
		}
		gitops, err := s.Clusters[dc.Name].Client(framework.GitOps, client.Options{})
		s.must(err)
		sets := &appsv1.StatefulSetList{}
		s.must(gitops.List(s.t.Context(), sets, client.MatchingLabels(testring.Labels(dc.Name))))
		for i := range sets.Items {
			s.must(framework.Edit(s.t.Context(), gitops, &sets.Items[i], change))
		}
	}
}

// restartTwo restarts eu1 and eu2. That is enough to show that a release waits for one node and
// goes on with the next.
func (s *scene) restartTwo() {
	s.t.Helper()
	for _, rack := range []string{"r1", "r2"} {
		s.weir("restart", "--datacenter", "eu-1", "--rack", rack)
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

// nodes returns those whose ID has a prefix.
func (s *scene) nodes(prefix string) []testring.Node {
	s.t.Helper()
	nodes, err := s.Nodes(s.t.Context())
	s.must(err)
	return slices.DeleteFunc(nodes, func(n testring.Node) bool { return !strings.HasPrefix(n.ID(), prefix) })
}

func (s *scene) node(id string) testring.Node {
	s.t.Helper()
	nodes := s.nodes(id)
	if len(nodes) != 1 {
		s.t.Fatalf("%s has %d pods", id, len(nodes))
	}
	return nodes[0]
}

// kill ends a node without a drain. Its StatefulSet makes a new pod.
func (s *scene) kill(id string) {
	s.t.Helper()
	n := s.node(id)
	s.witness.Ignore(n)
	s.must(s.Clusters[n.Datacenter()].Admin.Delete(s.t.Context(), n.Pod, client.GracePeriodSeconds(0)))
}

// orphan deletes the StatefulSet of a node without its pods, as people do to resize volumes.
func (s *scene) orphan(id string) (remake func()) {
	s.t.Helper()
	name := path.Base(id)
	set := &appsv1.StatefulSet{ObjectMeta: testring.Named(name[:strings.LastIndexByte(name, '-')])}
	s.must(s.Admin.Get(s.t.Context(), client.ObjectKeyFromObject(set), set))
	s.must(s.Admin.Delete(s.t.Context(), set, client.PropagationPolicy(metav1.DeletePropagationOrphan)))
	return func() {
		framework.Eventually(s.t, time.Minute, "the old StatefulSet to go", func(ctx context.Context) error {
			again := &appsv1.StatefulSet{ObjectMeta: testring.Named(set.Name), Spec: set.Spec}
			again.Labels = set.Labels
			return s.Admin.Create(ctx, again)
		})
	}
}

// delayStart makes the next start of a node last until proceed is called.
func (s *scene) delayStart(id string) (proceed func()) {
	s.t.Helper()
	file := filepath.Join(s.Data(), id, "wait")
	s.must(os.WriteFile(file, nil, 0o600))
	return func() { s.must(os.Remove(file)) }
}
