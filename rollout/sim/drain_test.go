package sim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/disruption"
)

// This file drains a copy of the pods in each state of a schedule. It models the disruption controller and the Eviction
// API after their source, and the admission policy weir-budget.

// TestDrainSchedules runs the schedules of the other kinds with PodDisruptionBudgets.
func TestDrainSchedules(t *testing.T) { configs(drainConfig).check(t, 400, 3, replaceLimits()) }

func drainConfig(rng *rand.Rand) Config {
	c := []configs{randomConfig, randomConfig, replaceConfig}[rng.IntN(3)](rng)
	c.Drains = true
	return c
}

// drainedShapes has the releases that were drained already. Schedules pass through few different ones.
var drainedShapes sync.Map

// checkDrains checks DrainsTakeNoMore and DrainsFinish for the present pods.
func (env *environment) checkDrains(st *v1alpha1.RolloutStatus) {
	t, all := env.target.live(), env.sets.live()
	if !env.cfg.Drains || t.uid == 0 || stageOf(st) == v1alpha1.StageIdle && st.Record.StandIn == "" {
		return
	}

	release, ready := disruption.Release{Replicas: t.replicas}, []int32(nil)
	for i := range all.n {
		if s := &all.list[i]; s.size > 0 && s.ownerUID == t.uid {
			release.Sets = append(release.Sets, disruption.Set{
				Name: fmt.Sprint("set", len(ready)), Size: s.size, Pods: s.size,
				IsMain: s.hash.String() == disruption.MainRevision(st), IsUntried: s.hash.String() == disruption.UntriedRevision(st),
				HasOwnScale: s.owner != decide.OwnerTarget,
			})
			ready = append(ready, min(s.available, s.size))
		}
	}

	hasMain := slices.ContainsFunc(release.Sets, func(s disruption.Set) bool { return s.IsMain })
	hasDeployment := slices.ContainsFunc(release.Sets, func(s disruption.Set) bool { return !s.HasOwnScale })
	if len(ready) < 2 || !hasMain || !hasDeployment {
		return
	}

	shape := fmt.Sprint(release, ready)
	if _, isSound := drainedShapes.Load(shape); isSound {
		return
	}

	if invariant, problem := drainWithEachBudget(release, ready); problem != "" {
		env.violate(invariant, "%s, in %s", problem, shape)
		return
	}
	drainedShapes.Store(shape, true)
}

// drainWithEachBudget returns the first violation of any drain of a release, whose sets have these ready pods.
func drainWithEachBudget(release disruption.Release, ready []int32) (invariant, problem string) {
	values := []string{"1", "2", fmt.Sprint(max(release.Replicas-1, 0)), "25%", "50%", "75%"}
	for i, text := range slices.Concat(values, values) {
		value := intstr.Parse(text)
		spec := policyv1.PodDisruptionBudgetSpec{MinAvailable: &value}
		if i >= len(values) {
			spec = policyv1.PodDisruptionBudgetSpec{MaxUnavailable: &value}
		}

		for seed := range uint64(4) {
			d := newDrain(spec, release, ready, seed)
			if invariant, problem := d.run(seed%2 == 0); problem != "" {
				return invariant, fmt.Sprintf("%s, with minAvailable %v, maxUnavailable %v and seed %d", problem, spec.MinAvailable, spec.MaxUnavailable, seed)
			}
		}
	}

	return "", ""
}

// A drain evicts every pod of a release that is ready at first.
type drain struct {
	rng     *rand.Rand
	now     time.Time
	budget  policyv1.PodDisruptionBudget
	release disruption.Release
	pods    []disruption.Pod
	// left has the pods that are yet to be evicted, and replacements those that take the place of evicted ones.
	left, replacements map[string]bool
}

func newDrain(spec policyv1.PodDisruptionBudgetSpec, release disruption.Release, ready []int32, seed uint64) *drain {
	d := &drain{
		rng: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1e9, 0), budget: policyv1.PodDisruptionBudget{Spec: spec}, release: release,
		left: map[string]bool{}, replacements: map[string]bool{},
	}

	for i, set := range release.Sets {
		for n := range set.Size {
			pod := disruption.Pod{Name: fmt.Sprint(set.Name, "-", n), Set: set.Name, IsReady: n < ready[i], Created: d.now}
			d.pods = append(d.pods, pod)
			if pod.IsReady {
				d.left[pod.Name] = true
			}
		}
	}

	d.syncBudget()
	d.reconcile()

	return d
}

// run evicts pods as fast as the budget allows. Each controller that is up runs at least once while a pod starts.
func (d *drain) run(isWeirUp bool) (invariant, problem string) {
	allowed := d.release.Replicas - d.desired(d.release.Replicas)
	protectsPods := allowed < d.release.Replicas

	for round := 0; len(d.left) > 0 && round < 200; round++ {
		for range 2 * len(d.pods) {
			switch d.rng.IntN(4) {
			case 0:
				d.syncBudget()
			case 1:
				if isWeirUp {
					d.reconcile()
				}
			default:
				// Without Weir, the replacement of a discounted pod counts.
				isChecked := protectsPods && (isWeirUp || round == 0)
				if d.evict(d.pods[d.rng.IntN(len(d.pods))].Name) && isChecked && d.taken() > allowed {
					return "DrainsTakeNoMore", fmt.Sprintf("%d pods are down, but only %d may be between releases", d.taken(), allowed)
				}
			}
		}

		d.syncBudget()
		if isWeirUp {
			d.reconcile()
			d.syncBudget()
		}

		d.startPod()
		d.syncBudget()
	}

	if len(d.left) > 0 && allowed > 0 && d.plainBudgetAllows() {
		return "DrainsFinish", fmt.Sprintf("%d pods are left, with Weir up: %t", len(d.left), isWeirUp)
	}

	return "", ""
}

// taken returns the missing pods of the main version, and those that the drain has taken from others that have served.
func (d *drain) taken() (n int32) {
	main := d.release.Sets[slices.IndexFunc(d.release.Sets, func(s disruption.Set) bool { return s.IsMain })]
	for _, pod := range d.pods {
		isUntried := slices.ContainsFunc(d.release.Sets, func(s disruption.Set) bool { return s.Name == pod.Set && s.IsUntried })
		if !pod.IsReady && (pod.Set == main.Name || d.replacements[pod.Name] && !isUntried) {
			n++
		}
	}

	return n
}

// startPod lets a few seconds pass, and one pod become ready.
func (d *drain) startPod() {
	d.now = d.now.Add(5 * time.Second)
	for _, i := range d.rng.Perm(len(d.pods)) {
		if !d.pods[i].IsReady {
			d.pods[i].IsReady = true
			return
		}
	}
}

// evict is the Eviction API, and the ReplicaSet controller after it.
func (d *drain) evict(name string) bool {
	status := &d.budget.Status
	if !d.left[name] || status.DisruptionsAllowed == 0 {
		return false
	}

	status.DisruptionsAllowed--
	status.DisruptedPods[name] = metav1.NewTime(d.now)
	delete(d.left, name)

	pod := &d.pods[slices.IndexFunc(d.pods, func(p disruption.Pod) bool { return p.Name == name })]
	pod.Name, pod.IsReady, pod.Created = name+"-new", false, d.now
	d.replacements[pod.Name] = true

	return true
}

// reconcile is Weir's controller of budgets.
func (d *drain) reconcile() {
	releases := []disruption.Release{d.release}
	if !disruption.NeedsPlan(&d.budget, releases) {
		return
	}

	if status := disruption.Plan(d.now, &d.budget, releases, d.pods); status != nil {
		d.budget.Status = *status
	}
}

// syncBudget is the disruption controller. If the policy refuses its update, it allows no eviction.
func (d *drain) syncBudget() {
	old := d.budget.Status
	next := policyv1.PodDisruptionBudgetStatus{Conditions: old.Conditions, DisruptedPods: maps.Clone(old.DisruptedPods), ExpectedPods: d.expected()}
	if next.DisruptedPods == nil {
		next.DisruptedPods = map[string]metav1.Time{}
	}

	maps.DeleteFunc(next.DisruptedPods, func(name string, at metav1.Time) bool {
		return d.now.Sub(at.Time) > 2*time.Minute || !slices.ContainsFunc(d.pods, func(p disruption.Pod) bool { return p.Name == name })
	})
	for _, pod := range d.pods {
		if _, isListed := next.DisruptedPods[pod.Name]; pod.IsReady && !isListed {
			next.CurrentHealthy++
		}
	}

	next.DesiredHealthy = d.desired(next.ExpectedPods)
	next.DisruptionsAllowed = max(0, next.CurrentHealthy-next.DesiredHealthy)

	isChecked := disruption.IsDiscounting(&old) && len(old.DisruptedPods) > 0
	hasGainedPods := next.CurrentHealthy-next.DesiredHealthy > old.CurrentHealthy-old.DesiredHealthy
	if isChecked && next.DisruptionsAllowed > old.DisruptionsAllowed && !hasGainedPods {
		d.budget.Status.DisruptionsAllowed = 0
		return
	}

	d.budget.Status = next
}

// plainBudgetAllows reports whether Kubernetes alone would allow an eviction once all pods are ready. It does not
// while the Deployment has yet to scale its ReplicaSets up.
func (d *drain) plainBudgetAllows() bool { return int32(len(d.pods)) > d.desired(d.expected()) }

// expected returns the scale of all controllers of the pods.
func (d *drain) expected() int32 {
	scale := d.release.Replicas
	for _, set := range d.release.Sets {
		if set.HasOwnScale {
			scale += set.Size
		}
	}

	return scale
}

// desired returns how many of the expected pods the budget asks for.
func (d *drain) desired(expected int32) int32 {
	if most := d.budget.Spec.MaxUnavailable; most != nil {
		n, _ := intstr.GetScaledValueFromIntOrPercent(most, int(expected), true)
		return max(0, expected-int32(n))
	}

	n, _ := intstr.GetScaledValueFromIntOrPercent(d.budget.Spec.MinAvailable, int(expected), true)

	return int32(n)
}
