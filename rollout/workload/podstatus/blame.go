// Package podstatus reads from a pod's status and events why the kubelet has restarted, killed,
// evicted or refused the pod, or cannot start it, and who is to blame.
package podstatus

import "strings"

// Blame says who has caused a pod's trouble.
type Blame int

const (
	// Version means that the pod's template or program has caused it.
	Version Blame = iota
	// Node means that the template does not work on this node. The version is to blame unless it
	// works elsewhere, or the stable version asks the same of a node.
	Node
	// Registry means that an image cannot be pulled. The version is to blame unless it runs elsewhere,
	// or the stable version could not be pulled either.
	Registry
	// Placement means that the pod does not fit its node. If the scheduler chose the node, it has
	// changed since. If the template names it, this is the same as Node.
	Placement
	// Unclear means that the pod and its neighbors have caused it together.
	Unclear
	// Cluster means that any version would have had it.
	Cluster
)

// Reasons of the kubelet that callers tell apart.
const (
	CrashLoopBackOff = "CrashLoopBackOff"
	OOMKilled        = "OOMKilled"
	// Resized is not the kubelet's: its status does not tell a restart for a resize from others.
	Resized = "Resized"
)

// rules lists the reasons that the kubelet and the runtimes give. The first rule applies whose reason
// matches and whose text is part of the message. A reason that ends in * is a prefix.
var rules = []struct {
	reason, text string
	blame        Blame
}{
	// A container has ended. One that a probe or a hook has killed is Error or Completed.
	{"Error", "", Version},
	{"Completed", "", Version},
	{OOMKilled, "", Version},
	{"StartError", "", Version},
	{"ContainerCannotRun", "", Version},
	{"RestartingAllContainers", "", Version},
	{Resized, "", Cluster},
	{"Unknown", "", Cluster}, // The node or the runtime has restarted.
	{"ContainerStatusUnknown", "", Cluster},

	// A container cannot start.
	{CrashLoopBackOff, "", Version},
	{"CreateContainerConfigError", "", Version},
	{"CreateContainerError", "", Version},
	{"RunContainerError", "", Version},
	{"PostStartHookError", "", Version},
	{"PreCreateHookError", "", Node},
	{"PreStartHookError", "", Node},
	{"InvalidImageName", "", Registry},
	{"ErrImage*", "", Registry},
	{"ImagePullBackOff", "", Registry},
	{"ImageInspectError", "", Registry},
	{"RegistryUnavailable", "", Registry},
	{"SignatureValidationFailed", "", Registry},

	// The kubelet has ended the pod.
	{"Evicted", "has larger consumption of", Unclear}, // The node ran short, and the pod used more than it requests.
	{"Evicted", "The node was low on resource: memory", Cluster},
	{"Evicted", "The node was low on resource", Unclear}, // The kubelet does not say who used up PIDs or inodes.
	{"Evicted", "The node ", Cluster},
	{"Evicted", "", Version}, // It exceeded a storage limit of its own.
	{"DeadlineExceeded", "", Version},
	{"Preempting", "", Cluster},
	{"Terminated", "", Cluster}, // The node is shutting down.
	{"Shutdown", "", Cluster},
	{"NodeLost", "", Cluster},

	// The kubelet has refused the pod.
	{"OutOf*", "", Placement},
	{"NodeAffinity", "", Placement},
	{"NodeName", "", Placement},
	{"NodePorts", "", Placement},
	{"TaintToleration", "", Placement},
	{"VolumeAttachmentLimitExceeded", "", Placement},
	{"NodeShutdown", "", Cluster},
	{"InvalidNodeInfo", "", Cluster},
	{"UnexpectedAdmissionError", "", Cluster},
	{"SysctlForbidden", "", Node},
	{"AppArmor", "", Node},
	{"PodOS*", "", Node},
	{"TopologyAffinityError", "", Node},
	{"SMTAlignmentError", "", Node},
	{"SupplementalGroupsPolicyNotSupported", "", Node},
	{"PodLevelResourcesNotSupported", "", Node},
	{"PodFeatureUnsupported", "", Node},
	{"InitContainerRestartPolicyForbidden", "", Node},

	// These appear only in events.
	{"FailedMount", "not found", Version},
	{"FailedMount", "non-existent", Version},
	{"FailedMount", "", Node},
	{"FailedMapVolume", "", Node},
	{"FailedAttachVolume", "Multi-Attach", Version}, // The canary cannot share a volume with stable.
	{"FailedAttachVolume", "", Node},
	{"FailedCreatePodSandBox", "", Node},
	{"NetworkNotReady", "", Cluster},
	{"Unhealthy", "", Version},
}

// blameFor looks a reason up in the rules. For one that they lack, it returns otherwise.
func blameFor(reason, message string, otherwise Blame) Blame {
	for _, r := range rules {
		prefix, open := strings.CutSuffix(r.reason, "*")
		if (reason == r.reason || open && strings.HasPrefix(reason, prefix)) && strings.Contains(message, r.text) {
			return r.blame
		}
	}
	return otherwise
}
