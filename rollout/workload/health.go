package workload

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
)

// lacksPods reports whether the decision needs to know why pods are unavailable.
func (f *Facts) lacksPods(rollout *v1alpha1.Rollout) bool {
	return decide.LacksPods(&decide.Input{Rollout: rollout, Target: f.Target, Sets: f.Sets, StatefulSet: f.StatefulSet})
}

// shortageSample is how many pods are read to find out why most are unavailable.
const shortageSample = 200

// observeHealth sets facts.Health for a Deployment. It lists the pods only if the decision needs them.
func (c *Client) observeHealth(ctx context.Context, s *snapshot, facts *Facts) error {
	lacks, since := facts.lacksPods(s.rollout), decide.PodsWatchedSince(s.rollout, c.now())
	if s.target == nil || !lacks && since.IsZero() {
		return nil
	}
	var list corev1.PodList
	options := &client.ListOptions{Namespace: s.rollout.Namespace, LabelSelector: s.selector}
	if since.IsZero() {
		options.Limit = shortageSample
	}
	if err := c.live.List(ctx, &list, options); err != nil {
		return fmt.Errorf("cannot list the pods of Deployment %q: %w", s.target.Name, err)
	}
	pods := slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { // Selectors may overlap.
		owner := metav1.GetControllerOfNoCopy(&p)
		return owner == nil || owner.Name != surgeName(s.rollout) && !slices.ContainsFunc(s.sets, func(of set) bool { return of.UID == owner.UID })
	})
	if lacks {
		refusal := ""
		for _, set := range s.sets {
			if refused := createFailure(set.ReplicaSet); refused != nil && set.size() > 0 {
				refusal = refused.Reason + ": " + refused.Message
			}
		}
		c.explainShortage(ctx, s.rollout, pods, refusal, facts)
	}
	if stable, ok := s.ownSet(s.rollout.Status.Stable.Revision); ok && !since.IsZero() {
		c.inspectPromoted(ctx, s.rollout, &stable.Spec.Template, pods, since, facts)
	}
	return nil
}

// observeStatefulHealth sets facts.Health for a StatefulSet.
func (c *Client) observeStatefulHealth(ctx context.Context, s *statefulSnapshot, facts *Facts) {
	if facts.lacksPods(s.rollout) {
		refusal := ""
		if i := slices.IndexFunc(facts.Sets, func(f decide.Set) bool { return f.Refused }); i >= 0 {
			refusal = cmp.Or(facts.Sets[i].Stuck, facts.Sets[i].Obstacle)
		}
		c.explainShortage(ctx, s.rollout, s.pods, refusal, facts)
	}
	if since, stable := decide.PodsWatchedSince(s.rollout, c.now()), s.stableTemplate(); stable != nil && !since.IsZero() {
		c.inspectPromoted(ctx, s.rollout, stable, s.pods, since, facts)
	}
}

// replaceTime is how long a controller may take to create a pod once the previous one is gone or ready.
const replaceTime = 30 * time.Second

// explainShortage tells a normal start from a fault. refusal is why pods cannot be created, or empty.
func (c *Client) explainShortage(ctx context.Context, rollout *v1alpha1.Rollout, pods []corev1.Pod, refusal string, facts *Facts) {
	h := &facts.Health
	var stopped, failing, starting, ending *corev1.Pod
	for i := range pods {
		pod := &pods[i]
		switch past, trouble := historyOf(pod), podstatus.Waiting(pod, nil); {
		case pod.DeletionTimestamp != nil:
			ending, h.StartBy = cmp.Or(ending, pod), latest(h.StartBy, pod.DeletionTimestamp.Add(replaceTime))
		case podstatus.IsEnding(pod):
		case past.ready:
			h.HasReadyPod, h.StartBy = true, latest(h.StartBy, past.since.Add(replaceTime))
		case past.served:
			stopped = cmp.Or(stopped, pod)
		case trouble == nil:
			starting, h.StartBy = cmp.Or(starting, pod), latest(h.StartBy, pod.CreationTimestamp.Add(decide.StartTime+probeDelay(&pod.Spec)))
			h.ScaleUpBy = latest(h.ScaleUpBy, cmp.Or(runningSince(pod), c.now()).Add(decide.StartTime+probeDelay(&pod.Spec)))
		default:
			if failing = cmp.Or(failing, pod); pod.Labels[facts.RevisionLabel] == rollout.Status.Canary.Revision {
				noteCanary(h, trouble)
			}
		}
	}
	h.IsFault, h.Cause = stopped != nil || starting == nil && (failing != nil || refusal != ""), refusal
	if pod := cmp.Or(failing, stopped, starting, ending); pod != nil && (refusal == "" || failing != nil || stopped != nil) {
		h.Pod, h.Cause = pod.Name, c.unreadyCause(ctx, pod, h.IsFault || !c.now().Before(h.StartBy))
	}
}

// runningSince returns when the last of a pod's running containers started, or zero if none runs.
func runningSince(pod *corev1.Pod) (since time.Time) {
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if running := c.State.Running; running != nil {
			since = latest(since, running.StartedAt.Time)
		}
	}
	return since
}

// noteCanary adds why a canary pod that has never served does not run. A single crash may be chance.
func noteCanary(h *decide.Health, t *podstatus.Trouble) {
	switch {
	case t.Blame != podstatus.Version && t.Blame != podstatus.Registry:
	case t.Ended.IsZero():
		h.CanaryCannotStart = cmp.Or(h.CanaryCannotStart, t.Text)
	case t.BacksOff:
		h.CanaryCrashes = cmp.Or(h.CanaryCrashes, t.Text)
	}
}

// probeDelay returns how long a pod's probes expect its start to take.
func probeDelay(spec *corev1.PodSpec) time.Duration {
	longest := startupTime(spec)
	for _, c := range containers(spec) {
		if p := c.ReadinessProbe; p != nil {
			longest = max(longest, time.Duration(p.InitialDelaySeconds)*time.Second)
		}
	}
	return longest
}

// unreadyCause says why a pod is not ready. It reads the pod's events only if it is overdue.
func (c *Client) unreadyCause(ctx context.Context, pod *corev1.Pod, isOverdue bool) string {
	if pod.DeletionTimestamp != nil {
		return "pod " + pod.Name + " is terminating"
	}
	if why := unschedulable(pod); why != nil {
		return "pod " + pod.Name + " cannot be scheduled: " + why.Message
	}
	var events []corev1.Event
	if isOverdue {
		events = podstatus.Events(ctx, c.live, pod)
	}
	if t := podstatus.Waiting(pod, events); t != nil {
		return t.Text
	}
	return "pod " + pod.Name + " is not ready"
}

// backoffReset is how long a container must run for the kubelet to forget its crashes.
const backoffReset = 10 * time.Minute

// isLooping reports whether the kubelet backs off after a crash. The status says so only for some seconds, which
// reads without a pod watch may miss.
func (in *inspector) isLooping(crash *decide.Crash) bool {
	pod := in.pods[slices.IndexFunc(in.pods, func(p *corev1.Pod) bool { return p.Name == crash.Pod })]
	awaitsRestart := slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.Name == crash.Container && c.State.Terminated != nil
	})
	return (crash.Restarts > 1 || crash.Restarts == 1 && awaitsRestart) && in.crashed.Ended.Sub(in.crashed.Started) < backoffReset
}

// inspectPromoted judges the stable pods like those of a step that began with the promotion.
func (c *Client) inspectPromoted(ctx context.Context, rollout *v1alpha1.Rollout, stable *corev1.PodTemplateSpec, pods []corev1.Pod, since time.Time, facts *Facts) {
	step := &v1alpha1.ReleaseStatus{VerifiedAt: new(metav1.NewMicroTime(since)), PodFailures: rollout.Status.Release.PodFailures}
	in := &inspector{
		release: step, read: c.now(), since: since, template: stable, stable: stable,
		timeout: rollout.Spec.ProgressDeadline.Or(max(defaultDeadline, facts.Target.Deadline)),
	}
	for i := range pods {
		if pods[i].Labels[facts.RevisionLabel] == rollout.Status.Stable.Revision {
			in.pods = append(in.pods, &pods[i])
		}
	}
	var fact decide.Set
	in.readEvents(ctx, c.live)
	in.inspect(&fact)
	facts.Failures = podFailures(in.failures)
	ready, _ := countReady(in.pods)
	switch {
	case fact.Crash != nil && (fact.Crash.Suffices() || in.isLooping(fact.Crash)):
		facts.Health.Failing = in.crashed.Text
	case (fact.Stuck != "" || fact.Faltering) && in.read.Sub(fact.Stalled) >= in.timeout:
		facts.Health.Failing = cmp.Or(fact.Stuck, "a pod has not been ready for "+in.timeout.String())
	case ready == 0 && fact.Faltering && fact.Crash == nil && len(facts.Failures) == 0:
		facts.Failures = []decide.PodFailure{{Time: fact.Stalled, Counts: true, Message: "all pods stopped being ready"}}
	}
}
