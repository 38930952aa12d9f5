package workload

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// countingMutex guards the counts, because some reads are concurrent.
var countingMutex sync.Mutex

// counting counts the reads by kind.
type counting struct {
	client.Reader
	reads map[string]int
}

func (c counting) count(kind string) {
	countingMutex.Lock()
	defer countingMutex.Unlock()
	c.reads[kind]++
}

func (c counting) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	kind := "Deployment"
	switch obj.(type) {
	case *appsv1.ReplicaSet:
		kind = "ReplicaSet"
	case *corev1.Service:
		kind = "Service"
	case *metav1.PartialObjectMetadata:
		kind = "Rollout"
	}
	c.count(kind)
	return c.Reader.Get(ctx, key, obj, opts...)
}

func (c counting) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	c.count("list")
	return c.Reader.List(ctx, list, opts...)
}

// TestSnapshotReuse checks which objects an effect reads again instead of reusing the decision's snapshot.
func TestSnapshotReuse(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	grow := decide.Effect{Kind: decide.EffectScaleCanary, Name: "web-" + v2, Revision: v2, Size: 4, Raise: true}
	shrink := decide.Effect{Kind: decide.EffectScaleCanary, Name: "web-" + v2, Revision: v2, Size: 1}
	pause := decide.Effect{Kind: decide.EffectPause, Revision: v2}
	begin := decide.Effect{Kind: decide.EffectBeginHandOver, Revision: v2, Size: 2, Raise: true}
	adopt := decide.Effect{Kind: decide.EffectAdopt, Name: "web-" + v2, Revision: v2, Size: 2, Raise: true}
	unmet := func(err error) bool { return errors.Is(err, ErrPrecondition) }
	edit := func(t *testing.T, api client.Client, obj client.Object, change func()) {
		t.Helper()
		if err := api.Get(t.Context(), client.ObjectKeyFromObject(obj), obj); err != nil {
			t.Fatal(err)
		}
		change()
		if err := api.Update(t.Context(), obj); err != nil {
			t.Fatal(err)
		}
	}
	cases := map[string]struct {
		reason string
		effect decide.Effect
		// read and recorded are the ages of the snapshot and the status update when the effect runs.
		read, recorded time.Duration
		noRecord       bool
		meanwhile      func(t *testing.T, api client.Client)
		want           map[string]int
		err            func(error) bool
	}{
		"Recorded": {
			reason: "Nothing is reread right after the status update, because the write itself is conditional.",
			effect: shrink, want: map[string]int{},
		},
		"Increase": {
			reason: "The status update also confirms an increase, if the caches show no change.",
			effect: grow, want: map[string]int{},
		},
		"IncreaseAfterStall": {
			reason: "An old status update confirms no increase.",
			effect: grow, recorded: 2 * maxStatusAge, want: map[string]int{"Rollout": 1},
		},
		"IncreaseAfterPush": {
			reason: "A canary that was superseded after the decision gets no more pods.",
			effect: grow, want: map[string]int{"Deployment": 6, "list": 2},
			meanwhile: func(t *testing.T, api client.Client) {
				d := deployment()
				edit(t, api, d, func() { d.Spec.Template, d.Generation = podTemplate("v3"), d.Generation+1 })
			},
			err: unmet,
		},
		"IncreaseOfDeleted": {
			reason: "A Rollout that was deleted after the status update gets no more pods.",
			effect: grow, want: map[string]int{"Rollout": 1, "Deployment": 1},
			meanwhile: func(t *testing.T, api client.Client) {
				r := rollout()
				edit(t, api, r, func() { r.Finalizers = []string{v1alpha1.Finalizer} })
				if err := api.Delete(t.Context(), r); err != nil {
					t.Fatal(err)
				}
			},
			err: func(err error) bool { return errors.Is(err, ErrPrecondition) },
		},
		"NotRecorded": {
			reason: "Without a status update, the Rollout is reread.",
			effect: shrink, noRecord: true, want: map[string]int{"Rollout": 1},
		},
		"OldStatusUpdate": {
			reason: "A process that stalled after its status update rereads the Rollout.",
			effect: shrink, recorded: 2 * maxStatusAge, want: map[string]int{"Rollout": 1},
		},
		"OldRead": {
			reason: "With an expired snapshot, both the ReplicaSet and the Rollout are reread.",
			effect: shrink, read: 2 * maxSnapshotAge, want: map[string]int{"ReplicaSet": 1, "Rollout": 1},
		},
		"HandOver": {
			reason: "The handover is irreversible, so it always rereads the Rollout.",
			effect: begin, want: map[string]int{"Rollout": 1},
		},
		"HandOverScaled": {
			reason: "The handover notices a scaled Deployment.",
			effect: begin, want: map[string]int{"Deployment": 2, "ReplicaSet": 1},
			meanwhile: func(t *testing.T, api client.Client) {
				d := deployment()
				edit(t, api, d, func() { d.Spec.Replicas, d.Generation = new(int32(3)), d.Generation+1 })
			},
			err: unmet,
		},
		"HandOverShrunk": {
			reason: "The handover notices a smaller canary.",
			effect: begin, want: map[string]int{"Deployment": 1, "ReplicaSet": 1},
			meanwhile: func(t *testing.T, api client.Client) {
				rs := canarySet(2)
				edit(t, api, rs, func() { rs.Spec.Replicas = new(int32(1)) })
			},
			err: unmet,
		},
		"HandOverReplaced": {
			reason: "The handover notices a replaced ReplicaSet.",
			effect: begin, want: map[string]int{"Deployment": 1, "ReplicaSet": 1},
			meanwhile: func(t *testing.T, api client.Client) {
				if err := api.Delete(t.Context(), canarySet(2)); err != nil {
					t.Fatal(err)
				}
				if err := api.Create(t.Context(), canarySet(2, func(rs *appsv1.ReplicaSet) { rs.UID = "other" })); err != nil {
					t.Fatal(err)
				}
			},
			err: unmet,
		},
		"Adopt": {
			reason: "The adoption writes the canary conditionally and rereads the workload.",
			effect: adopt, want: map[string]int{"Deployment": 1, "Rollout": 1},
		},
		"AdoptScaled": {
			reason: "A workload scaled after the decision adopts nothing, because its controller would remove pods.",
			effect: adopt, want: map[string]int{"Deployment": 1},
			meanwhile: func(t *testing.T, api client.Client) {
				d := deployment()
				edit(t, api, d, func() { d.Spec.Replicas, d.Generation = new(int32(3)), d.Generation+1 })
			},
			err: unmet,
		},
		"AdoptWithoutLock": {
			reason: "Without the handover lock, the Deployment would roll instead of adopting.",
			effect: adopt, want: map[string]int{"Deployment": 1},
			meanwhile: func(t *testing.T, api client.Client) {
				d := deployment()
				edit(t, api, d, func() { delete(d.Annotations, v1alpha1.HandoverAnnotation) })
			},
			err: unmet,
		},
		"AdoptShrunk": {
			reason: "A canary that has changed is not adopted.",
			effect: adopt, want: map[string]int{"Deployment": 1, "Rollout": 1},
			meanwhile: func(t *testing.T, api client.Client) {
				rs := canarySet(2)
				edit(t, api, rs, func() { rs.Spec.Replicas = new(int32(1)) })
			},
			err: apierrors.IsConflict,
		},
		"Changed": {
			reason: "An object that was changed since the decision is not written.",
			effect: shrink, want: map[string]int{},
			meanwhile: func(t *testing.T, api client.Client) {
				rs := canarySet(2)
				edit(t, api, rs, func() { rs.Annotations[v1alpha1.SeqAnnotation] = "9" })
			},
			err: apierrors.IsConflict,
		},
		"TargetChanged": {
			reason: "A Deployment that has changed is not written.",
			effect: pause, want: map[string]int{"Deployment": 1},
			meanwhile: func(t *testing.T, api client.Client) {
				d := deployment()
				edit(t, api, d, func() { d.Spec.Template, d.Generation = podTemplate("v3"), d.Generation+1 })
			},
			err: apierrors.IsConflict,
		},
		"TargetLabeled": {
			reason: "A change to the Deployment's labels also prevents the write.",
			effect: pause, want: map[string]int{"Deployment": 1},
			meanwhile: func(t *testing.T, api client.Client) {
				d := deployment()
				edit(t, api, d, func() { d.Labels = map[string]string{v1alpha1.RolloutLabel: v1alpha1.RolloutOff} })
			},
			err: apierrors.IsConflict,
		},
		"StatusChanged": {
			reason: "A change to only the Deployment's status causes a second attempt.",
			effect: pause, want: map[string]int{"Deployment": 1, "Rollout": 1},
			meanwhile: func(t *testing.T, api client.Client) {
				d := deployment()
				if err := api.Get(t.Context(), client.ObjectKeyFromObject(d), d); err != nil {
					t.Fatal(err)
				}
				d.Status.ReadyReplicas++
				if err := api.Status().Update(t.Context(), d); err != nil {
					t.Fatal(err)
				}
			},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			d, canary := deployment(func(d *appsv1.Deployment) {
				d.Spec.Paused = tc.effect.Kind != decide.EffectPause && tc.effect.Kind != decide.EffectAdopt
				if tc.effect.Kind == decide.EffectBeginHandOver || tc.effect.Kind == decide.EffectAdopt {
					d.Spec.Replicas = new(int32(2))
				}
				if tc.effect.Kind == decide.EffectAdopt {
					d.Annotations = map[string]string{v1alpha1.HandoverAnnotation: v2}
				}
			}), canarySet(2)
			objs := append(podsOf(canary, 2), rollout(), d, owned(stableHash, "v1", 2), canary)
			c, api := newTestClient(t, objs...)
			r := &v1alpha1.Rollout{}
			if err := api.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "web"}, r); err != nil {
				t.Fatal(err)
			}
			facts, err := c.Observe(t.Context(), r, nil, true)
			if err != nil {
				t.Fatal(err)
			}
			if tc.meanwhile != nil {
				tc.meanwhile(t, api)
			}
			reads := map[string]int{}
			c.live = counting{c.live, reads}
			c.fence.Live, c.digests.Live = c.live, c.live
			c.now = func() time.Time { return epoch.Add(max(tc.read, tc.recorded)) }
			basis := Basis{Rollout: r, Facts: &facts, Recorded: epoch.Add(max(tc.read, tc.recorded) - tc.recorded)}
			if tc.noRecord {
				basis.Recorded = time.Time{}
			}
			err = c.Apply(t.Context(), basis, tc.effect)
			if tc.err == nil && err != nil || tc.err != nil && !tc.err(err) {
				t.Errorf("%s: got error %v", tc.reason, err)
			}
			if diff := cmp.Diff(tc.want, reads); diff != "" {
				t.Errorf("%s reads (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}

// TestSnapshotReuseWithOtherTemplate checks that increasing exposure requires the canary's template, even right
// after a status update.
func TestSnapshotReuseWithOtherTemplate(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	d := deployment(func(d *appsv1.Deployment) { d.Spec.Template = podTemplate("v3") })
	c, _ := newTestClient(t, rollout(), d, owned(stableHash, "v1", 2), canarySet(2))
	facts, err := c.Observe(t.Context(), rollout(), nil, true)
	if err != nil {
		t.Fatal(err)
	}
	basis := Basis{Rollout: rollout(), Facts: &facts, Recorded: epoch}
	err = c.Apply(t.Context(), basis, decide.Effect{Kind: decide.EffectScaleCanary, Name: "web-" + v2, Revision: v2, Size: 4, Raise: true})
	if !errors.Is(err, ErrPrecondition) {
		t.Errorf("got error %v", err)
	}
}

// TestNoHandoverOfDeleted checks that a Rollout that is being deleted gets no handover, even if nothing
// changed after the decision.
func TestNoHandoverOfDeleted(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	cases := map[decide.EffectKind]func(*appsv1.Deployment){
		decide.EffectBeginHandOver: func(*appsv1.Deployment) {},
		decide.EffectAdopt: func(d *appsv1.Deployment) {
			d.Spec.Paused, d.Annotations = false, map[string]string{v1alpha1.HandoverAnnotation: v2}
		},
	}
	for kind, edit := range cases {
		t.Run(string(kind), func(t *testing.T) {
			canary := canarySet(4)
			objs := append(podsOf(canary, 4), deployment(edit), owned(stableHash, "v1", 4), canary, rollout(func(r *v1alpha1.Rollout) {
				r.Finalizers, r.DeletionTimestamp = []string{v1alpha1.Finalizer}, &metav1.Time{Time: epoch}
			}))
			c, api := newTestClient(t, objs...)
			r := &v1alpha1.Rollout{}
			if err := api.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "web"}, r); err != nil {
				t.Fatal(err)
			}
			facts, err := c.Observe(t.Context(), r, nil, true)
			if err != nil {
				t.Fatal(err)
			}
			err = c.Apply(t.Context(), Basis{Rollout: r, Facts: &facts}, decide.Effect{Kind: kind, Name: "web-" + v2, Revision: v2, Size: 4, Raise: true})
			if !errors.Is(err, ErrPrecondition) || !strings.Contains(err.Error(), "being deleted") {
				t.Errorf("got error %v, want an error that the Rollout is being deleted", err)
			}
		})
	}
}

// TestIncreaseWithLaggingCache checks that a cache that is behind the decision does not hide a push.
func TestIncreaseWithLaggingCache(t *testing.T) {
	r, d := rollout(), deployment()
	c, api := newTestClient(t, r, d, canarySet(2))
	_, c.cached = newTestClient(t, rollout(), deployment(func(d *appsv1.Deployment) { d.Generation-- }), canarySet(2))
	facts, err := c.Observe(t.Context(), r, nil, true)
	basis := Basis{Rollout: r, Facts: &facts}
	if err := errors.Join(err, c.ConfirmRaise(t.Context(), basis)); err != nil {
		t.Fatal(err)
	}
	d.Spec.Template, d.Generation = podTemplate("v3"), d.Generation+1
	if err := api.Update(t.Context(), d); err != nil {
		t.Fatal(err)
	}
	if err := c.ConfirmRaise(t.Context(), basis); !errors.Is(err, ErrPrecondition) {
		t.Errorf("got error %v, want an unmet precondition", err)
	}
}

// TestSharedConfirmation checks that the writes that end a handover read the Rollout once, unless the process stalls.
func TestSharedConfirmation(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	for stall, want := range map[time.Duration]int{0: 1, 2 * maxStatusAge: 2} {
		r, d, set := rollout(), deployment(), owned(v2, "v2", 4)
		metav1.SetMetaDataAnnotation(&d.ObjectMeta, v1alpha1.HandoverAnnotation, v2)
		metav1.SetMetaDataAnnotation(&set.ObjectMeta, v1alpha1.HandoverAnnotation, v2)
		c, _ := newTestClient(t, r, d, set)
		facts, err := c.Observe(t.Context(), r, nil, true)
		basis, reads := Basis{Rollout: r, Facts: &facts}, map[string]int{}
		c.fence.Live = counting{c.live, reads}
		err = errors.Join(err, c.Apply(t.Context(), basis, decide.Effect{Kind: decide.EffectEndHandOver}))
		c.now = func() time.Time { return epoch.Add(stall) }
		err = errors.Join(err, c.Apply(t.Context(), basis, decide.Effect{Kind: decide.EffectUnlock, Name: set.Name}))
		if err != nil || reads["Rollout"] != want {
			t.Errorf("after %s: got %d reads of the Rollout and error %v, want %d reads", stall, reads["Rollout"], err, want)
		}
	}
}
