package decide

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

// observation is what a decision knows: its input, and the status so far. Its methods only read.
type observation struct {
	objects
	in *Input
	// old is the status as read, and st the status to write. They are the same pointer until edit.
	old, st *v1alpha1.RolloutStatus
	// stage is the release stage in st.
	stage v1alpha1.Stage

	// deleting is true if the Rollout is being deleted, and finalizer if it has Weir's finalizer.
	deleting, finalizer bool
	// observed is true if the workload's controller has seen the latest generation.
	observed bool
	// unmanaged is true if the workload's weir.dev/rollout label is "off" or names another Rollout.
	unmanaged bool
	// sharedCallers is true if unrouted callers may reach the canary, and sessions if affinity is on.
	sharedCallers, sessions bool
	// hasNewTraffic is true if spec.traffic has changed, and the input has the former routes and Services.
	hasNewTraffic bool
	// approvals apply to the release in st.
	approvals gate.Approvals
	// timeout is how long a step's pods may take to start, and deadline is now plus timeout. Adopting
	// and RollingBack cannot fail, so they use the deadline only to show how long they have waited.
	timeout  time.Duration
	deadline *metav1.MicroTime
	// readError is the error of a read that keeps failing, or empty.
	readError string
	podHealth healthMemory

	plan plan
	// pinsAll is true if the release pins all of the workload's Services.
	pinsAll bool
	// verdict is nil unless the analysis is about this release.
	verdict *gate.Verdict
	// decreased is true if st allows less exposure than old.
	decreased bool
	// deferred is true while a second pod may overturn a failed analysis. The step cannot end meanwhile.
	deferred bool
}

func observe(in *Input) observation {
	isChanged := hasNewTraffic(in.Rollout, in.Provider)
	if isChanged {
		withFormerTraffic(in)
	}
	r, t := in.Rollout, &in.Target
	st := &r.Status
	o := observation{
		in: in, old: st, st: st, stage: cmp.Or(st.Release.Stage, v1alpha1.StageIdle),
		deleting:  r.DeletionTimestamp != nil,
		finalizer: slices.Contains(r.Finalizers, v1alpha1.Finalizer),
		observed:  t.ObservedGeneration >= t.Generation,
		unmanaged: t.UID != "" && t.Label != "" && t.Label != r.Name,
		approvals: gate.ApprovalsFor(subjectOf(in), in.Approvals),
		objects:   objects{now: in.Now, groups: podGroups(in), delay: PropagationDelay(r)},
		readError: lastingReadError(in),
		timeout:   r.Spec.ProgressDeadline.Or(max(defaultProgressDeadline, t.Deadline)) + t.MinReady,
	}
	o.hasNewTraffic = isChanged
	o.deadline = micro(in.Now.Add(o.timeout))
	o.podHealth = in.Memory.health.after(in)
	for i := range in.Backends {
		if b := &in.Backends[i]; b.Canary {
			o.canaryServices = append(o.canaryServices, b)
		} else {
			o.userServices = append(o.userServices, b)
		}
	}
	if traffic := r.Spec.Traffic; traffic != nil {
		o.sharedCallers = traffic.OtherCallers == v1alpha1.OtherCallersShared
		o.sessions = traffic.SessionAffinity != nil || o.in.Route != nil && o.in.Route.Sticky
	}
	return o
}

// subjectOf returns what the Approvals of an input refer to.
func subjectOf(in *Input) gate.Subject {
	s := gate.SubjectOf(in.Rollout)
	if s.Class = in.Fleet.Approvals; in.Target.Revision != PendingRevision {
		s.Next = in.Target.Revision
	}
	return s
}

// isManaged reports whether the Rollout is to go on managing the workload.
func (o *observation) isManaged() bool { return !o.unmanaged && !o.deleting }

// ownsWorkload reports whether the workload is the recorded one, and has not opted out.
func (o *observation) ownsWorkload() bool {
	return o.in.Target.UID == o.st.Workload.UID && !o.unmanaged
}

// hasOtherTemplate reports whether there is a stable revision, and the workload's template is another.
func (o *observation) hasOtherTemplate() bool {
	return o.st.Stable.Revision != "" && o.in.Target.Revision != o.st.Stable.Revision
}

// sharesServices reports whether no route keeps the callers of the user's Services from the canary.
func (o *observation) sharesServices() bool { return !o.routed || o.sharedCallers }

// takesPlaces reports whether canary pods have replaced stable ones, or do so in the steps.
func (o *observation) takesPlaces() bool { return o.stateful || o.hasReplacedPods() }

func (o *observation) isAtZero() bool      { return o.active == 0 && o.in.Target.Replicas == 0 }
func (o *observation) isHeldByWeir() bool  { return o.held && !o.pausedByOthers }
func (o *observation) isPaused() bool      { return o.isSuspended() || o.pausedByOthers }
func (o *observation) isBlocked() bool     { return o.isSuspended() || o.obstacle() != "" }
func (o *observation) isCanaryAlone() bool { return o.canary.isUp() && o.stableAvailable == 0 }

// hasPods reports whether the input has the facts that need pods.
func (in *Input) hasPods() bool { return in.Fresh && !in.Unread.Pods }

func isFail(v *gate.Verdict) bool       { return v != nil && v.Value == v1alpha1.VerdictFail }
func blamesStable(v *gate.Verdict) bool { return v != nil && v.StableFails != "" && !isFail(v) }

// find returns the first item that matches, or the zero value.
func find[T any](list []T, matches func(T) bool) (item T) {
	if i := slices.IndexFunc(list, matches); i >= 0 {
		return list[i]
	}
	return item
}

// filter returns the items that match, in a new slice.
func filter[T any](list []T, matches func(T) bool) (found []T) {
	for _, item := range list {
		if matches(item) {
			found = append(found, item)
		}
	}
	return found
}

// verdictOn returns the verdict if it is about a revision in the recorded release, and nil otherwise.
func (o *observation) verdictOn(revision string) *gate.Verdict {
	if v := o.in.Verdict; v != nil && v.Release == o.st.Release.Number && v.Revision == revision {
		return v
	}
	return nil
}

// verdictSince returns v if it is about the window that starts at since, and nil otherwise.
func verdictSince(v *gate.Verdict, since *metav1.MicroTime) *gate.Verdict {
	if v == nil || since == nil || !v.StepStart.Equal(since.Time) {
		return nil
	}
	return v
}

// stepVerdict returns the verdict on the current step, or nil.
func (o *observation) stepVerdict() *gate.Verdict {
	return verdictSince(o.verdict, o.st.Release.VerifiedAt)
}

// prepend returns a copy of list that begins with first, and has at most limit items.
func prepend[T any](first T, list []T, limit int) []T {
	return append([]T{first}, list[:min(len(list), limit-1)]...)
}
