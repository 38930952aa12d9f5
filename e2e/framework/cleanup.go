package framework

import (
	"context"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// EndWith ends the shop's pods with a test, so that later tests do not pay for their probes and
// scrapes. If the test has failed, it logs the Situation first.
func (s *Shop) EndWith(t testing.TB) {
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		if t.Failed() {
			t.Log(s.Situation(ctx))
		}
		if err := s.Admin.DeleteAllOf(ctx, &appsv1.Deployment{}, client.InNamespace(s.Namespace)); err != nil {
			t.Errorf("cannot delete the Deployments of %s: %v", s.Namespace, err)
		}
	})
}
