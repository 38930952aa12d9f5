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

	"github.com/weir-dev/weir/rollout/internal/image"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
)

// Pods fail to run either because of the cluster or because of their template. A release waits for the
// cluster, where no other version would do better, but fails at its deadline for a bad template.
// Kubernetes distinguishes the two only in message text.

// createFailure returns a ReplicaSet's ReplicaFailure condition if it is true, or nil.
func createFailure(rs *appsv1.ReplicaSet) *appsv1.ReplicaSetCondition {
	for i := range rs.Status.Conditions {
		if c := &rs.Status.Conditions[i]; c.Type == appsv1.ReplicaSetReplicaFailure && c.Status == corev1.ConditionTrue {
			return c
		}
	}
	return nil
}

// exceededQuota appears in every rejection by an exhausted ResourceQuota.
const exceededQuota = "exceeded quota"

// isClusterFault reports whether a pod was rejected for a temporary reason, such as an exhausted quota or a
// failing webhook or API server. A missing ServiceAccount, Pod Security and other policies reject the
// template until it changes.
func isClusterFault(refusal string) bool {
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

// wouldRefuseStable reports whether a new stable pod would be rejected too. That is the case if the
// templates differ only in what they run and in metadata, and the refusal mentions neither.
func (in *inspector) wouldRefuseStable() bool {
	if in.stable == nil {
		return false
	}
	refusal := in.refusal.message
	ours, theirs, rule := in.template, in.stable, in.refusal.withoutNames(&in.template.Spec)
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

// withoutNames removes the names of the pod, its namespace and its containers from a refusal.
// Otherwise a name such as image-resizer would look like a complaint about the image.
func (r *refusal) withoutNames(spec *corev1.PodSpec) string {
	pairs := []string{r.pod.Name, " ", "/" + r.pod.Namespace + "/", " ", strconv.Quote(r.pod.Namespace), " "}
	for _, c := range containers(spec) {
		pairs = append(pairs, strconv.Quote(c.Name), " ")
	}
	return strings.NewReplacer(pairs...).Replace(r.message)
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

// missingConfig matches the kubelet's message about a ConfigMap or a Secret that does not exist.
var missingConfig = regexp.MustCompile(`\b(configmap|secret)s? "([^"]+)" not found`)

// lacksAsStable reports whether a pod of another revision waits for a ConfigMap or a Secret that stable needs, too.
func (in *inspector) lacksAsStable(t *podstatus.Trouble) bool {
	found := missingConfig.FindStringSubmatch(t.Detail)
	if found == nil || in.stable == nil || !t.Ended.IsZero() || equality.Semantic.DeepEqual(in.template, in.stable) {
		return false
	}
	kind := kindConfigMap
	if found[1] == "secret" {
		kind = kindSecret
	}
	return needsOf(in.stable)[kind].Has(found[2])
}

// pullsAsStable reports whether the stable revision pulls from the same repository with the same credentials.
func (in *inspector) pullsAsStable(image string) bool {
	if in.stable == nil {
		return false
	}
	ours, theirs := &in.template.Spec, &in.stable.Spec
	return ours.ServiceAccountName == theirs.ServiceAccountName && slices.Equal(ours.ImagePullSecrets, theirs.ImagePullSecrets) &&
		slices.ContainsFunc(containers(theirs), func(c corev1.Container) bool { return repository(c.Image) == repository(image) })
}

// repository returns an image's name without tag and digest.
func repository(reference string) string { return image.Parse(reference).Repository }

// containers returns a pod's init containers and containers.
func containers(spec *corev1.PodSpec) []corev1.Container {
	return slices.Concat(spec.InitContainers, spec.Containers)
}

// quotas matches the amounts in a rejection by a ResourceQuota.
var quotas = regexp.MustCompile(`requested: (\S+), used: \S+, limited: (\S+)`)

// isAboveQuota reports whether a single pod requests more than the entire quota.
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

// amounts parses a list such as cpu=1,memory=2Gi.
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

// unschedulable returns the PodScheduled condition of an unschedulable pod, or nil.
func unschedulable(pod *corev1.Pod) *corev1.PodCondition {
	for i := range pod.Status.Conditions {
		if c := &pod.Status.Conditions[i]; c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && c.Reason == corev1.PodReasonUnschedulable {
			return c
		}
	}
	return nil
}

// pendingReason describes what a pod that no kubelet has seen is waiting for. It returns "" for other
// pods and for unschedulable pods.
func pendingReason(pod *corev1.Pod) string {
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

// isPlacedAsStable reports whether the template has the same scheduler, scheduling gates and nodeName as
// the stable revision.
func (in *inspector) isPlacedAsStable() bool {
	if in.stable == nil {
		return false
	}
	ours, theirs := &in.template.Spec, &in.stable.Spec
	return ours.SchedulerName == theirs.SchedulerName && ours.NodeName == theirs.NodeName && slices.Equal(ours.SchedulingGates, theirs.SchedulingGates)
}

// nodesAreFull reports whether an unschedulable pod would fit if other pods made room, according to the
// scheduler's message.
func nodesAreFull(message string) bool {
	if strings.Contains(message, "reemption is not helpful") {
		return strings.Contains(message, "No preemption victims found")
	}
	return strings.Contains(message, "Insufficient ") || strings.Contains(message, "Too many pods")
}

// schedulesAsStable reports whether the template has the same scheduling constraints as the stable revision.
// If so, it is not to blame for unschedulable pods.
func (in *inspector) schedulesAsStable() bool {
	return in.stable != nil && equality.Semantic.DeepEqual(schedulingFields(&in.template.Spec), schedulingFields(&in.stable.Spec))
}

// schedulingFields returns the parts of a pod spec that affect scheduling.
func schedulingFields(spec *corev1.PodSpec) corev1.PodSpec {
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

func hostPorts(ports []corev1.ContainerPort) (taken []corev1.ContainerPort) {
	for _, p := range ports {
		if p.HostPort != 0 {
			taken = append(taken, corev1.ContainerPort{HostPort: p.HostPort, Protocol: p.Protocol, HostIP: p.HostIP})
		}
	}
	return taken
}
