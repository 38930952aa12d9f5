package framework

import (
	"fmt"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// AwaitNamed is like Await for another Rollout in the namespace.
func (f *Fixture) AwaitNamed(name, what string, ok Condition) *v1alpha1.Rollout {
	f.T.Helper()
	r, err := Await(f.T.Context(), f.Admin, &v1alpha1.RolloutList{}, f.Key(name), f.Timeout, ok)
	if err != nil {
		f.Must(fmt.Errorf("cannot wait for %s: %w; %s", what, err, Describe(r)))
	}
	return r
}

// AwaitDeploymentNamed waits until another Deployment in the namespace is rolled out.
func (f *Fixture) AwaitDeploymentNamed(name string) {
	f.T.Helper()
	if _, err := Await(f.T.Context(), f.Admin, &appsv1.DeploymentList{}, f.Key(name), f.Timeout, RolledOut); err != nil {
		f.Must(fmt.Errorf("cannot wait for Deployment %s: %w", name, err))
	}
}
