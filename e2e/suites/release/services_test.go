package release

import (
	"context"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/matrix"
	"github.com/weir-dev/weir/e2e/sandbox/load"
	"github.com/weir-dev/weir/providers/conformance"
)

// serviceRate is the number of requests a second, each on a new connection.
const serviceRate = 100

// serviceRefs name the shop's Service and no route.
func serviceRefs() *v1alpha1.Traffic {
	return &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: framework.Name}}}
}

// openService opens a shop without a route or a Rollout, with load on its Service.
func openService(t *testing.T, namespace string, rate int) *scene {
	t.Helper()
	shop, err := environment.NewShop(t.Context(), namespace, framework.ShopOptions{Native: true})
	must(t, err)
	s := &scene{Shop: shop, t: t}
	s.EndWith(t)
	s.beside, err = shop.LoadBesideRoute(t.Context(), rate)
	must(t, err)
	t.Cleanup(func() { s.end(s.beside) })
	return s
}

// gated is a step that lasts until its approval.
func gated(weight int, approval string) v1alpha1.Step {
	step := framework.Weight(weight)
	step.Gates = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: approval}}}
	return step
}

// awaitShare waits until a version has had its share of a load for two seconds.
func (s *scene) awaitShare(l *framework.Load, version string, want float64) {
	s.t.Helper()
	framework.Eventually(s.t, timeout, "the share of "+version, func(ctx context.Context) error {
		now := time.Now()
		log, err := l.Log(ctx)
		if err != nil {
			return err
		}
		share, of := log.Between(now.Add(-2*time.Second), now).Share(version)
		low, high := want, want
		if want > 0 && want < 1 {
			low, high = load.ShareBounds(want, of, 2)
		}
		return errorUnless(of > 0 && low <= share && share <= high, "%.3f of %d requests, want %.3f", share, of, want)
	})
}

// says checks the output of `weir why`.
func (s *scene) says(wants ...string) {
	s.t.Helper()
	out, _, err := s.CLI(s.t.Context(), framework.Admin, "why", framework.Name)
	must(s.t, err)
	for _, want := range wants {
		if !strings.Contains(strings.ReplaceAll(out, "\n", " "), want) {
			s.t.Errorf("why does not say %q:\n%s", want, out)
		}
	}
}

// TestServiceBlueGreen: a bad version is previewed, switched to and rolled back by its metrics.
// Then a good one is promoted. No user meets either before its switch, and no request is lost.
// It runs alone, because its load would slow the other tests down.
func TestServiceBlueGreen(t *testing.T) {
	shown.ShowAtEnd(t, matrix.Service, conformance.SaysInForce)
	s := openService(t, "service-bluegreen", 300)
	analysis, err := s.ErrorsTemplate(t.Context())
	must(t, err)
	spec := blueGreen("")
	spec.Traffic, spec.Analysis, spec.Steps[1] = serviceRefs(), analysis, gated(100, "finish")
	spec.Traffic.PreviewServiceName = preview
	must(t, s.CreateRollout(t.Context(), spec))

	s.release("v2", map[string]string{"ERROR_RATE": "0.2"})
	s.previewSelects(s.asked(1).Status.Canary.Revision)
	s.says("the new version answers at "+preview, " 0% of the ready pods")
	s.lasts(time.Second)
	s.neverBeside("v2")
	s.cli(0, framework.Admin, "approve", framework.Name, "switch")
	s.await("the rollback", framework.RolledBack(1))
	s.awaitShare(s.beside, "v1", 1)

	s.release("v3", nil)
	canary := s.asked(2).Status.Canary.Revision
	look, err := s.LoadOfService(t.Context(), preview, besideRate)
	must(t, err)
	t.Cleanup(func() { s.end(look) })
	s.awaitShare(look, "v3", 1)
	s.neverBeside("v3")
	pods := s.pods(canary)
	s.cli(0, framework.Admin, "approve", framework.Name, "switch")
	r := s.await("the last question", func(r *v1alpha1.Rollout) bool { return r.Status.WaitingFor == "approval finish 0/1" })
	if old := len(s.pods(r.Status.Stable.Revision)); old != 4 || r.Status.Exposure.Accepted != "100%" {
		t.Errorf("after the switch there are %d old pods, and the new ones have %s", old, r.Status.Exposure.Accepted)
	}
	s.says("keeping 4 old pods", "100% of the ready pods")
	s.awaitShare(s.beside, "v3", 1)
	switched := time.Now()
	s.cli(0, framework.Admin, "approve", framework.Name, "finish")
	s.await("the promotion", framework.Promoted(2))
	_, to := s.lasts(time.Second)
	s.onlyServed("users after the switch", s.beside, "v3", switched, to)
	s.survived(pods, canary)
	s.noneFailed("v2")
	_, all := s.counts()
	t.Logf("%d requests, %d lost, %d failed by v2; kube-proxy: %t", all.Total(), all.Lost().Total(), all.Of("v2").Bad().Total(), s.KubeProxy)
}

// TestServiceRollback: a canary with half of the pods fails. With serviceRefs it loses its traffic
// while it still has its pods. The test logs how long that takes, and how long without spec.traffic.
func TestServiceRollback(t *testing.T) {
	t.Parallel()
	const deadline = time.Hour
	for name, traffic := range map[string]*v1alpha1.Traffic{"selector": serviceRefs(), "pods": nil} {
		t.Run(name, func(t *testing.T) {
			s := openService(t, "service-back-"+name, serviceRate)
			analysis, err := s.ErrorsTemplate(t.Context())
			must(t, err)
			must(t, s.CreateRollout(t.Context(), v1alpha1.RolloutSpec{
				Traffic: traffic, Analysis: analysis, Steps: waiting(50),
				ProgressDeadline: v1alpha1.Duration(deadline.String()), Capacity: &v1alpha1.Capacity{ScaleDownDelay: "1h"},
			}))
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			events, err := s.Admin.Watch(ctx, &v1alpha1.RolloutList{}, client.InNamespace(s.Namespace))
			must(t, err)
			defer events.Stop()
			s.release("v2", map[string]string{"ERROR_RATE": "0.2"})
			var failed *v1alpha1.RolloutStatus
			for event := range events.ResultChan() {
				if r, ok := event.Object.(*v1alpha1.Rollout); ok && r.Status.Release.Stage == v1alpha1.StageRollingBack {
					failed = &r.Status
					break
				}
			}
			if failed == nil {
				t.Fatal("the release was not rolled back")
			}
			s.awaitShare(s.beside, "v1", 1)
			if pods := len(s.pods(failed.Canary.Revision)); traffic != nil && pods != 4 {
				t.Errorf("the canary has %d pods while it drains, want 4", pods)
			}
			s.noneFailed("v2")
			log, err := s.beside.Log(t.Context())
			must(t, err)
			last, _ := log.Last(time.Now(), func(r load.Response) bool { return r.Version == "v2" })
			// The decision that sees the verdict restarts the deadline, which dates it to the microsecond.
			t.Logf("last answer of the canary: %s after the verdict", last.At.Sub(failed.Release.Deadline.Add(-deadline)).Round(time.Millisecond))
		})
	}
}

// TestServiceUnderGitOps: each step has its share, although a tool applies the Service by force.
// The pin policy keeps the selector in that very write; without it, Weir puts it back.
func TestServiceUnderGitOps(t *testing.T) {
	t.Parallel()
	shown.ShowAtEnd(t, matrix.Service, conformance.Weights, conformance.KeptInWrites, conformance.Measured)
	s := openService(t, "service-gitops", serviceRate)
	steps := []v1alpha1.Step{blueGreen("").Steps[0], gated(20, "more"), gated(100, "finish")}
	must(t, s.CreateRollout(t.Context(), v1alpha1.RolloutSpec{Traffic: serviceRefs(), Steps: steps}))
	service := strings.Split(s.manifests("v1", false), "---\n")[1]
	s.release("v2", nil)
	for i, share := range []float64{0, 0.2, 1} {
		status := s.await("the step", framework.AtStep(int32(i))).Status
		if canary, stable := len(s.pods(status.Canary.Revision)), len(s.pods(status.Stable.Revision)); share == 0.2 && (canary != 1 || stable != 4) {
			t.Errorf("at 20%% there are %d canary pods and %d stable ones, want 1 and 4", canary, stable)
		}
		s.awaitShare(s.beside, "v2", share)
		from := time.Now()
		must(t, s.apply(t.Context(), "server-side", service))
		must(t, s.apply(t.Context(), "replace", service))
		_, to := s.lasts(time.Second)
		if !withoutMutatingPolicies {
			s.shares(map[string]*framework.Load{"the Service": s.beside}, "v2", share, from, to)
		}
		s.awaitShare(s.beside, "v2", share)
		s.cli(0, framework.Admin, "approve", framework.Name, steps[i].Gates.Approvals[0].Name)
	}
	s.await("the promotion", framework.Promoted(1))
	s.atRest()
	s.noneFailed()
}

// TestServiceLetGo: however a release is taken from Weir after its switch, the Service has other
// pods before those of the canary go.
func TestServiceLetGo(t *testing.T) {
	t.Parallel()
	for name, leave := range map[string]func(*scene){
		"letgo": func(s *scene) { s.cli(0, framework.Admin, "letgo", framework.Name) },
		"label": func(s *scene) {
			_, _, err := s.Kubectl(s.t.Context(), framework.Admin, "", "label", "-n", s.Namespace, "deployment/"+framework.Name, "weir.dev/rollout=off", "--overwrite")
			must(s.t, err)
		},
		"delete": func(s *scene) {
			must(s.t, s.Admin.Delete(s.t.Context(), &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: framework.Name}}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := openService(t, "service-"+name, gatewayRate)
			must(t, s.CreateRollout(t.Context(), v1alpha1.RolloutSpec{Traffic: serviceRefs(), Steps: []v1alpha1.Step{gated(100, "finish")}}))
			s.release("v2", nil)
			canary := s.await("the switch", framework.AtStep(0)).Status.Canary.Revision
			leave(s)
			framework.Eventually(t, timeout, "the canary to go", func(context.Context) error {
				return errorUnless(len(s.pods(canary)) == 0, "it has pods")
			})
			must(t, s.beside.Until(t.Context(), time.Now().Add(2*time.Second)))
			s.noneFailed()
		})
	}
}

// targetGroupBindings is as much of the CRD of the AWS Load Balancer Controller as Weir reads.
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

// TestServiceRefused: Weir names the reason why it cannot switch a Service, and starts no release.
func TestServiceRefused(t *testing.T) {
	t.Parallel()
	edit := func(change func(*corev1.Service)) func(*scene) {
		return func(s *scene) {
			must(s.t, framework.Edit(s.t.Context(), s.Admin, &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: framework.Name}}, change))
		}
	}
	cases := map[string]struct {
		want  string
		spoil func(*scene)
	}{
		"local": {"has externalTrafficPolicy Local", edit(func(s *corev1.Service) {
			s.Spec.Type, s.Spec.ExternalTrafficPolicy = corev1.ServiceTypeNodePort, corev1.ServiceExternalTrafficPolicyLocal
		})},
		"gke": {"has the annotation cloud.google.com/neg-status", edit(func(s *corev1.Service) {
			s.Annotations = map[string]string{"cloud.google.com/neg-status": "{}"}
		})},
		"selector": {"does not select the pods", edit(func(s *corev1.Service) { s.Spec.Selector["app"] = "other" })},
		"missing": {`Service "shop" does not exist`, func(s *scene) {
			must(s.t, s.Admin.Delete(s.t.Context(), &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: framework.Name}}))
		}},
		"aws": {`is the target of TargetGroupBinding "alb"`, func(s *scene) {
			must(s.t, s.apply(s.t.Context(), "apply", targetGroupBindings))
			framework.Eventually(s.t, timeout, "the kind to be served", func(ctx context.Context) error {
				return s.apply(ctx, "apply", "apiVersion: elbv2.k8s.aws/v1beta1\nkind: TargetGroupBinding\n"+
					"metadata: {name: alb, namespace: "+s.Namespace+"}\nspec: {targetType: ip, serviceRef: {name: shop, port: 80}}\n")
			})
		}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shop, err := environment.NewShop(t.Context(), "service-refused-"+name, framework.ShopOptions{Native: true, Replicas: 1})
			must(t, err)
			s := &scene{Shop: shop, t: t}
			s.EndWith(t)
			must(t, s.CreateRollout(t.Context(), v1alpha1.RolloutSpec{Traffic: serviceRefs()}))
			if withoutMutatingPolicies {
				must(t, s.AwaitDeployment(t.Context(), "the hold", func(d *appsv1.Deployment) bool { return d.Spec.Paused }))
			}
			tc.spoil(s)
			s.release("v2", nil)
			r := s.await("the refusal", func(r *v1alpha1.Rollout) bool { return strings.Contains(framework.Message(r), tc.want) })
			if r.Status.Release.Number != 0 {
				t.Errorf("release %d has started", r.Status.Release.Number)
			}
		})
	}
}
