package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Record is the controller's own bookkeeping.
type Record struct {
	// seq counts the status updates that record a decision. Weir puts it on every object that it writes,
	// as a fencing token, and never overwrites an object with a higher token.
	// +optional
	Seq int64 `json:"seq,omitempty"`
	// exposureSeq is the seq at which the allowed exposure last changed, or was found overwritten.
	// +optional
	ExposureSeq int64 `json:"exposureSeq,omitempty"`
	// acceptedSeq is the latest exposureSeq whose weight the data plane has accepted.
	// +optional
	AcceptedSeq int64 `json:"acceptedSeq,omitempty"`
	// releaseSeq is the seq at which the release started.
	// +optional
	ReleaseSeq int64 `json:"releaseSeq,omitempty"`
	// termSeq is the seq at which the current controller process took over.
	// +optional
	TermSeq int64 `json:"termSeq,omitempty"`
	// term identifies the current controller process.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	Term string `json:"term,omitempty"`
	// desiredWeight is the allowed weight of the canary, in parts per 10,000.
	// +optional
	DesiredWeight int32 `json:"desiredWeight,omitempty"`
	// desiredExtras is a hash of the matches, mirror and fault that the canary is allowed to
	// have. Editing them in the step changes their hash.
	// +optional
	// +kubebuilder:validation:MaxLength=32
	DesiredExtras string `json:"desiredExtras,omitempty"`
	// core is the hash of the canary's template, ignoring changes that only restart pods.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Core string `json:"core,omitempty"`
	// stableCore is the same hash of the stable version.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	StableCore string `json:"stableCore,omitempty"`
	// versionHash is like core, but also ignores informational labels and annotations, such as
	// helm.sh/chart. It is unset if the template has none.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	VersionHash string `json:"versionHash,omitempty"`
	// template is the newest template that Weir has checked for a restart, unless that is the stable one.
	// +optional
	Template TemplateRecord `json:"template,omitzero"`
	// restartRequest is the last value of the workload's annotation weir.dev/restart-request that Weir has acted on.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	RestartRequest string `json:"restartRequest,omitempty"`
	// restartDeferred is true if the requested restart is being released in steps, or has failed in them.
	// Weir then replaces only those stable pods that do not serve.
	// +optional
	RestartDeferred bool `json:"restartDeferred,omitempty"`
	// configSharedSince is the time from which stable pods may have started with the configuration of a
	// newer template, because both name the same ConfigMap or Secret.
	// +optional
	ConfigSharedSince *metav1.Time `json:"configSharedSince,omitempty"`
	// restartSince limits release.restartAt to the pods that have started a container since this time.
	// +optional
	RestartSince *metav1.Time `json:"restartSince,omitempty"`
	// slotReleased is true if the release has given up its slot in the class, and needs one to go on.
	// +optional
	SlotReleased bool `json:"slotReleased,omitempty"`
	// slotRequestTime is when such a release began to wait for a slot.
	// +optional
	SlotRequestTime *metav1.MicroTime `json:"slotRequestTime,omitempty"`
	// standIn is the fallback revision, which serves traffic while the stable version lacks pods. It is
	// the canary, or a former canary that was rolled back or superseded.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	StandIn string `json:"standIn,omitempty"`
	// lowered is true if the canary's traffic was set to 0 during the step, because it lost
	// all its pods or looks harmful, or the workload was scaled to zero.
	// +optional
	Lowered bool `json:"lowered,omitempty"`
	// asleep is true if the canary's traffic was removed because the workload was scaled to zero. When
	// the workload scales up again, stable pods start first. They also do after a restore.
	// +optional
	Asleep bool `json:"asleep,omitempty"`
	// early is true if the release began before spec.releaseAfter allowed it any pods, and has not served yet.
	// +optional
	Early bool `json:"early,omitempty"`
	// unmet is true if the rolled-back version may not serve as the fallback.
	// +optional
	Unmet bool `json:"unmet,omitempty"`
	// bypassed is true if the workload began to roll the version out before its gates had passed.
	// +optional
	Bypassed bool `json:"bypassed,omitempty"`
	// lowerings counts how often the canary's traffic was removed in this release. The third time fails
	// the release.
	// +optional
	Lowerings int32 `json:"lowerings,omitempty"`
	// serviceDeletions counts how often others have deleted the canary's Service in this release. The
	// third time blocks the release.
	// +optional
	ServiceDeletions int32 `json:"serviceDeletions,omitempty"`
	// rewrites counts how often a tool has removed the split from the routes while the step made no progress.
	// +optional
	Rewrites Rewrites `json:"rewrites,omitzero"`
	// capacity is the capacity.type that the release began with. Defaults to Surge.
	// +optional
	Capacity CapacityType `json:"capacity,omitempty"`
	// traffic is the spec.traffic that the release began with, as JSON. The release uses it until it
	// has ended.
	// +optional
	// +kubebuilder:validation:MaxLength=65536
	Traffic string `json:"traffic,omitempty"`
	// injectedContainer names a container that admission adds to the canary's pods, and that was found
	// broken. It is set until the step has its pods.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	InjectedContainer string `json:"injectedContainer,omitempty"`
	// replicas is the size of the workload when the release began. It is set if steps replace
	// stable pods, and selects the default steps that add a pod.
	// +optional
	Replicas int32 `json:"replicas,omitempty"`
	// updateReplicas is the lowest size that a StatefulSet has had since a step last updated its pods. A scale-up has
	// added the pods beyond it.
	// +optional
	UpdateReplicas *int32 `json:"updateReplicas,omitempty"`
	// withheld is the revision that was waiting at a gate when the Rollout was deleted.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Withheld string `json:"withheld,omitempty"`
	// rollingUpdate is true once a release with capacity Replace may have begun its rolling update.
	// +optional
	RollingUpdate bool `json:"rollingUpdate,omitempty"`
	// jobs is true if Jobs created by gates may still exist.
	// +optional
	Jobs bool `json:"jobs,omitempty"`
	// stepsGeneration is the generation of the Rollout that the current steps come from.
	// +optional
	StepsGeneration int64 `json:"stepsGeneration,omitempty"`
	// stepsHash is a hash of the steps at stepsGeneration.
	// +optional
	// +kubebuilder:validation:MaxLength=16
	StepsHash string `json:"stepsHash,omitempty"`
	// classRevision identifies the class, and its generation, that the current steps come from.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	ClassRevision string `json:"classRevision,omitempty"`
	// propagation times the waits for a load balancer. It is unset without a propagation delay.
	// +optional
	Propagation *Propagation `json:"propagation,omitempty"`
}

// Rewrites describes a series of writes that have removed the split from the routes.
type Rewrites struct {
	// count is their number. Writes within five seconds count once, and the thirteenth blocks the release.
	// +optional
	Count int32 `json:"count,omitempty"`
	// lastTime is when the last one was counted.
	// +optional
	LastTime *metav1.MicroTime `json:"lastTime,omitempty"`
}

// TemplateRecord identifies a pod template, so that Weir can tell what the next one changes.
type TemplateRecord struct {
	// revision of the template.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Revision string `json:"revision,omitempty"`
	// versionHash is its hash without restart marks and informational labels and annotations.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	VersionHash string `json:"versionHash,omitempty"`
	// restartMarks has a hash of each annotation and variable that only restarts pods, separated by commas.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	RestartMarks string `json:"restartMarks,omitempty"`
}

// PassedStep is a step that a release has passed, as the step was at that time.
type PassedStep struct {
	// weight of the step, in parts per 10,000.
	// +optional
	Weight int32 `json:"weight,omitempty"`
	// replicas of the step.
	// +optional
	Replicas *intstr.IntOrString `json:"replicas,omitempty"`
	// holdSeconds is the soak time.
	// +optional
	HoldSeconds int64 `json:"holdSeconds,omitempty"`
	// require is the verdict that the step needed.
	// +optional
	Require RequiredVerdict `json:"require,omitempty"`
	// gates are the approvals and smoke tests by type and name, such as "Job/smoke". An approval ends
	// with the number of approvers that it needed, as in "Approval/sre/2".
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:MaxLength=80
	Gates []string `json:"gates,omitempty"`
}
