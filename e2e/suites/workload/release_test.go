package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	discoveryv1 "k8s.io/api/discovery/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload"
)

// startRelease pins the Service, starts a canary of the pushed template at the given size, and returns
// its revision.
func (w *web) startRelease(t *testing.T, size int32) string {
	t.Helper()
	revision := w.startCanary(t, size)
	w.pods.of(t, revision, size)
	return revision
}

// startCanary is startRelease without the wait for the canary's pods.
func (w *web) startCanary(t *testing.T, size int32) string {
	t.Helper()
	facts := w.observe(t)
	revision := facts.Target.Revision
	w.updateStatus(t, func(status *v1alpha1.RolloutStatus) {
		status.Canary.Revision = revision
		status.Release.Number++
		status.Release.Stage = v1alpha1.StageProgressing
		status.Record.ReleaseSeq = status.Record.Seq + 1
		status.Record.ExposureSeq = status.Record.Seq + 1
		status.Workload.UID = facts.Target.UID
	})
	for _, set := range facts.Sets {
		if set.Owner == decide.OwnerTarget && set.Revision == revision && set.Size == 0 {
			w.apply(t, decide.Effect{Kind: decide.EffectDeleteDuplicate, Name: set.Name})
		}
	}
	w.apply(t, decide.Effect{Kind: decide.EffectEnsureBackend, Name: "web-canary", Revision: revision})
	w.apply(t, decide.Effect{Kind: decide.EffectPin, Name: "web", Revision: w.rollout.Status.Stable.Revision})
	w.apply(t, decide.Effect{Kind: decide.EffectCreateCanary, Revision: revision, Size: size})
	return revision
}

// canary returns the ReplicaSet of a revision.
func (w *web) canary(t *testing.T, revision string) decide.Set {
	t.Helper()
	for _, set := range w.observe(t).Sets {
		if set.Hash == revision {
			return set
		}
	}
	t.Fatalf("there is no set of revision %s", revision)
	return decide.Set{}
}

// awaitAvailable waits until a revision's ReplicaSet reports size available pods. Its status lags behind
// pod readiness.
func (w *web) awaitAvailable(t *testing.T, revision string, size int32) {
	t.Helper()
	framework.Eventually(t, waitTimeout, fmt.Sprintf("%d available pods of %s", size, revision), func(context.Context) error {
		if set := w.canary(t, revision); set.Available != size {
			return fmt.Errorf("set %+v", set)
		}
		return nil
	})
}

// grow scales the canary up to size and waits for its pods.
func (w *web) grow(t *testing.T, revision string, size int32) []string {
	t.Helper()
	w.apply(t, decide.Effect{Kind: decide.EffectScaleCanary, Name: w.canary(t, revision).Name, Size: size, Raise: true})
	return w.pods.of(t, revision, size)
}

// startAdopting records that the canary has passed, and unpins the Service.
func (w *web) startAdopting(t *testing.T) {
	t.Helper()
	w.updateStatus(t, func(status *v1alpha1.RolloutStatus) { status.Release.Stage = v1alpha1.StageAdopting })
	w.apply(t, decide.Effect{Kind: decide.EffectUnpin, Name: "web"})
}

// nextOfHandOver returns the next effect of the handover. wait is true if the Deployment controller must
// act first, and done is true if the handover is complete.
func nextOfHandOver(facts workload.Facts, revision string) (effect decide.Effect, wait, done bool) {
	i := slices.IndexFunc(facts.Sets, func(s decide.Set) bool { return s.Hash == revision })
	if i < 0 {
		return effect, true, false
	}
	canary := facts.Sets[i]
	switch {
	case canary.Owner == decide.OwnerNone:
		return effect, true, false
	case canary.Owner == decide.OwnerWeir && canary.Size != facts.Target.Replicas:
		grows := canary.Size < facts.Target.Replicas
		return decide.Effect{Kind: decide.EffectScaleCanary, Name: canary.Name, Size: facts.Target.Replicas, Raise: grows}, false, false
	case canary.Owner == decide.OwnerWeir && (!facts.Target.Vetoed || facts.Target.Paused):
		return decide.Effect{Kind: decide.EffectBeginHandOver, Revision: revision, Raise: true}, false, false
	case canary.Owner == decide.OwnerWeir:
		return decide.Effect{Kind: decide.EffectAdopt, Name: canary.Name, Revision: revision, Raise: true}, false, false
	case facts.Target.Vetoed:
		return decide.Effect{Kind: decide.EffectEndHandOver}, false, false
	}
	for _, set := range facts.Sets {
		if set.Vetoed {
			return decide.Effect{Kind: decide.EffectUnlock, Name: set.Name}, false, false
		}
	}
	return effect, false, true
}

// handOver performs the handover. If crash is not nil, it is called after each effect, and stops the
// handover by returning true.
func (w *web) handOver(t *testing.T, revision string, crash func(decide.EffectKind) bool) {
	t.Helper()
	crashed := errors.New("crashed")
	step := func(ctx context.Context) error {
		facts, err := w.workload.Observe(ctx, w.rollout, []string{"web"}, true)
		if err != nil {
			return err
		}
		effect, wait, done := nextOfHandOver(facts, revision)
		switch {
		case done:
			return nil
		case wait:
			return errors.New("waiting for the adoption")
		}
		if err := w.workload.Apply(ctx, w.basis(), effect); err != nil {
			return err
		}
		if crash != nil && crash(effect.Kind) {
			return crashed
		}
		return fmt.Errorf("%s is done", effect.Kind)
	}
	framework.Eventually(t, waitTimeout, "handover of "+revision, func(ctx context.Context) error {
		err := step(ctx)
		if errors.Is(err, crashed) {
			return nil
		}
		return err
	})
}

// release promotes a version without pausing between steps.
func (w *web) release(t *testing.T, version string, size int32) (revision string, verified []string) {
	t.Helper()
	w.push(t, version)
	revision = w.startRelease(t, 1)
	verified = w.grow(t, revision, size)
	w.startAdopting(t)
	w.handOver(t, revision, nil)
	w.finish(t, revision, size)
	return revision, verified
}

// finish waits until the revision is the only one, and records it as stable.
func (w *web) finish(t *testing.T, revision string, size int32) {
	t.Helper()
	w.awaitComplete(t, size)
	w.updateStatus(t, func(status *v1alpha1.RolloutStatus) {
		status.Stable.Revision, status.Canary.Revision = revision, ""
		status.Release.Stage = v1alpha1.StageIdle
	})
	w.apply(t, decide.Effect{Kind: decide.EffectDeleteBackend, Name: "web-canary"})
}

// ready counts the ready endpoints of a Service, of all versions.
func (w *web) ready(t *testing.T, service string) int {
	t.Helper()
	list := &discoveryv1.EndpointSliceList{}
	framework.Must(t, w.weir.List(t.Context(), list, client.InNamespace(w.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service}))
	n := 0
	for i := range list.Items {
		for _, e := range list.Items[i].Endpoints {
			if ready := e.Conditions.Ready; ready == nil || *ready {
				n++
			}
		}
	}
	return n
}
