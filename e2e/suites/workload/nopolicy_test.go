package workload

import (
	"context"
	"fmt"
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/rollout/decide"
)

// TestWithoutMutatingPolicies checks that without MutatingAdmissionPolicy, the Deployment stays paused
// between releases to hold new templates, and that Weir restores a pin that a GitOps tool removes.
func TestWithoutMutatingPolicies(t *testing.T) {
	t.Parallel()
	s := framework.NewSandbox(t, "workload-nopolicy", append(bulk, "--disable-mutating-policies")...)
	old, err := framework.NewEnvironment(t.Context(), s, framework.Options{WithoutController: true, WithoutMutatingPolicies: true})
	framework.Must(t, err)
	w := newWeb(t, old, 3)
	for _, version := range []string{"v2", "v3"} {
		stable := w.rollout.Status.Stable.Revision
		w.apply(t, decide.Effect{Kind: decide.EffectPause, Revision: stable})
		w.push(t, version)
		w.refused(t, decide.Effect{Kind: decide.EffectUnpause, Revision: stable, Size: -1}, "the template is a new one")
		revision := w.startRelease(t, 2)
		verified := w.grow(t, revision, 3)

		w.resync(t)
		framework.Eventually(t, waitTimeout, "the GitOps tool's Service to be unpinned", func(context.Context) error {
			if b := w.observe(t).Backends[0]; b.Revision != "" || b.ReadyCanary != 3 {
				return fmt.Errorf("backend %+v", b)
			}
			return nil
		})
		w.apply(t, decide.Effect{Kind: decide.EffectPin, Name: "web", Revision: stable})
		framework.Eventually(t, waitTimeout, "the pin to be back", func(context.Context) error {
			if b := w.observe(t).Backends[0]; b.Revision != stable || b.Seen != stable || w.ready(t, b.Name) != 3 || b.ReadyCanary != 0 {
				return fmt.Errorf("backend %+v", b)
			}
			return nil
		})

		w.startAdopting(t)
		w.handOver(t, revision, nil)
		w.finish(t, revision, 3)
		if kept := w.pods.survivors(verified); len(kept) != 3 {
			t.Errorf("of the verified pods %v only %v are left", verified, kept)
		}
	}
	if versions := w.pods.revisions(); len(versions) != 3 {
		t.Errorf("pods of versions %v", versions)
	}
}
