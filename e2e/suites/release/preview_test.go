package release

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// preview is the name of the preview Service.
const preview = "shop-preview"

// blueGreen returns a spec that runs a full-size canary without traffic until the switch is approved.
func blueGreen(hold v1alpha1.Duration) v1alpha1.RolloutSpec {
	traffic := framework.RouteRefs()
	traffic.PreviewServiceName = preview
	return v1alpha1.RolloutSpec{Traffic: traffic, Steps: []v1alpha1.Step{
		{Name: "preview", Replicas: ptr.To(intstr.FromString("100%")), Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "switch"}}}},
		{Name: "live", Weight: ptr.To(intstr.FromInt(100)), Gates: &v1alpha1.Gates{Hold: hold}},
	}}
}

// loadPreview starts a load that has the name of the preview Service, and waits for its first answer.
func loadPreview(f *framework.Fixture, version string) {
	f.T.Helper()
	l, err := f.LoadOfService(f.T.Context(), preview, 20)
	f.AddLoad(preview, l, err)
	f.AwaitAnswer(preview, version, time.Time{})
}

// awaitSwitchRequest waits until the release requests approval of the switch.
func awaitSwitchRequest(f *framework.Fixture, release int64) *v1alpha1.Rollout {
	f.T.Helper()
	return f.Await("the approval request", func(r *v1alpha1.Rollout) bool {
		return r.Status.Release.Number == release && r.Status.WaitingFor == "approval switch 0/1"
	})
}

// previewLists checks that the preview's EndpointSlices have one of these pods ready.
func previewLists(f *framework.Fixture, pods []corev1.Pod) {
	f.T.Helper()
	ready, err := f.ReadyEndpoints(f.T.Context(), preview)
	f.Must(err)
	if !slices.ContainsFunc(pods, func(p corev1.Pod) bool { return slices.Contains(ready, p.Name) }) {
		f.T.Errorf("the preview has no ready endpoint of the canary: %v", ready)
	}
}

// previewSelects checks the preview Service's selector, and that the Rollout owns the Service.
func previewSelects(f *framework.Fixture, revision string) {
	f.T.Helper()
	service := &corev1.Service{}
	f.Get(preview, service)
	want := framework.Labels()
	if revision != "" {
		want[appsv1.DefaultDeploymentUniqueLabelKey] = revision
	}
	if diff := cmp.Diff(want, service.Spec.Selector); diff != "" {
		f.T.Errorf("the preview's selector: -want +got:\n%s", diff)
	}
	if owners := service.OwnerReferences; len(owners) != 1 || owners[0].Kind != "Rollout" || owners[0].Name != framework.Name {
		f.T.Errorf("the owners of the preview are %+v", owners)
	}
}

// TestBlueGreen checks that the preview serves the canary continuously from the approval request to the
// promotion, and that users switch from stable all at once. A second release is aborted after its
// switch: users and the preview must return to the old version while its pods still exist. Finally, the
// preview is deleted with the Rollout.
func TestBlueGreen(t *testing.T) {
	t.Parallel()
	f := open(t, "bluegreen", framework.ShopOptions{}, blueGreen(framework.UntilEnded))
	loadPreview(f, "v1")
	previewSelects(f, "")

	f.Push("v2", nil)
	canary := awaitSwitchRequest(f, 1).Status.Canary.Revision
	pods := f.PodsOf(canary)
	previewLists(f, pods)
	if len(pods) != 4 {
		t.Errorf("the canary has %d pods, not the full size of 4", len(pods))
	}
	previewSelects(f, canary)
	// A load follows a Service only as fast as its EndpointSlices and the proxy do.
	showing := f.AwaitAnswer(preview, "v2", time.Now())
	f.Sample(time.Second)
	f.NeverServed(framework.ViaGateway, "v2")
	f.Weir(0, framework.Admin, "approve", framework.Name, "switch")
	from, to := f.During(1, 2*time.Second)
	f.ShareIs(framework.ViaGateway, "v2", 1, from, to)
	f.EndStep(1)
	f.Await("the promotion", framework.Promoted(1))
	_, to = f.Sample(time.Second)
	f.ShareIs(preview, "v2", 1, showing, to)
	f.NoneFailedBetween(preview, showing, to)
	f.Survived(pods, canary)
	previewSelects(f, "")

	f.HoldStep(1)
	f.Push("v3", nil)
	awaitSwitchRequest(f, 2)
	f.AwaitAnswer(preview, "v3", time.Now())
	from, to = f.Sample(time.Second)
	f.ShareIs(preview, "v3", 1, from, to)
	f.NoneFailedBetween(preview, from, to)
	f.Weir(0, framework.Admin, "approve", framework.Name, "switch")
	f.Await("v3 at all of the traffic", framework.ReleaseAtStep(2, 1))
	next := f.Follow()
	selectors, err := framework.Watch[*corev1.Service](t.Context(), f.Admin, &corev1.ServiceList{}, framework.Named(f.Key(preview))...)
	f.Must(err)
	f.Weir(0, framework.Admin, "abort", framework.Name)
	next("the way back", func(r *v1alpha1.Rollout) bool { return r.Status.Release.DrainUntil != nil })
	from = time.Now().Add(framework.Settle)
	turned := f.AwaitAnswer(preview, "v2", from)
	f.Await("the rollback", framework.InStage(v1alpha1.StageAborted))
	_, to = f.Sample(time.Second)
	f.ShareIs(framework.ViaGateway, "v2", 1, from, to)
	f.ShareIs(preview, "v2", 1, turned, to)
	f.NoneFailedBetween(preview, from, to)
	previewSelects(f, "")
	if !slices.ContainsFunc(selectors.Stop(), func(s *corev1.Service) bool { return s.Spec.Selector[appsv1.DefaultDeploymentUniqueLabelKey] == canary }) {
		t.Error("the preview did not select stable during the rollback")
	}
	f.NeverServed(framework.ViaService, "v3")
	delete(f.Loads, preview) // It may lose requests before a canary has pods, and its Service is about to go.
	f.NoneFailed()

	f.Delete(&v1alpha1.Rollout{ObjectMeta: f.Meta(framework.Name)})
	f.AwaitGone(&corev1.Service{ObjectMeta: f.Meta(preview)})
	f.TrafficRestored()
}

// setPreviewName changes the name of the preview Service in the spec.
func setPreviewName(f *framework.Fixture, name string) {
	f.T.Helper()
	f.Must(f.EditRollout(f.T.Context(), func(r *v1alpha1.Rollout) { r.Spec.Traffic.PreviewServiceName = name }))
}

// refused waits until the Rollout rejects the preview's name with the given advice.
func refused(f *framework.Fixture, want string) {
	f.T.Helper()
	f.Await("the refusal", func(r *v1alpha1.Rollout) bool {
		return framework.State(r) == v1alpha1.ReasonInvalidSpec && framework.Message(r) == "previewServiceName"+want
	})
}

// TestPreviewName checks that Weir never modifies a Service that it does not own, deletes the old
// preview after a rename, and recreates a deleted preview.
func TestPreviewName(t *testing.T) {
	t.Parallel()
	f := openWithoutRollout(t, "previewname", framework.ShopOptions{})
	theirs := &corev1.Service{ObjectMeta: f.Meta("theirs"), Spec: corev1.ServiceSpec{
		Selector: map[string]string{"app": "theirs"}, Ports: []corev1.ServicePort{{Port: 80}},
	}}
	f.Create(theirs)
	spec := blueGreen("1s")
	spec.Traffic.PreviewServiceName = theirs.Name
	f.Must(f.CreateRolloutOnly(t.Context(), spec))
	refused(f, `: Service "theirs" exists and was not made by Weir for this Rollout: give the preview another name, or delete the Service`)
	for _, name := range []string{"shop", "shop-canary"} {
		setPreviewName(f, name)
		refused(f, ` "`+name+`" is already used by a backend of these routes or by its canary Service: give the preview a name of its own`)
	}
	now := &corev1.Service{}
	f.Get(theirs.Name, now)
	if diff := cmp.Diff(theirs, now); diff != "" {
		t.Errorf("a Service that Weir does not own was changed:\n%s", diff)
	}
	stable := func(name string) {
		t.Helper()
		setPreviewName(f, name)
		f.Await("the Rollout to be stable", func(r *v1alpha1.Rollout) bool {
			return framework.State(r) == v1alpha1.ReasonStable && r.Status.Traffic.PreviewService == name && r.Status.ObservedGeneration == r.Generation
		})
	}
	stable(preview)
	previewSelects(f, "")
	f.Delete(&corev1.Service{ObjectMeta: f.Meta(preview)})
	f.Eventually("the preview to be made anew", func(ctx context.Context) error {
		return f.Admin.Get(ctx, f.Key(preview), &corev1.Service{})
	})
	f.Push("v2", nil)
	awaitSwitchRequest(f, 1)
	f.Delete(&corev1.Service{ObjectMeta: f.Meta(preview)})
	f.Eventually("the preview to be made anew in a release", func(ctx context.Context) error {
		return f.Admin.Get(ctx, f.Key(preview), &corev1.Service{})
	})
	f.Weir(0, framework.Admin, "approve", framework.Name, "switch")
	f.Await("the promotion", framework.Promoted(1))
	stable("shop-look")
	f.AwaitGone(&corev1.Service{ObjectMeta: f.Meta(preview)})
	stable("")
	f.AwaitGone(&corev1.Service{ObjectMeta: f.Meta("shop-look")})
	f.Delete(now)
	f.AtRest()
	f.NoneFailed()
}
