// Package podstatus reads from a pod's status and events why the kubelet has restarted, killed,
// evicted or refused the pod, or cannot start it, and who is to blame.
package podstatus

import "strings"

// Blame identifies the cause of a pod's failure.
type Blame int

const (
	// Version means that the pod's template or program is at fault.
	Version Blame = iota
	// Node means that the template does not work on this node. The version is to blame unless it works
	// elsewhere, or the stable version has the same node requirements.
	Node
	// Registry means that an image cannot be pulled. The version is to blame unless it runs elsewhere,
	// or the stable version could not be pulled either.
	Registry
	// Placement means that the pod does not fit its node. If the scheduler chose the node, the node has
	// changed since. If the template sets nodeName, Placement is treated like Node.
	Placement
	// Unclear means that the pod shares the blame with other pods on its node.
	Unclear
	// Cluster means that any version would have failed.
	Cluster
)

// Termination and waiting reasons that callers check for.
const (
	CrashLoopBackOff = "CrashLoopBackOff"
	OOMKilled        = "OOMKilled"
	Unhealthy        = "Unhealthy"
	// Resized is Weir's own reason. The kubelet reports a restart for a resize like any other restart.
	Resized = "Resized"
)

// rules lists the reasons that the kubelet and container runtimes report. A rule matches if its reason
// is equal and the message contains its text. The first match wins. A reason that ends in * is a prefix.
var rules = []struct {
	reason, text string
	blame        Blame
}{
	// A container has terminated. A kill by a probe or hook shows as Error or Completed.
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
	{"Evicted", "", Version}, // The pod exceeded its own storage limit.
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
	{Unhealthy, "", Version},
}

// blameFor returns the blame of the first matching rule, or otherwise if no rule matches.
func blameFor(reason, message string, otherwise Blame) Blame {
	for _, r := range rules {
		prefix, open := strings.CutSuffix(r.reason, "*")
		if (reason == r.reason || open && strings.HasPrefix(reason, prefix)) && strings.Contains(message, r.text) {
			return r.blame
		}
	}
	return otherwise
}
