package cassandra

import (
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/nodes"
)

// TestAccess checks that each CQL access problem is reported with its remedy.
func TestAccess(t *testing.T) {
	named := func(name string) func(*v1alpha1.CassandraRollout) {
		return func(r *v1alpha1.CassandraRollout) {
			r.Spec.CQL = &v1alpha1.CassandraCQL{Port: 9142, CredentialsSecretRef: &v1alpha1.LocalSecretReference{Name: name}}
		}
	}
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "weir"}, Data: map[string][]byte{"username": []byte("weir"), "password": []byte("x")}}
	cases := map[string]struct {
		change  func(*v1alpha1.CassandraRollout)
		refuses error
		want    string
	}{
		"Missing":   {named("gone"), nil, `spec.cql.credentialsSecretRef: Secret "gone" does not exist`},
		"Forbidden": {named("hidden"), nil, "kubectl create rolebinding weir-hidden -n shop --role=weir-hidden --serviceaccount=weir-system:weir"},
		"Good":      {named("weir"), nil, ""},
		"NoGrant":   {named("weir"), errors.Join(nodes.ErrRefused, errors.New("User weir has no SELECT permission")), "GRANT SELECT ON system_views.settings TO 'weir';"},
		"NoLogin":   {nil, errors.Join(nodes.ErrRefused, errors.New("authentication required")), "spec.cql.credentialsSecretRef"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, tc.change, secret.DeepCopy())
			f.refuses = tc.refuses
			inputs, _ := f.reconcile(t, func(in decide.Input) decide.Decision { return decide.Decision{ReadLive: !in.Fresh} })
			problems := inputs[len(inputs)-1].Problems
			if tc.want == "" {
				if len(problems) != 0 || f.targets[0].Port != 9142 || f.targets[0].Access.Username != "weir" {
					t.Errorf("problems %v, asked %+v", problems, f.targets)
				}
				return
			}
			if len(problems) != 1 || problems[0].Reason != v1alpha1.ReasonBlocked || !strings.Contains(problems[0].Message, tc.want) {
				t.Errorf("problems %+v, want one with %q", problems, tc.want)
			}
		})
	}
}

// TestNoPasswordWithoutTLS checks that the password is not sent if the spec requires TLS and the
// certificate is missing.
func TestNoPasswordWithoutTLS(t *testing.T) {
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "weir"}, Data: map[string][]byte{"username": []byte("weir"), "password": []byte("x")}}
	f := newFixture(t, func(r *v1alpha1.CassandraRollout) {
		r.Spec.CQL = &v1alpha1.CassandraCQL{CredentialsSecretRef: &v1alpha1.LocalSecretReference{Name: "weir"}, TLS: &v1alpha1.CassandraTLS{}}
		r.Spec.CQL.TLS.SecretRef.Name = "gone"
	}, secret)
	f.reconcile(t, func(in decide.Input) decide.Decision { return decide.Decision{ReadLive: !in.Fresh} })
	if access := f.targets[0].Access; access.Username+access.Password != "" {
		t.Errorf("the node is asked with %+v", access)
	}
}
