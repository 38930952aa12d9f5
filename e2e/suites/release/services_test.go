package release

import (
	"context"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// serviceRate is the number of requests per second, each on a new connection.
const serviceRate = 100

// serviceRefs returns a traffic spec with the shop's Service and no route.
func serviceRefs() *v1alpha1.Traffic {
	return &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: framework.Name}}}
}

// openService deploys a shop without a route or a Rollout, with load on its Service.
func openService(t *testing.T, namespace string, rate int) *framework.Fixture {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.Deploy(framework.ShopOptions{Native: true})
	f.LoadService(rate)
	f.AwaitAnswer(framework.ViaService, "v1", time.Time{})
	return f
}

// gated returns a step that lasts until it is approved.
func gated(weight int, approval string) v1alpha1.Step {
	step := framework.Weight(weight)
	step.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: approval}}}
	return step
}

// awaitShare waits until a version has had its share of a load for two seconds.
func awaitShare(f *framework.Fixture, name, version string, want float64) {
	f.T.Helper()
	f.AwaitTraffic("the share of "+version, func(ctx context.Context) error {
		now := time.Now()
		log, err := f.Loads[name].Log(ctx)
		if err != nil {
			return err
		}
		share, of := log.Between(now.Add(-2*time.Second), now).Share(version)
		low, high := want, want
		if want > 0 && want < 1 {
			low, high = load.ShareBounds(want, of, 2)
		}
		return framework.Expect(of > 0 && low <= share && share <= high, "%.3f of %d requests, want %.3f", share, of, want)
	})
}

// expectWhy checks the output of `weir why`.
func expectWhy(f *framework.Fixture, wants ...string) {
	f.T.Helper()
	out := f.Weir(0, framework.Admin, "why", framework.Name)
	for _, want := range wants {
		if !strings.Contains(strings.ReplaceAll(out, "\n", " "), want) {
			f.T.Errorf("why does not say %q:\n%s", want, out)
		}
	}
}

// TestServiceBlueGreen previews a bad version, switches to it and rolls it back by metrics, and then
// promotes a good version. No user may reach either before its switch, and no request may be lost. It
// runs alone, because its load would slow other tests.
func TestServiceBlueGreen(t *testing.T) {
	f := openService(t, "service-bluegreen", 300)
	analysis := f.ErrorAnalysis()
	spec := blueGreen("")
	spec.Traffic, spec.Analysis, spec.Steps[1] = serviceRefs(), analysis, gated(100, "finish")
	spec.Traffic.PreviewServiceName = preview
	f.Manage(spec)

	f.Push("v2", map[string]string{"ERROR_RATE": "0.2"})
	previewSelects(f, awaitSwitchRequest(f, 1).Status.Canary.Revision)
	expectWhy(f, "the new version answers at "+preview, " 0% of the ready pods")
	f.Sample(time.Second)
	f.NeverServed(framework.ViaService, "v2")
	f.Weir(0, framework.Admin, "approve", framework.Name, "switch")
	f.Await("the rollback", framework.RolledBack(1))
	awaitShare(f, framework.ViaService, "v1", 1)

	f.Push("v3", nil)
	canary := awaitSwitchRequest(f, 2).Status.Canary.Revision
	loadPreview(f, "v3")
	awaitShare(f, preview, "v3", 1)
	f.NeverServed(framework.ViaService, "v3")
	pods := f.PodsOf(canary)
	f.Weir(0, framework.Admin, "approve", framework.Name, "switch")
	r := f.Await("the last approval request", func(r *v1alpha1.Rollout) bool { return r.Status.WaitingFor == "approval finish 0/1" })
	if old := len(f.PodsOf(r.Status.Stable.Revision)); old != 4 || r.Status.Exposure.Accepted != "100%" {
		t.Errorf("after the switch there are %d old pods, and the new ones have %s", old, r.Status.Exposure.Accepted)
	}
	expectWhy(f, "keeping 4 old pods", "100% of the ready pods")
	awaitShare(f, framework.ViaService, "v3", 1)
	switched := time.Now()
	f.Weir(0, framework.Admin, "approve", framework.Name, "finish")
	f.Await("the promotion", framework.Promoted(2))
	_, to := f.Sample(time.Second)
	f.ShareIs(framework.ViaService, "v3", 1, switched, to)
	f.Survived(pods, canary)
	f.NoneFailed("v2")
	all := f.Log(framework.ViaService).All()
	t.Logf("%d requests, %d lost, %d failed by v2; kube-proxy: %t", all.Total(), all.Lost().Total(), all.Of("v2").Bad().Total(), f.KubeProxy)
}

// TestServiceRollback checks that with serviceRefs, a failing canary loses its traffic before its pods.
// It logs how long that takes with and without spec.traffic.
func TestServiceRollback(t *testing.T) {
	t.Parallel()
	const deadline = time.Hour
	for name, traffic := range map[string]*v1alpha1.Traffic{"selector": serviceRefs(), "pods": nil} {
		t.Run(name, func(t *testing.T) {
			f := openService(t, "service-back-"+name, serviceRate)
			analysis := f.ErrorAnalysis()
			f.Manage(v1alpha1.RolloutSpec{
				Traffic: traffic, Analysis: analysis, Steps: waiting(50),
				ProgressDeadline: v1alpha1.Duration(deadline.String()), Capacity: &v1alpha1.Capacity{ScaleDownDelay: "1h"},
			})
			next := f.Follow()
			f.Push("v2", map[string]string{"ERROR_RATE": "0.2"})
			failed := next("the rollback", framework.InStage(v1alpha1.StageRollingBack)).Status
			awaitShare(f, framework.ViaService, "v1", 1)
			if pods := len(f.PodsOf(failed.Canary.Revision)); traffic != nil && pods != 4 {
				t.Errorf("the canary has %d pods while it drains, want 4", pods)
			}
			f.NoneFailed("v2")
			last, _ := f.Log(framework.ViaService).Last(time.Now(), func(r load.Response) bool { return r.Version == "v2" })
			// The deadline restarts when the controller sees the verdict, so it gives the verdict's exact time.
			t.Logf("last answer of the canary: %s after the verdict", last.At.Sub(failed.Release.Deadline.Add(-deadline)).Round(time.Millisecond))
		})
	}
}

// TestServiceUnderGitOps checks that each step gets its share while a tool force-applies the Service.
// The pin policy preserves the selector in the same write. Without the policy, Weir restores it.
func TestServiceUnderGitOps(t *testing.T) {
	t.Parallel()
	f := openService(t, "service-gitops", serviceRate)
	steps := []v1alpha1.Step{blueGreen("").Steps[0], gated(20, "more"), gated(100, "finish")}
	f.Manage(v1alpha1.RolloutSpec{Traffic: serviceRefs(), Steps: steps})
	service := strings.Split(manifests(f, "v1", false), "---\n")[1]
	f.Push("v2", nil)
	for i, share := range []float64{0, 0.2, 1} {
		status := f.Await("the step", framework.AtStep(int32(i))).Status
		if canary, stable := len(f.PodsOf(status.Canary.Revision)), len(f.PodsOf(status.Stable.Revision)); share == 0.2 && (canary != 1 || stable != 4) {
			t.Errorf("at 20%% there are %d canary pods and %d stable ones, want 1 and 4", canary, stable)
		}
		awaitShare(f, framework.ViaService, "v2", share)
		from := time.Now()
		f.Must(apply(t.Context(), f, "server-side", service))
		f.Must(apply(t.Context(), f, "replace", service))
		_, to := f.Sample(time.Second)
		if !framework.PausedMode() {
			f.ShareIs(framework.ViaService, "v2", share, from, to)
		}
		awaitShare(f, framework.ViaService, "v2", share)
		f.Weir(0, framework.Admin, "approve", framework.Name, steps[i].Gates.Approvals[0].Name)
	}
	f.Await("the promotion", framework.Promoted(1))
	f.AtRest()
	f.NoneFailed()
}

// TestServiceLetGo makes Weir stop managing a workload after the switch, in several ways. The Service
// must have other pods before the canary pods are deleted.
func TestServiceLetGo(t *testing.T) {
	t.Parallel()
	for name, leave := range map[string]func(*framework.Fixture){
		"letgo": func(f *framework.Fixture) { f.Weir(0, framework.Admin, "letgo", framework.Name) },
		"label": func(f *framework.Fixture) {
			f.MustKubectl(framework.Admin, "", "label", "deployment/"+framework.Name, "weir.dev/rollout=off", "--overwrite")
		},
		"delete": func(f *framework.Fixture) {
			f.Delete(&v1alpha1.Rollout{ObjectMeta: f.Meta(framework.Name)})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := openService(t, "service-"+name, framework.GatewayRate)
			f.Manage(v1alpha1.RolloutSpec{Traffic: serviceRefs(), Steps: []v1alpha1.Step{gated(100, "finish")}})
			f.Push("v2", nil)
			canary := f.Await("the switch", framework.AtStep(0)).Status.Canary.Revision
			leave(f)
			f.Eventually("the canary to go", func(context.Context) error {
				return framework.Expect(len(f.PodsOf(canary)) == 0, "it has pods")
			})
			f.Sample(2 * time.Second)
			f.NoneFailed()
		})
	}
}

// targetGroupBindings is the part of the AWS Load Balancer Controller's CRD that Weir reads.
const targetGroupBindings = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: targetgroupbindings.elbv2.k8s.aws}
spec:
  group: elbv2.k8s.aws
  scope: Namespaced
  names: {kind: TargetGroupBinding, plural: targetgroupbindings}
  versions:
  - {name: v1beta1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`

// TestServiceRefused checks that Weir names the reason why it cannot switch a Service, and starts no release.
func TestServiceRefused(t *testing.T) {
	t.Parallel()
	edit := func(change func(*corev1.Service)) func(*framework.Fixture) {
		return func(f *framework.Fixture) {
			f.Must(framework.Edit(f.T.Context(), f.Admin, &corev1.Service{ObjectMeta: f.Meta(framework.Name)}, change))
		}
	}
	cases := map[string]struct {
		want      string
		breakSpec func(*framework.Fixture)
	}{
		"local": {"has externalTrafficPolicy Local", edit(func(s *corev1.Service) {
			s.Spec.Type, s.Spec.ExternalTrafficPolicy = corev1.ServiceTypeNodePort, corev1.ServiceExternalTrafficPolicyLocal
		})},
		"gke": {"has the annotation cloud.google.com/neg-status", edit(func(s *corev1.Service) {
			s.Annotations = map[string]string{"cloud.google.com/neg-status": "{}"}
		})},
		"selector": {"does not select the pods", edit(func(s *corev1.Service) { s.Spec.Selector["app"] = "other" })},
		"missing": {`Service "shop" does not exist`, func(f *framework.Fixture) {
			f.Delete(&corev1.Service{ObjectMeta: f.Meta(framework.Name)})
		}},
		"aws": {`is the target of TargetGroupBinding "alb"`, func(f *framework.Fixture) {
			f.Must(apply(f.T.Context(), f, "apply", targetGroupBindings))
			f.Eventually("the kind to be served", func(ctx context.Context) error {
				return apply(ctx, f, "apply", "apiVersion: elbv2.k8s.aws/v1beta1\nkind: TargetGroupBinding\n"+
					"metadata: {name: alb, namespace: "+f.Namespace+"}\nspec: {targetType: ip, serviceRef: {name: shop, port: 80}}\n")
			})
		}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := environment.NewFixture(t, "service-refused-"+name)
			f.Deploy(framework.ShopOptions{Native: true, Replicas: 1})
			f.Manage(v1alpha1.RolloutSpec{Traffic: serviceRefs(), PropagationDelay: "0s"})
			tc.breakSpec(f)
			f.Push("v2", nil)
			r := f.Await("the refusal", func(r *v1alpha1.Rollout) bool { return strings.Contains(framework.Message(r), tc.want) })
			if r.Status.Release.Number != 0 {
				t.Errorf("release %d has started", r.Status.Release.Number)
			}
		})
	}
}
