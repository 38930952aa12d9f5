package sim

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// Mutant is a defect that can be switched on, to show that it would be found.
// Each takes away one rule, in the simulated shell or between shell and core.
type Mutant int

// The mutants.
const (
	None Mutant = iota
	// PodsBeforePin makes canary pods before the user's Service is narrowed.
	PodsBeforePin
	// AbsoluteLowering writes the weight it believes in, rather than the smaller
	// one.
	AbsoluteLowering
	// NoGenerationRule does not ignore observations older than the record.
	NoGenerationRule
	// NoCAS writes over whatever is there.
	NoCAS
	// ApprovalWithoutNumber lets an Approval count for every release.
	ApprovalWithoutNumber
	// NoLiveRead takes caches for live reads.
	NoLiveRead
	// NoRestoreBeforeHandover hands over while the routes still split.
	NoRestoreBeforeHandover
	// ClockNotReset lets the clock of a step run on while its exposure is gone.
	ClockNotReset
	// NoStamp writes objects that carry a newer stamp.
	NoStamp
	// NoSeal does not stamp after the record of a rollback.
	NoSeal
	// NoSweep leaves sets that belong to no release.
	NoSweep
	// NoSettleRule does not wait for the workload's controller.
	NoSettleRule
	// NoCheckBeforeRaise raises without looking at the live objects again.
	NoCheckBeforeRaise
	// NoTerm gives every process the same name.
	NoTerm
	// UnpauseAnything resumes the workload whatever its template.
	UnpauseAnything
	// NoTakeoverStamps raises before a new process has stamped the objects.
	NoTakeoverStamps
	// NoSetSeal stamps only the routes after the record of a rollback.
	NoSetSeal
	// NoStampInForce takes an exposure for in force whatever its stamp.
	NoStampInForce
	// NoBackendStamp does not stamp the canary's Services.
	NoBackendStamp
	// ConfirmBeforeRead confirms an effect before it reads the object, rather than
	// between read and write.
	ConfirmBeforeRead
	// NoPruning leaves sets of the history that the workload's controller would
	// prefer.
	NoPruning
	// KeepExtras lowers the weight, and leaves the extras that a route carries.
	KeepExtras
	// ExtrasByIndex keeps the extras of a step that was edited.
	ExtrasByIndex
	// PreviewLeft takes the canary's pods from under the preview.
	PreviewLeft
	// NothingIsFew takes missing data for too few requests.
	NothingIsFew
	// AlwaysEnforced lets an analysis decide that only reports.
	AlwaysEnforced
	// IdleIsFew takes a canary without work for one with too few requests.
	IdleIsFew
	// BlameForDrains takes pods that were taken away for pods that have failed.
	BlameForDrains
	// DeadlineOfStep counts the deadline of a pod from the beginning of the step.
	DeadlineOfStep
	// CondemnAlone takes a failure of the only pod for one of the version.
	CondemnAlone
	// ShipsAtZero promotes what is pushed at zero replicas at once.
	ShipsAtZero
	// WaitForTheLast keeps a set until its last pod has ended, which some never do.
	WaitForTheLast
	// PauseIsOurs takes each pause for Weir's own.
	PauseIsOurs
	// NothingLetGo leaves a workload paused whose Rollout is gone.
	NothingLetGo
	// TurnedIsMeant leaves a Service as the push has turned it.
	TurnedIsMeant
	// AnewUnseen does not miss a Service that the caches do not have.
	AnewUnseen
	// RollBackToNothing takes stable for available when a release is rolled back.
	RollBackToNothing
	// OldAtTheEnd has the Services take all pods while the older ones are there.
	OldAtTheEnd
	// EndedIsPassed takes a smoke test that has failed for one that has succeeded.
	EndedIsPassed
	// NarrowBeforeSlices narrows a Service before its EndpointSlices have shown both versions.
	NarrowBeforeSlices
	// WidenBeforeShrink widens a Service while the surplus pods of a preview are still there.
	WidenBeforeShrink
	// NoServiceSeal does not stamp a Service whose selector stays as it is.
	NoServiceSeal
	// GoneForGood takes a workload that was recreated once for recreated in every later release.
	GoneForGood
	// DeletionShipsFailed resumes a template that was rolled back when the Rollout is deleted.
	DeletionShipsFailed
	// DeletionIgnoresKeepPaused treats the deletion policy KeepPaused as the default.
	DeletionIgnoresKeepPaused
	// EarlyHandover begins the handover before the adoption is recorded.
	EarlyHandover
	// LetsGoFailed resumes a template that is marked as rolled back when its Rollout is gone.
	LetsGoFailed
	// KeepsHistoryAtZero leaves the sets that the Deployment controller would start instead of stable.
	KeepsHistoryAtZero
	// EarlyAnalysisRollback applies onTimeout: Rollback after a tenth of the timeout.
	EarlyAnalysisRollback
	// EarlyAnalysisAdvance applies onTimeout: Advance after a tenth of the timeout.
	EarlyAnalysisAdvance
	// PromoteCarriesOver lets a promotion count for the release after the one that it names.
	PromoteCarriesOver
	// EarlyApprovalRollback rolls back after a tenth of the timeout of an approval.
	EarlyApprovalRollback
	// ReadyIsUp overlooks the restarts of pods that are ready.
	ReadyIsUp
	// FailuresGoWithPods counts only the failures of pods that are still there.
	FailuresGoWithPods
	// RestoredIsNew takes a workload that was restored under Weir's hold for one that has never run.
	RestoredIsNew
	// RevertForgets forgets a failed version when its template is reverted.
	RevertForgets
	// MarkUnread overlooks that a restored workload is marked as rolled back.
	MarkUnread
	// WrittenIsServed takes a weight for served once it is in the route.
	WrittenIsServed
	// RevertForth lets a version return in one step that a revert took away.
	RevertForth
	// ExcusedAgain forgets that an outage has ended a release of the version.
	ExcusedAgain
	// NoKeptSize lets a paused workload scale the set that it adopts in proportion.
	NoKeptSize
	mutants
)

// String names the mutant.
func (m Mutant) String() string {
	return [...]string{"None", "PodsBeforePin", "AbsoluteLowering", "NoGenerationRule", "NoCAS", "ApprovalWithoutNumber", "NoLiveRead",
		"NoRestoreBeforeHandover", "ClockNotReset", "NoStamp", "NoSeal", "NoSweep", "NoSettleRule", "NoCheckBeforeRaise", "NoTerm",
		"UnpauseAnything", "NoTakeoverStamps", "NoSetSeal", "NoStampInForce", "NoBackendStamp", "ConfirmBeforeRead", "NoPruning", "KeepExtras", "ExtrasByIndex", "PreviewLeft",
		"NothingIsFew", "AlwaysEnforced", "IdleIsFew", "BlameForDrains", "DeadlineOfStep", "CondemnAlone",
		"ShipsAtZero",
		"WaitForTheLast",
		"PauseIsOurs", "NothingLetGo", "TurnedIsMeant", "AnewUnseen",
		"RollBackToNothing", "OldAtTheEnd", "EndedIsPassed",
		"NarrowBeforeSlices", "WidenBeforeShrink", "NoServiceSeal",
		"GoneForGood", "DeletionShipsFailed", "DeletionIgnoresKeepPaused", "EarlyHandover", "LetsGoFailed",
		"KeepsHistoryAtZero", "EarlyAnalysisRollback", "EarlyAnalysisAdvance", "PromoteCarriesOver", "EarlyApprovalRollback",
		"ReadyIsUp", "FailuresGoWithPods", "RestoredIsNew", "RevertForgets", "MarkUnread", "WrittenIsServed", "RevertForth", "ExcusedAgain",
		"NoKeptSize"}[m]
}

// mutateInput shows the core something other than what is there.
func (w *World) mutateInput(in *decide.Input) {
	if w.cfg.Mutant == None {
		return
	}
	st := &in.Rollout.Status
	switch w.cfg.Mutant {
	case PodsBeforePin:
		for i := range in.Backends {
			if b := &in.Backends[i]; !b.Canary && st.Stable.Revision != "" && stageOf(st) == v1alpha1.StageProgressing {
				b.Revision, b.Seen = st.Stable.Revision, st.Stable.Revision
			}
		}
	case NoGenerationRule:
		if in.Target.Generation < st.Workload.ObservedGeneration {
			in.Target.Generation = st.Workload.ObservedGeneration + 1
		}
	case ApprovalWithoutNumber:
		all := make([]v1alpha1.Approval, len(in.Approvals))
		copy(all, in.Approvals)
		for i := range all {
			all[i].Spec.Release, all[i].Spec.Revision = st.Release.Number, st.Canary.Revision
		}
		in.Approvals = all
	case NoRestoreBeforeHandover:
		if stageOf(st) == v1alpha1.StageAdopting && in.Route != nil {
			in.Route.Split, in.Route.Accepted, in.Route.Processed = false, true, true
			in.Backends[0].Revision = ""
		}
	case TurnedIsMeant:
		for i := range in.Backends {
			in.Backends[i].Apart, in.Backends[i].Outdated = false, in.Backends[i].Canary && in.Backends[i].Outdated
		}
	case AnewUnseen:
		if len(in.Backends) > 0 && !in.Backends[0].Exists {
			in.Backends = in.Backends[1:]
		}
	case PreviewLeft:
		if stageOf(st) == v1alpha1.StageRollingBack {
			in.Preview = nil
		}
	case NothingIsFew:
		if v := in.Verdict; v != nil && v.Step == v1alpha1.VerdictNoData {
			few := *v
			few.Value, few.Step, few.SoonestPass = v1alpha1.VerdictInconclusive, v1alpha1.VerdictInconclusive, in.Now.Add(3*time.Hour)
			in.Verdict = &few
		}
	case IdleIsFew:
		if v := in.Verdict; v != nil && v.Reason == evidence.ReasonNoWork {
			few := *v
			few.Reason, few.SoonestPass = "FewRequests", in.Now.Add(3*time.Hour)
			in.Verdict = &few
		}
	case CondemnAlone:
		if v := in.Verdict; v != nil {
			proven := *v
			proven.Lone = false
			in.Verdict = &proven
		}
	case AlwaysEnforced:
		if a := in.Rollout.Spec.Analysis; a != nil {
			rollout, analysis := *in.Rollout, *a
			analysis.Enforcement = v1alpha1.EnforcementEnforce
			rollout.Spec.Analysis = &analysis
			in.Rollout = &rollout
		}
	case BlameForDrains, DeadlineOfStep:
		for i := range in.Sets {
			s := &in.Sets[i]
			if w.cfg.Mutant == BlameForDrains {
				s.Faltering = s.Available < s.Size
			} else {
				s.Stalled = time.Time{}
			}
		}
	case RollBackToNothing:
		for i := range in.Sets {
			if s := &in.Sets[i]; s.Hash == st.Stable.Revision && stageOf(st) == v1alpha1.StageRollingBack {
				s.Available = s.Size
			}
		}
	case OldAtTheEnd:
		for i := range in.Sets {
			if s := &in.Sets[i]; s.Hash == st.Stable.Revision && stageOf(st) == v1alpha1.StageAdopting {
				s.Size, s.Pods = 0, 0
			}
		}
	case NarrowBeforeSlices, WidenBeforeShrink, NoServiceSeal:
		w.mutateSwitch(in)
	case EndedIsPassed:
		endedIsPassed(in)
	case PauseIsOurs:
		in.Target.PausedBy = v1alpha1.PausedByWeir
	case ShipsAtZero:
		rollout := *in.Rollout
		rollout.Spec.OnScaledToZero = v1alpha1.ZeroPromote
		in.Rollout = &rollout
	case PromoteCarriesOver:
		in.Approvals = slices.Clone(in.Approvals)
		for i := range in.Approvals {
			if a := &in.Approvals[i].Spec; a.Action == v1alpha1.ActionPromote && a.Release == st.Release.Number-1 {
				a.Release, a.Revision = st.Release.Number, st.Canary.Revision
			}
		}
	case GoneForGood:
		if w.target.live().uid > 1 && st.Release.VerifiedAt != nil {
			in.Target.UID += "x"
		}
	case KeepsHistoryAtZero:
		if in.Target.Replicas == 0 {
			w.hideSets(in, st)
		}
	case DeletionShipsFailed, DeletionIgnoresKeepPaused, EarlyAnalysisRollback, EarlyAnalysisAdvance, EarlyApprovalRollback:
		in.Rollout = in.Rollout.DeepCopy()
		w.mutateSpec(&in.Rollout.Spec)
	case ReadyIsUp, FailuresGoWithPods, RestoredIsNew, RevertForgets, MarkUnread, WrittenIsServed, RevertForth, ExcusedAgain:
		w.mutateProof(in)
	case NoSettleRule:
		in.Target.ObservedGeneration = in.Target.Generation
	default:
		w.mutateStamps(in, st)
	}
}

// mutateProof hides from the core what speaks against going on.
func (w *World) mutateProof(in *decide.Input) {
	rollout := *in.Rollout
	in.Rollout = &rollout
	switch st, m := &rollout.Status, w.cfg.Mutant; {
	case m == ReadyIsUp:
		in.Failures = nil
	case m == FailuresGoWithPods:
		st.Release.PodFailures.Count = 0
	case m == RestoredIsNew && in.Target.UID != st.Workload.UID && in.Target.Label != "":
		in.Target.PausedBy = ""
	case m == RevertForgets:
		st.History = nil
	case m == MarkUnread && st.Release.Number == 0 && in.Target.PausedBy == v1alpha1.PausedByRollback:
		in.Target.PausedBy = v1alpha1.PausedByWeir
	case m == RevertForth, m == ExcusedAgain && st.Release.Stage.GoesUp():
		rollout := *in.Rollout
		rollout.Status.History = slices.Clone(st.History)
		for i := range rollout.Status.History {
			h := &rollout.Status.History[i]
			h.Revert, h.Outage = h.Revert && m != RevertForth, h.Outage && m != ExcusedAgain
		}
		in.Rollout = &rollout
	case m == WrittenIsServed && in.Route != nil:
		in.Route.Accepted, in.Route.Processed = true, true
	}
}

// mutateSpec changes the copy of the spec that the core is shown.
func (w *World) mutateSpec(spec *v1alpha1.RolloutSpec) {
	switch a, keeps := spec.Analysis, spec.DeletionPolicy == v1alpha1.DeletionKeepPaused; {
	case w.cfg.Mutant == DeletionShipsFailed && !keeps:
		spec.DeletionPolicy = v1alpha1.DeletionRelease
	case w.cfg.Mutant == DeletionIgnoresKeepPaused && keeps:
		spec.DeletionPolicy = ""
	case w.cfg.Mutant == EarlyAnalysisRollback && a != nil && a.OnTimeout == v1alpha1.OnTimeoutRollback && !w.few,
		w.cfg.Mutant == EarlyAnalysisAdvance && a != nil && a.OnTimeout == v1alpha1.OnTimeoutAdvance && !w.few && a.OnMissingData != v1alpha1.HoldActionRollback:
		a.Timeout = v1alpha1.Duration((a.Timeout.Or(0) / 10).String())
		a.OnLowTraffic = v1alpha1.OnTimeoutHold
	case w.cfg.Mutant == EarlyApprovalRollback:
		for i := range spec.Steps {
			for j, g := range approvals(spec.Steps[i].Gates) {
				spec.Steps[i].Gates.Approvals[j].Timeout = v1alpha1.Duration((g.Timeout.Or(0) / 10).String())
			}
		}
	}
}

// mutateStamps shows stamps or sets other than those that are there.
func (w *World) mutateStamps(in *decide.Input, st *v1alpha1.RolloutStatus) {
	rollingBack := stageOf(st) == v1alpha1.StageRollingBack
	var route, canary int64
	switch w.cfg.Mutant {
	case NoTakeoverStamps:
		if rollingBack {
			break
		}
		// Newer than any record, and too new to be outrun.
		route, canary = 1<<60, 1<<60
	case NoSeal:
		if rollingBack {
			route, canary = st.Record.ExposureSeq, st.Record.ExposureSeq
		}
	case NoSetSeal:
		if rollingBack {
			canary = st.Record.ExposureSeq
		}
	case NoStampInForce:
		if stageOf(st) == v1alpha1.StageProgressing {
			route = st.Record.ExposureSeq
		}
	case NoBackendStamp:
		for i := range in.Backends {
			in.Backends[i].Stamp = max(in.Backends[i].Stamp, st.Record.ReleaseSeq)
		}
	case NoSweep, NoPruning:
		w.hideSets(in, st)
	default:
	}
	if in.Route != nil && (in.Route.Split || rollingBack) {
		in.Route.Stamp = max(in.Route.Stamp, route)
	}
	for i := range in.Sets {
		if s := &in.Sets[i]; s.Owner == decide.OwnerWeir && s.Hash == st.Canary.Revision {
			s.Stamp = max(s.Stamp, canary)
		}
	}
}

func (w *World) hideSets(in *decide.Input, st *v1alpha1.RolloutStatus) {
	kept := in.Sets[:0]
	for i := range in.Sets {
		s := in.Sets[i]
		stray := s.Owner == decide.OwnerWeir && s.Hash != st.Canary.Revision
		twin := s.Owner == decide.OwnerTarget && s.Size == 0 && s.Pods == 0 && s.Hash != st.Stable.Revision && s.Hash != st.Canary.Revision
		if w.cfg.Mutant == NoSweep && stray || w.cfg.Mutant != NoSweep && twin {
			continue
		}
		kept = append(kept, s)
	}
	in.Sets = kept
}

// mutateDecision changes what the core has decided.
func (w *World) mutateDecision(in *decide.Input, d *decide.Decision) {
	if w.cfg.Mutant == NoSetSeal && d.Status != nil && stageOf(d.Status) == v1alpha1.StageRollingBack {
		kept := d.Effects[:0]
		for _, e := range d.Effects {
			if e.Kind != decide.EffectSealCanary {
				kept = append(kept, e)
			}
		}
		d.Effects = kept
	}
	if t := &in.Target; w.cfg.Mutant == EarlyHandover && in.Fresh && t.Paused && d.Waiting.Reason == decide.WaitHold {
		d.Effects = append(d.Effects, decide.Effect{Kind: decide.EffectBeginHandOver, Revision: t.Revision, Size: t.Replicas, Raise: true})
	}
	if w.cfg.Mutant == KeepExtras && len(d.Effects) > 0 && d.Effects[0].Kind == decide.EffectSetWeight && !d.Effects[0].Raise {
		d.Effects[0].Extras = w.routes.live().list[0].extras
	}
	if w.cfg.Mutant == ExtrasByIndex && d.Status != nil && stageOf(d.Status) == v1alpha1.StageProgressing && d.Status.Record.DesiredExtras == "" {
		d.Status.Record.DesiredExtras = in.Rollout.Status.Record.DesiredExtras
	}
	if w.cfg.Mutant != ClockNotReset || d.Status == nil {
		return
	}
	old, now := &in.Rollout.Status, d.Status
	if old.Release.Number == now.Release.Number && old.Release.StepIndex == now.Release.StepIndex &&
		stageOf(now) == v1alpha1.StageProgressing && old.Release.VerifiedAt != nil && now.Release.VerifiedAt == nil {
		now.Release.VerifiedAt = old.Release.VerifiedAt
	}
}

// checkTwice asks the core again, and compares what it says.
func (w *World) checkTwice(in decide.Input, first decide.Decision) {
	if !sameDecision(first, decide.Decide(in)) {
		w.violate("purity", "two decisions on one input differ")
	}
}
