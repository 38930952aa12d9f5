package decide

import (
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// Input is everything that a decision may rest on. The slices are in any order
// that does not change by itself; sets are best sorted by name.
type Input struct {
	// Now is the only clock.
	Now time.Time
	// Term is the identity of this controller process, new at each start.
	Term string
	// Fresh says that everything below was read live in this pass, except
	// Verdict and Measured, which name what they rest on.
	Fresh bool

	// Rollout with its status as it was read. It is not changed.
	Rollout *v1alpha1.Rollout
	// Provider that the spec asks for. The provider of a release under way is in
	// its status.
	Provider v1alpha1.TrafficProvider
	// DefaultReadyWhen applies if the spec has no readyWhen.
	DefaultReadyWhen v1alpha1.ReadyWhen
	// Target is the workload.
	Target Target
	// Sets are the ReplicaSets of the target and those that Weir made for this
	// Rollout, empty ones among them.
	Sets []Set
	// Route is what the traffic provider found: nil for a provider without
	// routes. While a release or its remains are there, it covers the routes of
	// status.traffic as well as those of the spec.
	Route *Route
	// RaisedExposureSeq is the record's exposureSeq for which this process last raised all routes,
	// or 0. The routes cannot tell: a tool that replaces one removes the stamp with the split.
	RaisedExposureSeq int64
	// Memory is what this process remembers of its earlier passes.
	Memory Memory
	// Backends are the user's Services that select the workload's pods and, with routes,
	// the canary's twin of each, whether it exists or not, sorted by name, user's first.
	Backends []Backend
	// Preview is the preview Service that status.traffic names, or else the spec,
	// whether it exists or not; nil when none is named. Between releases it is one of
	// another name, if there is one: a create of an older process may land late.
	Preview *Backend
	// Verdict of the analysis, nil before its first look.
	Verdict *gate.Verdict
	// Measured share of the traffic, nil where it is not measured.
	Measured *Measured
	// Jobs that gates have run, and those that the gates of the step wait for, if what keeps them
	// from being made is known.
	Jobs []gate.Job
	// Failures are those that the canary's pods show, oldest first. Only live reads have them.
	Failures []PodFailure
	// Restart is how far a requested restart has come. Only live reads have it.
	Restart Restart
	// Approvals that name the UID of the Rollout.
	Approvals []v1alpha1.Approval
	// Problems that keep the Rollout from working at all. Nothing is raised
	// while there is one; the guard goes on working.
	Problems []Problem
}

// Target is the workload.
type Target struct {
	// UID of the workload; empty when it does not exist.
	UID types.UID
	// Generation and ObservedGeneration of the workload.
	Generation, ObservedGeneration int64
	// Revision of spec.template.
	Revision string
	// Core is the revision of spec.template without its restart marks, and HasRestartMark is true if it
	// has any. Both are known live, and so is ManagedBy, the tool that applies the workload.
	Core           string
	HasRestartMark bool
	ManagedBy      v1alpha1.Tool
	// Created is when the workload was created.
	Created time.Time
	// Replicas that spec asks for.
	Replicas int32
	// MaxUnavailable of its rolling update, as a number of pods.
	MaxUnavailable int32
	// Deadline is how long the workload itself says that its pods may take to start, and
	// MinReady how long they have to be ready then before they count as available.
	Deadline, MinReady time.Duration
	// Paused is spec.paused. ActsPaused says that its controller still takes it for
	// paused: its condition Progressing has the reason DeploymentPaused.
	Paused, ActsPaused bool
	// PausedBy is the value of the annotation weir.dev/paused-by.
	PausedBy string
	// Vetoed says that the handover annotation is on the workload.
	Vetoed bool
	// Label is the value of the label weir.dev/rollout.
	Label string
	// ReadyWhenPromoted is true if the label weir.dev/ready-when is Promoted.
	ReadyWhenPromoted bool
	// Hold says how the cluster holds new templates.
	Hold v1alpha1.HoldMode
	// ChangeAuthor made the newest change, if known.
	ChangeAuthor string
	// ChangedBy is the user who wrote it, as admission saw, if known.
	ChangedBy string
	// Change is what a release of it changes, in words for people.
	Change v1alpha1.ReleaseChange
}

// Owner says to whom a ReplicaSet belongs.
type Owner string

// The owners.
const (
	// OwnerTarget: the workload is its controller.
	OwnerTarget Owner = "Target"
	// OwnerWeir: Weir made it for this Rollout, and the workload has not adopted
	// it.
	OwnerWeir Owner = "Weir"
	// OwnerNone: nobody, for instance between Weir's labels and the adoption.
	OwnerNone Owner = "None"
)

// Set is one ReplicaSet.
type Set struct {
	Name string
	UID  types.UID
	// Revision of its template, by the rules in the package documentation: sets
	// with equal templates have one revision.
	Revision string
	// Core is as that of Target. It is known live, for stable and the workload's sets with a size.
	Core string
	// Hash is its own label pod-template-hash: what a Service selects.
	Hash  string
	Owner Owner
	// Size is spec.replicas, Pods status.replicas, Available the available ones
	// among those.
	Size, Pods, Available int32
	Created               time.Time
	// Stamp on the set; 0 when it has none.
	Stamp int64
	// Vetoed says that the handover annotation is on the set.
	Vetoed bool
	// Labelled says that its labels match the workload's selector, so that the
	// workload may adopt it.
	Labelled bool
	// Restarted is when its pods were last to be restarted, as is noted on it.
	Restarted time.Time
	// Crash is the worst evidence found in its pods, nil without any.
	Crash *Crash
	// Faltering says that a pod has served and does not now, though nobody takes it away and
	// its node is there.
	Faltering bool
	// Stalled is since when the pods that are missing are no further; zero when that is not known.
	Stalled time.Time
	// Obstacle says in words what of the cluster keeps pods from running, such as a quota or
	// full nodes: another version would fare no better. Empty when nothing is known to.
	Obstacle string
	// LacksRoom says that a quota or the nodes are full.
	LacksRoom bool
	// Refused says that the API server refuses its pods. Unlike the cause, the caches know that.
	Refused bool
	// Stuck says in words what of the version keeps them from it, such as an image or a
	// ServiceAccount that does not exist. Empty when nothing is known to.
	Stuck string
	// Starting says that pods are on their way up, and LookedAt when that and what they lack was
	// last looked at, if that was before. Both are known of the stable version alone.
	Starting bool
	LookedAt time.Time
}

// Crash is evidence that a pod does not stay up that has served before, and that stable's
// pods do.
type Crash struct {
	// Pod and Container it was found in.
	Pod, Container string
	// Restarts of that container.
	Restarts int32
	// Reason as Kubernetes writes it, such as CrashLoopBackOff, OOMKilled or
	// Error.
	Reason string
	// Message has more, such as the exit code. It may be empty.
	Message string
}

// Problem keeps a Rollout from working at all.
type Problem struct {
	// Reason is ReasonInvalidSpec, ReasonWorkloadNotFound, ReasonUnsupported or
	// ReasonHeld of v1alpha1.
	Reason string
	// Field is the path of the field that is wrong, where there is one.
	Field string
	// Message says what is wrong, with the value, and the remedy.
	Message string
}

// Decision is what to record and then to do.
type Decision struct {
	// ReadLive asks to decide again on live reads before anything is done. The
	// rest of the Decision is empty then, except Waiting.
	ReadLive bool
	// Status to record, whole; nil when there is nothing to record. Its
	// record.seq is one more than before.
	Status *v1alpha1.RolloutStatus
	// Effects in order: those that lower first, those that raise last.
	Effects []Effect
	// Events, after the effects and best effort. There are none without a Status.
	Events []Event
	// Answers to Approvals, for their status, best effort: only those that
	// differ from what the Approval's status says.
	Answers []gate.Answer
	// WakeAt is when the decision can change by time alone; zero when only an
	// event can change it.
	WakeAt time.Time
	// PollAt is when to make a pass for what no event tells of; zero for never.
	PollAt time.Time
	// Waiting says why the pass does no more than it does.
	Waiting Waiting
}

// EffectKind is the kind of one write.
type EffectKind string

// The effects, each one write by compare-and-swap on the object as it was read
// live, stamped with the seq of the record. Every one may be repeated. The
// comments say what must be true of the live objects; where it is not, nothing
// is written and the pass ends.
const (
	// EffectLabel puts the label weir.dev/rollout on the workload, and sets or removes
	// weir.dev/ready-when as ReadyWhenPromoted says.
	EffectLabel EffectKind = "Label"
	// EffectUnlabel takes both off. If: its template is Revision, for which it was decided
	// whether it stays paused; and Weir does not hold it, unless the deletion policy wants that.
	EffectUnlabel EffectKind = "Unlabel"
	// EffectAddFinalizer puts the finalizer on the Rollout. If: not being
	// deleted.
	EffectAddFinalizer EffectKind = "AddFinalizer"
	// EffectRemoveFinalizer takes it off. If: nothing of Weir's is left.
	EffectRemoveFinalizer EffectKind = "RemoveFinalizer"

	// EffectPause sets spec.paused of the workload, and says in its annotation that this is
	// Weir's pause. If: its template is Revision.
	EffectPause EffectKind = "Pause"
	// EffectUnpause clears spec.paused of the workload. If: nobody else has paused it,
	// its template is Revision and, when Size is not negative, its replicas are Size. The
	// compare-and-swap on the workload makes sure that no newer template is
	// released.
	EffectUnpause EffectKind = "Unpause"
	// EffectRevertTemplate writes the template of the set of Revision (the stable
	// one) into the workload and clears spec.paused, in one write. If: the
	// Rollout is being deleted, and nobody else has paused the workload.
	EffectRevertTemplate EffectKind = "RevertTemplate"

	// EffectPin narrows the user's Service Name to Revision, and has it fit that
	// version's labels and ports. If: no other active set than that of Revision belongs
	// to the workload; or, in the stage Adopting, Revision has available pods; or it stands
	// in for stable.
	// With the provider Service it always stamps, and Revision may be v1alpha1.PinBoth. Moving
	// there, or staying in place, has no condition. With Raise, if: the canary has exactly Size
	// pods, and all are available.
	EffectPin EffectKind = "Pin"
	// EffectWiden takes the pin off the user's Service Name, so that endpoints only
	// grow. With a Revision, which is for a Service that fits one version at a time,
	// it is left as that one needs it.
	EffectWiden EffectKind = "Widen"
	// EffectEnsureBackend makes the canary's Service Name, selecting Revision, or
	// stamps it. Its selector changes only while no weight goes to it.
	EffectEnsureBackend EffectKind = "EnsureBackend"
	// EffectDeleteBackend deletes the canary's Service Name, with preconditions
	// on UID and resourceVersion. If: no route refers to it.
	EffectDeleteBackend EffectKind = "DeleteBackend"

	// EffectShowPreview makes the preview Service Name, or brings it up to date, so
	// that it selects the pods of Revision, or all of the workload's if that is empty.
	EffectShowPreview EffectKind = "ShowPreview"
	// EffectDeletePreview deletes the preview Service Name, with preconditions on UID
	// and resourceVersion.
	EffectDeletePreview EffectKind = "DeletePreview"

	// EffectStartJob makes the Job Name of a gate of the spec, from the template of its CronJob.
	// If: the owner of the CronJob allows that.
	EffectStartJob EffectKind = "StartJob"
	// EffectSuspendJob ends the pods of the Job Name, and keeps the Job.
	EffectSuspendJob EffectKind = "SuspendJob"
	// EffectDeleteJob deletes the Job Name with its pods, with preconditions on UID and
	// resourceVersion.
	EffectDeleteJob EffectKind = "DeleteJob"

	// EffectSetWeight with Raise makes the canary's weight exactly Weight in
	// every rule, and has each carry Extras and no others. If: every route is accepted as it is; every user's Service is
	// pinned and seen so (unless otherCallers is Shared); both backends have
	// ready endpoints; the canary has at least Size available pods and a stamp of
	// at least record.termSeq.
	// Without Raise it makes the weight at most Weight, takes what is not of Extras
	// away, and stamps in any case; on a route that is as the user wrote it, it only
	// stamps.
	EffectSetWeight EffectKind = "SetWeight"
	// EffectRestoreRoute gives every rule back as the user wrote it.
	EffectRestoreRoute EffectKind = "RestoreRoute"

	// EffectCreateCanary makes the canary's ReplicaSet of Revision with Size
	// pods, from the workload's template. If: the template is Revision; with
	// routes every user's Service is pinned and seen so (unless Shared).
	EffectCreateCanary EffectKind = "CreateCanary"
	// EffectScaleCanary sets the size of the canary's set Name to Size. With
	// Raise, if: made by Weir, not adopted, stamp at least record.termSeq, and
	// the pins as for CreateCanary or the stage Adopting. Without Raise (fewer
	// pods), if: made by Weir and not adopted.
	EffectScaleCanary EffectKind = "ScaleCanary"
	// EffectSealCanary only stamps the canary's set Name, so that older writes in
	// flight fail.
	EffectSealCanary EffectKind = "SealCanary"
	// EffectDeleteCanary takes the pods of the set Name and, repeated when all of them
	// are on their way out, the set, with preconditions on UID and resourceVersion. If: made by Weir and not adopted; with routes, every route
	// is accepted as it is and sends it nothing. To a set of another release than
	// the one under way routes send nothing when no Service of the canary selects
	// it.
	EffectDeleteCanary EffectKind = "DeleteCanary"
	// EffectDeleteTwin deletes the empty set Name of the workload's history, with
	// preconditions on UID and resourceVersion. If: size and pods are 0.
	EffectDeleteTwin EffectKind = "DeleteTwin"
	// EffectShrinkSet sets the size of the set Name of the workload to Size, which
	// is less. If: the workload is paused, the set of Revision belongs to it and is
	// not smaller, and the workload's template is not that of stable or of the
	// canary, if one of the two sets has that: to those it is resumed. It finishes a
	// roll that a third template has interrupted; the workload's controller gives
	// the pods to the larger set.
	EffectShrinkSet EffectKind = "ShrinkSet"

	// EffectExpelSet takes the set Name of the workload away. If: the workload is
	// paused, and it has a set of Revision (the stable one). Where that has a size,
	// the other's becomes 0, and the workload's controller gives its pods to
	// stable. Where it has none, the other set is deleted, if none of its pods is
	// available: the controller scales the set of a paused workload's template up
	// before any other, and would do so again. It ends a roll to a version that was
	// rolled back, which somebody began by resuming the workload, or to one that its
	// controller has revived.
	EffectExpelSet EffectKind = "ExpelSet"

	// EffectRestart has the pods of the set Name made anew, if none of them is available, and
	// notes on the set that this was done for status.release.restartAt.
	EffectRestart EffectKind = "Restart"
	// EffectCreateSurge starts one more pod like those of the set Name, in a set of its own, so that
	// a restart takes no capacity away. EffectDeleteSurge deletes that set.
	EffectCreateSurge EffectKind = "CreateSurge"
	EffectDeleteSurge EffectKind = "DeleteSurge"
	// EffectEvict evicts the pod Name, if its disruption budget allows that.
	EffectEvict EffectKind = "Evict"

	// EffectBeginHandOver sets the handover annotation on the workload and clears
	// spec.paused, in one write: from now on its controller may adopt, but not
	// make a ReplicaSet. If: the workload's template is Revision and its
	// generation is observed; the canary's size and available pods are its
	// replicas, and so is the size of its own active set; no other set has that
	// template; with routes, every user's Service is wide and every route is the
	// user's own and accepted.
	EffectBeginHandOver EffectKind = "BeginHandOver"
	// EffectAdopt gives the set Name the labels of the workload's selector, so
	// that the workload adopts it. If: the workload has the annotation, is not
	// paused, and its controller has seen that (a paused one that adopts a set
	// takes pods from it); its template is Revision; size and available pods of the set are
	// its replicas, and so is the size of its own active set. With a queued revision, the
	// template is that one instead, the workload is paused and its controller has seen that, and
	// routes and Services are as for EffectBeginHandOver. The set then keeps its size.
	EffectAdopt EffectKind = "Adopt"
	// EffectEndHandOver takes the annotation off the workload, and pauses it in the
	// same write where no set of its own runs its template: its controller would
	// roll to that. If: no set is labelled and not yet adopted.
	EffectEndHandOver EffectKind = "EndHandOver"
	// EffectUnveto takes the annotation off the set Name. If: the workload does
	// not have it any more.
	EffectUnveto EffectKind = "Unveto"
)

// Effect is one write.
type Effect struct {
	Kind EffectKind
	// Name of the ReplicaSet, Service or Job, where the kind has several.
	Name string
	// Revision that the effect is about; see the kinds.
	Revision string
	// Size and Weight; see the kinds.
	Size, Weight int32
	// Extras by their ID, empty for none; see the kinds.
	Extras string
	// ReadyWhenPromoted is for EffectLabel.
	ReadyWhenPromoted bool
	// Raise says that the effect increases the canary's exposure or size, or hands
	// it over. The shell confirms more before it than before others; see the
	// package documentation.
	Raise bool
	// Why in a few words, for logs.
	Why string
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
	// Reason is a word in CamelCase, Action what Weir does about it, Message one
	// sentence.
	Reason, Action, Message string
	// OnWorkload says that it is about the workload, rather than the Rollout.
	OnWorkload bool
}

// lowers reports whether an effect may rest on caches: it takes exposure away from
// whatever is there, or only stamps.
func (e *Effect) lowers() bool {
	return e.Kind == EffectSetWeight && !e.Raise || e.Kind == EffectSealCanary
}

func (e *Effect) shrinksCanary() bool { return e.Kind == EffectScaleCanary && !e.Raise }
