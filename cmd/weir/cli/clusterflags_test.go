package cli

import (
	"testing"

	"k8s.io/client-go/tools/clientcmd"
)

func TestClusterFlags(t *testing.T) {
	t.Chdir("/")
	for _, tc := range []struct{ kubeconfig, context, want string }{
		{"", "", ""},
		{"", "arn:aws:eks:eu-west-1:1:cluster/prod", " --context arn:aws:eks:eu-west-1:1:cluster/prod"},
		{"my clusters.yaml", "bob's $HOME", ` --kubeconfig '/my clusters.yaml' --context 'bob'\''s $HOME'`},
	} {
		s := &session{rules: clientcmd.ClientConfigLoadingRules{ExplicitPath: tc.kubeconfig}}
		s.overrides.CurrentContext = tc.context
		if got := s.clusterFlags(); got != tc.want {
			t.Errorf("got %q, want %q", got, tc.want)
		}
	}
}
