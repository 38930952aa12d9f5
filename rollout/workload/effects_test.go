package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/rollout/decide"
)

// writes records the writes that reach the API server.
type writes struct {
	client.WithWatch
	requests []string
}

// record wraps a client to record its writes.
func record(api client.WithWatch) *writes {
	w := &writes{}
	w.WithWatch = interceptor.NewClient(api, interceptor.Funcs{
		Patch: func(ctx context.Context, api client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
			data, err := patch.Data(obj)
			if err != nil {
				return err
			}
			w.requests = append(w.requests, fmt.Sprintf("patch %s %s", obj.GetName(), data))
			return api.Patch(ctx, obj, patch, opts...)
		},
		Create: func(ctx context.Context, api client.WithWatch, obj client.Object, opts ...client.CreateOption) error {
			w.requests = append(w.requests, "create "+obj.GetName())
			return api.Create(ctx, obj, opts...)
		},
		Update: func(ctx context.Context, api client.WithWatch, obj client.Object, opts ...client.UpdateOption) error {
			w.requests = append(w.requests, "update "+obj.GetName())
			return api.Update(ctx, obj, opts...)
		},
		Delete: func(ctx context.Context, api client.WithWatch, obj client.Object, opts ...client.DeleteOption) error {
			o := (&client.DeleteOptions{}).ApplyOptions(opts)
			if o.Preconditions == nil || o.Preconditions.UID == nil || o.Preconditions.ResourceVersion == nil {
				return errors.New("a deletion needs preconditions on UID and resourceVersion")
			}
			w.requests = append(w.requests, fmt.Sprintf("delete %s %s", obj.GetName(), *o.PropagationPolicy))
			o.Preconditions = nil // The fake API server does not support preconditions.
			return api.Delete(ctx, obj, &client.DeleteOptions{PropagationPolicy: o.PropagationPolicy})
		},
	})
	return w
}

// routesAre returns a Basis.Routes function that always reports o.
func routesAre(o providers.Observation) func(context.Context) (providers.Observation, error) {
	return func(context.Context) (providers.Observation, error) { return o, nil }
}

var (
	unsplit = providers.Observation{Accepted: true, Processed: true}
	split   = providers.Observation{Split: true, Weight: 500, LowestWeight: 500, Accepted: true, Processed: true}
	zero    = providers.Observation{Split: true, Accepted: true, Processed: true}
)

// effectCase is a test case that applies one effect to a set of objects.
type effectCase struct {
	reason  string
	rollout *v1alpha1.Rollout
	objs    []client.Object
	routes  *providers.Observation
	effect  decide.Effect
	// want lists the expected write requests.
	want []string
	err  error
}

// run applies the effect and checks the error and the writes.
func (tc effectCase) run(t *testing.T) {
	t.Helper()
	r := tc.rollout
	if r == nil {
		r = rollout()
	}
	c, api := newTestClient(t, append(tc.objs, r)...)
	w := record(api)
	c.fence.Writer = w
	if err := api.Get(t.Context(), client.ObjectKeyFromObject(r), r); err != nil {
		t.Fatal(err)
	}
	basis := Basis{Rollout: r, Services: []string{"web"}}
	if tc.routes != nil {
		basis.Routes = routesAre(*tc.routes)
	}
	err := c.Apply(t.Context(), basis, tc.effect)
	if !errors.Is(err, tc.err) {
		t.Fatalf("%s\nerror = %v, want %v", tc.reason, err, tc.err)
	}
	if diff := cmp.Diff(tc.want, w.requests); diff != "" {
		t.Errorf("%s (-want +got):\n%s\nerror: %v", tc.reason, diff, err)
	}
}

func TestEffectsAreComplete(t *testing.T) {
	others := []decide.EffectKind{decide.EffectAddFinalizer, decide.EffectRemoveFinalizer, decide.EffectSetWeight, decide.EffectRestoreRoute}
	for _, kind := range others {
		if Handles(kind) {
			t.Errorf("effect %s is on routes or the Rollout: others perform it", kind)
		}
		c, _ := newTestClient(t, rollout())
		if err := c.Apply(t.Context(), Basis{Rollout: rollout()}, decide.Effect{Kind: kind}); err == nil {
			t.Errorf("effect %s must be refused rather than ignored", kind)
		}
	}
	if !Handles(decide.EffectAdopt) || !slices.Contains([]bool{Handles(decide.EffectPin)}, true) {
		t.Error("effects on the workload and its Services are performed here")
	}
}

func TestIncrease(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	up := decide.Effect{Kind: decide.EffectScaleCanary, Name: "web-" + v2, Size: 3, Raise: true}
	pinnedAndSeen := []client.Object{service(pinned(stableHash)), slice("web", stableHash)}
	objects := func(objs ...client.Object) []client.Object {
		return append(append([]client.Object{deployment(), owned(stableHash, "v1", 4), canarySet(2)}, pinnedAndSeen...), objs...)
	}
	cases := map[string]effectCase{
		"Up": {
			reason: "The canary grows while every Service is pinned.",
			objs:   objects(), routes: &zero, effect: up,
			want: []string{`patch web-` + v2 + ` {"metadata":{"annotations":{"weir.dev/seq":"10"},"resourceVersion":"999"},"spec":{"replicas":3}}`},
		},
		"NotPinned": {
			reason: "Callers that bypass the routes must not reach the canary.",
			objs:   []client.Object{deployment(), owned(stableHash, "v1", 4), canarySet(2), service(), slice("web", "")},
			routes: &zero, effect: up, err: ErrPrecondition,
		},
		"PinNotSeen": {
			reason: "A pin does not count until the EndpointSlice controller has applied it.",
			objs:   []client.Object{deployment(), owned(stableHash, "v1", 4), canarySet(2), service(pinned(stableHash)), slice("web", "")},
			routes: &zero, effect: up, err: ErrPrecondition,
		},
		"Shared": {
			reason:  "With otherCallers Shared nothing is pinned.",
			rollout: rollout(func(r *v1alpha1.Rollout) { r.Spec.Traffic.OtherCallers = v1alpha1.OtherCallersShared }),
			objs:    []client.Object{deployment(), owned(stableHash, "v1", 4), canarySet(2), service(), slice("web", "")},
			routes:  &zero, effect: up,
			want: []string{`patch web-` + v2 + ` {"metadata":{"annotations":{"weir.dev/seq":"10"},"resourceVersion":"999"},"spec":{"replicas":3}}`},
		},
		"Adopting": {
			reason:  "While adopting, Services are unpinned by design.",
			rollout: rollout(func(r *v1alpha1.Rollout) { r.Status.Release.Stage = v1alpha1.StageAdopting }),
			objs:    []client.Object{deployment(), owned(stableHash, "v1", 4), canarySet(2), service(), slice("web", "")},
			routes:  &unsplit, effect: up,
			want: []string{`patch web-` + v2 + ` {"metadata":{"annotations":{"weir.dev/seq":"10"},"resourceVersion":"999"},"spec":{"replicas":3}}`},
		},
		"Revert": {
			reason: "A revert with the full weight serves all callers, and must follow the replicas.",
			rollout: rollout(func(r *v1alpha1.Rollout) {
				r.Status.Release.GoesBack, r.Status.Record.DesiredWeight = true, v1alpha1.FullWeight
			}),
			objs:   []client.Object{deployment(), owned(stableHash, "v1", 4), canarySet(2), service(pinned(v2)), slice("web", v2)},
			routes: &zero, effect: up,
			want: []string{`patch web-` + v2 + ` {"metadata":{"annotations":{"weir.dev/seq":"10"},"resourceVersion":"999"},"spec":{"replicas":3}}`},
		},
		"NewTemplate": {
			reason: "The workload's template no longer matches the canary.",
			objs: append([]client.Object{
				deployment(func(d *appsv1.Deployment) { d.Spec.Template = podTemplate("v3") }), owned(stableHash, "v1", 4), canarySet(2),
			}, pinnedAndSeen...),
			routes: &zero, effect: up, err: ErrPrecondition,
		},
		"Deleting": {
			reason: "Exposure does not increase for a Rollout that is being deleted.",
			rollout: rollout(func(r *v1alpha1.Rollout) {
				r.DeletionTimestamp = &metav1.Time{Time: epoch}
				r.Finalizers = []string{v1alpha1.Finalizer}
			}),
			objs: objects(), routes: &zero, effect: up, err: ErrPrecondition,
		},
		"EarlierTerm": {
			reason:  "A set that this controller has not fenced yet may be written by its predecessor.",
			rollout: rollout(func(r *v1alpha1.Rollout) { r.Status.Record.TermSeq = 9 }),
			objs:    objects(), routes: &zero, effect: up, err: ErrPrecondition,
		},
		"Fenced": {
			reason:  "A ReplicaSet with a newer fencing token belongs to another controller.",
			rollout: rollout(func(r *v1alpha1.Rollout) { r.Status.Record.Seq, r.Status.Record.TermSeq = 7, 0 }),
			objs:    objects(), routes: &zero, effect: up, err: ErrFenced,
		},
		"Adopted": {
			reason: "Only the workload's controller scales an adopted ReplicaSet.",
			objs: append([]client.Object{deployment(), owned(stableHash, "v1", 4), canarySet(2, func(rs *appsv1.ReplicaSet) {
				rs.OwnerReferences[0].Controller = new(bool)
				*rs.OwnerReferences[0].Controller = true
			})}, pinnedAndSeen...),
			routes: &zero, effect: up, err: ErrPrecondition,
		},
		"Gone": {
			reason: "A deleted ReplicaSet requires a new decision.",
			objs:   append([]client.Object{deployment(), owned(stableHash, "v1", 4)}, pinnedAndSeen...),
			routes: &zero, effect: up, err: ErrPrecondition,
		},
		"NotAnIncrease": {
			reason: "An effect that was not checked as an increase must not scale up.",
			objs:   objects(), routes: &zero, err: ErrPrecondition,
			effect: decide.Effect{Kind: decide.EffectScaleCanary, Name: "web-" + v2, Size: 3},
		},
		"Down": {
			reason: "The canary shrinks without further conditions.",
			objs:   []client.Object{deployment(), canarySet(2)},
			effect: decide.Effect{Kind: decide.EffectScaleCanary, Name: "web-" + v2, Size: 1},
			want:   []string{`patch web-` + v2 + ` {"metadata":{"annotations":{"weir.dev/seq":"10"},"resourceVersion":"999"},"spec":{"replicas":1}}`},
		},
	}
	for name, tc := range cases {
		t.Run(name, tc.run)
	}
}

// TestStaleRollout checks that no effect writes if the Rollout is stale.
func TestStaleRollout(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	objs := []client.Object{
		rollout(), deployment(), owned(stableHash, "v1", 4), owned("6b5c4d8f9", "v0", 0), canarySet(2), service(), slice("web", ""), canaryService(),
	}
	basis := Basis{
		Rollout: rollout(func(r *v1alpha1.Rollout) {
			r.ResourceVersion = "6"
			r.Spec.Traffic.OtherCallers = v1alpha1.OtherCallersShared
		}),
		Services: []string{"web"},
		Routes:   routesAre(unsplit),
	}
	cases := map[string]struct{ effect decide.Effect }{
		"Label":           {effect: decide.Effect{Kind: decide.EffectLabel}},
		"Unpause":         {effect: decide.Effect{Kind: decide.EffectUnpause, Revision: v2, Size: -1}},
		"Pin":             {effect: decide.Effect{Kind: decide.EffectPin, Name: "web", Revision: stableHash}},
		"EnsureBackend":   {effect: decide.Effect{Kind: decide.EffectEnsureBackend, Name: "web-canary", Revision: v2}},
		"DeleteBackend":   {effect: decide.Effect{Kind: decide.EffectDeleteBackend, Name: "web-canary"}},
		"CreateCanary":    {effect: decide.Effect{Kind: decide.EffectCreateCanary, Revision: v2, Size: 1}},
		"ScaleCanary":     {effect: decide.Effect{Kind: decide.EffectScaleCanary, Name: "web-" + v2, Size: 3, Raise: true}},
		"Shrink":          {effect: decide.Effect{Kind: decide.EffectScaleCanary, Name: "web-" + v2, Size: 1}},
		"DeleteCanary":    {effect: decide.Effect{Kind: decide.EffectDeleteCanary, Name: "web-" + v2}},
		"DeleteDuplicate": {effect: decide.Effect{Kind: decide.EffectDeleteDuplicate, Name: "web-6b5c4d8f9"}},
		"FenceCanary":     {effect: decide.Effect{Kind: decide.EffectFenceCanary, Name: "web-" + v2}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c, api := newTestClient(t, objs...)
			w := record(api)
			c.fence.Writer = w
			err := c.Apply(t.Context(), basis, tc.effect)
			if !errors.Is(err, ErrPrecondition) || len(w.requests) > 0 {
				t.Errorf("%s on a stale Rollout: error %v, writes %v", tc.effect.Kind, err, w.requests)
			}
		})
	}
}

// TestConfirmOrder checks that the Rollout is confirmed between the read and the write of an object, so
// that a change to either fails the write.
func TestConfirmOrder(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	r := rollout(func(r *v1alpha1.Rollout) { r.Spec.Traffic.OtherCallers = v1alpha1.OtherCallersShared })
	c, api := newTestClient(t, r, deployment(), owned(stableHash, "v1", 4), canarySet(2))
	if err := api.Get(t.Context(), client.ObjectKeyFromObject(r), r); err != nil {
		t.Fatal(err)
	}
	var order []string
	c.live = interceptor.NewClient(api, interceptor.Funcs{
		Get: func(ctx context.Context, api client.WithWatch, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
			switch obj.(type) {
			case *appsv1.ReplicaSet:
				order = append(order, "read set")
			case *metav1.PartialObjectMetadata:
				order = append(order, "read Rollout")
			}
			return api.Get(ctx, key, obj, opts...)
		},
	})
	c.fence.Live = c.live
	c.fence.Writer = interceptor.NewClient(api, interceptor.Funcs{
		Patch: func(ctx context.Context, api client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
			order = append(order, "write set")
			return api.Patch(ctx, obj, patch, opts...)
		},
	})
	effect := decide.Effect{Kind: decide.EffectScaleCanary, Name: "web-" + v2, Size: 3, Raise: true}
	if err := c.Apply(t.Context(), Basis{Rollout: r}, effect); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"read set", "read Rollout", "write set"}, order); diff != "" {
		t.Errorf("order (-want +got):\n%s", diff)
	}
}
