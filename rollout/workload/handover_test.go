package workload

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/template"
)

func TestHandOver(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	adopting := rollout(func(r *v1alpha1.Rollout) { r.Status.Release.Stage = v1alpha1.StageAdopting })
	begin := decide.Effect{Kind: decide.EffectBeginHandOver, Revision: v2}
	adopt := decide.Effect{Kind: decide.EffectAdopt, Name: "web-" + v2, Revision: v2}
	end := decide.Effect{Kind: decide.EffectEndHandOver}
	unlockSet := decide.Effect{Kind: decide.EffectUnlock, Name: "web-" + v2}
	open := func(d *appsv1.Deployment) {
		d.Spec.Paused = false
		d.Annotations = map[string]string{v1alpha1.HandoverAnnotation: v2}
	}
	annotated := func(rs *appsv1.ReplicaSet) { rs.Annotations = map[string]string{v1alpha1.HandoverAnnotation: v2} }
	objects := func(d *appsv1.Deployment, sets ...*appsv1.ReplicaSet) []client.Object {
		objs := []client.Object{d, service(), slice("web", "")}
		for _, rs := range sets {
			objs = append(append(objs, rs), podsOf(rs, int(*rs.Spec.Replicas))...)
		}
		return objs
	}
	full, stable := canarySet(4), owned(stableHash, "v1", 4)
	labeled := canarySet(4, func(rs *appsv1.ReplicaSet) { rs.Labels = map[string]string{"app": "web", HashLabel: v2} })
	openPatch := `{"metadata":{"annotations":{"weir.dev/handover":"` + v2 + `"},"resourceVersion":"999"},"spec":{"paused":null}}`
	cases := map[string]effectCase{
		"Begin": {
			reason: "Annotation and unpause are one write.",
			objs:   objects(deployment(), stable, full), routes: &unsplit, effect: begin,
			want: []string{"patch web " + openPatch},
		},
		"BeginAgain": {
			reason: "A handover that began before a crash is not written again.",
			objs:   objects(deployment(open), stable, full), routes: &unsplit, effect: begin,
		},
		"BeginLabeled": {
			reason: "The handover resumes after a reverted template change paused the workload before adoption.",
			objs:   objects(deployment(open, func(d *appsv1.Deployment) { d.Spec.Paused = true }), stable, labeled), routes: &unsplit, effect: begin,
			want: []string{`patch web {"metadata":{"resourceVersion":"999"},"spec":{"paused":null}}`},
		},
		"BeginTooSmall": {
			reason: "The workload was scaled up after the decision, so the canary is too small.",
			objs:   objects(deployment(), stable, canarySet(3)), routes: &unsplit, effect: begin, err: ErrPrecondition,
		},
		"BeginNotReady": {
			reason: "A pod of the canary is not ready.",
			objs: append(objects(deployment(), stable), append(podsOf(full, 4, func(p *corev1.Pod) {
				if p.Name == full.Name+"-0" {
					p.Status.Conditions = nil
				}
			}), full)...),
			routes: &unsplit, effect: begin, err: ErrPrecondition,
		},
		"BeginNotObserved": {
			reason: "The workload's controller has not seen the newest size yet.",
			objs:   objects(deployment(func(d *appsv1.Deployment) { d.Generation = 4 }), stable, full),
			routes: &unsplit, effect: begin, err: ErrPrecondition,
		},
		"BeginDuplicate": {
			reason: "The workload would prefer its duplicate ReplicaSet to the canary.",
			objs:   objects(deployment(), stable, full, owned("6b5c4d8f9", "v2", 0)), routes: &unsplit, effect: begin, err: ErrPrecondition,
		},
		"BeginSplit": {
			reason: "The routes are still split, so traffic would not follow the workload's next change.",
			objs:   objects(deployment(), stable, full), routes: &split, effect: begin, err: ErrPrecondition,
		},
		"BeginPinned": {
			reason: "A pinned Service would lose its pods with the stable set.",
			objs:   append([]client.Object{deployment(), stable, full, service(pinned(stableHash)), slice("web", stableHash)}, append(podsOf(stable, 4), podsOf(full, 4)...)...),
			routes: &unsplit, effect: begin, err: ErrPrecondition,
		},
		"BeginNotUnpinnedYet": {
			reason: "The EndpointSlices still show the pin.",
			objs:   append([]client.Object{deployment(), stable, full, service(), slice("web", stableHash)}, append(podsOf(stable, 4), podsOf(full, 4)...)...),
			routes: &unsplit, effect: begin, err: ErrPrecondition,
		},
		"BeginNewTemplate": {
			reason: "The handover does not begin if the template has changed.",
			objs:   objects(deployment(func(d *appsv1.Deployment) { d.Spec.Template = podTemplate("v3") }), stable, full),
			routes: &unsplit, effect: begin, err: ErrPrecondition,
		},
		"Adopt": {
			reason: "The ReplicaSet is adopted in one write, so that no other Deployment can take it.",
			objs:   objects(deployment(open), stable, full), effect: adopt,
			want: []string{`patch web-` + v2 + ` {"metadata":{"annotations":null,"labels":{"app":"web","weir.dev/managed-by":null},` +
				`"ownerReferences":[{"apiVersion":"apps/v1","controller":true,"kind":"Deployment","name":"web","uid":"target-uid"}],"resourceVersion":"999"}}`},
		},
		"AdoptTooEarly": {
			reason: "A controller that has not observed the unpause would scale the adopted ReplicaSet proportionally.",
			objs:   objects(deployment(open, progressing("DeploymentPaused")), stable, full), effect: adopt, err: ErrPrecondition,
		},
		"AdoptSilent": {
			reason: "A controller that reports no observed generation may not have seen the unpause yet.",
			objs:   objects(deployment(open, progressing("ProgressDeadlineExceeded")), stable, full), effect: adopt, err: ErrPrecondition,
		},
		"AdoptLabeled": {
			reason: "A ReplicaSet that is awaiting adoption is left alone.",
			objs:   objects(deployment(open), stable, labeled), effect: adopt,
		},
		"AdoptAdopted": {
			reason: "A set that is adopted is left alone.",
			objs:   objects(deployment(open), stable, owned(v2, "v2", 4)), effect: adopt,
		},
		"AdoptPaused": {
			reason: "A paused workload would scale the adopted set in proportion.",
			objs:   objects(deployment(open, func(d *appsv1.Deployment) { d.Spec.Paused = true }), stable, full), effect: adopt, err: ErrPrecondition,
		},
		"AdoptWithoutLock": {
			reason: "Without the handover lock the workload may have made a set of its own.",
			objs:   objects(deployment(func(d *appsv1.Deployment) { d.Spec.Paused = false }), stable, full), effect: adopt, err: ErrPrecondition,
		},
		"AdoptNewTemplate": {
			reason: "A ReplicaSet that does not match the template would be scaled to zero.",
			objs:   objects(deployment(open, func(d *appsv1.Deployment) { d.Spec.Template = podTemplate("v3") }), stable, full), effect: adopt, err: ErrPrecondition,
		},
		"AdoptScaled": {
			reason: "The autoscaler has scaled the workload, so the canary must be resized first.",
			objs: objects(deployment(open, func(d *appsv1.Deployment) {
				n := int32(6)
				d.Spec.Replicas = &n
			}), stable, full),
			effect: adopt, err: ErrPrecondition,
		},
		"End": {
			reason: "After the adoption, the workload may create ReplicaSets again.",
			objs:   objects(deployment(open), stable, owned(v2, "v2", 4)), effect: end,
			want: []string{`patch web {"metadata":{"annotations":null,"resourceVersion":"999"}}`},
		},
		"EndDone": {
			reason: "No write is needed if the annotation is already gone.",
			objs:   objects(deployment(), stable), effect: end,
		},
		"EndTooEarly": {
			reason: "Before the adoption the workload's controller would make a set of its own.",
			objs:   objects(deployment(open), stable, labeled), effect: end, err: ErrPrecondition,
		},
		"EndNothingAdopted": {
			reason: "A release that ends between the writes leaves the workload held, not rolling.",
			objs:   objects(deployment(open), stable, full), effect: end,
			want: []string{`patch web {"metadata":{"annotations":{"weir.dev/handover":null,"weir.dev/paused-by":"weir"},"resourceVersion":"999"},"spec":{"paused":true}}`},
		},
		"EndPausedByOthers": {
			reason: "A pause that a user set during the handover remains the user's pause.",
			objs: objects(deployment(open, func(d *appsv1.Deployment) {
				d.Spec.Paused = true
				d.Annotations[v1alpha1.PausedByAnnotation] = "ann"
			}), stable, full), effect: end,
			want: []string{`patch web {"metadata":{"annotations":{"weir.dev/handover":null},"resourceVersion":"999"}}`},
		},
		"EndReverted": {
			reason: "A workload that is back at stable needs no hold.",
			objs:   objects(deployment(open, func(d *appsv1.Deployment) { d.Spec.Template = podTemplate("v1") }), stable, full), effect: end,
			want: []string{`patch web {"metadata":{"annotations":null,"resourceVersion":"999"}}`},
		},
		"Unlock": {
			reason: "The ReplicaSet's copy of the handover lock is removed, or an undo would bring it back.",
			objs:   objects(deployment(), owned(v2, "v2", 4, annotated)), effect: unlockSet,
			want: []string{`patch web-` + v2 + ` {"metadata":{"annotations":null,"resourceVersion":"999"}}`},
		},
		"UnlockTooEarly": {
			reason: "While the workload has the handover lock, it would be copied to the ReplicaSet again.",
			objs:   objects(deployment(open), owned(v2, "v2", 4, annotated)), effect: unlockSet, err: ErrPrecondition,
		},
		"UnlockDone": {
			reason: "A ReplicaSet without the handover lock needs no write.",
			objs:   objects(deployment(), owned(v2, "v2", 4)), effect: unlockSet,
		},
	}
	for name, tc := range cases {
		tc.rollout = adopting.DeepCopy()
		t.Run(name, tc.run)
	}
}

// progressing sets the reason of a Deployment's Progressing condition.
func progressing(reason string) func(*appsv1.Deployment) {
	return func(d *appsv1.Deployment) {
		d.Status.Conditions = []appsv1.DeploymentCondition{{Type: appsv1.DeploymentProgressing, Reason: reason}}
	}
}

func TestActsPaused(t *testing.T) {
	c := New(nil, nil, nil)
	now := epoch
	c.now = func() time.Time { return now }
	resumed := func(d *appsv1.Deployment) { d.Spec.Paused = false }
	silent := func(d *appsv1.Deployment) { d.Spec.ProgressDeadlineSeconds = nil }
	cases := []struct {
		reason string
		d      *appsv1.Deployment
		after  time.Duration
		want   bool
	}{
		{"a paused workload", deployment(), 0, true},
		{"the controller has not said otherwise yet", deployment(resumed, progressing("DeploymentPaused")), 0, true},
		{"it has", deployment(resumed, progressing("DeploymentResumed")), 0, false},
		{"it has, and could not make a set", deployment(resumed, progressing("ReplicaSetCreateError")), 0, false},
		{"it does not say, and was given no time", deployment(resumed, silent), 0, true},
		{"the grace period has not elapsed", deployment(resumed, silent), 4 * time.Second, true},
		{"it has had time", deployment(resumed, silent), time.Second, false},
		{"a newer generation is to be seen anew", deployment(resumed, silent, func(d *appsv1.Deployment) { d.Generation++ }), 0, true},
	}
	for _, tc := range cases {
		now = now.Add(tc.after)
		if got := c.actsPaused(tc.d); got != tc.want {
			t.Errorf("%s: acts paused %t, want %t", tc.reason, got, tc.want)
		}
		if got := c.actsPaused(cachedInHandover(t, tc.d)); got != tc.want {
			t.Errorf("%s: actsPaused on the cached Deployment = %t, want %t", tc.reason, got, tc.want)
		}
	}
}

// cachedInHandover returns d as the cache would store it during a handover.
func cachedInHandover(t *testing.T, d *appsv1.Deployment) *appsv1.Deployment {
	t.Helper()
	d = d.DeepCopy()
	d.Annotations = map[string]string{v1alpha1.HandoverAnnotation: "w1"}
	slim, err := template.StripDeployment(raw(t, d))
	if err != nil {
		t.Fatal(err)
	}
	cached := &appsv1.Deployment{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(slim.(*unstructured.Unstructured).Object, cached); err != nil {
		t.Fatal(err)
	}
	return cached
}

func TestShrinkSet(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	shrink := decide.Effect{Kind: decide.EffectShrinkSet, Name: "web-" + stableHash, Revision: v2, Size: 1}
	v3 := func(d *appsv1.Deployment) { d.Spec.Template = podTemplate("v3") }
	old, adopted := owned(stableHash, "v1", 3), owned(v2, "v2", 4)
	cases := map[string]effectCase{
		"Shrink": {
			reason: "A third template has paused the rolling update, so the smaller ReplicaSet is scaled down.",
			objs:   []client.Object{deployment(v3), old, adopted}, effect: shrink,
			want: []string{`patch web-7d9f8c5b4 {"metadata":{"resourceVersion":"999"},"spec":{"replicas":1}}`},
		},
		"NotPaused": {
			reason: "A workload that rolls shrinks its old sets itself.",
			objs:   []client.Object{deployment(v3, func(d *appsv1.Deployment) { d.Spec.Paused = false }), old, adopted},
			effect: shrink, err: ErrPrecondition,
		},
		"TemplateOfCanary": {
			reason: "The workload only needs to be unpaused.",
			objs:   []client.Object{deployment(), old, adopted}, effect: shrink, err: ErrPrecondition,
		},
		"Reverted": {
			reason: "The workload goes back to the old set, which must stay.",
			objs:   []client.Object{deployment(func(d *appsv1.Deployment) { d.Spec.Template = podTemplate("v1") }), old, adopted},
			effect: shrink, err: ErrPrecondition,
		},
		"ThirdHasPods": {
			reason: "A ReplicaSet that is neither stable nor promoted is scaled down, even if the workload began rolling to it.",
			objs:   []client.Object{deployment(v3), owned("5c9b7d6f4", "v3", 1), adopted},
			effect: decide.Effect{Kind: decide.EffectShrinkSet, Name: "web-5c9b7d6f4", Revision: v2},
			want:   []string{`patch web-5c9b7d6f4 {"metadata":{"resourceVersion":"999"},"spec":{"replicas":0}}`},
		},
		"NotAdopted": {
			reason: "Stable keeps its pods until the canary is adopted.",
			objs:   []client.Object{deployment(v3), old, canarySet(4)}, effect: shrink, err: ErrPrecondition,
		},
		"Larger": {
			reason: "The controller would give the pods back to the larger set.",
			objs:   []client.Object{deployment(v3), old, owned(v2, "v2", 2)}, effect: shrink, err: ErrPrecondition,
		},
		"Small": {
			reason: "A set that is small enough is not written.",
			objs:   []client.Object{deployment(v3), owned(stableHash, "v1", 1), adopted}, effect: shrink,
		},
	}
	for name, tc := range cases {
		t.Run(name, tc.run)
	}
}

func TestExpelSet(t *testing.T) {
	v2 := revisionOf(podTemplate("v2"))
	expel := decide.Effect{Kind: decide.EffectExpelSet, Name: "web-" + v2, Revision: stableHash}
	unavailable := func(rs *appsv1.ReplicaSet) { rs.Status.AvailableReplicas = 0 }
	cases := map[string]effectCase{
		"Expel": {
			reason: "The rolled-back version has pods, because a user resumed the workload for a while.",
			objs:   []client.Object{deployment(), owned(stableHash, "v1", 2), owned(v2, "v2", 1)}, effect: expel,
			want: []string{`patch web-` + v2 + ` {"metadata":{"resourceVersion":"999"},"spec":{"replicas":0}}`},
		},
		"NotPaused": {
			reason: "An unpaused workload would recreate the pods.",
			objs: []client.Object{deployment(func(d *appsv1.Deployment) { d.Spec.Paused = false }), owned(stableHash, "v1", 2),
				owned(v2, "v2", 1)},
			effect: expel, err: ErrPrecondition,
		},
		"StableGone": {
			reason: "Without the stable ReplicaSet, nothing could replace the pods.",
			objs:   []client.Object{deployment(), owned(v2, "v2", 1, unavailable)}, effect: expel, err: ErrPrecondition,
		},
		"OnlyItServes": {
			reason: "Pods of a bad version are better than none.",
			objs:   []client.Object{deployment(), owned(stableHash, "v1", 0), owned(v2, "v2", 3)}, effect: expel, err: ErrPrecondition,
		},
		"NothingServes": {
			reason: "The controller would scale the only active ReplicaSet up again, so that ReplicaSet is deleted.",
			objs:   []client.Object{deployment(), owned(stableHash, "v1", 0), owned(v2, "v2", 3, unavailable)}, effect: expel,
			want: []string{"delete web-" + v2 + " Background"},
		},
		"Empty": {
			reason: "The controller of a paused workload without pods scales the set of its template up.",
			objs:   []client.Object{deployment(), owned(stableHash, "v1", 0), owned(v2, "v2", 0)}, effect: expel,
			want: []string{"delete web-" + v2 + " Background"},
		},
		"Gone": {
			reason: "A set without pods is not written.",
			objs:   []client.Object{deployment(), owned(stableHash, "v1", 3), owned(v2, "v2", 0)}, effect: expel,
		},
	}
	for name, tc := range cases {
		t.Run(name, tc.run)
	}
}
