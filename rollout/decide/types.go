package decide

import (
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// Input is everything that a decision depends on. Slices need a deterministic order, such as by name.
type Input struct {
	// Now is the current time. The package has no other clock.
	Now time.Time
	// Term identifies this controller process. It changes on every start.
	Term string
	// Fresh is true if all fields below, except Verdict and Measured, come from live reads.
	Fresh bool

	// Rollout is the object as it was read, with the effective spec. Decide does not modify it.
	Rollout *v1alpha1.Rollout
	// Provider is the provider in the spec. A running release uses the provider in its status.
	Provider v1alpha1.TrafficProvider
	// Successor names another Rollout of the workload. It is set only if this one is being deleted.
	Successor string
	// DefaultReadyWhen applies if the spec has no readyWhen.
	DefaultReadyWhen v1alpha1.ReadyWhen
	Target           Target
	// Sets are the workload's ReplicaSets and the canaries of this Rollout, including empty ones.
	// For a StatefulSet, see [StatefulSet].
	Sets []Set
	// StatefulSet is set if the workload is one.
	StatefulSet StatefulSet
	// Route is the state of the routes, or nil if the provider has none. Until a release is cleaned up,
	// it covers the routes in status.traffic as well as the routes in the spec.
	Route *Route
	// LoadBalancer names a cloud load balancer in front of the routes or Services. Cached reads may miss it.
	LoadBalancer string
	// RaisedExposureSeq is the exposureSeq for which this process last increased the weight on all
	// routes, or 0. The routes cannot show this: a tool that replaces a route also removes its token.
	RaisedExposureSeq int64
	// Memory is what this process remembers from earlier reconciles.
	Memory Memory
	// Backends are the user's Services that select the workload's pods. With routes, their canary
	// Services follow, whether or not they exist. Both parts are sorted by name.
	Backends []Backend
	// Preview is the preview Service named in status.traffic or else in the spec, even if it does not
	// exist, or nil. Between releases, a leftover with another name wins: an old create may land late.
	Preview *Backend
	// Verdict is the result of the analysis, or nil before its first evaluation.
	Verdict *gate.Verdict
	// DownSource is a MetricSource that the analysis needs and that does not answer, if any.
	DownSource SourceOutage
	// FindsLeaks is true if the analysis has a Gauge with a limit.
	FindsLeaks bool
	// Measured is the canary's share of the traffic, or nil if it is not measured.
	Measured *Measured
	// Jobs are the Jobs that gates have started, plus missing Jobs with a known cause.
	Jobs []gate.Job
	// Failures are the failures of canary pods, or of stable ones after a promotion, oldest first. Only live reads set it.
	Failures []PodFailure
	// Health says why pods are unavailable. Only live reads set it.
	Health Health
	// Restart is the progress of a requested restart. Only live reads set it.
	Restart Restart
	// Approvals are the Approvals that refer to the Rollout's UID.
	Approvals []v1alpha1.Approval
	// Fleet is what the Rollout's class and the Freezes allow. The zero value allows everything.
	Fleet Fleet
	// Problems keep the Rollout from working. They prevent any increase, but the guard still runs.
	Problems []Problem
	// Unread describes the reads that have failed.
	Unread Unread
	// IsPruned is true if the API server has dropped fields of the last status, because its CRD is outdated.
	IsPruned bool
	// Access compares how a mesh guards Weir's Services and the user's.
	Access Access
	// Config is the state of the versioned ConfigMaps. It comes from the caller's memory, also if Fresh is true.
	Config Config
}

// Target is the observed state of the workload.
type Target struct {
	// UID is empty if the workload does not exist.
	UID                            types.UID
	Generation, ObservedGeneration int64
	// Revision is the revision of spec.template.
	Revision string
	// Core is the hash of spec.template without restart annotations, and HasRestartMark is true if it
	// has any. ManagedBy is the tool that applies the workload. Only live reads set these fields.
	Core           string
	HasRestartMark bool
	ManagedBy      v1alpha1.Tool
	Created        time.Time
	// VersionHash is like Core, but also ignores informational labels and annotations. It is empty if there are
	// none. RestartMarks has a hash of each restart mark, separated by commas. Only live reads set these fields.
	VersionHash, RestartMarks string
	// ConfigMapMarks has those of RestartMarks that Reloader has set because a ConfigMap changed.
	ConfigMapMarks string
	// ImagesHash identifies the images of spec.template. Only live reads set it.
	ImagesHash string
	// ChangeRef is the value of the annotation weir.dev/change-ref. That of Change may come from a ConfigMap.
	ChangeRef string
	// RestartRequest is the value of the annotation weir.dev/restart-request.
	RestartRequest string
	// Replicas is spec.replicas. Pods is status.replicas of a Deployment.
	Replicas, Pods int32
	// MaxUnavailable is the rolling update's maxUnavailable, in pods.
	MaxUnavailable int32
	// Deadline is how long the workload allows its pods to start. MinReady is its minReadySeconds.
	Deadline, MinReady time.Duration
	// GracePeriod is how long a stable pod may take to terminate. Only live reads set it.
	GracePeriod time.Duration
	// Paused is spec.paused. ActsPaused is true while the Progressing reason is DeploymentPaused.
	Paused, ActsPaused bool
	// PausedBy is the value of the annotation weir.dev/paused-by.
	PausedBy string
	// Vetoed is true if the workload has the handover lock annotation.
	Vetoed bool
	// Label is the value of the label weir.dev/rollout.
	Label string
	// ReadyWhenPromoted is true if the label weir.dev/ready-when is Promoted.
	ReadyWhenPromoted bool
	// Hold is how the cluster holds new templates.
	Hold v1alpha1.HoldMode
	// ChangeAuthor is the author of the latest change, if known.
	ChangeAuthor string
	// ChangedBy is the user that admission saw write that change, if known.
	ChangedBy string
	// Change describes to users what a release of the template changes.
	Change v1alpha1.ReleaseChange
	// ConfigSharedSince is when the template was pushed, if it names a ConfigMap or a Secret that the stable
	// template names too. Only live reads set it.
	ConfigSharedSince time.Time
}

// Owner identifies who controls a ReplicaSet.
type Owner string

const (
	// OwnerTarget means that the workload controls the ReplicaSet.
	OwnerTarget Owner = "Target"
	// OwnerWeir means that Weir created it for this Rollout, and the workload has not adopted it.
	OwnerWeir Owner = "Weir"
	// OwnerNone means that it has no controller, for example just before its adoption.
	OwnerNone Owner = "None"
)

// Set is one ReplicaSet.
type Set struct {
	Name string
	UID  types.UID
	// Revision identifies the template; see the package documentation.
	Revision string
	// Core is the core hash. Only live reads set it, for stable and the workload's non-empty sets.
	Core string
	// VersionHash and RestartMarks are as in [Target], and set along with Core.
	VersionHash, RestartMarks string
	// Hash is the pod-template-hash label, which Services select.
	Hash  string
	Owner Owner
	// Size, Pods and Available are spec.replicas, status.replicas and the available pods.
	Size, Pods, Available int32
	Created               time.Time
	// Stamp is the fencing token, or 0.
	Stamp int64
	// Vetoed is true if the ReplicaSet has the handover lock annotation.
	Vetoed bool
	// Labelled is true if the workload's selector matches the ReplicaSet, which allows adoption.
	Labelled bool
	// Attached is true for a canary that the workload controls, but that Weir can still detach.
	Attached bool
	// Restarted is the time of the last restart request noted on the ReplicaSet.
	Restarted time.Time
	// Retried is the time of the last EffectRetryPods. Only live reads set it.
	Retried time.Time
	// Crash is the worst crash among the pods, or nil.
	Crash *Crash
	// Faltering is true if a pod has stopped serving, but is not terminating or on a lost node.
	Faltering bool
	// Stalled is when the missing pods last made progress, or zero if unknown.
	Stalled time.Time
	// Obstacle describes a cluster fault that keeps pods from running, such as a full quota.
	Obstacle string
	// Injected is set only for the canary.
	Injected Injected
	// LacksRoom is true if a quota or the nodes are full.
	LacksRoom bool
	// FullSince is when the stable ReplicaSet began to lack room.
	FullSince time.Time
	// Refused is true if the API server refuses the pods. Caches show this, but not the cause.
	Refused bool
	// LacksConfig is true if pods wait for a ConfigMap or a Secret that stable needs too. That is an Obstacle.
	LacksConfig bool
	// Stuck describes a fault of the revision that keeps pods from running, such as a missing image.
	Stuck string
	// MayBeSlow is true if Stuck is only about probes that also fail during a normal start.
	MayBeSlow bool
	// Starting is true if pods are starting, and LookedAt is when the pods were last checked, if ever.
	// Both are set only for the stable revision.
	Starting bool
	LookedAt time.Time
}

// Crash describes a pod that has served and then crashed while the stable pods stayed up.
type Crash struct {
	Pod, Container string
	Restarts       int32
	// Reason is the kubelet's reason, such as CrashLoopBackOff, OOMKilled or Error.
	Reason string
	// Message has optional details, such as the exit code.
	Message string
}

// Problem keeps a Rollout from working at all.
type Problem struct {
	// Reason is ReasonInvalidSpec, ReasonWorkloadNotFound, ReasonUnsupported or ReasonHeld.
	Reason string
	// Field is the path of the invalid field, if any.
	Field string
	// Message names the error, the offending value and the remedy.
	Message string
	// IsOfAutoscaler is true if an autoscaler does not measure the canary. That stops only the steps of a release.
	IsOfAutoscaler bool
}

// Decision is a status update and the effects to perform after it.
type Decision struct {
	// ReadLive asks the caller to decide again on live reads. Only Waiting is set with it.
	ReadLive bool
	// Status is the complete new status with the next record.seq, or nil if nothing has changed.
	Status *v1alpha1.RolloutStatus
	// Effects are the writes in order: decreases of exposure first, increases last.
	Effects []Effect
	// Events are sent after the effects, best effort. It is empty if Status is nil.
	Events []Event
	// Answers are changes to the status of Approvals, written best effort.
	Answers []gate.Answer
	// WakeAt is when time alone can change the decision, or zero for never.
	WakeAt time.Time
	// PollAt is when to check for changes that cause no watch event, or zero for never.
	PollAt time.Time
	// Waiting is what the Rollout waits for.
	Waiting Waiting
	// NeedsConfig is true if the template waits for its ConfigMaps. Only then may the caller version those of
	// a deleted Rollout.
	NeedsConfig bool
}

// EffectKind is the kind of one write.
type EffectKind string

// Each effect is one idempotent compare-and-swap on a live object, with record.seq as its fencing token.
// Deletes are conditional on UID and resourceVersion. If a precondition ("Requires") fails, nothing is
// written, and the effect has failed. The string values are metric labels.
const (
	// EffectLabel sets weir.dev/rollout on the workload, and sets or removes weir.dev/ready-when.
	EffectLabel EffectKind = "Label"
	// EffectUnlabel removes both labels, or gives the workload to the Rollout Name. Requires: the template is
	// still Revision, and Weir does not hold the workload unless KeepsHold is set.
	EffectUnlabel EffectKind = "Unlabel"
	// EffectAddFinalizer adds the Rollout's finalizer. Requires: the Rollout is not being deleted.
	EffectAddFinalizer EffectKind = "AddFinalizer"
	// EffectRemoveFinalizer removes the finalizer. Requires: Weir has cleaned up everything.
	EffectRemoveFinalizer EffectKind = "RemoveFinalizer"

	// EffectPause pauses the workload in Weir's name. Requires: the template is Revision.
	EffectPause EffectKind = "Pause"
	// EffectUnpause clears spec.paused. Requires: the pause is Weir's, the template is Revision (so that
	// no newer template is released), and spec.replicas is Size unless Size is negative.
	EffectUnpause EffectKind = "Unpause"
	// EffectRevertTemplate restores the template of the stable Revision and clears spec.paused in one
	// write. Requires: the Rollout is being deleted, and nobody else has paused the workload.
	EffectRevertTemplate EffectKind = "RevertTemplate"

	// EffectPin pins the user's Service Name to Revision, with that revision's labels and ports.
	// Requires one of: the workload has no other active ReplicaSet; Revision has available pods in the
	// Adopting stage; Revision is the fallback, or serves alone before the first release. With the Service
	// provider it always writes the token, and Revision may be v1alpha1.PinBoth; moving there or staying in
	// place has no precondition. With Raise it requires that the canary has exactly Size pods, all available.
	EffectPin EffectKind = "Pin"
	// EffectUnpin unpins the user's Service Name, which only adds endpoints. Revision is set for an
	// incompatible Service, which is left with that revision's labels and ports.
	EffectUnpin EffectKind = "Widen"
	// EffectEnsureBackend creates the canary Service Name for Revision, or updates its token. The
	// selector changes only while the routes give it no weight. Except in a rollback, they must be processed.
	EffectEnsureBackend EffectKind = "EnsureBackend"
	// EffectDeleteBackend deletes the canary Service Name. Requires: no route refers to it.
	EffectDeleteBackend EffectKind = "DeleteBackend"

	// EffectShowPreview creates or updates the preview Service Name to select Revision, or all of the
	// workload's pods if Revision is empty.
	EffectShowPreview EffectKind = "ShowPreview"
	// EffectDeletePreview deletes the preview Service Name.
	EffectDeletePreview EffectKind = "DeletePreview"

	// EffectStartJob creates a gate's Job Name from its CronJob. Requires: the CronJob allows it.
	EffectStartJob EffectKind = "StartJob"
	// EffectSuspendJob stops the pods of the Job Name and keeps the Job.
	EffectSuspendJob EffectKind = "SuspendJob"
	// EffectDeleteJob deletes the Job Name and its pods.
	EffectDeleteJob EffectKind = "DeleteJob"

	// EffectSetWeight with Raise gives every rule exactly Weight and the routing rules Extras. Requires:
	// every route is accepted; the user's Services and their endpoints are pinned, unless otherCallers
	// is Shared; both backends have ready endpoints; the canary has at least Size available pods and a
	// token of at least record.termSeq. Without Raise it caps the weight at Weight, removes routing
	// rules other than Extras, and always writes the token, even to a route without a split. With Raise
	// but neither Weight nor Extras, it only adds the canary Services, and requires only that they exist.
	EffectSetWeight EffectKind = "SetWeight"
	// EffectRestoreRoute restores every rule to what the user wrote.
	EffectRestoreRoute EffectKind = "RestoreRoute"

	// EffectCreateCanary creates the canary ReplicaSet with Size pods. Requires: the template is Revision; with
	// routes, the user's Services and their endpoints are pinned, unless otherCallers is Shared.
	EffectCreateCanary EffectKind = "CreateCanary"
	// EffectScaleCanary scales the ReplicaSet Name to Size. Requires: Weir owns it. With Raise, also a
	// token of at least record.termSeq, and either the Adopting stage or the pins of EffectCreateCanary.
	EffectScaleCanary EffectKind = "ScaleCanary"
	// EffectFenceCanary writes only the token of the ReplicaSet Name, so that older writes fail.
	EffectFenceCanary EffectKind = "SealCanary"
	// EffectDeleteCanary scales the ReplicaSet Name to zero and, when repeated after all pods are
	// terminating, deletes it. Requires: Weir owns it, and every route is accepted and sends it no
	// traffic. A ReplicaSet of an earlier release gets no traffic if no canary Service selects it.
	EffectDeleteCanary EffectKind = "DeleteCanary"
	// EffectDeleteDuplicate deletes the workload's old ReplicaSet Name. Requires: size and pods are 0.
	EffectDeleteDuplicate EffectKind = "DeleteTwin"
	// EffectShrinkSet scales the workload's ReplicaSet Name down to Size, to finish an interrupted
	// rolling update; the Deployment controller gives the pods to the larger ReplicaSet. Requires: the
	// workload is paused and owns a ReplicaSet of Revision that is no smaller. If either ReplicaSet has
	// the workload's template and is stable or the canary, the workload must be resumed instead.
	EffectShrinkSet EffectKind = "ShrinkSet"

	// EffectExpelSet removes the workload's ReplicaSet Name, which a user's resume or the Deployment
	// controller has scaled up. Requires: the workload is paused and has a ReplicaSet of Revision.
	// If that has replicas, Name is scaled to zero and Revision gets its pods. Otherwise Name
	// is deleted, provided that it has no available pod, because the controller would scale it up again.
	EffectExpelSet EffectKind = "ExpelSet"

	// EffectRestart recreates the pods of the ReplicaSet Name if none is available, and notes
	// status.release.restartAt on the ReplicaSet.
	EffectRestart EffectKind = "Restart"
	// EffectCreateSurge creates a one-pod copy of the ReplicaSet Name, so that a restart does not reduce
	// capacity. EffectDeleteSurge deletes the copy.
	EffectCreateSurge EffectKind = "CreateSurge"
	EffectDeleteSurge EffectKind = "DeleteSurge"
	// EffectEvict evicts the pod Name. If its disruption budget refuses, a restart deletes it.
	EffectEvict EffectKind = "Evict"

	// EffectBeginHandOver sets the handover lock and clears spec.paused in one write. The Deployment can
	// then adopt a ReplicaSet but not create one. Requires: the template is Revision and its generation
	// is observed; the canary's size and available pods, and the size of the active ReplicaSet, equal
	// spec.replicas; no other ReplicaSet has the template; with routes, the user's Services are unpinned
	// and the routes are restored and accepted.
	EffectBeginHandOver EffectKind = "BeginHandOver"
	// EffectAdopt labels the ReplicaSet Name so that the workload adopts it. Requires: the workload has
	// the lock, and its controller has seen it resumed (a paused Deployment scales down what it adopts);
	// template and sizes are as for EffectBeginHandOver. With a queued revision, the template must be
	// that revision, the controller must have seen the workload paused, and routes and Services must be
	// as for EffectBeginHandOver. The ReplicaSet then keeps its size.
	EffectAdopt EffectKind = "Adopt"
	// EffectEndHandOver removes the workload's handover lock. The same write pauses the workload if none
	// of its ReplicaSets runs its template. Requires: no ReplicaSet is waiting for adoption.
	EffectEndHandOver EffectKind = "EndHandOver"
	// EffectUnlock removes the handover lock from the ReplicaSet Name. Requires: the workload has none.
	EffectUnlock EffectKind = "Unveto"

	// EffectAttachCanary makes the workload the controller of the canary Name, and scales that to Size.
	// Requires: the template is Revision or queued, and the workload is paused with more than Size replicas.
	// In the Promoting stage it must instead have the lock, and its controller must have seen it resumed.
	EffectAttachCanary EffectKind = "AttachCanary"
	// EffectDetachCanary takes the attached canary Name from the workload, and scales it to Size.
	// Requires: the workload is paused or has another template. Neither effect adds pods without Raise.
	EffectDetachCanary EffectKind = "DetachCanary"
	// EffectKeepCanary leaves the attached canary Name to the workload for good.
	EffectKeepCanary EffectKind = "KeepCanary"
	// EffectScaleStable scales the stable ReplicaSet Name down to Size, and writes no token. Requires: the
	// workload is paused, and its attached canary is larger than Size and so gets the replicas.
	EffectScaleStable EffectKind = "ScaleStable"
	// EffectBeginUpdate is EffectBeginHandOver for a canary of any size. Requires: the template is
	// Revision, and only the canary has it; the pause is Weir's; the routes are restored and accepted.
	EffectBeginUpdate EffectKind = "BeginUpdate"
	// EffectRetryPods notes the time on the ReplicaSet Name, which ends the backoff of its controller.
	EffectRetryPods EffectKind = "RetryPods"
)

// Effect is one write. Each [EffectKind] documents the fields that it uses.
type Effect struct {
	Kind         EffectKind
	Name         string
	Revision     string
	Size, Weight int32
	// UID identifies the pod Name. Partition is for EffectSetPartition.
	UID       types.UID
	Partition int32
	// TokenOnly keeps a write of the token from undoing an older process's last write. EffectSetPartition
	// then leaves the partition as it is, and EffectPin requires that the Service is still pinned to Revision.
	TokenOnly bool
	// From, if set, is what the Service must still select for EffectPin: a revision, or v1alpha1.PinBoth for all.
	From string
	// Extras is the ID of the routing rules, or empty for none.
	Extras string
	// ReadyWhenPromoted is for EffectLabel.
	ReadyWhenPromoted bool
	// KeepsHold is for EffectUnlabel.
	KeepsHold bool
	// Raise is true if the effect increases the canary's exposure or size, or hands it over. The
	// reconciler makes additional checks before such an effect; see the package documentation.
	Raise bool
	// Independent is true if the effect is performed although an earlier one keeps failing.
	Independent bool
	// Why is a short reason for the log.
	Why string
	// Generation, if set, is the generation that the StatefulSet must still have for EffectSetRevision.
	Generation int64
}

// EventType is the type of a Kubernetes Event.
type EventType string

// The types of events.
const (
	EventNormal  EventType = "Normal"
	EventWarning EventType = "Warning"
)

// Event is a Kubernetes Event about the Rollout.
type Event struct {
	Type EventType
	// Reason is a CamelCase word, Action is what Weir does, and Message is one sentence.
	Reason, Action, Message string
	// OnWorkload is true if the event belongs to the workload instead of the Rollout.
	OnWorkload bool
}

// decreases reports whether the effect only decreases exposure or fences, which is safe on cached reads.
func (e *Effect) decreases() bool {
	return e.Kind == EffectSetWeight && !e.Raise || e.Kind == EffectFenceCanary
}

// AddsBackends reports whether the effect adds the canary to the routes without any traffic.
func (e *Effect) AddsBackends() bool {
	return e.Kind == EffectSetWeight && e.Raise && e.Weight == 0 && e.Extras == ""
}

func (e *Effect) shrinksCanary() bool { return e.Kind == EffectScaleCanary && !e.Raise }

func (e *Effect) pauses() bool { return e.Kind == EffectPause }

// markIndependent sets Effect.Independent. The effects of a rollback that take traffic or pods from the canary
// need only their own preconditions, and so does a restart of the stable pods.
func markIndependent(effects []Effect, isRollback bool) {
	deletes := false
	for i := range effects {
		switch e := &effects[i]; e.Kind {
		case EffectSetWeight, EffectPin, EffectShowPreview, EffectPause, EffectFenceCanary, EffectScaleCanary, EffectDetachCanary, EffectDeletePod:
			e.Independent = isRollback && !e.Raise
		case EffectDeleteCanary: // Those of earlier releases follow the first, which would otherwise get their requests.
			e.Independent, deletes = isRollback && !deletes, true
		case EffectRestart, EffectCreateSurge, EffectEvict:
			e.Independent = true
		default:
		}
	}
}
