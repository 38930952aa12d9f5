package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/generate"
)

// initRing prints the manifests and the steps for a Cassandra ring. remotes are kubeconfig contexts.
func (s *session) initRing(cmd *cobra.Command, name string, remotes []string) error {
	if len(name) > generate.MaxNameLength || name == v1alpha1.RolloutOff || len(validation.IsDNS1123Subdomain(name)) > 0 {
		return usageError(cmd, fmt.Errorf("%q cannot name a CassandraRollout: use up to %d lowercase letters, digits and hyphens, other than off", name, generate.MaxNameLength))
	}
	local, namespace, err := s.connect()
	if err != nil {
		return err
	}
	file, err := s.rules.Load()
	if err != nil {
		return fmt.Errorf("cannot read the kubeconfig: %w", err)
	}
	m, err := generate.ForRing(cmd.Context(), &generate.RingRequest{
		Key: client.ObjectKey{Namespace: namespace, Name: name}, Local: local, Remotes: remotes, Contexts: file.Contexts,
		Connect: func(context string) (client.Client, error) {
			c, _, err := s.inContext(context).connect()
			return c, err
		},
		Flags: func(context string) string {
			if context == "" {
				return s.clusterFlags()
			}
			return s.inContext(context).clusterFlags()
		},
	})
	if err != nil {
		return err
	}
	return s.printManifests(m)
}

// inContext returns a session for another cluster. Flags such as --server and --token apply only to the local one.
func (s *session) inContext(name string) *session {
	there := &session{rules: s.rules}
	there.overrides.CurrentContext, there.overrides.Timeout = name, (10 * time.Second).String()
	there.overrides.AuthInfo.Impersonate, there.overrides.AuthInfo.ImpersonateGroups = s.overrides.AuthInfo.Impersonate, s.overrides.AuthInfo.ImpersonateGroups
	return there
}
