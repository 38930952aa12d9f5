package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// pushedDeployment returns generation 9 of a Deployment with the image of a version.
func pushedDeployment(version string) *unstructured.Unstructured {
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", Generation: 9}}
	d.APIVersion, d.Kind = "apps/v1", v1alpha1.KindDeployment
	d.Spec.Template.Spec.Containers = []corev1.Container{{Name: "web", Image: "web:" + version}}
	object, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(d)
	return &unstructured.Unstructured{Object: object}
}

func revisionOfVersion(version string) string {
	_, digest, _ := inspect.Current(pushedDeployment(version))
	return template.Revision(digest)
}

// A moment is a status that the controller writes some seconds after a command has begun.
type moment struct {
	second int
	change func(*v1alpha1.RolloutStatus)
}

// releasing returns the change that begins a release of a version that a user has pushed.
func releasing(number int64, version, user string) func(*v1alpha1.RolloutStatus) {
	return func(st *v1alpha1.RolloutStatus) {
		st.Canary.Revision = revisionOfVersion(version)
		st.Release = v1alpha1.ReleaseStatus{Number: number, Stage: v1alpha1.StageProgressing, ChangedBy: user}
		st.Release.Images = v1alpha1.Images{Stable: "web:v1", Canary: "web:" + version}
	}
}

// entering returns the change to a stage, in which the controller has seen the push.
func entering(stage v1alpha1.Stage, cause v1alpha1.Cause) func(*v1alpha1.RolloutStatus) {
	return func(st *v1alpha1.RolloutStatus) {
		st.Workload.ObservedGeneration, st.Release.Stage, st.Release.Cause = 9, stage, cause
		if stage == v1alpha1.StageIdle {
			st.Canary.Revision = ""
		}
		if stage == v1alpha1.StageAborted {
			st.Release.FailedRevision = st.Canary.Revision
		}
	}
}

// A pushStory is a command of alice's for a Rollout whose release 2 of v2 was under way before v3 was pushed.
type pushStory struct {
	action v1alpha1.ApprovalAction
	flags  string
	spec   v1alpha1.RolloutSpec
	// pushed is the version in the Deployment, by default v3, and age the time since its push.
	pushed string
	age    time.Duration
	// isPushedAgain is true if v4 arrives after ten seconds. isForbidden is true if alice may not get the Deployment.
	isPushedAgain, isForbidden bool
	moments                    []moment
	// want is part of the result of play.
	want string
}

// play records the decision, and returns how long that took, the Approval's target or the error, and the output.
func (story pushStory) play(t *testing.T) string {
	began := time.Now()
	rolloutNow := func() *v1alpha1.Rollout {
		r, _ := secondRelease(v1alpha1.StageProgressing, story.action)
		r.Spec.Paused, r.Spec.OnNewVersion = story.spec.Paused, story.spec.OnNewVersion
		r.Spec.Steps = []v1alpha1.Step{{Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "lead"}}}}}
		r.Status.Stable.Revision = revisionOfVersion("v1")
		releasing(2, "v2", "bob")(&r.Status)
		for _, m := range story.moments {
			if time.Since(began) >= time.Duration(m.second)*time.Second {
				m.change(&r.Status)
			}
		}
		return r
	}
	api := fixture.Client().WithInterceptorFuncs(interceptor.Funcs{
		Get: func(_ context.Context, _ client.WithWatch, _ client.ObjectKey, into client.Object, _ ...client.GetOption) error {
			if r, ok := into.(*v1alpha1.Rollout); ok {
				*r = *rolloutNow()
				return nil
			}
			if story.isForbidden {
				return apierrors.NewForbidden(appsv1.Resource("deployments"), "web", nil)
			}
			w := pushedDeployment(cmp.Or(story.pushed, "v3"))
			if story.isPushedAgain && time.Since(began) >= 10*time.Second {
				w = pushedDeployment("v4")
			}
			w.SetCreationTimestamp(metav1.NewTime(began.Add(-story.age)))
			*into.(*unstructured.Unstructured) = *w
			return nil
		},
		Create: func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.CreateOption) error {
			if review, ok := o.(*authenticationv1.SelfSubjectReview); ok {
				review.Status.UserInfo.Username = "alice"
			}
			return nil
		},
	}).Build()

	d := &decision{action: story.action}
	if story.action == v1alpha1.ActionApprove || story.action == v1alpha1.ActionReject {
		d.gate = "lead"
	}
	d.bind(&cobra.Command{}, "")
	d.flags.BoolVar(&d.reverts, "revert", false, "")
	if err := d.flags.Parse(strings.Fields(story.flags)); err != nil {
		t.Fatal(err)
	}

	var out strings.Builder
	s := &session{out: &out, errOut: &out}
	subject, err := s.awaitPush(t.Context(), api, explain.SubjectOf(rolloutNow()), d)
	var a *v1alpha1.Approval
	if err == nil {
		a, err = s.record(t.Context(), api, subject, d)
	}
	result := fmt.Sprint(err)
	if err == nil {
		result = fmt.Sprintf("release %d of %s", a.Spec.Release, a.Spec.Revision)
	}
	names := strings.NewReplacer(revisionOfVersion("v2"), "v2", revisionOfVersion("v3"), "v3")
	return names.Replace(fmt.Sprintf("after %ds: %s; %s", int(time.Since(began).Seconds()), result, &out))
}

func playAll(t *testing.T, stories map[string]pushStory) {
	for name, story := range stories {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { fixture.WantTexts(t, story.play(t), story.want) })
		})
	}
}

// superseding returns what the controller does after a user's push of v3.
func superseding(user string) []moment {
	return []moment{
		{1, entering(v1alpha1.StageRollingBack, v1alpha1.CauseSuperseded)},
		{33, entering(v1alpha1.StageIdle, v1alpha1.CauseSuperseded)},
		{35, releasing(3, "v3", user)},
	}
}

func TestCommandAppliesToThePush(t *testing.T) {
	const promote, abort, approve = v1alpha1.ActionPromote, v1alpha1.ActionAbort, v1alpha1.ActionApprove
	const toPush = "after 35s: release 3 of v3"
	own, begins := superseding("alice"), moment{35, releasing(3, "v3", "alice")}
	rolledBack := moment{0, entering(v1alpha1.StageAborted, v1alpha1.CauseFailed)}
	aborting := moment{0, entering(v1alpha1.StageRollingBack, v1alpha1.CauseUserAbort)}
	frozen := moment{35, func(st *v1alpha1.RolloutStatus) { st.Next.Revision = revisionOfVersion("v3") }}
	knownBad := moment{2, func(st *v1alpha1.RolloutStatus) {
		st.Canary.Revision, st.Release.FailedRevision = "", revisionOfVersion("v3")
	}}

	playAll(t, map[string]pushStory{
		"Promote":          {action: promote, moments: own, want: toPush},
		"Abort":            {action: abort, moments: own, want: toPush},
		"Reject":           {action: v1alpha1.ActionReject, moments: own, want: toPush},
		"Approve":          {action: approve, moments: own, want: toPush},
		"Expedite":         {action: v1alpha1.ActionExpedite, moments: []moment{own[0], own[1], frozen}, want: toPush},
		"Retry":            {action: v1alpha1.ActionRetry, moments: []moment{rolledBack, knownBad}, want: "after 2s: release 2 of v3"},
		"AfterRollback":    {action: promote, moments: []moment{rolledBack, {9, begins.change}}, want: "after 9s: release 3 of v3"},
		"DuringAbort":      {action: promote, moments: []moment{aborting, begins}, want: toPush},
		"DuringHandover":   {action: promote, moments: []moment{{0, entering(v1alpha1.StageAdopting, "")}, begins}, want: toPush},
		"OnlyTheStatus":    {action: promote, isForbidden: true, moments: []moment{{0, own[0].change}, own[1], begins}, want: toPush},
		"NamesThePush":     {action: promote, flags: "--release 3", moments: own, want: toPush},
		"NamesTheOldOne":   {action: promote, flags: "--release 2", moments: own, want: "after 0s: release 2 of v2"},
		"NamesAnother":     {action: promote, flags: "--revision x", moments: own, want: "after 35s: --revision x"},
		"ApproveOthers":    {action: approve, moments: superseding("bob"), want: "after 35s: version v3 has just replaced release 2"},
		"ApproveNamed":     {action: approve, flags: "--release 3", moments: superseding("bob"), want: toPush},
		"SecondPush":       {action: promote, isPushedAgain: true, moments: own, want: "after 10s: shop/web got another push"},
		"RollbackStuck":    {action: promote, moments: own[:1], want: "after 300s: release 2 of shop/web has not ended"},
		"ControllerIsDown": {action: abort, age: 10 * time.Second, want: "after 20s: release 2 of v2; Warning: the controller has begun no release"},
		"OldTemplate":      {action: abort, age: time.Hour, want: "after 3s: release 2 of v2; Abort"},
		"OnlyScaled":       {action: abort, pushed: "v2", want: "after 0s: release 2 of v2"},
		"Reverted":         {action: abort, pushed: "v1", moments: []moment{{1, entering(v1alpha1.StageRollingBack, v1alpha1.CauseReverted)}}, want: "after 1s: release 2 of rollout web is being rolled back"},
		"AbortAndRevert":   {action: abort, flags: "--revert", moments: own, want: "after 1s:"},
		"SecondAbort":      {action: abort, age: time.Hour, moments: []moment{aborting, begins}, want: "after 0s: release 2 of rollout web is being rolled back"},
	})
}

func TestCommandWhileAVersionWaitsBehind(t *testing.T) {
	const promote = v1alpha1.ActionPromote
	const toRunning = "after 1s: release 2 of v2; Warning: the command applies to version v2, and not to revision v3"
	queue := v1alpha1.RolloutSpec{OnNewVersion: v1alpha1.NewVersionQueue}
	queued := []moment{{1, func(st *v1alpha1.RolloutStatus) {
		st.Workload.ObservedGeneration, st.Release.QueuedRevision = 9, revisionOfVersion("v3")
	}}}

	behindRevert := []moment{queued[0], {1, func(st *v1alpha1.RolloutStatus) {
		st.Release.GoesBack, st.Record.DesiredWeight, st.Traffic.Provider = true, v1alpha1.FullWeight, v1alpha1.ProviderGatewayAPI
	}}}

	playAll(t, map[string]pushStory{
		"Revert":     {action: promote, moments: behindRevert, want: "after 1s: release 3 of v3"},
		"Queue":      {action: promote, spec: queue, moments: queued, want: "after 1s: release 3 of v3"},
		"Paused":     {action: promote, spec: v1alpha1.RolloutSpec{Paused: true}, moments: queued, want: "after 1s: release 3 of v3"},
		"Frozen":     {action: promote, moments: queued, want: "after 1s: revision v3 may not begin yet"},
		"EarlierOne": {action: promote, spec: queue, age: time.Hour, moments: queued, want: toRunning},
		"Abort":      {action: v1alpha1.ActionAbort, spec: queue, moments: queued, want: toRunning},
		"Approve":    {action: v1alpha1.ActionApprove, spec: queue, moments: queued, want: toRunning},
	})
}
