package cassandra

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/nodes"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
)

// defaultPort is the default CQL port.
const defaultPort = 9042

// access returns the CQL port and credentials. It reports an unusable Secret as a Problem in o. While the API
// server fails to serve a Secret, the last credentials stay in use, so that a rollback can still ask the nodes.
func (r *Reconciler) access(ctx context.Context, o *observation, k *ringState) (port int32, access *nodes.Access) {
	cql := o.owner.Spec.CQL
	if cql == nil {
		k.access = nil
		return defaultPort, nil
	}
	access = &nodes.Access{}
	isUnread := false
	read := func(field, name string, take func(map[string][]byte) error) {
		secret := &corev1.Secret{}
		switch err := r.Live.Get(ctx, client.ObjectKey{Namespace: o.owner.Namespace, Name: name}, secret); {
		case apierrors.IsNotFound(err):
			o.blocked("%s: Secret %q does not exist in namespace %s. Create it.", field, name, o.owner.Namespace)
		case apierrors.IsForbidden(err):
			r.forbidden(ctx, o, field, name)
		case err != nil:
			isUnread = true
			o.unread(fmt.Errorf("cannot read Secret %q: %w", name, err))
		default:
			if err := take(secret.Data); err != nil {
				o.blocked("%s: Secret %q: %s.", field, name, err)
			}
			access.Version += secret.ResourceVersion + " "
		}
	}
	if ref := cql.CredentialsSecretRef; ref != nil {
		read("spec.cql.credentialsSecretRef", ref.Name, access.ReadPassword)
	}
	if cql.TLS != nil {
		read("spec.cql.tls.secretRef", cql.TLS.SecretRef.Name, access.ReadTLS)
	}
	if isUnread && k.access != nil {
		access = new(*k.access)
	}
	if cql.TLS != nil && access.TLS == nil {
		access.Username, access.Password = "", "" // Never send credentials in plain text by accident.
	}
	k.access = access
	return cmp.Or(cql.Port, defaultPort), access
}

// forbidden adds a Problem with the commands that let Weir read just the named Secret.
func (r *Reconciler) forbidden(ctx context.Context, o *observation, field, name string) {
	review, who := &authenticationv1.SelfSubjectReview{}, "--serviceaccount=NAMESPACE:NAME"
	if err := r.Writer.Create(ctx, review); err != nil {
		o.unread(fmt.Errorf("cannot ask the API server who it is: %w", err))
	} else if account, ok := strings.CutPrefix(review.Status.UserInfo.Username, "system:serviceaccount:"); ok {
		who = "--serviceaccount=" + account
	} else {
		who = "--user=" + review.Status.UserInfo.Username
	}
	o.blocked("%[1]s: Weir may not read Secret %[2]q. Let it read this one: "+
		"kubectl create role weir-%[2]s -n %[3]s --verb=get --resource=secrets --resource-name=%[2]s && "+
		"kubectl create rolebinding weir-%[2]s -n %[3]s --role=weir-%[2]s %[4]s", field, name, o.owner.Namespace, who)
	o.input.SideFailures = append(o.input.SideFailures, o.input.Problems[len(o.input.Problems)-1].Message)
}

// blocked adds a Problem that prevents restarts until a user fixes it.
func (o *observation) blocked(format string, args ...any) {
	o.input.Problems = append(o.input.Problems, decide.Problem{Reason: v1alpha1.ReasonBlocked, Message: fmt.Sprintf(format, args...)})
}

// add adds a Problem unless it is a duplicate.
func (o *observation) add(p decide.Problem) {
	if !slices.Contains(o.input.Problems, p) {
		o.input.Problems = append(o.input.Problems, p)
	}
}

// refusal returns the Problem for a node that denies Weir access.
func refusal(m *sets.Member, access *nodes.Access, err error) *decide.Problem {
	remedy := "Name a Secret with username and password in spec.cql.credentialsSecretRef, and check that both are correct."
	if access != nil && strings.Contains(err.Error(), "has no SELECT permission") {
		// Before 4.1.9 and 5.0.5, a grant on the whole keyspace fails (CASSANDRA-20171).
		remedy = "Run in cqlsh:"
		for _, view := range nodes.Views {
			remedy += fmt.Sprintf(" GRANT SELECT ON system_views.%s TO '%s';", view, strings.ReplaceAll(access.Username, "'", "''"))
		}
	}
	return &decide.Problem{
		Reason: v1alpha1.ReasonBlocked, OfNode: true,
		Message: fmt.Sprintf("%s (%s) does not answer Weir: %s. %s", m.Name, m.Datacenter, strings.TrimSuffix(nodes.Silence(err), "."), remedy),
	}
}
