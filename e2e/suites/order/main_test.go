// Package order tests spec.releaseAfter, within a cluster and between clusters.
package order

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// pastQuietTime outlasts the time that Weir waits for further writes of a push.
const pastQuietTime = 35 * time.Second

var environment *framework.Environment

// TestMain also runs the programs that the tests start inside the sandbox.
func TestMain(m *testing.M) {
	switch args := append(os.Args, ""); args[1] {
	case "frontend":
		log.Fatal(serveFrontend(args[2]))
	case "relay":
		log.Fatal(relay(args[2], args[3]))
	}
	os.Exit(framework.MainWithWeir(m, &environment, "order", framework.Options{}, "--no-audit", "--regions=eu,us,ap"))
}

// An app is a Deployment and the Rollout of the same name.
type app struct {
	*framework.Fixture
	name string
}

// newNamespace makes a test parallel, and gives it a namespace of its name.
func newNamespace(t *testing.T) *framework.Fixture {
	t.Helper()
	t.Parallel()
	return environment.NewFixture(t, strings.ToLower(strings.NewReplacer("Test", "", "/", "-", "_", "-").Replace(t.Name())))
}

// deploy creates a Deployment at version v1. Without a command, it runs the shop.
func deploy(f *framework.Fixture, name string, replicas int, command ...string) app {
	f.T.Helper()
	list, err := json.Marshal(command)
	f.Must(err)
	f.ApplyYAML(fmt.Sprintf(`
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s}
spec:
  replicas: %[2]d
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}, annotations: {prometheus.io/scrape: "true", prometheus.io/port: "8080"}}
    spec:
      containers:
        - name: app
          image: weir.dev/shop:v1
          command: %[3]s
          readinessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 1, timeoutSeconds: 10}
`, name, replicas, list))
	f.AwaitDeploymentNamed(name)
	return app{f, name}
}

// manage creates a Rollout of one step. after is the YAML of spec.releaseAfter.
func (a app) manage(hold v1alpha1.Duration, after string) app {
	a.T.Helper()
	a.ApplyYAML(fmt.Sprintf(`
apiVersion: weir.dev/v1alpha1
kind: Rollout
metadata: {name: %[1]s}
spec:
  workloadRef: {kind: Deployment, name: %[1]s}
  capacity: {scaleDownDelay: 2s}
  steps: [{replicas: 100%%, gates: {hold: %[2]s}}]
  releaseAfter: %[3]s
`, a.name, hold, after))
	a.awaitStable()
	return a
}

// example returns a file of docs/examples, with pairs of old and new texts replaced.
func example(t *testing.T, name string, replacements ...string) string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/examples/" + name)
	framework.Must(t, err)
	return strings.NewReplacer(replacements...).Replace(string(text))
}

// image is followed by a version.
const image = "weir.dev/shop:"

// crashing begins the versions whose pods exit soon after they have begun to serve.
const crashing = "crashing"

// push writes a version, and a change-ref unless that is empty.
func (a app) push(version, changeRef string) {
	a.T.Helper()
	a.Must(framework.Edit(a.T.Context(), a.GitOps, &appsv1.Deployment{ObjectMeta: a.Meta(a.name)}, func(d *appsv1.Deployment) {
		if changeRef != "" {
			metav1.SetMetaDataAnnotation(&d.ObjectMeta, v1alpha1.ChangeRefAnnotation, changeRef)
		}
		container := &d.Spec.Template.Spec.Containers[0]
		container.Image, container.Env = image+version, nil
		if strings.HasPrefix(version, crashing) {
			container.Env = []corev1.EnvVar{{Name: "CRASH_AFTER", Value: "8s"}}
		}
	}))
}

// setHold sets the soak time of the first step.
func (a app) setHold(hold v1alpha1.Duration) {
	a.T.Helper()
	a.Must(framework.Edit(a.T.Context(), a.Admin, &v1alpha1.Rollout{ObjectMeta: a.Meta(a.name)}, func(r *v1alpha1.Rollout) { r.Spec.Steps[0].Gates.Hold = hold }))
}

func (a app) await(what string, ok framework.Condition) *v1alpha1.Rollout {
	a.T.Helper()
	return a.AwaitNamed(a.name, what+" of "+a.Process(a.name), ok)
}

func (a app) awaitStable() {
	a.T.Helper()
	a.await("the stable state", framework.InState(v1alpha1.ReasonStable))
}

// awaitPromotion returns the time at which a release made its version stable.
func (a app) awaitPromotion(release int64) time.Time {
	a.T.Helper()
	return a.await("the promotion", framework.Promoted(release)).Status.Pushes[0].PromotionTime.Time
}

// awaitPredecessor waits until a version waits for a predecessor in a state, and checks that why says some texts.
func (a app) awaitPredecessor(state v1alpha1.PredecessorState, texts ...string) {
	a.T.Helper()
	a.await("the wait "+string(state), func(r *v1alpha1.Rollout) bool {
		p, reason := r.Status.Wait.Predecessor, v1alpha1.ReasonWaitingForPredecessor
		if p.NeedsPerson() {
			reason = v1alpha1.ReasonHeld
		}
		return p != nil && p.State == state && framework.State(r) == reason
	})
	if len(texts) > 0 {
		a.expectWhy(texts...)
	}
}

func (a app) expectWhy(texts ...string) {
	a.T.Helper()
	why := a.Weir(0, framework.Admin, "why", a.name)
	a.T.Log("\n" + why)
	for _, text := range texts {
		if !strings.Contains(strings.Join(strings.Fields(why), " "), text) {
			a.T.Errorf("the text above lacks %q", text)
		}
	}
}

// recordPods watches for new pods of a version. The result ends the watch, and checks that none was created before a time.
func (a app) recordPods(version string) (noneBefore func(time.Time)) {
	a.T.Helper()
	began := time.Now().Truncate(time.Second) // Pods of an earlier release may still be terminating.
	w, err := framework.Watch[*corev1.Pod](a.T.Context(), a.Admin, &corev1.PodList{}, client.InNamespace(a.Namespace), client.MatchingLabels{"app": a.name})
	a.Must(err)
	return func(earliest time.Time) {
		a.T.Helper()
		a.Must(w.Gap())
		pods := w.Stop()
		if len(pods) == 0 {
			a.T.Errorf("the watch has seen no pod of %s, not even a stable one", a.name)
		}
		for _, pod := range pods {
			created := pod.CreationTimestamp.Time
			isEarly := !created.Before(began) && created.Before(earliest)
			if pod.Spec.Containers[0].Image == image+version && isEarly {
				framework.Unsafe(a.T, "pod %s of version %s was created at %s, before %s", a.Process(pod.Name), version, created, earliest)
				return
			}
		}
	}
}
