package policies

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

const loginsName = "logins.example.com"

// logins is a made-up kind. Only its schema shows that it is a policy.
const logins = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ` + loginsName + `}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Login, plural: logins}
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                targetRefs:
                  type: array
                  items:
                    type: object
                    properties: {kind: {type: string}, name: {type: string}, sectionName: {type: string}}
`

const (
	onRule    = "{kind: HTTPRoute, name: " + framework.Name + ", sectionName: admin}"
	onService = "{kind: Service, name: " + framework.Name + "}"
	onCanary  = "{kind: Service, name: " + framework.Name + "-canary}"
)

func applyLogin(f *framework.Fixture, targets ...string) {
	f.T.Helper()
	f.ApplyYAML(fmt.Sprintf("apiVersion: example.com/v1\nkind: Login\nmetadata: {name: staff}\nspec: {targetRefs: [%s]}", strings.Join(targets, ",")))
}

// install creates cluster-wide objects for the time of a test.
func install(t *testing.T, manifests string) {
	t.Helper()
	kubectl := func(verb string) {
		_, _, err := environment.Kubectl(context.WithoutCancel(t.Context()), framework.Admin, manifests, verb, "-f", "-")
		framework.Must(t, err)
	}
	kubectl("create")
	t.Cleanup(func() { kubectl("delete") })
}

func manual(t *testing.T, begin string) string {
	t.Helper()
	block, err := framework.ManualBlock("traffic/routes.md", begin)
	framework.Must(t, err)
	return block
}

// TestUnknownKind checks a kind that Weir has never heard of, first without the right to read it.
func TestUnknownKind(t *testing.T) {
	running := open(t, "running", plans()["sessions"])
	running.Push("v2", nil)
	running.Await("the first step", framework.AtStep(0))
	waiting := map[string]*framework.Fixture{}
	for name, p := range plans() {
		waiting[name] = open(t, "unknown-"+name, p)
	}

	install(t, logins)
	expectWithdrawal(running, "may not list "+loginsName)
	for name, f := range waiting {
		applyLogin(f, onRule)
		if f.Push("v2", nil); plans()[name].copiesRules {
			expectNoRelease(f, loginsName, "ignoreUnreadablePolicies")
		} else {
			f.AwaitEvent("LessSafe", loginsName)
			promote(f)
		}
	}
	running.Must(running.EditRollout(t.Context(), func(r *v1alpha1.Rollout) {
		running.Must(yaml.UnmarshalStrict([]byte(manual(t, "ignoreUnreadablePolicies:")), r.Spec.Traffic))
	}))
	running.Await("the same release, with consent", framework.ReleaseAtStep(1, 0))

	install(t, manual(t, "apiVersion: rbac.authorization.k8s.io/v1"))
	for name, f := range waiting {
		if plans()[name].copiesRules {
			f.EndStep(0) // Any edit spares the wait for the next check.
			expectNoRelease(f, "Login/staff", `"admin"`)
		}
	}
	applyLogin(running, onService)
	expectWithdrawal(running, "Login/staff", framework.Name+"-canary")
	applyLogin(running, onService, onCanary)
	promote(running)
	t.Run("preview", closesPreview)
}

// closesPreview checks that a preview without a route selects no pod while it lacks a policy, even in a rollback.
func closesPreview(t *testing.T) {
	f := environment.NewFixture(t, "preview")
	f.Deploy(framework.ShopOptions{Replicas: 1, Native: true})
	f.Manage(v1alpha1.RolloutSpec{
		Traffic: &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: framework.Name}}, PreviewServiceName: "preview"},
		Steps:   framework.HeldSteps(50, 100),
	})
	f.Push("v2", nil)
	f.Await("the first step", framework.AtStep(0))
	applyLogin(f, onService)
	f.Await("the refusal", refused("Login/staff", `"preview"`))
	f.Eventually("a preview without pods", func(ctx context.Context) error {
		pods, err := f.ReadyEndpoints(ctx, "preview")
		return framework.Expect(err == nil && len(pods) == 0, "got %v, %v", pods, err)
	})
	var closed corev1.Service
	f.Get("preview", &closed)
	versions, err := framework.Watch[*corev1.Service](t.Context(), f.Admin, &corev1.ServiceList{}, framework.Named(f.Key("preview"))...)
	f.Must(err)
	f.Weir(0, framework.Admin, "abort", framework.Name)
	f.Await("the rollback", framework.InStage(v1alpha1.StageAborted))
	for _, s := range versions.Stop() {
		if !maps.Equal(s.Spec.Selector, closed.Spec.Selector) {
			framework.Unsafe(t, "the preview has selected %v", s.Spec.Selector)
		}
	}
}
