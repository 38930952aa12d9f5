package workload

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
)

// stored returns what effects can change, as space-separated words.
func (d *database) stored(t *testing.T, api client.Reader) string {
	t.Helper()
	set, list := &appsv1.StatefulSet{}, &corev1.PodList{}
	if err := errors.Join(api.Get(t.Context(), client.ObjectKeyFromObject(d.set), set), api.List(t.Context(), list)); err != nil {
		t.Fatal(err)
	}
	facts := statefulFacts(set, nil, set.CreationTimestamp.Time)
	return fmt.Sprintf("partition=%d current=%s image=%s token=%d owner=%s/%s rolled-back=%s pods=%d pin=%s/%d ",
		statefulset.Partition(set), set.Status.CurrentRevision, set.Spec.Template.Spec.Containers[0].Image, fence.TokenOf(set),
		set.Annotations[v1alpha1.OwnerKindAnnotation], set.Labels[v1alpha1.RolloutLabel], set.Annotations[v1alpha1.RolledBackAnnotation], len(list.Items),
		facts.PinnedRevision, facts.PinnedFrom)
}

func TestStatefulEffects(t *testing.T) {
	var (
		label   = decide.Effect{Kind: decide.EffectLabel}
		unlabel = decide.Effect{Kind: decide.EffectUnlabel, Revision: "db-v2"}
		revert  = decide.Effect{Kind: decide.EffectRevertTemplate, Revision: "db-v1"}
		step    = decide.Effect{Kind: decide.EffectSetPartition, Revision: "db-v2", Partition: 1, Size: 3, Raise: true}
		resume  = decide.Effect{Kind: decide.EffectSetPartition, Revision: "db-v2", Size: 3}
		hold    = decide.Effect{Kind: decide.EffectSetPartition, Revision: "db-v2", Partition: v1alpha1.HeldPartition}
		current = decide.Effect{Kind: decide.EffectSetRevision, Revision: "db-v1"}
		pin     = decide.Effect{Kind: decide.EffectSetRevision, Revision: "db-v2", Partition: 1, Raise: true}
		confirm = decide.Effect{Kind: decide.EffectSetRevision, Revision: "db-v2"}
		remove  = decide.Effect{Kind: decide.EffectDeletePod, Name: "db-7", UID: "db-7", Revision: "db-v1"}
	)
	type changes = []func(*database)
	held := (*database).hold
	unclaimed := func(d *database) { clear(d.set.Labels); clear(d.set.Annotations) }
	unobserved := func(d *database) { d.set.Generation++ }
	pushed := func(d *database) { d.set.Status.UpdateRevision = "db-v3" }
	deleted := func(d *database) { markDeleted(d.rollout) }
	complete := func(d *database) { d.set.Status.CurrentRevision = "db-v2" }
	marked := func(d *database) { d.set.Annotations[v1alpha1.RolledBackAnnotation] = "db-v2" }
	pinned := func(d *database) { statefulset.SetPin(d.set, "db-v2", 2) }
	open := func(d *database) { statefulset.SetPartition(d.set, 0) }
	otherDown := func(d *database) { served(d.pods[0]) }
	for name, tc := range map[string]struct {
		effect decide.Effect
		given  changes
		// want is empty if the effect must decline.
		want string
	}{
		"Label":                {label, changes{unclaimed}, "owner=Rollout/web"},
		"LabelRing":            {label, changes{unclaimed, (*database).addRing}, ""},
		"LabelOff":             {label, changes{func(d *database) { d.set.Labels[v1alpha1.RolloutLabel] = "off" }}, ""},
		"Unlabel":              {unlabel, changes{marked}, "owner=/ token=0 partition=2 rolled-back=db-v2"},
		"UnlabelAfterPush":     {unlabel, changes{pushed}, ""},
		"UnlabelHeldStable":    {unlabel, changes{func(d *database) { d.rollout.Status.Stable.Revision = "db-v2" }}, ""},
		"Revert":               {revert, changes{deleted}, "image=web:v1 partition=0"},
		"RevertNotDeleted":     {revert, nil, ""},
		"Step":                 {step, changes{marked}, "partition=1 token=10 rolled-back="},
		"StepScaled":           {step, changes{func(d *database) { *d.set.Spec.Replicas++ }}, ""},
		"StepDeleted":          {step, changes{deleted}, ""},
		"StepRecreated":        {step, changes{func(d *database) { d.set.UID = "new" }}, ""},
		"StepFenced":           {step, changes{func(d *database) { fence.SetToken(d.set, 11) }}, ""},
		"ResumeUnobserved":     {resume, changes{unobserved}, ""},
		"ResumeAfterPush":      {resume, changes{pushed}, ""},
		"TokenOnly":            {decide.Effect{Kind: decide.EffectSetPartition, TokenOnly: true}, nil, "partition=2 token=10"},
		"HoldAlways":           {hold, changes{unobserved, pushed, deleted, unclaimed}, "partition=1000000 owner=Rollout/web"},
		"HoldAsFailed":         {hold, changes{func(d *database) { d.rollout.Status.Release.Stage = v1alpha1.StageAborted }}, "rolled-back=db-v2"},
		"Revision":             {current, changes{complete, held, unclaimed}, "current=db-v1 owner=Rollout/web"},
		"Pin":                  {pin, changes{held}, "current=db-v2 pin=db-v2/1"},
		"RevisionKeepsPin":     {current, changes{complete, held, pinned}, "current=db-v1 pin=db-v2/2"},
		"StepClearsPin":        {step, changes{pinned}, "pin=/0"},
		"UnlabelClearsPin":     {unlabel, changes{pinned}, "pin=/0"},
		"RevisionNotHeld":      {current, changes{complete}, ""},
		"RevisionInUse":        {confirm, changes{open}, "current=db-v2"},
		"RevisionPartlyInUse":  {confirm, nil, ""},
		"RevisionNotInUse":     {confirm, changes{open, pushed}, ""},
		"RevisionPruned":       {current, changes{complete, held, func(d *database) { d.others = nil }}, ""},
		"Delete":               {remove, changes{held}, "pods=2"},
		"DeleteUnready":        {remove, changes{held, otherDown, func(d *database) { served(d.pods[2]) }}, "pods=2"},
		"DeleteOtherDown":      {remove, changes{held, otherDown}, ""},
		"DeleteOtherMissing":   {remove, changes{held, func(d *database) { d.pods = d.pods[1:] }}, ""},
		"DeleteOthersNew":      {remove, changes{held, func(d *database) { d.set.Spec.MinReadySeconds = 1 }}, ""},
		"DeleteReturnsUpdated": {remove, nil, ""},
		"DeleteUnobserved":     {remove, changes{held, unobserved}, ""},
		"DeleteOnDelete":       {remove, changes{(*database).useOnDelete}, ""},
		"DeleteReplaced":       {remove, changes{held, func(d *database) { d.pods[2].UID = "new" }}, ""},
		"DeleteFenced":         {remove, changes{held, func(d *database) { fence.SetToken(d.pods[2], 11) }}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDatabase()
			for _, change := range tc.given {
				change(d)
			}
			c, api := d.start(t)
			before, basis := d.stored(t, api), Basis{Rollout: d.rollout.DeepCopy()}
			if tc.want != "" { // Even a valid effect must decline after a newer decision.
				basis.Rollout.ResourceVersion = "1"
			}
			err := c.Apply(t.Context(), basis, tc.effect)
			if got := d.stored(t, api); got != before || !errors.Is(err, ErrPrecondition) && !errors.Is(err, ErrFenced) {
				t.Fatalf("did not decline: %s, %v", got, err)
			}
			err = c.Apply(t.Context(), Basis{Rollout: d.rollout}, tc.effect)
			for word := range strings.FieldsSeq(tc.want) {
				if got := d.stored(t, api); err != nil || !strings.Contains(got, word+" ") {
					t.Errorf("got %s, %v; want %s", got, err, word)
				}
			}
		})
	}
}

// TestRollbackFromAllPods checks that no pod is deleted until the StatefulSet controller has seen the revision.
func TestRollbackFromAllPods(t *testing.T) {
	for _, current := range []string{"db-v1", "db-v2"} {
		d := newDatabase()
		d.hold()
		d.set.Status.CurrentRevision = current
		c, _ := d.start(t)
		apply := func(kind decide.EffectKind) error {
			return c.Apply(t.Context(), Basis{Rollout: d.rollout}, decide.Effect{Kind: kind, Name: "db-7", UID: "db-7", Revision: "db-v1"})
		}
		outdated := decide.Effect{Kind: decide.EffectSetRevision, Revision: "db-v1", Generation: d.set.Generation + 1}
		if err := c.Apply(t.Context(), Basis{Rollout: d.rollout}, outdated); !errors.Is(err, ErrPrecondition) {
			t.Errorf("from %s: the write for another generation did not decline: %v", current, err)
		}
		if err := errors.Join(apply(decide.EffectRelabelPod), apply(decide.EffectSetRevision)); err != nil {
			t.Fatal(err)
		}
		if err := apply(decide.EffectDeletePod); !errors.Is(err, ErrPrecondition) {
			t.Errorf("from %s: the deletion did not decline: %v", current, err)
		}
		if got := d.observe(t, c, 0).StatefulSet; got.CurrentRevision != "db-v1" || got.Pods[2].Revision != decide.RolledBackRevision || got.Pods[2].Token != 10 {
			t.Errorf("from %s: got %+v", current, got)
		}
	}
}

func TestStatefulJob(t *testing.T) {
	d := newDatabase()
	d.rollout.Spec.Steps = tested().Spec.Steps
	d.others = append(d.others, cronJob())
	c, _ := d.start(t)
	name := gate.JobName(d.rollout, &d.rollout.Status, gate.JobGates(&d.rollout.Spec)[0].Name)
	if err := c.Apply(t.Context(), Basis{Rollout: d.rollout}, decide.Effect{Kind: decide.EffectStartJob, Name: name}); err != nil {
		t.Fatal(err)
	}
	if got := d.observe(t, c, 0).Jobs; len(got) != 1 || got[0].Name != name || got[0].State != gate.JobRunning {
		t.Errorf("got %+v", got)
	}
}

// TestForbiddenCopy checks that a release needs the copy only if it would prune the stable revision.
func TestForbiddenCopy(t *testing.T) {
	for limit, fails := range map[int32]bool{1: true, 2: false} {
		d := newDatabase()
		d.set.Spec.RevisionHistoryLimit = &limit
		d.others = append(d.others, &appsv1.ControllerRevision{ObjectMeta: d.child("db-failed"), Revision: 2})
		c, api := d.start(t)
		c.fence.Writer = interceptor.NewClient(api, interceptor.Funcs{Create: func(context.Context, client.WithWatch, client.Object, ...client.CreateOption) error {
			return apierrors.NewForbidden(appsv1.Resource("controllerrevisions"), "", errors.New("no"))
		}})
		err := c.Apply(t.Context(), Basis{Rollout: d.rollout}, decide.Effect{Kind: decide.EffectSetPartition, Revision: "db-v2", Size: 3, Raise: true})
		if (err != nil) != fails || fails && !strings.Contains(err.Error(), "set it to 2 or more") {
			t.Errorf("limit %d: got %v", limit, err)
		}
	}
}
