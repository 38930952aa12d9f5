package sim

import (
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/gate"
)

// apply applies a manifest. The mutating policy holds a new template and otherwise keeps the partition. The
// validating policy admits only manifests that have the held partition.
func (env *environment) apply(t template) {
	env.Log("user applies %s", t)
	s := env.editSet()
	before := *s
	stable := templateOf(env.live().Status.Stable.Revision)
	returnsBy := func(id func(template) template) bool { return id(t) != id(before.template) && id(t) == id(stable) }
	env.mayDowngrade = env.mayDowngrade || t != before.template && t == stable || stable != 0 && (returnsBy(template.core) || returnsBy(env.version))
	switch s.template = t; {
	case env.cfg.Validating, s.label == name && t != before.template:
		s.partition, s.unheld, s.reapplied = held, false, true
		env.interruptions++
	case s.label != name:
		s.partition, s.unheld = 0, true
	}
	if t != before.template {
		s.pushed, s.pushedGeneration, s.wasCurrent = env.elapsed(), s.generation+1, s.current
	}
	if s.template != before.template || s.partition != before.partition {
		s.generation++
	}
	env.notePush(before.template)
}

// scale also goes to zero while a template is held, because the policy against that ignores failures.
func (env *environment) scale(n int32) {
	env.Log("user scales to %d", n)
	s := env.editSet()
	env.wasScaledUp = env.wasScaledUp || n > s.replicas
	s.replicas = n
	env.fewestReplicas = min(env.fewestReplicas, n)
	s.generation++
	env.interruptions++
}

// restart adds the restart annotation, or removes it as Flux would.
func (env *environment) restart() { env.apply((env.set.Live().template+versions-1)%(2*versions) + 1) }

// letGo takes the StatefulSet from Weir, or hands it back.
func (env *environment) letGo() {
	s := env.editSet()
	if s.label == v1alpha1.RolloutOff {
		s.label = ""
	} else {
		s.label, s.partition, s.unheld, env.wasLetGo = v1alpha1.RolloutOff, 0, true, true
		env.escaped[s.template], env.escaped[s.current] = notHeld, notHeld
		env.escaped[env.set.At(env.cached.set).current] = notHeld // The controller may still use it.
		for _, p := range env.pods.Live() {
			env.escaped[p.template] = notHeld // Weir no longer rolls it back.
		}
		s.generation++
	}
	env.interruptions++
	env.Log("user sets the label to %q", s.label)
}

// request creates an Approval for the current release, and reports whether there was none like it.
func (env *environment) request(action v1alpha1.ApprovalAction) bool {
	r := env.live()
	release, revision := r.Status.Release.Number, r.Status.Canary.Revision
	if action == v1alpha1.ActionExpedite && r.Status.Next.Revision != "" {
		release, revision = release+1, r.Status.Next.Revision
	}
	if revision == "" || env.isRequested(action, release) {
		return false
	}
	env.Log("user requests %s", action)
	env.mayDowngrade = env.mayDowngrade || action == v1alpha1.ActionAbort
	a := v1alpha1.Approval{Spec: v1alpha1.ApprovalSpec{
		TargetRef: v1alpha1.ApprovalTarget{Kind: "Rollout", Name: name, UID: r.UID}, Approver: &v1alpha1.Approver{Username: "alice"},
		Release: release, Revision: revision,
	}}
	a.Spec.Action, a.Spec.Gate = withGate(action)
	a.Name = "approval-" + strconv.Itoa(int(env.approvals.Head()))
	a.UID, a.CreationTimestamp = types.UID(a.Name), metav1.NewTime(env.Now)
	list := env.approvals.Next()
	*list = append(slices.Clip(*list), a)
	env.changedAt = env.elapsed()
	return true
}

// approveClass stands for the approval of the class's gate.
const approveClass v1alpha1.ApprovalAction = "ApproveClass"

// accept stands for an approval of the finding that holds the release.
const accept v1alpha1.ApprovalAction = "Accept"

// withGate returns the action and the gate of an Approval.
func withGate(action v1alpha1.ApprovalAction) (v1alpha1.ApprovalAction, string) {
	switch action {
	case v1alpha1.ActionApprove:
		return action, "sre"
	case accept:
		return v1alpha1.ActionApprove, gate.FindingGate([]v1alpha1.GateStatus{gate.HarmGate("", "").GateStatus})
	case approveClass:
		return v1alpha1.ActionApprove, classGate
	default:
		return action, ""
	}
}

func (env *environment) isRequested(action v1alpha1.ApprovalAction, release int64) bool {
	action, gate := withGate(action)
	return slices.ContainsFunc(*env.approvals.Live(), func(a v1alpha1.Approval) bool {
		return a.Spec.Action == action && a.Spec.Gate == gate && a.Spec.Release == release
	})
}

// edit changes the Rollout, if it still exists.
func (env *environment) edit(change func(*v1alpha1.Rollout)) {
	if *env.rollout.Live() == nil {
		return
	}
	r := env.editRollout()
	r.Generation++
	change(r)
	env.interruptions, env.changedAt = env.interruptions+1, env.elapsed()
	env.collect()
}

// collect removes a deleted Rollout that has no finalizer.
func (env *environment) collect() {
	if r := env.live(); r.DeletionTimestamp != nil && len(r.Finalizers) == 0 {
		*env.rollout.Live() = nil
	}
}

func (env *environment) togglePause() {
	env.Log("user sets paused to %t", !env.live().Spec.Paused)
	env.edit(func(r *v1alpha1.Rollout) { r.Spec.Paused = !r.Spec.Paused })
}

// resizeFirstStep edits the pod count of the first step.
func (env *environment) resizeFirstStep(pods int32) {
	env.Log("user gives the first step %d pods", pods)
	env.edit(func(r *v1alpha1.Rollout) {
		if replicas := intstr.FromInt32(pods); len(r.Spec.Steps) > 1 {
			r.Spec.Steps = slices.Clone(r.Spec.Steps)
			r.Spec.Steps[0].Replicas = &replicas
		}
	})
}

// moveApproval gives each step the gates of the next one, and the last step those of the first.
func (env *environment) moveApproval() {
	env.Log("user moves the approval")
	env.edit(func(r *v1alpha1.Rollout) {
		old := r.Spec.Steps
		r.Spec.Steps = slices.Clone(old)
		for i := range old {
			r.Spec.Steps[i].Gates = old[(i+1)%len(old)].Gates
		}
	})
}

func (env *environment) deleteRollout(policy v1alpha1.DeletionPolicy) {
	if env.live().DeletionTimestamp == nil {
		env.Log("user deletes the Rollout with %s", policy)
		env.noteDeletion(policy)
		env.mayDowngrade = true // It aborts the release.
		env.edit(func(r *v1alpha1.Rollout) {
			r.Spec.DeletionPolicy, r.DeletionTimestamp = policy, &metav1.Time{Time: env.Now}
		})
	}
}

// evict deletes a pod, as a drain does.
func (env *environment) evict(i int32) {
	if p := &env.pods.Live()[i]; p.exists() {
		env.had[i] = p.template
		env.terminate("user evicts", i)
	}
}

// breakPod makes a pod unready. If lasts is true, its successors do not start either.
func (env *environment) breakPod(i int32, lasts bool) {
	if env.pods.Live()[i].exists() {
		p := env.editPod(i)
		p.ready, p.due, env.sick[i] = false, 0, env.sick[i] || lasts
		env.logPods("a fault hits", i)
	}
}

// repair ends all faults of pods.
func (env *environment) repair() {
	env.Log("user repairs the pods")
	env.sick = [maxReplicas]bool{}
	for i := range int32(maxReplicas) {
		if p := &env.pods.Live()[i]; p.uid != 0 && !p.ready && p.due == 0 {
			p = env.editPod(i)
			p.restarted, p.due = env.elapsed(), env.elapsed()+time.Millisecond
		}
	}
}

func pick[T any](env *faults.Environment, options ...T) T {
	return options[env.Rand.IntN(len(options))]
}

// act lets a random user act.
func (env *environment) act() {
	if env.cfg.Relabels && env.Chance(1, 4) {
		env.actOnTemplate()
		return
	}
	switch n, s := env.Rand.IntN(40), env.set.Live(); {
	case n < 6 && !env.cfg.Orderly:
		env.apply(template(1 + env.Rand.IntN(versions)))
	case n < 9:
		env.apply(s.template)
	case n < 10:
		env.restart()
	case n < 17 && env.live().Status.Release.Stage == v1alpha1.StageAborted:
		env.request(pick(env.Environment, v1alpha1.ActionRetry, v1alpha1.ActionRetry, v1alpha1.ActionAbort))
	case n < 17:
		env.request(pick(env.Environment, v1alpha1.ActionApprove, v1alpha1.ActionPromote, v1alpha1.ActionAbort))
	case n < 19:
		env.togglePause()
	case n < 20 && env.Chance(1, 2):
		env.moveApproval()
	case n < 20:
		env.resizeFirstStep(env.Rand.Int32N(4))
	case n < 22 && env.cfg.Orderly:
	case n < 21 && env.Chance(1, 2), n < 28 && s.label == v1alpha1.RolloutOff:
		env.letGo()
	case n < 22:
		env.deleteRollout(pick(env.Environment, v1alpha1.DeletionKeepStable, v1alpha1.DeletionKeepPaused, v1alpha1.DeletionRelease))
	case n < 30 && env.cfg.Autoscaled:
		if to := env.Rand.Int32N(pick[int32](env.Environment, 4, 6, maxReplicas+1)); to > 0 || !env.cfg.Orderly {
			env.scale(to)
		}
	case !env.cfg.Flaky:
	case n < 35:
		env.evict(env.Rand.Int32N(max(s.replicas, 1)))
	case n < 38:
		env.breakPod(env.Rand.Int32N(max(s.replicas, 1)), env.Chance(1, 2))
	default:
		env.repair()
	}
}
