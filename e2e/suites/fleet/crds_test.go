package fleet

import (
	"context"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestLateCRDs checks that the controller releases without the CRDs of classes and Freezes, as after an
// upgrade with crds.upgrade=false, and needs no restart when they arrive.
func TestLateCRDs(t *testing.T) {
	f := newTeam(t)
	f.Timeout += 30 * time.Second // The controller looks for new kinds that often.
	crds := func(args ...string) {
		const prefix = "--filename=../../../charts/weir/crds/weir.dev_"
		f.MustKubectl(framework.Admin, "", append(args, prefix+"rolloutclasses.yaml", prefix+"freezes.yaml")...)
	}
	resume := f.Suspend("stop", "start", framework.ControllerName)
	crds("delete")
	resume()
	f.start(v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{framework.Hold(100, "1s")}})
	f.Push("v2", nil)
	f.Await("the promotion", framework.Promoted(1))
	f.useClass(f.Namespace)
	f.Push("v3", nil)
	f.Await("the missing class", inState(v1alpha1.ReasonInvalidSpec, 1))

	crds("create")
	f.Eventually("the kinds to be served", func(ctx context.Context) error {
		_, _, err := f.Kubectl(ctx, framework.Admin, "", "get", "rolloutclasses,freezes")
		return err
	})
	f.MustKubectl(framework.Admin, "", "apply", "-f", "../../../docs/examples/32-classes.yaml")
	f.Weir(0, framework.Admin, "freeze", f.Namespace, "--for", "1h", "--reason", "upgrade")
	f.createClass(limited(1))
	f.Await("the Freeze", inState(v1alpha1.ReasonFrozen, 1))
	f.MustKubectl(framework.Admin, "", "wait", "--for=condition=Ready", "rolloutclass/"+f.Namespace, "--timeout", f.Timeout.String())
	f.MustKubectl(framework.Admin, "", "delete", "freeze", f.Namespace)
	f.Await("the second promotion", framework.Promoted(2))
}
