package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// WaitStatus says what Weir waits for. A short wait appears only if the status is written for another reason.
type WaitStatus struct {
	// reason identifies the wait. Later versions may add reasons.
	// +optional
	Reason WaitReason `json:"reason,omitempty"`
	// since is when the wait began.
	// +optional
	Since *metav1.Time `json:"since,omitempty"`
	// until is when the wait ends by itself or times out, if that is known.
	// +optional
	Until *metav1.Time `json:"until,omitempty"`
	// gate is the name of the approval or Job concerned.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Gate string `json:"gate,omitempty"`
	// pods are some of the pods or Cassandra nodes concerned.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	Pods []PodReference `json:"pods,omitempty"`
	// obstacle is what keeps the nodes of a ring from restarting.
	// +optional
	Obstacle RingObstacle `json:"obstacle,omitzero"`
	// predecessor is the entry of spec.releaseAfter that the version waits for.
	// +optional
	Predecessor *PredecessorStatus `json:"predecessor,omitempty"`
	// images are those of a version whose release has not begun, and of the stable version.
	// +optional
	Images Images `json:"images,omitzero"`
	// summary says in one short sentence what has happened or is awaited. It has no times and no advice.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Summary string `json:"summary,omitempty"`
	// detail adds the cause, such as the error of another program, and what else is unusual.
	// +optional
	// +kubebuilder:validation:MaxLength=2048
	Detail string `json:"detail,omitempty"`
	// remedy is what a person should do, unless that is a decision about the release.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	Remedy string `json:"remedy,omitempty"`
}

// PodReference names a pod of a workload or a ring.
type PodReference struct {
	// name of the pod.
	// +required
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
	// datacenter of a Cassandra node.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Datacenter string `json:"datacenter,omitempty"`
}

// RingObstacle is a condition of a ring in which no node may restart.
type RingObstacle struct {
	// type classifies the obstacle, such as NodeDown or NotConnected.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Type string `json:"type,omitempty"`
	// from is a node whose messages are not known to arrive.
	// +optional
	From PodReference `json:"from,omitzero"`
	// to is the node that lacks those messages.
	// +optional
	To PodReference `json:"to,omitzero"`
	// broken is true if the messages are proven not to arrive.
	// +optional
	Broken bool `json:"broken,omitempty"`
	// unreachableDatacenter is a datacenter whose Kubernetes cluster Weir cannot reach.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	UnreachableDatacenter string `json:"unreachableDatacenter,omitempty"`
}

// WaitReason identifies what Weir waits for.
//
// +kubebuilder:validation:MaxLength=64
type WaitReason string

// Waits for the gates of a step.
const (
	WaitApproval    WaitReason = "Approval"      // a person or a system
	WaitHold        WaitReason = "Hold"          // the end of the soak time
	WaitAnalysis    WaitReason = "Analysis"      // a verdict
	WaitMissingData WaitReason = "MissingData"   // metrics, or their source before a release
	WaitShare       WaitReason = "MeasuredShare" // the measured traffic to match the weight
	WaitJob         WaitReason = "Job"           // a Job to end
	WaitJobBarred   WaitReason = "JobBarred"     // a Job that cannot start
	WaitTimedOut    WaitReason = "TimedOut"      // a promotion or an abort, after a gate has timed out or if the version looks harmful
)

// Waits that users have asked for.
const (
	WaitPaused       WaitReason = "Paused"       // the Rollout or its workload to be resumed
	WaitFrozen       WaitReason = "Frozen"       // the end of a Freeze, or a window
	WaitQueued       WaitReason = "Queued"       // a slot of the class
	WaitPredecessor  WaitReason = "Predecessor"  // an entry of spec.releaseAfter
	WaitScaledToZero WaitReason = "ScaledToZero" // enough replicas for the step
)

// Waits for the end of a fault.
const (
	WaitProblem  WaitReason = "Problem"  // a fix of the spec, or of an object that it names
	WaitObstacle WaitReason = "Obstacle" // pods that the cluster keeps from starting
	WaitStuck    WaitReason = "Stuck"    // pods that fail to start, until the progress deadline
	WaitTemplate WaitReason = "Template" // the release's template, which a newer one has overwritten
	WaitRejected WaitReason = "Rejected" // a fix of routes that do not work
	WaitStable   WaitReason = "Stable"   // stable pods, without which a rollback cannot go on
	WaitWrite    WaitReason = "Write"    // a write that keeps failing
	WaitHeld     WaitReason = "Held"     // a ring that is past a deadline, or that waiting cannot help
	WaitRegion   WaitReason = "Region"   // the Kubernetes cluster of a datacenter
)

// Waits for the cluster or the ring, which normally end by themselves.
const (
	WaitPods         WaitReason = "Pods"         // pods to start
	WaitExposure     WaitReason = "Exposure"     // the data plane to accept routes
	WaitPin          WaitReason = "Pin"          // Services to select a version
	WaitEndpoints    WaitReason = "Endpoints"    // ready endpoints
	WaitPropagation  WaitReason = "Propagation"  // a load balancer to follow a change
	WaitDrain        WaitReason = "Drain"        // requests in progress to end
	WaitHandOver     WaitReason = "HandOver"     // the workload to adopt the canary's pods
	WaitWorkload     WaitReason = "Workload"     // the workload's controller
	WaitRemoval      WaitReason = "Removal"      // the removal of pods or other objects
	WaitFirst        WaitReason = "FirstVersion" // the first version to be up
	WaitHoldBypassed WaitReason = "HoldBypassed" // a rolling update that runs without Weir
	WaitSettle       WaitReason = "Settle"       // the templates of a ring to stop changing
	WaitRing         WaitReason = "Ring"         // a ring to be healthy
	WaitBack         WaitReason = "Back"         // a restarted node to rejoin
	WaitDeletion     WaitReason = "Deletion"     // the object to be gone
)

// Waits between releases.
const (
	WaitNothing WaitReason = "Nothing" // the desired version runs
	WaitRevert  WaitReason = "Revert"  // a revert, a fix or a retry, after a failure
)
