package workload

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// A container that is in a pod but not in its template was injected by admission. A new stable pod would
// get it too, so its faults are the cluster's, unless the version has changed what it depends on.

// An injected container that crashes can be ready in between. These are the times for which it must stay up.
const (
	// upWithoutProbe applies if it has no readiness probe, and so is ready as soon as it runs.
	upWithoutProbe = 5 * time.Second
	// upAfterFault applies after it was broken, plus the time for which it last ran, up to maxUpAfterFault.
	upAfterFault, maxUpAfterFault = 10 * time.Second, time.Minute
)

// injectorInput returns the parts of a template that configure an injector, or apply to all containers of a pod.
func injectorInput(full *corev1.PodTemplateSpec) *corev1.PodTemplateSpec {
	t := template.WithoutInformational(template.WithoutRestartMarks(template.WithoutStamp(full)))
	delete(t.Labels, HashLabel)
	maps.DeleteFunc(t.Annotations, func(key, _ string) bool { return strings.HasPrefix(key, "checksum/") })
	s := &t.Spec
	t.Spec = corev1.PodSpec{
		ServiceAccountName: s.ServiceAccountName, AutomountServiceAccountToken: s.AutomountServiceAccountToken,
		ImagePullSecrets: s.ImagePullSecrets, SecurityContext: s.SecurityContext, RuntimeClassName: s.RuntimeClassName,
		HostNetwork: s.HostNetwork, HostUsers: s.HostUsers, DNSPolicy: s.DNSPolicy, DNSConfig: s.DNSConfig,
		NodeSelector: s.NodeSelector, Resources: s.Resources,
	}
	return t
}

// isInjectedAsStable reports whether admission would add the same containers to a stable pod, to run in the same way.
func (in *inspector) isInjectedAsStable() bool {
	return in.stable != nil && equality.Semantic.DeepEqual(injectorInput(in.template), injectorInput(in.stable))
}

func (in *inspector) isOwn(container string) bool {
	return slices.ContainsFunc(containers(&in.template.Spec), func(c corev1.Container) bool { return c.Name == container })
}

// inspectInjected adds the state of injected containers to fact, and leaves to inspect only what the version
// is responsible for. wanted is the number of pods that should exist. It returns the pods that must not count as
// available, even while they are ready.
func (in *inspector) inspectInjected(status *v1alpha1.RolloutStatus, wanted int32, fact *decide.Set) (unproven []*corev1.Pod) {
	suspect, there := status.Record.InjectedContainer, int32(0)
	hasInjected := func(pod *corev1.Pod) bool {
		return slices.ContainsFunc(containers(&pod.Spec), func(c corev1.Container) bool { return !in.isOwn(c.Name) })
	}
	if suspect == "" && !slices.ContainsFunc(in.pods, hasInjected) || !in.isInjectedAsStable() {
		return nil
	}
	var rest []*corev1.Pod
	for _, pod := range in.pods {
		own, added := podstatus.Only(pod, in.isOwn), podstatus.Only(pod, func(name string) bool { return !in.isOwn(name) })
		if podstatus.IsEnding(pod) {
			rest = append(rest, own)
			continue
		}
		there++
		in.noteInjectedEnds(added)
		state := in.injectedState(added, suspect)
		if state.isBroken() && cannotStart(own) {
			state = injectedState{}
		}
		if state.isBroken() || !state.provenAt.IsZero() {
			unproven = append(unproven, pod)
		}
		fact.Injected.ProvenAt = latest(fact.Injected.ProvenAt, state.provenAt)
		if state.isBroken() {
			state.addTo(fact, pod) // The other containers may need it, so they prove nothing either.
		} else {
			rest = append(rest, own)
		}
	}
	if suspect != "" && there < wanted && in.refusal == nil && fact.Injected.Container == "" {
		fact.Injected.Container, fact.Obstacle = suspect, "a pod is being replaced"
	}
	in.pods = rest
	return unproven
}

// cannotStart reports whether the kubelet cannot even start one of a pod's containers.
func cannotStart(pod *corev1.Pod) bool {
	t := podstatus.Waiting(pod, nil)
	return t != nil && t.Ended.IsZero()
}

// noteInjectedEnds adds the new terminations of injected containers as failures that only restart the step.
func (in *inspector) noteInjectedEnds(added *corev1.Pod) {
	for _, end := range podstatus.Ends(added, in.events[added.UID]) {
		if end.Blame != podstatus.Cluster && in.isNew(&end) {
			in.failures = append(in.failures, failure{Trouble: end})
		}
	}
}

// injectedState is the state of a pod's injected containers. The zero value shows no fault.
type injectedState struct {
	// container is broken, for the reason why. mayBeSlow is true if it only has not become ready.
	container, why string
	mayBeSlow      bool
	// provenAt is when containers that are ready now will have stayed up for long enough, or zero if they have.
	provenAt time.Time
}

func (s *injectedState) isBroken() bool { return s.container != "" }

// addTo adds a broken container to fact. It names the oldest unready pod for replacement.
func (s *injectedState) addTo(fact *decide.Set, pod *corev1.Pod) {
	found := &fact.Injected
	if found.Container == "" {
		found.Container, fact.Obstacle = s.container, s.why
	}
	if created := pod.CreationTimestamp.Time; !historyOf(pod).ready && (found.Pod == "" || created.Before(found.Created)) {
		found.Pod, found.Created, found.MayBeSlow = pod.Name, created, s.mayBeSlow
	}
}

// injectedState returns the worst state among the containers of added. suspect was broken earlier in the step.
func (in *inspector) injectedState(added *corev1.Pod, suspect string) (worst injectedState) {
	for _, c := range slices.Concat(added.Status.InitContainerStatuses, added.Status.ContainerStatuses) {
		state := in.containerState(podstatus.Only(added, func(name string) bool { return name == c.Name }), &c, c.Name == suspect)
		if state.isBroken() {
			return state
		}
		worst.provenAt = latest(worst.provenAt, state.provenAt)
	}
	if added.Status.StartTime == nil || podstatus.IsCreating(added) {
		isInjected := slices.ContainsFunc(containers(&added.Spec), func(c corev1.Container) bool { return c.Name == suspect })
		if isInjected && in.read.Sub(added.CreationTimestamp.Time) < eventsAfter {
			return startsAgain(added, suspect)
		}
	}
	return worst
}

// startsAgain keeps a release held while a replacement has yet to show that the injector is repaired.
func startsAgain(pod *corev1.Pod, container string) injectedState {
	return injectedState{container: container, why: fmt.Sprintf("container %s of pod %s has yet to stay up", container, pod.Name), mayBeSlow: true}
}

// containerState returns the state of the injected container c, which is the only one in the status of pod.
func (in *inspector) containerState(pod *corev1.Pod, c *corev1.ContainerStatus, isSuspect bool) injectedState {
	trouble, running := podstatus.Waiting(pod, nil), c.State.Running
	switch done := c.State.Terminated; {
	case running == nil && done != nil && !podstatus.HasUnreadyContainer(pod):
		return injectedState{} // An init container has succeeded.
	case running == nil && trouble != nil:
		return injectedState{container: c.Name, why: trouble.Text}
	case running == nil:
		return injectedState{}
	}
	all := containers(&pod.Spec)
	spec, started := all[slices.IndexFunc(all, func(of corev1.Container) bool { return of.Name == c.Name })], running.StartedAt.Time
	if trouble != nil {
		if at := started.Add(min(upAfterFault+trouble.Ended.Sub(trouble.Started), maxUpAfterFault)); in.read.Before(at) {
			return injectedState{container: c.Name, why: trouble.Text, provenAt: at}
		}
	}
	if !c.Ready {
		patience := eventsAfter + probeDelay(&corev1.PodSpec{Containers: []corev1.Container{spec}})
		isLate := in.release.Deadline != nil && !in.read.Before(in.release.Deadline.Time)
		if !isSuspect && !isLate && in.read.Sub(latest(started, historyOf(pod).since)) < patience {
			return injectedState{}
		}
		return injectedState{container: c.Name, why: fmt.Sprintf("container %s of pod %s does not become ready", c.Name, pod.Name), mayBeSlow: true}
	}
	if at := started.Add(upAfterFault); isSuspect && in.read.Before(at) {
		state := startsAgain(pod, c.Name)
		state.provenAt = at
		return state
	}
	if at := started.Add(upWithoutProbe); cmp.Or(spec.ReadinessProbe, spec.StartupProbe) == nil && in.read.Before(at) {
		return injectedState{provenAt: at}
	}
	return injectedState{}
}

// withholdPods marks the unproven pods of a StatefulSet as unavailable.
func withholdPods(set *decide.StatefulSet, unproven []*corev1.Pod) {
	for i := range set.Pods {
		if p := &set.Pods[i]; slices.ContainsFunc(unproven, func(pod *corev1.Pod) bool { return pod.UID == p.UID }) {
			p.Available = false
		}
	}
}
