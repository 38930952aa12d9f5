package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
	"github.com/weir-dev/weir/rollout/explain"
)

// cassandraName returns the NAME in wcr/NAME, and reports whether arg has that form.
func cassandraName(arg string) (name string, ok bool) {
	return strings.CutPrefix(arg, "wcr/")
}

// cassandra reads the CassandraRollout that a command names.
func (s *session) cassandra(ctx context.Context, name string) (client.Client, *v1alpha1.CassandraRollout, error) {
	c, namespace, err := s.connect()
	if err != nil {
		return nil, nil, err
	}
	r := &v1alpha1.CassandraRollout{}
	err = c.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, r)
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil, fmt.Errorf("CassandraRollout %q does not exist in namespace %q: 'kubectl get wcr -A' lists all", name, namespace)
	case meta.IsNoMatchError(err):
		return nil, nil, errors.New("this cluster has no CassandraRollouts: install the CRDs of Weir's chart, or choose another cluster by --context or --kubeconfig")
	case err != nil:
		return nil, nil, explain.Cannot(fmt.Sprintf("read CassandraRollout %s/%s", namespace, name), err)
	}
	return c, r, nil
}

// ring reads a CassandraRollout and makes clients for its clusters.
func (s *session) ring(ctx context.Context, name string) (inspect.Clusters, *v1alpha1.CassandraRollout, error) {
	local, r, err := s.cassandra(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	clusters, err := s.connectRing(local, r)
	return clusters, r, err
}

// connectRing returns clients for the clusters of r, given the client for the cluster that stores r.
func (s *session) connectRing(local client.Client, r *v1alpha1.CassandraRollout) (inspect.Clusters, error) {
	file, err := s.rules.Load()
	if err != nil {
		return nil, fmt.Errorf("cannot read the kubeconfig: %w", err)
	}
	clusters := inspect.Clusters{"": local}
	for _, cluster := range sets.RemoteClusters(&r.Spec) {
		if file.Contexts[cluster] == nil {
			continue
		}
		if clusters[cluster], _, err = s.inContext(cluster).connect(); err != nil {
			return nil, fmt.Errorf("context %s: %w", cluster, err)
		}
	}
	return clusters, nil
}

// manualStepError returns an error that asks the user to run command in a datacenter's cluster.
func manualStepError(r *v1alpha1.CassandraRollout, datacenter, command string) error {
	return fmt.Errorf("datacenter %s was not changed, because your kubeconfig has no context named %q. Run this in that cluster: kubectl -n %s %s",
		datacenter, r.Spec.ClusterOf(datacenter), r.Namespace, command)
}
