package decide

import (
	"cmp"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
)

// Input is the observed state that a decision is based on.
type Input struct {
	// Now is the current time.
	Now time.Time
	// Fresh is true if this reconcile read all objects live and polled all nodes.
	Fresh bool

	// Rollout is the CassandraRollout as it was read.
	Rollout *v1alpha1.CassandraRollout
	// Sets are the StatefulSets, ordered by their datacenter's position in the spec, then by name.
	Sets []Set
	// Ring is the polled state of the nodes.
	Ring *ring.Ring
	// Approvals are the Approvals that target the CassandraRollout's UID.
	Approvals []v1alpha1.Approval
	// Memories are what an earlier CassandraRollout has left on the StatefulSets, for the datacenters that the
	// status lacks.
	Memories []Memory
	// Job is the Job that the status lists as running. It is nil if there is none, or if it could not be read.
	Job *gate.Job
	// Freezes keep nodes from getting a new template.
	Freezes gate.Freezes
	// Problems prevent restarts. They do not disable the guard.
	Problems []Problem
	// Failure is the latest error if effects keep failing, and empty otherwise.
	Failure string
	// SideFailures describe failed requests that the wait must mention, whatever it is for. They stop nothing.
	SideFailures []string
	// FailuresChanged is true if a request has begun or ceased to fail since the previous decision.
	FailuresChanged bool
	// Verdict is the latest analysis result, or nil. It may be for an earlier step.
	Verdict *gate.Verdict
	// LastWait is the Wait of the previous decision of this process, or zero. It dates waits that the status omits.
	LastWait v1alpha1.WaitStatus
	// IsPruned is true if the API server has dropped fields of the last status, because the CRD is outdated.
	IsPruned bool
	// Waits overrides the default delays in tests.
	Waits Waits
}

// Waits holds the fixed delays of a release. A zero field selects the default.
type Waits struct {
	// Settle is how long templates must be unchanged before the first restart, because operators update
	// racks one by one. The default is 2 minutes.
	Settle time.Duration
	// CatchUp is how long a datacenter waits for an earlier one to get a new template too. The default
	// is 10 minutes.
	CatchUp time.Duration
	// Ill is how long a node must be down before status.ill lists it, and up after a crash before the release
	// goes on. The default is 5 minutes.
	Ill time.Duration
}

// SettleTime is the default for Waits.Settle.
const SettleTime = 2 * time.Minute

func (w Waits) withDefaults() Waits {
	return Waits{Settle: cmp.Or(w.Settle, SettleTime), CatchUp: cmp.Or(w.CatchUp, 10*time.Minute), Ill: cmp.Or(w.Ill, 5*time.Minute)}
}

// Held is the partition that keeps a StatefulSet from updating any pod.
const Held = v1alpha1.HeldPartition

// Set is one StatefulSet.
type Set struct {
	Datacenter, Name string
	UID              types.UID
	// First is spec.ordinals.start. Partition is relative to First, and 0 if unset.
	First, Replicas, Partition int32
	// Parallel is true if podManagementPolicy is Parallel.
	Parallel bool
	// MinReady is spec.minReadySeconds.
	MinReady time.Duration
	// Operated is true if cass-operator manages the StatefulSet. K8ssandra is true if k8ssandra-operator in turn
	// writes its CassandraDatacenter.
	Operated, K8ssandra bool
	// Observed is true if the StatefulSet controller has processed the latest generation. Until then the
	// revisions may be stale.
	Observed bool
	// CurrentRevision is the revision that held pods get. UpdateRevision is the revision of the newest template.
	CurrentRevision, UpdateRevision string
	// Stamp is the fencing token, or 0.
	Stamp int64
	// Label is the value of the label weir.dev/rollout.
	Label string
	// ChangedBy is the user who applied the newest template, as recorded at admission. ChangeAuthor is
	// the author of the change, if known. Change describes the change.
	ChangedBy, ChangeAuthor string
	Change                  v1alpha1.ReleaseChange
	// Diff identifies how the newest template differs from the stable one. It is needed only until the status
	// has that revision.
	Diff v1alpha1.TemplateChange
	// ChangedFields lists the fields of Diff.
	ChangedFields []v1alpha1.ChangedField
	// ChangedContainers names the containers that Diff adds or modifies.
	ChangedContainers []string
	// SameVersion lists the revisions in the status that differ from UpdateRevision only in informational labels
	// and annotations. Like Diff, it is needed only until the status has that revision.
	SameVersion []string
	// Major is the major version in the image tag of the newest template, 0 if the tag shows none.
	Major int32
	// Unheld lists the ConfigMaps and Secrets that the template refers to by a constant name.
	Unheld []string
	// EditedConfig is the part of Unheld that a changed checksum shows to have been edited along with the template.
	// Like Diff, it is needed only until the status has that revision.
	EditedConfig []string
	// Pods are the existing pods, sorted by ordinal.
	Pods []Pod
	// ChangedAt is when the newest template was written, or zero if unknown.
	ChangedAt time.Time

	// queued is the revision of a newer template that waits for the end of the release. UpdateRevision and
	// Major then describe the template of the release.
	queued string
}

// Pod is one pod of a StatefulSet.
type Pod struct {
	Name    string
	UID     types.UID
	Ordinal int32
	// Revision is the pod's controller-revision-hash.
	Revision           string
	Ready, Terminating bool
	// Major is the major version in its image tag, 0 if the tag shows none.
	Major int32
	// Stamp is the fencing token, or 0.
	Stamp int64
	// CannotStart explains why the pod needs help to start: image pulls have failed for 2 minutes,
	// scheduling has failed for 5, a container has exited three times, or Cassandra has exited inside a
	// running container. It is empty for a pod that is merely slow.
	CannotStart string
	// Running is true if the Cassandra container is running. CannotStart then refers to a sidecar.
	Running bool
	// RestartRequested is true if a user has requested a restart of the pod with this UID.
	RestartRequested bool
	// CreatedAt is when the pod was created. StartedAt is when Cassandra's container last started, or zero.
	CreatedAt, StartedAt time.Time
	// Exit is the latest exit of Cassandra that the cluster has not caused, or zero. SidecarExit is that of
	// the other containers.
	Exit, SidecarExit Exit
	// Restarts is how often the kubelet has restarted Cassandra's container.
	Restarts int32
}

// Restart is the change of a template that only restarts the pods.
var Restart = v1alpha1.TemplateChange{Fields: "restart", Values: "restart"}

// Exit is the end of a container's process.
type Exit struct {
	// Container is empty if the whole pod has ended.
	Container string
	// Started and Ended are by the clock of the pod's machine.
	Started, Ended time.Time
	// Cause is the kubelet's reason, with the exit code.
	Cause string
	// WasReady is true if the pod is unready, but was ready before.
	WasReady bool
}

// Problem keeps nodes from restarting.
type Problem struct {
	// Reason is ReasonInvalidSpec, ReasonWorkloadNotFound, ReasonUnsupported or ReasonBlocked of
	// v1alpha1.
	Reason string
	// Message names the field, its value and the remedy.
	Message string
	// Lost names a datacenter whose cluster could not be read. The input lacks its sets and nodes.
	Lost string
	// OfNode is true if a node denies Weir access. The ring also reports that node as not answering.
	OfNode bool
	// Unread is true if a read has failed, so that the input may lack something that exists.
	Unread bool
	// AllowsRollback is true if the problem concerns something that a rollback does not need.
	AllowsRollback bool
	// Answered is true if the cluster of Lost has refused a request, so that it may accept others.
	Answered bool

	// cause and remedy are parts of Message, if Lost or Unread is set.
	cause, remedy string
}

// Decision is a status to write and the actions to take afterward.
type Decision struct {
	// ReadLive tells the caller to read live, poll the nodes and decide again. If it is set, all other
	// fields except Waiting are empty.
	ReadLive bool
	// Status is the complete new status, with record.seq incremented, or nil if nothing changed.
	Status *v1alpha1.CassandraRolloutStatus
	// Effects must be performed in order. Holds come before effects that take nodes down.
	Effects []Effect
	// Events are sent after the effects, best effort. They are empty if Status is nil.
	Events []Event
	// Answers are written to the status of Approvals, best effort.
	Answers []gate.Answer
	// Probes are to be sent before the next poll.
	Probes []ring.Probe
	// WakeAt is the earliest time at which the decision can change without new input, or zero.
	WakeAt time.Time
	// Waiting is the reason why no further node restarts.
	Waiting Waiting
	// Wait is the current value for status.wait, without its texts.
	Wait v1alpha1.WaitStatus
}

// EffectKind is the kind of one write.
type EffectKind string

// The kinds of effects. Each is one idempotent compare-and-swap on an object that was read live, with
// record.seq as its fencing token. If the object has a higher token or a precondition is unmet, nothing
// is written and the reconcile ends.
const (
	// EffectHold resets the partition of Set to Held if it is below Partition, because the write that lowered it
	// may also have changed the template. It always writes the label weir.dev/rollout and the fencing token.
	EffectHold EffectKind = "Hold"
	// EffectFencePod writes the fencing token to Pod, so that an older deletion fails. The pod must have UID.
	EffectFencePod EffectKind = "SealPod"
	// EffectRelease sets the partition of Set to Partition, so that the StatefulSet controller updates Pod. The
	// observed update revision must be Revision, and the partition must not be lower already. Pod must have UID
	// and not be terminating. All pods above it, except the first Above, must have Revision.
	EffectRelease EffectKind = "Release"
	// EffectDeletePod deletes Pod if its UID and resourceVersion are unchanged. Its readiness must equal
	// Ready. Set must be observed and, unless Revision is empty, must give the next pod Revision.
	EffectDeletePod EffectKind = "DeletePod"
	// EffectSetRevision writes Revision to status.currentRevision of Set, so that held pods are
	// recreated with it. The partition must be Held, and the ControllerRevision must exist.
	EffectSetRevision EffectKind = "SetRevision"
	// EffectFree removes the label from Set, and resets the partition to 0 if every pod has the newest
	// template. The CassandraRollout must have a deletion timestamp.
	EffectFree EffectKind = "Free"
	// EffectStartJob creates the Job that the status lists as running. Datacenter is that of its node.
	EffectStartJob EffectKind = "StartJob"
	// EffectAddFinalizer and EffectRemoveFinalizer change the CassandraRollout's finalizer.
	EffectAddFinalizer    EffectKind = "AddFinalizer"
	EffectRemoveFinalizer EffectKind = "RemoveFinalizer"
)

// Effect is one write.
type Effect struct {
	Kind EffectKind
	// Datacenter, Set, Pod and UID identify the target. Each EffectKind documents the fields that it uses.
	Datacenter, Set, Pod string
	UID                  types.UID
	Partition, Above     int32
	Revision             string
	Ready                bool
	// Raise is true if the write increases exposure: it may take a pod down or change its template.
	Raise bool
	// Why is a short reason for the log.
	Why string
}

// isOn reports whether e targets s. StatefulSets in different clusters can have the same name.
func (e *Effect) isOn(s *Set) bool { return e.Set == s.Name && e.Datacenter == s.Datacenter }

// EventType is the type of a Kubernetes Event.
type EventType string

// The types of events.
const (
	EventNormal  EventType = "Normal"
	EventWarning EventType = "Warning"
)

// Event is a Kubernetes Event about the CassandraRollout.
type Event struct {
	Type EventType
	// Reason is one CamelCase word, Action is Weir's response, and Message is one sentence.
	Reason, Action, Message string
}

// WaitReason classifies why no further node restarts.
type WaitReason string

// The wait reasons, in three groups: waiting for users, waiting for the ring, and idle.
const (
	WaitApproval WaitReason = "Approval"
	WaitTimedOut WaitReason = "TimedOut"
	WaitHold     WaitReason = "Hold"
	WaitPaused   WaitReason = "Paused"
	WaitFrozen   WaitReason = "Frozen"
	WaitProblem  WaitReason = "Problem"
	// WaitHeld means that the release is blocked: a deadline has passed, or waiting cannot help.
	WaitHeld WaitReason = "Held"
	// WaitWrite means that a write keeps failing.
	WaitWrite WaitReason = "Write"

	WaitSettle   WaitReason = "Settle"
	WaitRing     WaitReason = "Ring"
	WaitRegion   WaitReason = "Region"
	WaitBack     WaitReason = "Back"
	WaitWorkload WaitReason = "Workload"
	WaitJob      WaitReason = "Job"
	WaitLiveRead WaitReason = "LiveRead"

	WaitNothing  WaitReason = "Nothing"
	WaitRevert   WaitReason = "Revert"
	WaitDeletion WaitReason = "Deletion"
)

// Waiting explains why no further node restarts.
type Waiting struct {
	Reason WaitReason
	// Short completes the words "waits for".
	Short string
	// Message is the explanation for users, in full sentences.
	Message string
	// Since is when the wait began, or zero if unknown.
	Since time.Time
}
