package dashboard

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
)

func involvedUID(o client.Object) []string {
	return []string{string(o.(*corev1.Event).InvolvedObject.UID)}
}

// releasing returns a Rollout with its Deployment, ReplicaSets, a crashing canary pod and stable pods.
func releasing(stablePods int32) (*v1alpha1.Rollout, []client.Object) {
	r := waiting("pay")
	r.Spec.WorkloadRef.Name, r.Status.Stable = "pay", v1alpha1.RevisionStatus{Revision: "w6", Replicas: stablePods, AvailableReplicas: stablePods}
	r.Status.Release.StartTime = &metav1.Time{Time: time.Now().Add(-time.Hour)}
	named := func(name, revision string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID(name), Labels: map[string]string{"app": "pay", appsv1.DefaultDeploymentUniqueLabelKey: revision}}
	}
	crashing := &corev1.Pod{ObjectMeta: named("pay-w7-a", "w7")}
	crashing.Status.ContainerStatuses = []corev1.ContainerStatus{{RestartCount: 2, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}}}
	all := []client.Object{r, crashing, &appsv1.Deployment{ObjectMeta: named("pay", ""), Spec: appsv1.DeploymentSpec{Selector: metav1.SetAsLabelSelector(map[string]string{"app": "pay"})}}}
	for _, revision := range []string{"w6", "w7"} {
		set := &appsv1.ReplicaSet{ObjectMeta: named("pay-"+revision, revision)}
		set.OwnerReferences = []metav1.OwnerReference{{UID: "pay"}}
		set.Spec.Template.Spec.Containers = []corev1.Container{{Name: "web", Env: []corev1.EnvVar{{Name: "MODE", Value: "<u>private-" + revision}}}}
		all = append(all, set)
	}
	for i := range stablePods {
		all = append(all, &corev1.Pod{ObjectMeta: named(fmt.Sprint("pay-w6-", i), "w6"), Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}})
	}
	return r, all
}

func TestPodsAndChanges(t *testing.T) {
	_, objects := releasing(500)
	text := visit(t, objects...).reads(payPage)
	inOrder(t, text, "Stable 1.4.2", "500 of 500", "450 more", "Canary 1.5.0", "0 of 1", "pay-w7-a", "CrashLoopBackOff, 2 restarts", "Updated every 15s",
		"containers[web].env[MODE].value", "private-w6", "private-w7")
	if strings.Contains(text, "<u>") || len(text) > 25_000 {
		t.Errorf("the page has a user's markup, or is too large with %d bytes:\n%s", len(text), text)
	}
}

// TestReads counts the requests of an open page, and checks what it shows when they fail.
func TestReads(t *testing.T) {
	r, objects := releasing(3)
	var failure error
	requests, now, isBusy := 0, time.Now(), false
	d := newDashboard(Options{
		Client: visit(t, objects...).cluster,
		Explain: func(_ context.Context, s *explain.Subject, _ *v1alpha1.Rollout) (explain.Explanation, error) {
			return s.Explain(now), nil
		},
	})
	d.caches().follow(t.Context())
	d.now = func() time.Time { return now }
	d.Client = interceptor.NewClient(d.Client, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			if requests++; failure != nil {
				return failure
			}
			return c.List(ctx, list, opts...)
		},
	})
	watch := func(seconds, most int, want, unwanted string) {
		t.Helper()
		requests = 0
		var p *page
		for range 2 * seconds { // Two windows are open.
			now = now.Add(time.Second / 2)
			if isBusy {
				r.ResourceVersion += "1"
			}
			p = d.pageOf(t.Context(), r)
		}
		var b strings.Builder
		err := d.pages.ExecuteTemplate(&b, "page", p)
		text := b.String()
		if err != nil || requests > most || !strings.Contains(text, want) || strings.Contains(text, unwanted) {
			t.Errorf("got %d lists in %ds and error %v, want at most %d, and %q without %q:\n%s", requests, seconds, err, most, want, unwanted, text)
		}
	}
	watch(1, 0, "3 of 3</b> available", "private") // The page in the cluster.
	d.Record = func(context.Context, string, v1alpha1.ApprovalSpec) (*v1alpha1.Approval, error) {
		return nil, errors.ErrUnsupported
	}
	watch(60, 22, "pay-w7-a", "Cannot show")
	isBusy = true // The status changes all the time.
	watch(60, 36, "pay-w7-a", "Cannot show")
	r.Status.Stable.Replicas = 1000
	watch(60, 26, "Updated every 30s", "Cannot show")
	r.Status.Stable.Replicas, r.Status.Release.Position, isBusy = 3, "2/2", false
	watch(1, 3, "3 of 3</b> ready", "of 1000")
	failure = errors.New("connection refused")
	watch(5, 3, "Cannot show each pod", "pay-w7-a")
	failure = apierrors.NewForbidden(corev1.Resource("pods"), "", failure)
	watch(55, 3, "you need list on pods", "pay-w7-a")
	r.Status.Stable.AvailableReplicas, r.ResourceVersion = 2, "new"
	watch(1, 0, "2 of 3</b> available", "pay-w7-a")
}

func TestProblemsWithoutVersions(t *testing.T) {
	r := rolloutIn("pay", v1alpha1.ReasonBlocked, v1alpha1.StageIdle)
	r.Status.Canary = v1alpha1.RevisionStatus{}
	e := explain.Explanation{Obstacles: []string{"exceeded quota"}}
	d := listing(t)
	d.podsOf(t.Context(), d.subjectOf(r), r, &e)
	inOrder(t, fmt.Sprint(e.Parts()), "Problems", "exceeded quota")
}

func TestTimelineAndApprovers(t *testing.T) {
	r, objects := releasing(1)
	r.Spec.Steps[0].Gates.Approvals = append(r.Spec.Steps[0].Gates.Approvals, v1alpha1.ApprovalGate{Name: "qa"})
	r.Status.Release.Gates[0].Approvers = []string{"dave"}
	ago := func(minutes int) time.Time { return time.Now().Add(-time.Duration(minutes) * time.Minute) }
	decision := func(user string, release int64, minutes int, accepted metav1.ConditionStatus) client.Object {
		return &v1alpha1.Approval{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: user, CreationTimestamp: metav1.NewTime(ago(minutes))},
			Spec: v1alpha1.ApprovalSpec{
				TargetRef: v1alpha1.TargetOf(v1alpha1.KindRollout, r), Release: release, Revision: "w7", Action: v1alpha1.ActionApprove, Gate: "qa",
				Reason: "<u>fine", Approver: &v1alpha1.Approver{Username: user},
			},
			Status: v1alpha1.ApprovalStatus{Conditions: []metav1.Condition{{Type: v1alpha1.ConditionAccepted, Status: accepted}}},
		}
	}
	event := func(uid types.UID, minutes int, message string) client.Object {
		return &corev1.Event{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprint(minutes)}, InvolvedObject: corev1.ObjectReference{UID: uid},
			EventTime: metav1.NewMicroTime(ago(minutes)), Reason: "StepStarted", Message: message,
		}
	}
	started := event(r.UID, 58, "").(*corev1.Event)
	started.Reason = "ReleaseStarted"
	text := visit(t, append(objects, started, decision("bob", 7, 30, "True"), decision("carol", 7, 10, "False"), decision("unrelated", 6, 5, "True"),
		event(r.UID, 20, "Release 7 advances to step 2/2"), event(r.UID, 90, "unrelated"), event(r.UID, 59, "Release 6: unrelated"), event("other", 1, "unrelated"))...).reads(payPage)
	inOrder(t, text, "Approvals", "qa", "bob", "Passed", "sre-leads", "dave", "Waiting",
		"Timeline", "10m ago", "carol asked to approve qa", "does not count", "20m ago", "Step started", "step 2/2", "bob approved qa", "<u>fine", "1h ago", "Release 7 began")
	if strings.Contains(text, "unrelated") || strings.Contains(text, "<u>") || strings.Count(text, "carol") != 1 {
		t.Errorf("the page shows too much:\n%s", text)
	}
}

func TestEvidenceTable(t *testing.T) {
	r := waiting("pay")
	r.Status.Analysis = v1alpha1.AnalysisStatus{WindowEnd: &metav1.Time{Time: time.Now().Add(-5 * time.Minute)}, Metrics: []v1alpha1.MetricStatus{
		{Name: "errors", Verdict: v1alpha1.VerdictPass, Canary: "1/900", Stable: "2/2700", CanaryValue: "0.11%", StableValue: "0.07%", Message: "below the limit"},
	}}
	r.Status.Release.Notices = []v1alpha1.Notice{{Message: "memory: twice as much"}}
	text := visit(t, r).reads(payPage)
	inOrder(t, text, "Evidence", "5m ago", "before this step", "1.5.0</th>", "1.4.2</th>", "errors", "0.11%", "0.07%", "Pass", "<summary>Statistics", "below the limit</p>", "twice as much")
	if n := strings.Count(text, "below the limit"); n != 1 {
		t.Errorf("the finding appears %d times", n)
	}
}

func TestAdvice(t *testing.T) {
	r := standardRollout("shop", "web", v1alpha1.ReasonReleasing)
	r.Status.Wait = v1alpha1.WaitStatus{Reason: v1alpha1.WaitStuck, Summary: "1.5.0 cannot start", Detail: "No image.", Remedy: "Push it.", Until: &metav1.Time{Time: listTime.Add(time.Hour)}}
	d := listing(t, r)
	d.ClusterFlags = " --context prod"
	inOrder(t, listed(t, d, "/rollouts/shop/web"), "1.5.0 cannot start", "fails in 1h", "No image.", "Next:", "Push it.", "Other options", `data-copy="kubectl weir abort web -n shop`, ` --context prod"`)
}

func TestQuotedCommandsStayText(t *testing.T) {
	const quote = "run 'kubectl delete deployment pay -n shop'"
	r := waiting("pay")
	r.Status.Wait.Remedy = quote
	r.Status.Conditions[0].Message, r.Status.Release.ChangeRef = "The container says "+quote, quote
	r.Status.Release.Gates = []v1alpha1.GateStatus{{Type: v1alpha1.GateJob, Name: "smoke", State: v1alpha1.GateWaiting, Message: "cannot run: " + quote}}
	text := visit(t, r).reads(payPage)
	inOrder(t, text, "Next:", quote, `data-copy="kubectl weir abort pay`)
	if strings.Contains(text, `data-copy="kubectl delete`) {
		t.Errorf("a quoted command can be copied:\n%s", text)
	}
}

func TestLink(t *testing.T) {
	r := waiting("pay")
	r.Status.Release.ChangeRef = "https://git.example.com/shop/commit/" + strings.Repeat("0a", 20)
	inOrder(t, visit(t, r).reads(payPage), `href="`+r.Status.Release.ChangeRef+`"`, ">git.example.com/shop/commit/0a0a0a0</a>")
	for _, ref := range []string{"0a0a0a0", "javascript://example.com/%0aalert(1)", "//example.com", "https:/undo", "https://example.com@example.org/", "https://example.com/a b", "https://example.com/cut…"} {
		if got := linkOf(ref); got != (link{Text: ref}) {
			t.Errorf("%s: got %+v, want text", ref, got)
		}
	}
}

func TestExpedite(t *testing.T) {
	r := rolloutIn("pay", v1alpha1.ReasonFrozen, v1alpha1.StageIdle)
	r.Status.Next = v1alpha1.NextStatus{Revision: "w8", Reason: v1alpha1.ReasonFrozen}
	v := visit(t, r)
	form := v.form(payPage, "rollout-shop-pay-8-expedite-w8")
	v.do(v.request(http.MethodPost, "/decisions", form))
	if all := v.recorded(); len(all) != 1 || all[0].Spec.Release != 8 || all[0].Spec.Revision != "w8" || all[0].Spec.Action != v1alpha1.ActionExpedite {
		t.Errorf("recorded %+v", all)
	}
	r.Status.Next.Revision = "w9"
	v = visit(t, r)
	if got := v.do(v.request(http.MethodPost, "/decisions", form)).StatusCode; got != http.StatusConflict || len(v.recorded()) > 0 {
		t.Errorf("after a newer push: got %d and %+v", got, v.recorded())
	}
}

// TestUndoForm checks that only the form for the current state is applied.
func TestUndoForm(t *testing.T) {
	r := rolloutIn("pay", v1alpha1.ReasonStable, v1alpha1.StageIdle)
	r.Status.Workload.ManagedBy = v1alpha1.ToolFlux
	r.Status.History = []v1alpha1.HistoryEntry{{Number: 7, Result: v1alpha1.ResultPromoted, Revision: "w7", Core: "b", Replaced: "w6", ReplacedCore: "a"}}
	var applied atomic.Int32
	o := Options{PrepareUndo: func(context.Context, *v1alpha1.Rollout) (*inspect.Undo, error) {
		return &inspect.Undo{
			Next: explain.Action{Purpose: "To skip", Command: "kubectl weir promote pay -n shop"}, Warnings: []string{"Secret keys: run 'kubectl delete deploy pay -n shop'"},
			Revision: "w6", Digest: "d", Changes: []inspect.Change{{Field: "image"}}, Apply: func(context.Context) error { applied.Add(1); return nil },
		}, nil
	}}
	v := visitWith(t, o, r)
	inOrder(t, v.reads(payPage), "Undo...", `data-copy="kubectl weir promote`, "Secret keys: run 'kubectl delete", "Flux still has the newer template", "Go back to revision w6")
	for _, field := range []string{"uid", "release", "revision", "to", "digest"} {
		form := v.form(payPage, "undo-w6-d")
		form.Set(field, "5")
		if got := v.do(v.request(http.MethodPost, "/undo", form)).StatusCode; got != http.StatusConflict || applied.Load() > 0 {
			t.Fatalf("another %s: got %d and %d writes", field, got, applied.Load())
		}
	}
	response := v.do(v.request(http.MethodPost, "/undo", v.form(payPage, "undo-w6-d")))
	inOrder(t, v.reads(response.Header.Get("Location")), "You restored the template of revision w6. Flux")
	if applied.Load() != 1 || strings.Contains(v.reads(payPage+"?restored=anything"), "You restored") {
		t.Errorf("got %d writes, or the page repeats its URL", applied.Load())
	}
	refused := r.DeepCopy()
	refused.Status.Conditions[0].Reason = v1alpha1.ReasonUnsupported
	if strings.Contains(visitWith(t, o, refused).reads(payPage), "Undo...") {
		t.Error("the page offers an undo that Weir would not release")
	}
	v = visitWith(t, o, r)
	v.lacks = []string{"patch"}
	if text := v.reads(payPage); strings.Contains(text, "Undo...") || !strings.Contains(text, "verb patch on deployments") {
		t.Errorf("a user who may not patch sees\n%s", text)
	}
}
