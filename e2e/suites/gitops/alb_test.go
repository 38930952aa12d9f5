package gitops

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/argoproj/argo-cd/gitops-engine/pkg/diff"
	"helm.sh/helm/v4/pkg/chart/common"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/gateway/alb"
	"github.com/weir-dev/weir/e2e/sandbox/load"
)

// albRelease is a Helm release of the ALB example.
type albRelease struct {
	*helm
	// key is the annotation of the action, and text its value as the user wrote it.
	key, text string
}

// TestALB runs the ALB example from a Helm chart. Each story begins with v1 under load.
func TestALB(t *testing.T) {
	t.Parallel()
	class := &networkingv1.IngressClass{ObjectMeta: metav1.ObjectMeta{Name: "alb"}, Spec: networkingv1.IngressClassSpec{Controller: alb.Controller}}
	framework.Must(t, client.IgnoreAlreadyExists(environment.Admin.Create(t.Context(), class)))
	example, err := os.ReadFile("../../../docs/examples/38-alb.yaml")
	framework.Must(t, err)
	for name, story := range map[string]func(*albRelease){
		"Edit": (*albRelease).editInGit, "OutOfGit": (*albRelease).outOfGit, "Login": (*albRelease).login,
		"LetGo": (*albRelease).letGo, "Instances": (*albRelease).instances,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := environment.NewFixture(t, "alb-"+strings.ToLower(name))
			f.Deploy(framework.ShopOptions{Replicas: 2, Native: true})
			a := &albRelease{key: alb.Prefix + "actions.shop", helm: &helm{
				Fixture: f, config: helmFor(t, f.Kubeconfig(framework.Admin), f.Namespace),
				chart: &chart.Chart{
					Metadata:  &chart.Metadata{APIVersion: chart.APIVersionV2, Name: "shop", Version: "1.0.0"},
					Templates: []*common.File{{Name: "templates/alb.yaml", Data: example}},
				},
			}}
			a.commit("shop.example.com", f.Host(), ": 1m", ": 2s")
			a.Must(a.install())
			a.text = a.ingress().Annotations[a.key]
			a.Await("the first version", framework.InState(v1alpha1.ReasonStable))
			a.LoadHost("alb", f.Host(), load.HTTP, 20)
			since := a.AwaitAnswer("alb", "v1", time.Now())
			story(a)
			a.Eventually("the Ingress to be restored", func(context.Context) error {
				i := a.ingress()
				i.ManagedFields = nil
				return framework.Expect(i.Annotations[a.key] == a.text && !strings.Contains(i.ObjectMeta.String(), "weir.dev/"), "it has %v", i.ObjectMeta.String())
			})
			a.NoneFailedSince(since)
			if notes := a.Events(alb.ReasonFailed); len(notes) > 0 {
				t.Errorf("the load balancer has refused the Ingress: %q", notes)
			}
			a.Must(a.upgrade()) // It fails if Weir still manages the action.
		})
	}
}

// commit replaces pairs of texts in the chart.
func (a *albRelease) commit(oldnew ...string) {
	r, file := strings.NewReplacer(oldnew...), a.chart.Templates[0]
	file.Data, a.text = []byte(r.Replace(string(file.Data))), r.Replace(a.text)
}

func (a *albRelease) ingress() *networkingv1.Ingress {
	ingress := &networkingv1.Ingress{}
	a.Get(framework.Name, ingress)
	return ingress
}

// firstStep pushes v2, and waits until it serves.
func (a *albRelease) firstStep() {
	a.Push("v2", nil)
	a.Await("the approval request", framework.InState(v1alpha1.ReasonWaitingForApproval))
	a.AwaitAnswer("alb", "v2", time.Now())
}

func (a *albRelease) awaitAction(part string) {
	a.Eventually("the action to have "+part, func(context.Context) error {
		text := a.ingress().Annotations[a.key]
		return framework.Expect(strings.Contains(text, part), "it is %s", text)
	})
}

func (a *albRelease) wantResets(n int) {
	if notes := a.Events("RouteRewritten"); len(notes) != n {
		a.T.Errorf("want %d resets of the split, got %q", n, notes)
	}
}

// editInGit changes the action during a release. Only without the policy does that reset the split.
func (a *albRelease) editInGit() {
	a.firstStep()
	a.commit(`80}]`, `80}], "targetGroupStickinessConfig": {"enabled": false}`)
	resets := 1
	if !framework.PausedMode() {
		resets = 0
		a.argoSeesOnlyTheEdit()
		a.Weir(0, framework.Admin, "pause", "shop") // The edit must not wait for the release.
	}
	a.Must(a.upgrade())
	a.awaitAction(`{"enabled":false}`)
	a.Weir(0, framework.Admin, "resume", "shop")
	a.awaitAction(`"weight":20`)
	a.promote(1)
	a.wantResets(resets)
}

// argoSeesOnlyTheEdit checks the documented options of Argo CD's diff, before the edit is applied.
func (a *albRelease) argoSeesOnlyTheEdit() {
	ways := map[string][]diff.Option{"the API server's diff": {diff.WithServerSideDiff(true), diff.WithIgnoreMutationWebhook(false)}}
	ingress := a.manifests()[:1]
	if found := a.drifts(ways, ingress); len(found) > 0 {
		a.T.Error(found)
	}
	a.Must(unstructured.SetNestedField(ingress[0].Object, a.text, "metadata", "annotations", a.key))
	if len(a.drifts(ways, ingress)) == 0 {
		a.T.Error("Argo CD does not see the edit")
	}
}

// outOfGit follows the manual's advice for clusters without the policy.
func (a *albRelease) outOfGit() {
	a.key = alb.Prefix + "actions.weighted"
	a.MustKubectl(framework.Admin, "", "annotate", "ingress", "shop", "--field-manager=alb-action", a.key+"="+a.text)
	a.commit("shop # the action", "weighted")
	a.Must(a.upgrade())
	a.firstStep()
	a.Must(a.upgrade())
	manifest, err := a.manifests()[0].MarshalJSON()
	a.Must(err)
	a.ApplyYAML(string(manifest))
	a.MustKubectl(framework.Admin, string(manifest), "apply", "--server-side", "--force-conflicts", "-f", "-")
	a.promote(1)
	a.wantResets(0)
}

// login gives the Service a login during a release, and then moves it to the Ingress.
func (a *albRelease) login() {
	a.firstStep()
	a.MustKubectl(framework.Admin, "", "annotate", "service", "shop", alb.Prefix+"auth-type=oidc")
	a.Await("the refusal", func(r *v1alpha1.Rollout) bool {
		return strings.Contains(framework.Message(r), "remove or change this login")
	})
	a.awaitAction(a.text)
	a.MustKubectl(framework.Admin, "", "annotate", "ingress", "shop", alb.Prefix+"auth-type=oidc")
	a.awaitAction(`"weight":20`)
	a.promote(1)
}

// letGo takes the workload away from Weir in mid-step.
func (a *albRelease) letGo() {
	a.firstStep()
	if out := a.Weir(0, framework.Admin, "letgo", "shop", "--dry-run"); !strings.Contains(out, "$ sleep 2 ") || strings.Count(out, "patch ingress/shop") != 2 {
		a.T.Errorf("want two patches and the delay, got:\n%s", out)
	}
	a.Weir(0, framework.Admin, "letgo", "shop")
	if got := a.ingress().Annotations[a.key]; got != a.text {
		a.T.Errorf("letgo has left the action %s", got)
	}
}

// instances releases to node ports, and deletes the Rollout in mid-step, as before uninstalling Weir.
func (a *albRelease) instances() {
	a.Must(framework.Edit(a.T.Context(), a.Admin, &corev1.Service{ObjectMeta: a.Meta(framework.Name)}, func(s *corev1.Service) { s.Spec.Type = corev1.ServiceTypeLoadBalancer }))
	a.commit("target-type: ip", "target-type: instance")
	a.Must(a.upgrade())
	a.firstStep()
	a.Delete(&v1alpha1.Rollout{ObjectMeta: a.Meta(framework.Name)})
	a.AwaitGone(&corev1.Service{ObjectMeta: a.Meta("shop-canary")})
	a.AwaitGone(&v1alpha1.Rollout{ObjectMeta: a.Meta(framework.Name)})
}
