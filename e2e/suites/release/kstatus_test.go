package release

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	kstatus "sigs.k8s.io/cli-utils/pkg/kstatus/status"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// kstatusIs checks how the kstatus library, and so Flux and Helm, read a Rollout.
func kstatusIs(f *framework.Fixture, r *v1alpha1.Rollout, want kstatus.Status) {
	f.T.Helper()
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(r)
	f.Must(err)
	u := &unstructured.Unstructured{Object: object}
	u.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("Rollout"))
	result, err := kstatus.Compute(u)
	f.Must(err)
	if result.Status != want {
		f.T.Errorf("kstatus reads %s as %s, not %s", framework.State(r), result.Status, want)
	}
}
