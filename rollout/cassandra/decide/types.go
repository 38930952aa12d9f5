package decide

import (
	"cmp"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/gate"
)

// Input is everything that a decision may rest on.
type Input struct {
	// Now is the only clock.
	Now time.Time
	// Fresh says that everything below was read live in this pass, and that all nodes were
	// asked in it.
	Fresh bool

	// Rollout with its status as it was read. It is not changed.
	Rollout *v1alpha1.CassandraRollout
	// Sets are the StatefulSets of all datacenters: those in the order of the spec, and the
	// sets of each by name.
	Sets []Set
	// Ring is what is known of the nodes. It is not changed.
	Ring *ring.Ring
	// Approvals that name the UID of the CassandraRollout.
	Approvals []v1alpha1.Approval
	// Problems that keep nodes from restarting. The guard goes on working.
	Problems []Problem
	// Failure is the last error of effects that have kept failing; empty if they succeed.
	Failure string
	// Verdict is the latest of the analysis, or nil. It may be about an earlier step.
	Verdict *gate.Verdict
	// Waits are others than usual, in tests.
	Waits Waits
}

// Waits are how long decisions wait, where nothing else says that it is enough. Zero stands for the
// usual time.
type Waits struct {
	// Settle is for how long no template may have changed before the first node restarts: operators
	// write one rack after the other. Usually 2 minutes.
	Settle time.Duration
	// CatchUp is how long a datacenter waits for an earlier one to get its template, too. Usually 10
	// minutes.
	CatchUp time.Duration
	// Ill is for how long a node is down before it is ill. Usually 5 minutes.
	Ill time.Duration
}

// SettleTime is the usual value of Waits.Settle.
const SettleTime = 2 * time.Minute

// orUsual fills in what is usual.
func (w Waits) orUsual() Waits {
	return Waits{Settle: cmp.Or(w.Settle, SettleTime), CatchUp: cmp.Or(w.CatchUp, 10*time.Minute), Ill: cmp.Or(w.Ill, 5*time.Minute)}
}

// Held is the partition by which a StatefulSet keeps all its pods as they are.
const Held int32 = 1000000

// Set is one StatefulSet.
type Set struct {
	Datacenter, Name string
	UID              types.UID
	// First is spec.ordinals.start. Partition is counted from it, as in the spec; 0 when absent.
	First, Replicas, Partition int32
	// Parallel is its podManagementPolicy: a pod does not wait for those below it.
	Parallel bool
	// MinReady is its minReadySeconds.
	MinReady time.Duration
	// Operated says that cass-operator writes it.
	Operated bool
	// Observed says that the StatefulSet's controller has acted on its newest generation. Until
	// then the revisions below may be those of an older template.
	Observed bool
	// CurrentRevision and UpdateRevision as its status has them: the one that held pods get, and
	// that of the newest template.
	CurrentRevision, UpdateRevision string
	// Stamp on the set; 0 when it has none.
	Stamp int64
	// Label is the value of the label weir.dev/rollout.
	Label string
	// ChangedBy is the user who wrote the newest template, as admission saw, and ChangeAuthor
	// who made the change, if known. Change says what it changes, in words.
	ChangedBy, ChangeAuthor string
	Change                  v1alpha1.ReleaseChange
	// Major is the major version in the image tag of the newest template, 0 if the tag shows none.
	Major int32
	// Unheld lists the ConfigMaps and Secrets that the template refers to by a constant name.
	Unheld []string
	// Pods that exist, by ordinal.
	Pods []Pod
}

// Pod is one pod of a StatefulSet.
type Pod struct {
	Name string
	UID  types.UID
	// Ordinal as in its name.
	Ordinal int32
	// Revision of its template.
	Revision           string
	Ready, Terminating bool
	// Major is the major version in its image tag, 0 if the tag shows none.
	Major int32
	// Stamp on the pod; 0 when it has none.
	Stamp int64
	// CannotStart says in words why its containers will not start without help: the image cannot
	// be pulled for 2 minutes, no machine takes the pod for 5, a container has ended three times, or
	// Cassandra has ended in a container that outlives it.
	// Empty while it may still start, however long that takes.
	CannotStart string
	// Running says that Cassandra's own container has a process. CannotStart is then about a sidecar.
	Running bool
	// RestartRequested says that a person has asked for a restart of this very pod.
	RestartRequested bool
}

// Problem keeps nodes from restarting.
type Problem struct {
	// Reason is ReasonInvalidSpec, ReasonWorkloadNotFound, ReasonUnsupported or ReasonBlocked of
	// v1alpha1.
	Reason string
	// Message says what is wrong, with field and value, and the remedy.
	Message string
	// Lost names a datacenter whose cluster could not be read. The input lacks its sets and nodes.
	Lost string
	// OfNode says that a node refuses Weir. The ring knows that too, and which node it is.
	OfNode bool
}

// Decision is what to record and then to do.
type Decision struct {
	// ReadLive asks to decide again on live reads and a new poll before anything is done. The
	// rest of the Decision is empty then, except Waiting.
	ReadLive bool
	// Status to record, whole; nil when there is nothing to record. Its record.seq is one more
	// than before.
	Status *v1alpha1.CassandraRolloutStatus
	// Effects in order: those that hold first, then those that take the restarting nodes down.
	Effects []Effect
	// Events, after the effects and best effort. There are none without a Status.
	Events []Event
	// Answers to Approvals, for their status, best effort.
	Answers []gate.Answer
	// Probes are to be sent before the next poll.
	Probes []ring.Probe
	// WakeAt is when the decision can change by time alone; zero when only an event, or another
	// poll, can change it.
	WakeAt time.Time
	// Waiting says why no further node restarts.
	Waiting Waiting
}

// EffectKind is the kind of one write.
type EffectKind string

// The effects. Each is one write by compare-and-swap on the object as it was read live, stamped
// with the seq of the record; an object with a greater stamp is not written. Every one may be
// repeated. The comments say what must be true of the live objects; where it is not, nothing is
// written and the pass ends.
const (
	// EffectHold holds Set whole (the partition becomes Held) if its partition is less than
	// Partition: whoever has lowered it may have changed the template, too. It puts the label
	// weir.dev/rollout on the set, and writes the stamp even if both are right: older writes fail
	// from then on.
	EffectHold EffectKind = "Hold"
	// EffectSealPod only stamps Pod, so that an older deletion of it fails. If: the pod has UID.
	EffectSealPod EffectKind = "SealPod"
	// EffectRelease makes the partition of Set exactly Partition, which lets its controller give
	// Pod the newest template. If: that is Revision, and observed; the partition is not lower; Pod has
	// UID and is not terminating; and every pod above it, but for the next Above, has Revision.
	EffectRelease EffectKind = "Release"
	// EffectDeletePod deletes Pod, with UID and the resourceVersion that was read. If: its
	// readiness is Ready, and the next pod will have Revision, by the partition and the
	// revisions that the controller of Set has observed. An empty Revision stands for any.
	EffectDeletePod EffectKind = "DeletePod"
	// EffectSetRevision makes status.currentRevision of Set Revision: that of held pods which are
	// created from now on. If: the partition is Held, and the ControllerRevision exists.
	EffectSetRevision EffectKind = "SetRevision"
	// EffectFree takes the label off Set, and makes its partition 0 if every pod has the newest
	// template. If: the CassandraRollout is being deleted.
	EffectFree EffectKind = "Free"
	// EffectAddFinalizer puts the finalizer on the CassandraRollout, and EffectRemoveFinalizer
	// takes it off.
	EffectAddFinalizer    EffectKind = "AddFinalizer"
	EffectRemoveFinalizer EffectKind = "RemoveFinalizer"
)

// Effect is one write.
type Effect struct {
	Kind EffectKind
	// Datacenter and Set it is about, and Pod with its UID; see the kinds.
	Datacenter, Set, Pod string
	UID                  types.UID
	Partition, Above     int32
	Revision             string
	Ready                bool
	// Raise says that a pod may go down, or get another template, because of this write.
	Raise bool
	// Why in a few words, for logs.
	Why string
}

// isOn compares the datacenter too, because sets in different clusters can have the same name.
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
	// Reason is a word in CamelCase, Action what Weir does about it, Message one sentence.
	Reason, Action, Message string
}

// WaitReason says why no further node restarts.
type WaitReason string

// The reasons. The first group waits for people; the second for the ring, and the third is rest.
const (
	WaitApproval WaitReason = "Approval"
	WaitTimedOut WaitReason = "TimedOut"
	WaitHold     WaitReason = "Hold"
	WaitPaused   WaitReason = "Paused"
	WaitProblem  WaitReason = "Problem"
	// WaitHeld: something has lasted too long, or waiting does not mend it.
	WaitHeld WaitReason = "Held"

	WaitSettle   WaitReason = "Settle"
	WaitRing     WaitReason = "Ring"
	WaitRegion   WaitReason = "Region"
	WaitBack     WaitReason = "Back"
	WaitWorkload WaitReason = "Workload"
	WaitLiveRead WaitReason = "LiveRead"

	WaitNothing  WaitReason = "Nothing"
	WaitRevert   WaitReason = "Revert"
	WaitDeletion WaitReason = "Deletion"
)

// Waiting is why no further node restarts.
type Waiting struct {
	Reason WaitReason
	// Short completes the words "waits for".
	Short string
	// Message is whole sentences for people.
	Message string
	// Since when it has been so, zero if that is not known.
	Since time.Time
}
