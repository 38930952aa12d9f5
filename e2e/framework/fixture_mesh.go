package framework

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/diff"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// RunProxy starts a proxy that ends with the test, and returns its address.
func (f *Fixture) RunProxy(p Proxy) string {
	f.T.Helper()
	f.T.Cleanup(func() {
		ctx := context.WithoutCancel(f.T.Context())
		if f.T.Failed() {
			out, _, err := f.Kubectl(ctx, Admin, "", "logs", p.Name, "-n", f.Namespace, "--tail=40")
			f.T.Logf("log of proxy %s (%v):\n%s", p.Name, err, out)
		}
		f.Must(client.IgnoreNotFound(f.Admin.Delete(ctx, &corev1.Pod{ObjectMeta: f.Meta(p.Name)})))
	})
	address, err := f.StartProxy(f.T.Context(), p)
	f.Must(err)
	return address
}

// LoadProxy starts a load of requests for a host through a proxy, with headers as NAME=VALUE.
// It waits until the load counts its requests.
func (f *Fixture) LoadProxy(name, proxy, host string, protocol load.Protocol, rate int, headers ...string) {
	f.T.Helper()
	l, err := f.LoadThroughProxy(f.T.Context(), name, proxy, host, protocol, rate, headers...)
	f.AddLoad(name, l, err)
	f.awaitLoads(time.Now())
}

// Live returns the current version of an object.
func (f *Fixture) Live(like *unstructured.Unstructured) *unstructured.Unstructured {
	f.T.Helper()
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(like.GroupVersionKind())
	f.Get(like.GetName(), u)
	return u
}

// RouteRestored checks that a route of any kind is as its user wrote it.
func (f *Fixture) RouteRestored(written *unstructured.Unstructured) {
	f.T.Helper()
	now := f.Live(written)
	if want, got := written.Object["spec"], now.Object["spec"]; !equality.Semantic.DeepEqual(want, got) {
		Unsafe(f.T, "%s is not as it was written (-want +got):\n%s", written.GetName(), diff.Diff(want, got))
	}
	for _, keys := range []map[string]string{now.GetAnnotations(), now.GetLabels()} {
		for key := range keys {
			if strings.HasPrefix(key, "weir.dev/") {
				f.T.Errorf("%s still has the label or annotation %s", written.GetName(), key)
			}
		}
	}
}

// GoldenSignals returns an analysis that uses only the chart's template.
func GoldenSignals() *v1alpha1.Analysis {
	return &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{{Kind: "ClusterAnalysisTemplate", Name: "golden-signals"}}}
}

// AwaitRollbackBySignal waits until a release is rolled back, and checks that the reason is the proxies'
// error metric.
func (f *Fixture) AwaitRollbackBySignal(release int64) {
	f.T.Helper()
	if why := f.Await("the rollback", RolledBack(release)).Status.History[0].Message; !strings.Contains(why, "request-errors: ") {
		f.T.Errorf("release %d was rolled back for another reason than the proxies' errors: %s", release, why)
	}
}

// PromoteAndBreak pushes a good version, and makes it fail after its promotion. It checks that the
// watch reports the errors which the proxies have counted.
func (f *Fixture) PromoteAndBreak(version string, release int64) {
	f.T.Helper()
	outage := filepath.Join(f.T.TempDir(), "outage")
	f.Push(version, map[string]string{"OUTAGE_FILE": outage})
	f.Await("the promotion", Promoted(release))
	f.Must(os.WriteFile(outage, nil, 0o600))
	f.Await("the report of the watch", func(r *v1alpha1.Rollout) bool {
		return strings.Contains(r.Status.Release.Watch.Degraded, "request-errors: ")
	})
}

// ThroughOutage creates the Rollout, and kills a mesh's control plane during two releases. In the
// first, the next weight must wait. In the second, which is aborted, the canary's pods must stay for
// as long as proxies send them requests. No request of the load may fail.
func (f *Fixture) ThroughOutage(traffic *v1alpha1.Traffic, controlPlane, load string) {
	f.T.Helper()
	const outage = 3 * time.Second
	f.Manage(v1alpha1.RolloutSpec{Traffic: traffic, Steps: []v1alpha1.Step{Hold(20, UntilEnded), Hold(60, "1s"), Hold(100, "1s")}})
	// stays waits for a state, and checks that it lasts while a version keeps its share.
	stays := func(what, version string, ok Condition) *v1alpha1.Rollout {
		f.T.Helper()
		r := f.Await(what, ok)
		from := time.Now()
		f.Consistently(what, outage, ok)
		f.ShareIs(load, version, 0.2, from, time.Now())
		return r
	}

	f.Push("v2", nil)
	began := f.Await("the first step", AtStep(0)).Status.Release.VerifiedAt.Time
	f.AwaitAnswer(load, "v2", began) // The proxy may get the weight later than Weir.
	restart := f.Suspend("kill", "start", controlPlane)
	// The soak time counts from the start of the step. Give Weir three more seconds to notice the outage.
	f.SetHold(0, v1alpha1.Duration(fmt.Sprintf("%.0fs", time.Since(began).Seconds()+3)))
	stays("the second step to wait", "v2", func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.StepIndex == 1 && r.Status.Exposure.Configured == "20%" && r.Status.Release.VerifiedAt == nil
	})
	restart()
	f.Await("the promotion", Promoted(1))

	f.HoldStep(0)
	f.Push("v3", nil)
	f.Await("v3 at its first step", ReleaseAtStep(2, 0))
	f.AwaitAnswer(load, "v3", began)
	restart = f.Suspend("kill", "start", controlPlane)
	f.Weir(0, Admin, "abort", Name)
	r := stays("the rollback to wait", "v3", func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Stage == v1alpha1.StageRollingBack && r.Status.Exposure.Desired == "0%"
	})
	if len(f.PodsOf(r.Status.Canary.Revision)) == 0 {
		Unsafe(f.T, "the canary's pods were deleted while proxies sent them requests")
	}
	restart()
	f.Await("the rollback", InState(v1alpha1.ReasonRolledBack))
	f.NoneFailed()
}
