package cli

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/explain"
)

// statefulRelease is a release that has updated two of the pods web-1 to web-4. Pod web-3 is not ready.
type statefulRelease struct {
	rolloutOperations
	set     *appsv1.StatefulSet
	printed *strings.Builder
}

func newStatefulRelease(funcs interceptor.Funcs, changes ...func(*v1alpha1.Rollout, *appsv1.StatefulSet)) statefulRelease {
	r := fixture.Rollout(v1alpha1.ReasonReleasing, "", nil)
	r.Spec.WorkloadRef.Kind, r.Status.Stable.Revision = v1alpha1.KindStatefulSet, "web-a"
	r.Status.Canary = v1alpha1.RevisionStatus{Revision: "web-b", Replicas: 2}
	r.Status.Release = v1alpha1.ReleaseStatus{Number: 1, Stage: v1alpha1.StageProgressing}
	r.Status.Exposure = v1alpha1.ExposureStatus{Desired: "50%", Configured: "50%", Measured: "30%", MeasuredRequests: 100}
	set := &appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "shop", Name: "web", Labels: map[string]string{v1alpha1.RolloutLabel: "web"},
			Annotations: map[string]string{v1alpha1.OwnerKindAnnotation: v1alpha1.KindRollout},
		},
		Spec: appsv1.StatefulSetSpec{
			Replicas: ptr.To[int32](4), Ordinals: &appsv1.StatefulSetOrdinals{Start: 1}, Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}},
			UpdateStrategy: appsv1.StatefulSetUpdateStrategy{RollingUpdate: &appsv1.RollingUpdateStatefulSetStrategy{Partition: ptr.To[int32](2)}},
			Template:       corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "web:2"}}}},
		},
	}
	for _, change := range changes {
		change(r, set)
	}
	api := fake.NewClientBuilder().WithScheme(daemon.NewScheme()).WithInterceptorFuncs(funcs).WithObjects(r, set, &appsv1.ControllerRevision{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web-a"},
		Data:       runtime.RawExtension{Raw: []byte(`{"spec":{"template":{"$patch":"replace","spec":{"containers":[{"name":"web","image":"web:1"}]}}}}`)},
	})
	for name, revision := range map[string]string{"web-1": "web-a", "web-2": "web-a", "web-3": "web-b", "web-4": "web-b"} {
		condition := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue}
		if name == "web-3" {
			condition = corev1.PodCondition{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: "Unschedulable"}
		}
		api.WithObjects(&corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{
				Namespace: "shop", Name: name, Labels: map[string]string{"app": "web", appsv1.ControllerRevisionHashLabelKey: revision},
				OwnerReferences: []metav1.OwnerReference{{Name: "web", Controller: new(true)}},
			},
			Status: corev1.PodStatus{Conditions: []corev1.PodCondition{condition}},
		})
	}
	out := &strings.Builder{}
	return statefulRelease{rolloutOperations{&session{out: out, errOut: out}, api.Build(), inspect.Resolved{Rollout: r, Subject: explain.SubjectOf(r)}}, set, out}
}

func keptPods(r *v1alpha1.Rollout, _ *appsv1.StatefulSet) {
	r.Spec.OnFailure, r.Status.Conditions[0].Reason = v1alpha1.FailureHold, v1alpha1.ReasonHeld
	r.Status.Release.Stage, r.Status.Release.Cause = v1alpha1.StageAborted, v1alpha1.CauseFailed
	r.Status.History = []v1alpha1.HistoryEntry{{Number: 1, Result: v1alpha1.ResultRolledBack}}
}

// views returns the output of why, watch and history.
func (s statefulRelease) views(t *testing.T) string {
	t.Helper()
	shot := inspect.ReadSnapshot(t.Context(), inspect.Clusters{"": s.api}, s.Subject)
	report, err := inspect.ReadReport(t.Context(), s.api, s.Subject, fixture.Noon)
	if err := errors.Join(err, shot.Err); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(render.Why(s.out, report, "", true, fixture.Noon), render.ChangeLog(s.out, "")(shot, fixture.Noon), render.History(s.out, s.Subject, fixture.Noon)); err != nil {
		t.Fatal(err)
	}
	return s.printed.String()
}

// status returns the error of the status command.
func (s statefulRelease) status(t *testing.T) error {
	t.Helper()
	state, err := inspect.ReadState(t.Context(), inspect.Clusters{"": s.api}, s.Subject)
	if err != nil {
		t.Fatal(err)
	}
	return exitError("rollout", state)
}

// state summarizes the StatefulSet as it is stored.
func (s statefulRelease) state(t *testing.T) string {
	t.Helper()
	if err := s.api.Get(t.Context(), workloadKey(s.Rollout), s.set); err != nil {
		t.Fatal(err)
	}
	spec := &s.set.Spec
	return fmt.Sprintf("%s label=%s partition=%d restarted=%t", spec.Template.Spec.Containers[0].Image, s.set.Labels[v1alpha1.RolloutLabel],
		*spec.UpdateStrategy.RollingUpdate.Partition, spec.Template.Annotations[restartedAt] != "")
}

func TestStatefulSetViews(t *testing.T) {
	fixture.WantTexts(t, newStatefulRelease(interceptor.Funcs{}).views(t), "web-b is set to 50% of the pods", "It got 30% of 100 events", "Updated pods (2 of 4): web-3 and web-4.",
		"waits for pod web-3, which is not ready", "pod web-3: Unschedulable", "web-a | 2/2 ready", "web-b | 1/2 ready", "canary 50% of the pods | measured 30%")

	lost := newStatefulRelease(interceptor.Funcs{}, func(_ *v1alpha1.Rollout, set *appsv1.StatefulSet) { set.Spec.Ordinals = nil })
	fixture.WantTexts(t, lost.views(t), "waits for pod web-0, which does not exist")

	approver := newStatefulRelease(interceptor.Funcs{List: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
		return apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New("no"))
	}})
	fixture.WantTexts(t, approver.views(t), "No access cannot list the pods", "web-b | 0/2 ready", "No permission to read them")
}

func TestStatefulSetWithKeptPods(t *testing.T) {
	s := newStatefulRelease(interceptor.Funcs{}, keptPods)
	got := s.views(t)
	fixture.WantTexts(t, got, "web-3 and web-4", "kubectl weir abort web", "web-b | 1/2 ready", "Failed (pods kept)")
	if regexp.MustCompile(`(?i)rolled ?back|outage`).MatchString(got) {
		t.Errorf("the output claims a rollback:\n%s", got)
	}
	if err := s.status(t); ExitCode(err) != ExitFailed {
		t.Errorf("status: got %v, want a failure", err)
	}
	if isRedundant(explain.SubjectOf(s.Rollout), &v1alpha1.Approval{Spec: v1alpha1.ApprovalSpec{Action: v1alpha1.ActionAbort, Release: 1}}) {
		t.Error("an abort counts as redundant")
	}
}

func TestStatusAwaitsStatefulSet(t *testing.T) {
	s := newStatefulRelease(interceptor.Funcs{}, func(r *v1alpha1.Rollout, set *appsv1.StatefulSet) {
		r.Status.Conditions[0].Reason, set.Generation = v1alpha1.ReasonStable, 2
	})
	fixture.WantTexts(t, fmt.Sprint(s.status(t)), "has not looked at generation 2 of StatefulSet web")
}

func TestStatefulSetWrites(t *testing.T) {
	const unchanged = "web:2 label=web partition=2 restarted=false"
	ctx := t.Context()
	revert := func(s statefulRelease) error {
		_, err := revertTemplate(ctx, s.api, s.Rollout)
		return err
	}
	letGo := func(s statefulRelease) error {
		return s.letGoStatefulSet(ctx, workloadKey(s.Rollout), false)
	}
	dryRun := func(s statefulRelease) error {
		return s.letGoStatefulSet(ctx, workloadKey(s.Rollout), true)
	}
	restart := func(s statefulRelease) error {
		w, err := inspect.Read(ctx, s.api, s.Rollout)
		if err != nil {
			return err
		}
		return s.restart(ctx, w, 0)
	}
	asIs := func(*v1alpha1.Rollout, *appsv1.StatefulSet) {}
	ofRing := func(_ *v1alpha1.Rollout, set *appsv1.StatefulSet) {
		set.Annotations = map[string]string{v1alpha1.SeqAnnotation: "7"}
	}
	unmarked := func(_ *v1alpha1.Rollout, set *appsv1.StatefulSet) { set.Annotations = nil }
	off := func(_ *v1alpha1.Rollout, set *appsv1.StatefulSet) {
		set.Labels[v1alpha1.RolloutLabel] = v1alpha1.RolloutOff
	}
	paused := func(r *v1alpha1.Rollout, _ *appsv1.StatefulSet) { r.Spec.Paused = true }
	first := func(r *v1alpha1.Rollout, _ *appsv1.StatefulSet) { r.Status.Stable.Revision = "" }
	pruned := func(r *v1alpha1.Rollout, _ *appsv1.StatefulSet) { r.Status.Stable.Revision = "web-z" }
	for name, tc := range map[string]struct {
		command     func(statefulRelease) error
		change      func(*v1alpha1.Rollout, *appsv1.StatefulSet)
		state, text string
	}{
		"Revert":        {revert, asIs, "web:1 label=web partition=1000000 restarted=false", "<nil>"},
		"RevertOff":     {revert, off, "web:1 label=off partition=2 restarted=false", "<nil>"},
		"RevertPruned":  {revert, pruned, unchanged, "revisionHistoryLimit of the StatefulSet"},
		"RevertRing":    {revert, ofRing, unchanged, "wcr/web"},
		"Restart":       {restart, asIs, "web:2 label=web partition=1000000 restarted=true", "StatefulSet web is being restarted"},
		"RestartKept":   {restart, keptPods, unchanged, "the controller has not begun the restart"},
		"RestartPaused": {restart, paused, "restarted=true", "waits for 'kubectl weir resume web"},
		"RestartFirst":  {restart, first, "web:2 label=web partition=1000000 restarted=true", "StatefulSet web is being restarted"},
		"RestartRing":   {restart, ofRing, unchanged, "wcr/web"},
		"LetGo":         {letGo, asIs, "web:2 label=off partition=0 restarted=false", "tested or not"},
		"LetGoDryRun":   {dryRun, asIs, unchanged, "=off --overwrite --field-manager=weir-cli $ kubectl patch statefulset/web -n shop"},
		"LetGoUnmarked": {letGo, unmarked, "label=off partition=0", "<nil>"},
		"LetGoRing":     {letGo, ofRing, unchanged, "wcr/web"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStatefulRelease(interceptor.Funcs{}, tc.change)
			err := tc.command(s)
			fixture.WantTexts(t, fmt.Sprint(s.state(t), s.printed, err), tc.state, tc.text)
		})
	}
}

// TestRevertAfterConflict checks that a revert survives a write by the controller, but yields to a push.
func TestRevertAfterConflict(t *testing.T) {
	for other, want := range map[string][]string{
		`{"spec":{"updateStrategy":{"rollingUpdate":{"partition":1000000}}}}`:            {"web:1", "<nil>"},
		`{"spec":{"template":{"spec":{"containers":[{"name":"web","image":"web:3"}]}}}}`: {"web:3", "has just changed"},
	} {
		patches := 0
		s := newStatefulRelease(interceptor.Funcs{Patch: func(ctx context.Context, c client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			if patches++; patches == 1 {
				set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}}
				if err := c.Patch(ctx, set, client.RawPatch(types.MergePatchType, []byte(other))); err != nil {
					return err
				}
			}
			return c.Patch(ctx, o, p, opts...)
		}})
		_, err := revertTemplate(t.Context(), s.api, s.Rollout)
		fixture.WantTexts(t, fmt.Sprint(s.state(t), err), want...)
	}
}

// workloadKey returns the namespace and name of r's workload.
func workloadKey(r *v1alpha1.Rollout) client.ObjectKey {
	return client.ObjectKey{Namespace: r.Namespace, Name: r.Spec.WorkloadRef.Name}
}
