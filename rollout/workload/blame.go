package workload

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/labels"
)

// What keeps pods from running is either the cluster's doing, and another version would
// fare no better, or that of their template. The first is waited for, and the second
// fails a release at its deadline. Kubernetes tells them apart only in words.

// createFailure is the condition of a set whose pods cannot be created; nil when they can.
func createFailure(rs *appsv1.ReplicaSet) *appsv1.ReplicaSetCondition {
	for i := range rs.Status.Conditions {
		if c := &rs.Status.Conditions[i]; c.Type == appsv1.ReplicaSetReplicaFailure && c.Status == corev1.ConditionTrue {
			return c
		}
	}
	return nil
}

// exceededQuota is part of each refusal by a ResourceQuota that is used up.
const exceededQuota = "exceeded quota"

// isOfCluster says whether a pod was refused for something that passes: a quota that is used
// up, or a webhook or an API server in trouble. A ServiceAccount that does not exist, Pod
// Security and other policies refuse the template, as long as it is as it is.
func isOfCluster(refusal string) bool {
	if strings.Contains(refusal, exceededQuota) {
		return !isAboveQuota(refusal)
	}
	for _, word := range []string{"forbidden", "is invalid", "denied"} {
		if strings.Contains(refusal, word) && !strings.Contains(refusal, "status unknown for quota") {
			return false
		}
	}
	return true
}

// wouldRefuseStable reports whether a new stable pod would get the same refusal as a pod of a set:
// the two differ only in what they run and in metadata, and the refusal is about neither.
func (s *snapshot) wouldRefuseStable(of set, refusal string) bool {
	stable, ok := s.ownSet(s.rollout.Status.Stable.Revision)
	if !ok {
		return false
	}
	ours, theirs, rule := &of.Spec.Template, &stable.Spec.Template, withoutNames(refusal, of)
	if aboutProgram.MatchString(rule) || namesDifference(rule, ours.Labels, theirs.Labels) || namesDifference(rule, ours.Annotations, theirs.Annotations) {
		return false
	}
	for key := range theirs.Labels {
		if _, ok := ours.Labels[key]; !ok {
			return false
		}
	}
	isNamed := slices.ContainsFunc(containers(&ours.Spec), func(c corev1.Container) bool { return strings.Contains(refusal, c.Image) })
	return !isNamed && equality.Semantic.DeepEqual(withoutProgram(&ours.Spec), withoutProgram(&theirs.Spec))
}

// withoutNames returns a refusal without the names of a set, its namespace and its containers.
// That an application is called image-resizer does not make a refusal one of its image.
func withoutNames(refusal string, of set) string {
	pairs := []string{of.Name, " ", "/" + of.Namespace + "/", " ", strconv.Quote(of.Namespace), " "}
	for _, c := range containers(&of.Spec.Template.Spec) {
		pairs = append(pairs, strconv.Quote(c.Name), " ")
	}
	return strings.NewReplacer(pairs...).Replace(refusal)
}

// namesDifference reports whether a refusal names a label or annotation in which two templates differ.
func namesDifference(refusal string, ours, theirs map[string]string) bool {
	for key := range labels.Merge(ours, theirs) {
		if key != HashLabel && ours[key] != theirs[key] && regexp.MustCompile(`\b`+regexp.QuoteMeta(key)+`\b`).MatchString(refusal) {
			return true
		}
	}
	return false
}

// aboutProgram matches a refusal that is about the fields which withoutProgram clears.
var aboutProgram = regexp.MustCompile(`(?i)\b(images?|tags?|digests?|registry|registries|signatures?|env|envFrom|environment|args|command)\b`)

// withoutProgram returns a copy of a pod's spec without images, commands and variables.
func withoutProgram(spec *corev1.PodSpec) *corev1.PodSpec {
	out := spec.DeepCopy()
	for _, list := range [][]corev1.Container{out.InitContainers, out.Containers} {
		for i := range list {
			c := &list[i]
			c.Image, c.Command, c.Args, c.Env, c.EnvFrom = "", nil, nil, nil, nil
		}
	}
	return out
}

// pullsAsStable reports whether stable has an image of the same repository, and the same credentials as a set.
func (s *snapshot) pullsAsStable(of set, image string) bool {
	stable, ok := s.ownSet(s.rollout.Status.Stable.Revision)
	if !ok {
		return false
	}
	ours, theirs := &of.Spec.Template.Spec, &stable.Spec.Template.Spec
	return ours.ServiceAccountName == theirs.ServiceAccountName && slices.Equal(ours.ImagePullSecrets, theirs.ImagePullSecrets) &&
		slices.ContainsFunc(containers(theirs), func(c corev1.Container) bool { return repository(c.Image) == repository(image) })
}

// tagAndDigest matches what follows the repository in an image's name.
var tagAndDigest = regexp.MustCompile(`(:[^:/@]+)?(@.*)?$`)

// repository returns an image's name without tag and digest.
func repository(image string) string { return tagAndDigest.ReplaceAllString(image, "") }

// containers returns a pod's init containers and containers.
func containers(spec *corev1.PodSpec) []corev1.Container {
	return slices.Concat(spec.InitContainers, spec.Containers)
}

// quotas finds the amounts in the refusal of a quota.
var quotas = regexp.MustCompile(`requested: (\S+), used: \S+, limited: (\S+)`)

// isAboveQuota says whether a single pod asks for more than the whole quota has.
func isAboveQuota(refusal string) bool {
	found := quotas.FindStringSubmatch(refusal)
	if found == nil {
		return false
	}
	requested, limited := amounts(found[1]), amounts(found[2])
	for name, r := range requested {
		if l, ok := limited[name]; ok && r.Cmp(l) > 0 {
			return true
		}
	}
	return false
}

// amounts reads a list such as cpu=1,memory=2Gi.
func amounts(list string) map[string]resource.Quantity {
	found := map[string]resource.Quantity{}
	for _, part := range strings.Split(list, ",") {
		name, text, _ := strings.Cut(part, "=")
		if q, err := resource.ParseQuantity(text); err == nil {
			found[name] = q
		}
	}
	return found
}

// unschedulable is the condition of a pod that no node takes; nil when one does, or when the
// scheduler has not tried.
func unschedulable(pod *corev1.Pod) *corev1.PodCondition {
	for i := range pod.Status.Conditions {
		if c := &pod.Status.Conditions[i]; c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && c.Reason == corev1.PodReasonUnschedulable {
			return c
		}
	}
	return nil
}

// whyUntouched says who has yet to act on a pod that no kubelet has seen. It returns "" for other
// pods, and for those that the scheduler has tried.
func whyUntouched(pod *corev1.Pod) string {
	switch {
	case pod.Status.Phase != corev1.PodPending || pod.Status.StartTime != nil || len(pod.Status.ContainerStatuses) > 0 || unschedulable(pod) != nil:
		return ""
	case len(pod.Spec.SchedulingGates) > 0:
		return fmt.Sprintf("scheduling gate %s to be removed from pod %s", pod.Spec.SchedulingGates[0].Name, pod.Name)
	case pod.Spec.NodeName == "":
		return fmt.Sprintf("%s to schedule pod %s", pod.Spec.SchedulerName, pod.Name)
	default:
		return fmt.Sprintf("the kubelet of node %s to start pod %s", pod.Spec.NodeName, pod.Name)
	}
}

// isPlacedAsStable reports whether a set's pods depend on the same scheduler, gates and named node as stable's.
func (s *snapshot) isPlacedAsStable(of set) bool {
	stable, ok := s.ownSet(s.rollout.Status.Stable.Revision)
	if !ok {
		return false
	}
	ours, theirs := &of.Spec.Template.Spec, &stable.Spec.Template.Spec
	return ours.SchedulerName == theirs.SchedulerName && ours.NodeName == theirs.NodeName && slices.Equal(ours.SchedulingGates, theirs.SchedulingGates)
}

// hasRoomTaken says whether a pod that no node takes would fit if others made room. The
// scheduler says so when it looks for pods that it could preempt.
func hasRoomTaken(message string) bool {
	if strings.Contains(message, "reemption is not helpful") {
		return strings.Contains(message, "No preemption victims found")
	}
	return strings.Contains(message, "Insufficient ") || strings.Contains(message, "Too many pods")
}

// asksAsStable says whether a version asks of the nodes what stable does: one that no node
// takes then is not to blame.
func (s *snapshot) asksAsStable(of set) bool {
	stable, ok := s.ownSet(s.rollout.Status.Stable.Revision)
	return ok && equality.Semantic.DeepEqual(demands(&of.Spec.Template.Spec), demands(&stable.Spec.Template.Spec))
}

// demands are the parts of a pod's spec that decide which nodes take it.
func demands(spec *corev1.PodSpec) corev1.PodSpec {
	out := corev1.PodSpec{
		NodeName: spec.NodeName, NodeSelector: spec.NodeSelector, Affinity: spec.Affinity, Tolerations: spec.Tolerations,
		SchedulerName: spec.SchedulerName, PriorityClassName: spec.PriorityClassName, RuntimeClassName: spec.RuntimeClassName,
		Overhead: spec.Overhead, TopologySpreadConstraints: spec.TopologySpreadConstraints, SchedulingGates: spec.SchedulingGates,
		ResourceClaims: spec.ResourceClaims, Resources: spec.Resources, HostNetwork: spec.HostNetwork,
	}
	for _, v := range spec.Volumes {
		if v.PersistentVolumeClaim != nil || v.Ephemeral != nil || v.CSI != nil {
			out.Volumes = append(out.Volumes, v)
		}
	}
	for _, c := range containers(spec) {
		out.Containers = append(out.Containers, corev1.Container{Resources: c.Resources, Ports: hostPorts(c.Ports)})
	}
	return out
}

// hostPorts are the ports that a container wants of its node.
func hostPorts(ports []corev1.ContainerPort) (taken []corev1.ContainerPort) {
	for _, p := range ports {
		if p.HostPort != 0 {
			taken = append(taken, corev1.ContainerPort{HostPort: p.HostPort, Protocol: p.Protocol, HostIP: p.HostIP})
		}
	}
	return taken
}
