package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// RolloutStatus holds the decisions, times and counts that a restarted controller cannot
// observe. The other fields are informational and are written together with a decision.
type RolloutStatus struct {
	// observedGeneration is the generation of the spec that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions holds Ready, Reconciling and Stalled, following the kstatus conventions and
	// spec.readyWhen. The reason of Ready is the state of the release. Released is True if the
	// workload runs the desired version. Degraded is True while the service is unhealthy.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=16
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// waitingFor summarizes what the release is waiting for, if anything.
	// +optional
	// +kubebuilder:validation:MaxLength=128
	WaitingFor string `json:"waitingFor,omitempty"`
	// wait is what Weir waits for, as values. Together with the health of the pods, it decides the state.
	// +optional
	Wait WaitStatus `json:"wait,omitzero"`
	// workload is the observed state of the workload.
	// +optional
	Workload WorkloadStatus `json:"workload,omitzero"`
	// stable is the current production version. It is empty until the first version is up.
	// +optional
	Stable RevisionStatus `json:"stable,omitzero"`
	// canary is the version being released, if any.
	// +optional
	Canary RevisionStatus `json:"canary,omitzero"`
	// next is the version whose release waits for a Freeze, a slot or a predecessor, if any.
	// +optional
	Next NextStatus `json:"next,omitzero"`
	// class is the Rollout's class, if it has one.
	// +optional
	Class ClassStatus `json:"class,omitzero"`
	// release describes the current or most recent release.
	// +optional
	Release ReleaseStatus `json:"release,omitzero"`
	// exposure is the share of the traffic that goes to the canary.
	// +optional
	Exposure ExposureStatus `json:"exposure,omitzero"`
	// analysis is the evidence behind the latest decision.
	// +optional
	Analysis AnalysisStatus `json:"analysis,omitzero"`
	// traffic names the provider and the objects that split the traffic.
	// +optional
	Traffic TrafficStatus `json:"traffic,omitzero"`
	// record is internal state. It lets the controller resume after a restart and keeps a
	// former leader from writing.
	// +optional
	Record Record `json:"record,omitzero"`
	// history lists the results of recent releases, newest first.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=10
	History []HistoryEntry `json:"history,omitempty"`
	// pushes lists the latest pushes, newest first. Rollouts that name this object in spec.releaseAfter
	// look for their change here.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=10
	Pushes []Push `json:"pushes,omitempty"`
	// promotedCounters holds release.counters of the latest promoted releases, newest first. It shows
	// what is normal for new pods. While it is empty, only trouble that does not fade holds a release.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=3
	PromotedCounters []CanaryCounters `json:"promotedCounters,omitempty"`
}

// HoldMode says how new templates of a workload are held.
//
// +kubebuilder:validation:Enum=AdmissionPolicy;Paused
type HoldMode string

// Values of HoldMode.
const (
	// HoldAdmissionPolicy pauses the workload in the write that changes its
	// template.
	HoldAdmissionPolicy HoldMode = "AdmissionPolicy"
	// HoldPaused keeps the workload paused between releases too, for clusters
	// without MutatingAdmissionPolicy.
	HoldPaused HoldMode = "Paused"
)

// WorkloadStatus is the observed state of the workload.
type WorkloadStatus struct {
	// uid of the workload.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	UID types.UID `json:"uid,omitempty"`
	// observedGeneration is the generation of the workload that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// hold is the method that keeps the workload from rolling out new templates by itself.
	// +optional
	Hold HoldMode `json:"hold,omitempty"`
	// managedBy is the tool that applied the latest version of the workload, if known.
	// +optional
	// +kubebuilder:validation:MaxLength=32
	ManagedBy Tool `json:"managedBy,omitempty"`
}

// Tool is a program that applies manifests.
type Tool string

// The tools that Weir recognizes.
const (
	ToolArgoCD Tool = "Argo CD"
	ToolFlux   Tool = "Flux"
	ToolHelm   Tool = "Helm"
)

// SyncsFromGit reports whether the tool undoes changes that are made in the cluster.
func (t Tool) SyncsFromGit() bool { return t == ToolArgoCD || t == ToolFlux }

// RevisionStatus is one version of the workload.
type RevisionStatus struct {
	// revision is the hash of the template.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Revision string `json:"revision,omitempty"`
	// replicas is the desired number of pods.
	// +optional
	Replicas int32 `json:"replicas,omitempty"`
	// availableReplicas is the number of available pods.
	// +optional
	AvailableReplicas int32 `json:"availableReplicas,omitempty"`
	// failedBefore is true if this version is running although it was once rolled back. This
	// happens when the workload is recreated with it, or rolls it out without Weir.
	// +optional
	FailedBefore bool `json:"failedBefore,omitempty"`
	// trouble explains why the stable version cannot start pods while a new version is held.
	// An example is a deleted Secret.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Trouble string `json:"trouble,omitempty"`
}

// Stage is the internal phase of a release. The conditions are derived from it.
//
// +kubebuilder:validation:Enum=Idle;Progressing;Promoting;Adopting;RollingBack;Aborted
type Stage string

// The stages of a release.
const (
	// StageIdle means that no release is in progress. So does the empty stage.
	StageIdle Stage = "Idle"
	// StageProgressing means that the release is running its steps.
	StageProgressing Stage = "Progressing"
	// StagePromoting means that all steps have passed, and the canary is getting full size and weight.
	StagePromoting Stage = "Promoting"
	// StageAdopting means that the workload is adopting the canary's pods. The release can no longer be
	// aborted, unless it is Reversible.
	StageAdopting Stage = "Adopting"
	// StageRollingBack means that Weir is removing the canary's traffic and then its pods.
	StageRollingBack Stage = "RollingBack"
	// StageAborted means that the canary is gone, and the workload is held until its template changes.
	StageAborted Stage = "Aborted"
)

// UnderWay reports whether a release or its rollback is in progress.
func (s Stage) UnderWay() bool {
	switch s {
	case "", StageIdle, StageAborted:
		return false
	default:
		return true
	}
}

// GoesUp reports whether the stage is Progressing or Promoting, in which exposure may increase.
func (s Stage) GoesUp() bool { return s == StageProgressing || s == StagePromoting }

// Cause says why a release was rolled back.
//
// +kubebuilder:validation:Enum=Failed;UserAbort;DeadlineExceeded;Superseded;Reverted;TargetGone;Deleted
type Cause string

// Values of Cause.
const (
	CauseFailed           Cause = "Failed"
	CauseUserAbort        Cause = "UserAbort"
	CauseDeadlineExceeded Cause = "DeadlineExceeded"
	CauseSuperseded       Cause = "Superseded"
	CauseReverted         Cause = "Reverted"
	CauseTargetGone       Cause = "TargetGone"
	CauseDeleted          Cause = "Deleted"
)

// ReleaseStatus is one attempt to bring one version to all pods.
type ReleaseStatus struct {
	// number counts the releases of this Rollout, including retries. Approvals refer to it.
	// +optional
	Number int64 `json:"number,omitempty"`
	// stage is the current phase of the release.
	// +optional
	Stage Stage `json:"stage,omitempty"`
	// reversible is true while the stage Adopting waits for pods or a load balancer. The release can
	// still be aborted then.
	// +optional
	Reversible bool `json:"reversible,omitempty"`
	// cause says why the release was rolled back.
	// +optional
	Cause Cause `json:"cause,omitempty"`
	// message explains the cause.
	// +optional
	// +kubebuilder:validation:MaxLength=2048
	Message string `json:"message,omitempty"`
	// failedRevision is the version that was rolled back. Weir does not retry it
	// automatically, unless recheck finds an outage.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	FailedRevision string `json:"failedRevision,omitempty"`
	// queuedRevision is the newest version, while it waits for the end of this release.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	QueuedRevision string `json:"queuedRevision,omitempty"`
	// queuedConfigSince is the time from which the canary's pods may have started with the configuration
	// of a queued version.
	// +optional
	QueuedConfigSince *metav1.Time `json:"queuedConfigSince,omitempty"`
	// startTime of the release.
	// +optional
	StartTime *metav1.Time `json:"startTime,omitempty"`
	// stepIndex is the zero-based index of the current step.
	// +optional
	StepIndex int32 `json:"stepIndex,omitempty"`
	// stepName is the name of the current step, if it has one.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	StepName string `json:"stepName,omitempty"`
	// position is the current step and the number of steps, as in "3/5".
	// +optional
	// +kubebuilder:validation:MaxLength=16
	Position string `json:"position,omitempty"`
	// verifiedAt is when Weir verified the step's traffic and started its gates. It is unset
	// while the traffic is not verified.
	// +optional
	VerifiedAt *metav1.MicroTime `json:"verifiedAt,omitempty"`
	// restartAt is when someone requested a restart that has not reached all stable pods yet.
	// +optional
	RestartAt *metav1.Time `json:"restartAt,omitempty"`
	// stableFailure is what the analysis found when the stable pods failed and the restarted ones did not.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	StableFailure string `json:"stableFailure,omitempty"`
	// stableFailing is what the analysis has found while the stable version fails and the new one does not.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	StableFailing string `json:"stableFailing,omitempty"`
	// stableDownSince is when the stable version lost its last available pod.
	// +optional
	StableDownSince *metav1.MicroTime `json:"stableDownSince,omitempty"`
	// exposedSeconds is how long the step had traffic before the workload was scaled to zero, or a tool
	// rewrote the routes. This time counts toward the step's soak time when the traffic is back.
	// +optional
	ExposedSeconds int64 `json:"exposedSeconds,omitempty"`
	// deadline is when the step's pods and traffic must be in place. It is unset while the
	// progress deadline is not running.
	// +optional
	Deadline *metav1.MicroTime `json:"deadline,omitempty"`
	// drainUntil is when the canary's pods may be removed after losing their traffic.
	// +optional
	DrainUntil *metav1.MicroTime `json:"drainUntil,omitempty"`
	// changeAuthor is the author of the change being released, if known.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	ChangeAuthor string `json:"changeAuthor,omitempty"`
	// changedBy is the user who wrote the pod template, as recorded at admission. It can
	// differ from changeAuthor.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	ChangedBy     string `json:"changedBy,omitempty"`
	ReleaseChange `json:",inline"`
	// command is the latest user decision that started, promoted or ended the release.
	// +optional
	Command CommandStatus `json:"command,omitzero"`
	// requestsPerHour is the traffic of both versions, measured once near the start of the release. The time
	// left is estimated from it.
	// +optional
	RequestsPerHour int64 `json:"requestsPerHour,omitempty"`
	// unprovenSteps counts the steps that continued without a verdict because the canary
	// received too few requests.
	// +optional
	UnprovenSteps int32 `json:"unprovenSteps,omitempty"`
	// blind is true if no required metric can show that requests or jobs fail. The release is then unproven.
	// +optional
	Blind bool `json:"blind,omitempty"`
	// unseenSince is when Weir found that the metric source works, but shows nothing of the canary, for example
	// because only the stable pods are scraped. Until that ends, a Deployment's canary gets no traffic.
	// +optional
	UnseenSince *metav1.Time `json:"unseenSince,omitempty"`
	// unseenCount is how often that has happened in this release.
	// +optional
	UnseenCount int32 `json:"unseenCount,omitempty"`
	// secondPodAt is when Weir requested a second canary pod because the first one looked
	// slightly worse than stable.
	// +optional
	SecondPodAt *metav1.MicroTime `json:"secondPodAt,omitempty"`
	// reportedFailure is why the analysis would have rolled the release back. It is set when
	// enforcement is Report.
	// +optional
	// +kubebuilder:validation:MaxLength=1024
	ReportedFailure string `json:"reportedFailure,omitempty"`
	// notices are the differences from the stable version that did not fail the release.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	Notices []Notice `json:"notices,omitempty"`
	// accepted lists the differences that held the release until a user accepted them, newest first.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Accepted []Acceptance `json:"accepted,omitempty"`
	// resumedAt is when the canary had its traffic back after the latest acceptance.
	// +optional
	ResumedAt *metav1.MicroTime `json:"resumedAt,omitempty"`
	// counters is set once a metric of type Counters has compared the versions.
	// +optional
	Counters *CanaryCounters `json:"counters,omitempty"`
	// goesBack is true if this release brings back an earlier stable version, or follows a predecessor that does.
	// Below 100 percent, it waits only for approvals and smoke tests.
	// +optional
	GoesBack bool `json:"goesBack,omitempty"`
	// revert is true if spec.expedite.revertsWithin exempts this release from all gates and Freezes.
	// +optional
	Revert bool `json:"revert,omitempty"`
	// expeditedBy is the user who exempted the release from Freezes, windows, predecessors and the queue.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	ExpeditedBy string `json:"expeditedBy,omitempty"`
	// recheck is the test of the stable version after the release has failed with all traffic.
	// +optional
	Recheck RecheckStatus `json:"recheck,omitzero"`
	// watch is the analysis after the promotion, while it lasts.
	// +optional
	Watch WatchStatus `json:"watch,omitzero"`
	// podFailures records the pods that did not stay up during this release, or since its promotion.
	// +optional
	PodFailures PodFailures `json:"podFailures,omitzero"`
	// pendingApprovals are the approval gates that the release has yet to pass.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=124
	// +kubebuilder:validation:items:MaxLength=63
	PendingApprovals []string `json:"pendingApprovals,omitempty"`
	// skippedApprovals are the approval gates that were removed or skipped during the release.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=124
	// +kubebuilder:validation:items:MaxLength=63
	SkippedApprovals []string `json:"skippedApprovals,omitempty"`
	// classApprovals are the approvals of the class that the release has received.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=4
	// +kubebuilder:validation:items:MaxLength=63
	ClassApprovals []string `json:"classApprovals,omitempty"`
	// passedSteps are the steps that the release has passed so far. After an edit of the steps, they
	// decide where it continues.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	PassedSteps []PassedStep `json:"passedSteps,omitempty"`
	// gates of the current step.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Gates []GateStatus `json:"gates,omitempty"`
}

// PodFailures records restarts, evictions and refusals of canary pods.
type PodFailures struct {
	// count is the number of failures that the version caused. The third one fails the release.
	// +optional
	Count int32 `json:"count,omitempty"`
	// lastTime is when the latest failure happened.
	// +optional
	LastTime *metav1.Time `json:"lastTime,omitempty"`
	// message describes the latest failure, with the kubelet's reason.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	Message string `json:"message,omitempty"`
}

// CommandStatus is a user's decision that Weir has carried out.
type CommandStatus struct {
	// action is the requested action.
	// +optional
	Action ApprovalAction `json:"action,omitempty"`
	// username is the user who requested the action.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	Username string `json:"username,omitempty"`
	// approval is the name of the Approval. Weir acts on each Approval only once.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Approval string `json:"approval,omitempty"`
}
