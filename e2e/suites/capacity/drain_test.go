package capacity

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/rollout/disruption"
)

const (
	// startDelay keeps an evicted pod's replacement from being ready while a test tries to evict more.
	startDelay = "10s"
	// lowRate is enough requests per second to show an outage.
	lowRate = 5
)

// applyBudget applies a budget as a GitOps tool does.
func applyBudget(f *framework.Fixture, spec string) {
	f.T.Helper()
	manifest := fmt.Sprintf("{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: shop}, spec: {%s}}", spec)
	f.MustKubectl(framework.Admin, manifest, "apply", "--server-side", "--filename=-")
}

// releaseWithBudget brings a shop of two slow pods to its first step, under load.
func releaseWithBudget(t *testing.T, namespace, budget string, traffic *v1alpha1.Traffic, weight int) (*framework.Fixture, *v1alpha1.Rollout) {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.Timeout = timeout
	f.Deploy(framework.ShopOptions{Replicas: 2, Template: func(p *corev1.PodTemplateSpec) {
		p.Spec.Containers[0].Env = append(p.Spec.Containers[0].Env, corev1.EnvVar{Name: "START_DELAY", Value: startDelay})
	}})

	applyBudget(f, budget)
	f.Manage(v1alpha1.RolloutSpec{Traffic: traffic, Steps: framework.HeldSteps(weight)})
	f.LoadGateway(lowRate)
	f.Push("v2", map[string]string{"START_DELAY": startDelay})

	return f, f.Await("the first step", framework.AtStep(0))
}

// awaitOneEviction waits until all pods are ready, and the budget allows one eviction.
func awaitOneEviction(f *framework.Fixture) (budget policyv1.PodDisruptionBudget) {
	f.T.Helper()
	f.Eventually("the budget to allow one eviction", func(context.Context) error {
		budget = policyv1.PodDisruptionBudget{}
		f.Get(framework.Name, &budget)
		return framework.Expect(budget.Status.DisruptionsAllowed == 1, "its status is %+v", budget.Status)
	})

	return budget
}

// expectOneEviction tries for a second to evict all pods, without a pause, and checks that only the first one goes.
func expectOneEviction(f *framework.Fixture, pods []corev1.Pod) {
	f.T.Helper()
	awaitOneEviction(f)

	var evicted []string
	for end := time.Now().Add(time.Second); time.Now().Before(end); {
		for i := range pods {
			if slices.Contains(evicted, pods[i].Name) {
				continue
			}

			err := f.Admin.SubResource("eviction").Create(f.T.Context(), &pods[i], &policyv1.Eviction{})
			if err == nil {
				evicted = append(evicted, pods[i].Name)
			} else if !apierrors.IsTooManyRequests(err) {
				f.T.Fatalf("kubectl drain would give up on pod %s: %v", pods[i].Name, err)
			}
		}
	}

	if len(evicted) != 1 {
		f.T.Fatalf("%v were evicted, want one pod as between releases", evicted)
	}
}

// TestDrainInRelease checks that a drain takes one pod at a time, whichever version it begins with.
func TestDrainInRelease(t *testing.T) {
	t.Parallel()
	const ofShop = "selector: {matchLabels: {app: shop}}, "
	blueGreen := &v1alpha1.Traffic{ServiceRefs: []v1alpha1.ServiceReference{{Name: framework.Name}}}

	for name, c := range map[string]struct {
		budget  string
		traffic *v1alpha1.Traffic
		weight  int
	}{
		"first-step": {ofShop + "minAvailable: 1", framework.RouteRefs(), 1},
		"all":        {"selector: {}, minAvailable: 50%", framework.RouteRefs(), 100},
		"blue-green": {ofShop + "maxUnavailable: 50%", blueGreen, 100},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, r := releaseWithBudget(t, "drain-"+name, c.budget, c.traffic, c.weight)
			stable, canary := r.Status.Stable.Revision, r.Status.Canary.Revision

			applyBudget(f, c.budget)
			expectOneEviction(f, slices.Concat(f.PodsOf(stable), f.PodsOf(canary)))
			// The requests of a canary's only pod may fail until Weir has moved them.
			if len(f.PodsOf(canary)) > 1 {
				awaitOneEviction(f) // The next list needs the replacement.
				expectOneEviction(f, slices.Concat(f.PodsOf(canary), f.PodsOf(stable)))
			}

			awaitOneEviction(f)
			f.Weir(0, framework.Admin, "promote", framework.Name)
			f.Await("the promotion", framework.Promoted(1))
			f.Eventually("Weir to leave the budget alone", func(context.Context) error {
				s := awaitOneEviction(f).Status
				isMarked := meta.FindStatusCondition(s.Conditions, disruption.ConditionType) != nil
				return framework.Expect(!isMarked && len(s.DisruptedPods) == 0, "its status is %+v", s)
			})
			f.NoneFailed()
		})
	}
}

// TestDrainInRollback checks that a canary that has lost its traffic, but not yet its pods, does not count.
func TestDrainInRollback(t *testing.T) {
	t.Parallel()
	f, r := releaseWithBudget(t, "drain-rollback", "selector: {matchLabels: {app: shop}}, minAvailable: 1", framework.RouteRefs(), 100)
	f.MustKubectl(framework.Admin, "", "patch", "rollouts.weir.dev", framework.Name, "--type=merge", "-p", `{"spec": {"capacity": {"scaleDownDelay": "1m"}}}`)

	f.Weir(0, framework.Admin, "abort", framework.Name)
	f.Await("the rollback", func(r *v1alpha1.Rollout) bool { return r.Status.Release.Stage == v1alpha1.StageRollingBack })
	canary := f.PodsOf(r.Status.Canary.Revision)
	if len(canary) != 2 {
		t.Fatalf("the canary has %d pods, want 2", len(canary))
	}

	expectOneEviction(f, slices.Concat(f.PodsOf(r.Status.Stable.Revision), canary))
	f.NoneFailed()
}

// TestDrainWithoutWeir checks that a budget stays strict while Weir is down, and that kubectl drain finishes.
func TestDrainWithoutWeir(t *testing.T) {
	const selector = "app=shop,pod-template-hash"
	f, r := releaseWithBudget(t, "drain-down", "selector: {matchLabels: {app: shop}}, minAvailable: 1", framework.RouteRefs(), 100)
	awaitOneEviction(f)
	f.Suspend("stop", "start", framework.ControllerName)

	pods := slices.Concat(f.PodsOf(r.Status.Stable.Revision), f.PodsOf(r.Status.Canary.Revision))
	expectOneEviction(f, pods)

	drained := map[string]bool{}
	for _, pod := range pods {
		if node := pod.Spec.NodeName; !drained[node] {
			drained[node] = true
			f.MustKubectl(framework.Admin, "", "drain", node, "--pod-selector="+selector, "--timeout=2m")
			f.MustKubectl(framework.Admin, "", "uncordon", node)
		}
	}
}

// TestRefusalEnds checks that a drain goes on without Weir, although an evicted canary pod is never replaced.
func TestRefusalEnds(t *testing.T) {
	f, r := releaseWithBudget(t, "drain-refusal", "selector: {matchLabels: {app: shop}}, minAvailable: 1", framework.RouteRefs(), 1)
	awaitOneEviction(f)
	f.Suspend("stop", "start", framework.ControllerName)
	f.MustKubectl(framework.Admin, "", "create", "quota", "no-replacement", "--hard=pods=0")

	expectOneEviction(f, slices.Concat(f.PodsOf(r.Status.Canary.Revision), f.PodsOf(r.Status.Stable.Revision)))

	f.Eventually("the refusal to be older", func(ctx context.Context) error {
		var budget policyv1.PodDisruptionBudget
		f.Get(framework.Name, &budget)
		refusal := meta.FindStatusCondition(budget.Status.Conditions, policyv1.DisruptionAllowedCondition)
		refusal.LastTransitionTime.Time = refusal.LastTransitionTime.Add(-3 * time.Minute)
		return f.Admin.Status().Update(ctx, &budget)
	})
	awaitOneEviction(f)
}
