package sim

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/evidence"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// Mutant is a defect that is injected to show that the simulation detects it. Each removes one rule from
// the simulated reconciler, or alters the core's input or output.
type Mutant int

// The mutants.
const (
	None Mutant = iota
	// PodsBeforePin creates canary pods before the user's Service is pinned.
	PodsBeforePin
	// AbsoluteDecrease writes the target weight of a decrease even if the route's weight is already lower.
	AbsoluteDecrease
	// NoGenerationRule accepts a cached Deployment that is older than the status.
	NoGenerationRule
	// NoCAS writes without compare-and-swap.
	NoCAS
	// ApprovalWithoutNumber lets an Approval count for every release.
	ApprovalWithoutNumber
	// NoLiveRead treats cached reads as live reads.
	NoLiveRead
	// NoRestoreBeforeHandover hands over while the routes still split.
	NoRestoreBeforeHandover
	// ClockNotReset keeps a step's soak timer running after its exposure is lost.
	ClockNotReset
	// NoToken overwrites objects that have a newer fencing token.
	NoToken
	// NoFence does not fence objects at the start of a rollback.
	NoFence
	// NoSweep does not delete ReplicaSets that belong to no release.
	NoSweep
	// NoSettleRule does not wait for the workload's controller.
	NoSettleRule
	// NoCheckBeforeIncrease increases exposure without checking the live objects again.
	NoCheckBeforeIncrease
	// NoTerm gives every process the same name.
	NoTerm
	// UnpauseAnything resumes the workload whatever its template.
	UnpauseAnything
	// NoTakeoverFence lets a new leader increase exposure before it has fenced the objects.
	NoTakeoverFence
	// NoSetFence fences the routes at the start of a rollback, but not the ReplicaSet.
	NoSetFence
	// AppliedWithoutToken treats a weight as applied even if the route has an old fencing token.
	AppliedWithoutToken
	// NoBackendFence does not fence the canary Services.
	NoBackendFence
	// ConfirmBeforeRead confirms an effect before it reads the object, rather than
	// between read and write.
	ConfirmBeforeRead
	// NoPruning keeps old ReplicaSets that the Deployment controller would prefer to the canary.
	NoPruning
	// KeepRules decreases a route's weight, but keeps its routing rules.
	KeepRules
	// RulesByIndex keeps the old routing rules of an edited step.
	RulesByIndex
	// PreviewLeft deletes the canary pods while the preview Service selects them.
	PreviewLeft
	// NoDataIsLowTraffic treats missing data as low traffic.
	NoDataIsLowTraffic
	// AlwaysEnforced enforces a report-only analysis.
	AlwaysEnforced
	// IdleIsLowTraffic treats an idle canary as one with low traffic.
	IdleIsLowTraffic
	// BlameForDrains treats drained pods as failed pods.
	BlameForDrains
	// DeadlineOfStep counts the deadline of a pod from the beginning of the step.
	DeadlineOfStep
	// NoOutlierCheck blames the version for a failure of its only pod.
	NoOutlierCheck
	// ShipsAtZero immediately promotes a template that is pushed at zero replicas.
	ShipsAtZero
	// WaitForLastPod keeps a ReplicaSet until its last pod has terminated, which may never happen.
	WaitForLastPod
	// PauseIsOurs treats every pause as Weir's own.
	PauseIsOurs
	// OrphanStaysPaused leaves a workload paused after its Rollout is deleted.
	OrphanStaysPaused
	// IgnoresPortChange accepts a pushed target port that does not reach the stable version.
	IgnoresPortChange
	// IgnoresRecreatedService ignores a Service that is missing from the cache.
	IgnoresRecreatedService
	// RollBackToNothing assumes that stable is available during a rollback.
	RollBackToNothing
	// EarlyUnpin unpins the Services while old pods still exist.
	EarlyUnpin
	// EndedIsPassed treats a failed smoke test as successful.
	EndedIsPassed
	// PinBeforeSlices pins a Service to one version before its EndpointSlices have shown both.
	PinBeforeSlices
	// UnpinBeforeShrink makes a Service select both versions while a preview's surplus pods still exist.
	UnpinBeforeShrink
	// NoServiceFence does not fence a Service whose selector is unchanged.
	NoServiceFence
	// GoneForGood keeps treating a recreated workload as deleted in every later release.
	GoneForGood
	// DeletionShipsFailed resumes a template that was rolled back when the Rollout is deleted.
	DeletionShipsFailed
	// DeletionIgnoresKeepPaused treats the deletion policy KeepPaused as the default.
	DeletionIgnoresKeepPaused
	// EarlyHandover begins the handover before the adoption is recorded.
	EarlyHandover
	// OrphanShipsFailed resumes a template that is marked as rolled back when its Rollout is gone.
	OrphanShipsFailed
	// KeepsHistoryAtZero keeps ReplicaSets that the Deployment controller would start instead of stable.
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
	// RestoredIsNew treats a held workload that was restored from a backup as one that has never run.
	RestoredIsNew
	// RevertForgets forgets a failed version when its template is reverted.
	RevertForgets
	// MarkUnread overlooks that a restored workload is marked as rolled back.
	MarkUnread
	// WrittenIsServed treats a weight as applied as soon as it is written to the route.
	WrittenIsServed
	// RevertOfRevert lets a version skip the steps although a revert replaced it.
	RevertOfRevert
	// ExcusedAgain forgets that an outage has ended a release of the version.
	ExcusedAgain
	// NoKeptSize lets a paused Deployment apply proportional scaling to the ReplicaSet that it adopts.
	NoKeptSize
	// IdlePasses lets the step of an idle canary pass.
	IdlePasses
	// NeverAttached omits the labels by which the Deployment counts the canary of a step.
	NeverAttached
	// AloneAfterScaling leaves a canary attached although stable has no replica.
	AloneAfterScaling
	// EmptiedNotDetached rolls back by scaling the attached canary down.
	EmptiedNotDetached
	// StartsInFreeze begins a release in spite of a Freeze.
	StartsInFreeze
	// AnySlot gives an ordinary release a slot for reverts.
	AnySlot
	// ExpediteCarriesOver lets an Expedite count for the following release too.
	ExpediteCarriesOver
	// GrowsInFreeze treats AllProgress as NewReleases.
	GrowsInFreeze
	// FreezeDelaysAbort ignores an abort under AllProgress.
	FreezeDelaysAbort
	// RevertAtAnyAge ignores the time limit of reverts.
	RevertAtAnyAge
	// PromoteSkipsClass lets the promote command skip the approvals of the class.
	PromoteSkipsClass
	// OutageSkipsClass ignores the approvals of the class while stable is down.
	OutageSkipsClass
	// EditSkipsGates counts the steps before the current one as passed, whatever an edit has put there.
	EditSkipsGates
	// RevertKeepsConfig ignores that two versions share a ConfigMap.
	RevertKeepsConfig
	// FrozenSupersedes lets a frozen version end the running release.
	FrozenSupersedes
	// ReturnIsFrozen treats the previous stable version like a new one.
	ReturnIsFrozen
	// PromotesInFreeze lets a promotion go on under AllProgress.
	PromotesInFreeze
	// ResumesWithoutSlot lets a release go on after it has given up its slot.
	ResumesWithoutSlot
	// NoDelay waits for no load balancer.
	NoDelay
	// SelectorsAtOnce takes a selector for followed once the EndpointSlices show it.
	SelectorsAtOnce
	// PodsAtOnce takes an available pod for registered.
	PodsAtOnce
	// DecreaseAtOnce takes weight 0 for followed once it is accepted.
	DecreaseAtOnce
	// IncreaseAtOnce does the same for other weights.
	IncreaseAtOnce
	// BackendsAtOnce does the same for adding and removing a backend.
	BackendsAtOnce
	// TakeoverEndsWaits lets a new leader take all changes for followed.
	TakeoverEndsWaits
	mutants
)

func (m Mutant) String() string {
	return [...]string{"None", "PodsBeforePin", "AbsoluteDecrease", "NoGenerationRule", "NoCAS", "ApprovalWithoutNumber", "NoLiveRead",
		"NoRestoreBeforeHandover", "ClockNotReset", "NoToken", "NoFence", "NoSweep", "NoSettleRule", "NoCheckBeforeIncrease", "NoTerm",
		"UnpauseAnything", "NoTakeoverFence", "NoSetFence", "AppliedWithoutToken", "NoBackendFence", "ConfirmBeforeRead", "NoPruning", "KeepRules", "RulesByIndex", "PreviewLeft",
		"NoDataIsLowTraffic", "AlwaysEnforced", "IdleIsLowTraffic", "BlameForDrains", "DeadlineOfStep", "NoOutlierCheck",
		"ShipsAtZero",
		"WaitForLastPod",
		"PauseIsOurs", "OrphanStaysPaused", "IgnoresPortChange", "IgnoresRecreatedService",
		"RollBackToNothing", "EarlyUnpin", "EndedIsPassed",
		"PinBeforeSlices", "UnpinBeforeShrink", "NoServiceFence",
		"GoneForGood", "DeletionShipsFailed", "DeletionIgnoresKeepPaused", "EarlyHandover", "OrphanShipsFailed",
		"KeepsHistoryAtZero", "EarlyAnalysisRollback", "EarlyAnalysisAdvance", "PromoteCarriesOver", "EarlyApprovalRollback",
		"ReadyIsUp", "FailuresGoWithPods", "RestoredIsNew", "RevertForgets", "MarkUnread", "WrittenIsServed", "RevertOfRevert", "ExcusedAgain",
		"NoKeptSize", "IdlePasses", "NeverAttached", "AloneAfterScaling", "EmptiedNotDetached",
		"StartsInFreeze", "AnySlot", "ExpediteCarriesOver", "GrowsInFreeze", "FreezeDelaysAbort", "RevertAtAnyAge", "PromoteSkipsClass", "OutageSkipsClass",
		"EditSkipsGates", "RevertKeepsConfig", "FrozenSupersedes", "ReturnIsFrozen", "PromotesInFreeze", "ResumesWithoutSlot",
		"NoDelay", "SelectorsAtOnce", "PodsAtOnce", "DecreaseAtOnce", "IncreaseAtOnce", "BackendsAtOnce", "TakeoverEndsWaits"}[m]
}

// mutateInput applies the mutant to the core's input.
func (env *environment) mutateInput(in *decide.Input) {
	if env.cfg.Mutant == None {
		return
	}
	env.mutateFleet(in)
	env.mutateOutcomes(in)
	env.mutateBalancer(in)
	st := &in.Rollout.Status
	switch env.cfg.Mutant {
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
	case IgnoresPortChange:
		for i := range in.Backends {
			in.Backends[i].Apart, in.Backends[i].Outdated = false, in.Backends[i].Canary && in.Backends[i].Outdated
		}
	case IgnoresRecreatedService:
		if len(in.Backends) > 0 && !in.Backends[0].Exists {
			in.Backends = in.Backends[1:]
		}
	case PreviewLeft:
		if stageOf(st) == v1alpha1.StageRollingBack {
			in.Preview = nil
		}
	case NoDataIsLowTraffic:
		if v := in.Verdict; v != nil && v.Step == v1alpha1.VerdictNoData {
			few := *v
			few.Value, few.Step, few.SoonestPass = v1alpha1.VerdictInconclusive, v1alpha1.VerdictInconclusive, in.Now.Add(3*time.Hour)
			in.Verdict = &few
		}
	case IdleIsLowTraffic:
		if v := in.Verdict; v != nil && v.Reason == evidence.ReasonNoWork {
			few := *v
			few.Reason, few.SoonestPass = "FewRequests", in.Now.Add(3*time.Hour)
			in.Verdict = &few
		}
	case NoOutlierCheck:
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
			if env.cfg.Mutant == BlameForDrains {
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
	case EarlyUnpin:
		for i := range in.Sets {
			if s := &in.Sets[i]; s.Hash == st.Stable.Revision && stageOf(st) == v1alpha1.StageAdopting {
				s.Size, s.Pods = 0, 0
			}
		}
	case PinBeforeSlices, UnpinBeforeShrink, NoServiceFence:
		env.mutateSwitch(in)
	case IdlePasses:
		idlePasses(in)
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
		if env.target.live().uid > 1 && st.Release.VerifiedAt != nil {
			in.Target.UID += "x"
		}
	case KeepsHistoryAtZero:
		if in.Target.Replicas == 0 {
			env.hideSets(in, st)
		}
	case DeletionShipsFailed, DeletionIgnoresKeepPaused, EarlyAnalysisRollback, EarlyAnalysisAdvance, EarlyApprovalRollback:
		in.Rollout = in.Rollout.DeepCopy()
		env.mutateSpec(&in.Rollout.Spec)
	case ReadyIsUp, FailuresGoWithPods, RestoredIsNew, RevertForgets, MarkUnread, WrittenIsServed, RevertOfRevert, ExcusedAgain:
		env.mutateEvidence(in)
	case NoSettleRule:
		in.Target.ObservedGeneration = in.Target.Generation
	default:
		env.mutateTokens(in, st)
	}
}

// mutateEvidence hides evidence from the core that should stop the release.
func (env *environment) mutateEvidence(in *decide.Input) {
	rollout := *in.Rollout
	in.Rollout = &rollout
	switch st, m := &rollout.Status, env.cfg.Mutant; {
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
	case m == RevertOfRevert, m == ExcusedAgain && st.Release.Stage.GoesUp():
		rollout := *in.Rollout
		rollout.Status.History = slices.Clone(st.History)
		for i := range rollout.Status.History {
			h := &rollout.Status.History[i]
			if m == RevertOfRevert {
				h.Revert = false
				h.GoesBack = false
			} else {
				h.Outage = false
			}
		}
		in.Rollout = &rollout
	case m == WrittenIsServed && in.Route != nil:
		in.Route.Accepted, in.Route.Processed = true, true
	}
}

// mutateSpec applies the mutant to the core's copy of the spec.
func (env *environment) mutateSpec(spec *v1alpha1.RolloutSpec) {
	switch a, keeps := spec.Analysis, spec.DeletionPolicy == v1alpha1.DeletionKeepPaused; {
	case env.cfg.Mutant == DeletionShipsFailed && !keeps:
		spec.DeletionPolicy = v1alpha1.DeletionRelease
	case env.cfg.Mutant == DeletionIgnoresKeepPaused && keeps:
		spec.DeletionPolicy = ""
	case env.cfg.Mutant == EarlyAnalysisRollback && a != nil && a.OnTimeout == v1alpha1.OnTimeoutRollback && !env.few,
		env.cfg.Mutant == EarlyAnalysisAdvance && a != nil && a.OnTimeout == v1alpha1.OnTimeoutAdvance && !env.few && a.OnMissingData != v1alpha1.HoldActionRollback:
		a.Timeout = v1alpha1.Duration((a.Timeout.Or(0) / 10).String())
		a.OnLowTraffic = v1alpha1.OnTimeoutHold
	case env.cfg.Mutant == EarlyApprovalRollback:
		for i := range spec.Steps {
			for j, g := range approvals(spec.Steps[i].Gates) {
				spec.Steps[i].Gates.Approvals[j].Timeout = v1alpha1.Duration((g.Timeout.Or(0) / 10).String())
			}
		}
	}
}

// mutateTokens falsifies fencing tokens or hides ReplicaSets in the core's input.
func (env *environment) mutateTokens(in *decide.Input, st *v1alpha1.RolloutStatus) {
	rollingBack := stageOf(st) == v1alpha1.StageRollingBack
	var route, canary int64
	switch env.cfg.Mutant {
	case NoTakeoverFence:
		if rollingBack {
			break
		}
		// Use tokens so high that no status update overtakes them.
		route, canary = 1<<60, 1<<60
	case NoFence:
		if rollingBack {
			route, canary = st.Record.ExposureSeq, st.Record.ExposureSeq
		}
	case NoSetFence:
		if rollingBack {
			canary = st.Record.ExposureSeq
		}
	case AppliedWithoutToken:
		if stageOf(st) == v1alpha1.StageProgressing {
			route = st.Record.ExposureSeq
		}
	case NoBackendFence:
		for i := range in.Backends {
			in.Backends[i].Stamp = max(in.Backends[i].Stamp, st.Record.ReleaseSeq)
		}
	case NoSweep, NoPruning:
		env.hideSets(in, st)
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

func (env *environment) hideSets(in *decide.Input, st *v1alpha1.RolloutStatus) {
	kept := in.Sets[:0]
	for i := range in.Sets {
		s := in.Sets[i]
		leftover := s.Owner == decide.OwnerWeir && s.Hash != st.Canary.Revision
		duplicate := s.Owner == decide.OwnerTarget && s.Size == 0 && s.Pods == 0 && s.Hash != st.Stable.Revision && s.Hash != st.Canary.Revision
		if env.cfg.Mutant == NoSweep && leftover || env.cfg.Mutant != NoSweep && duplicate {
			continue
		}
		kept = append(kept, s)
	}
	in.Sets = kept
}

// mutateDecision applies the mutant to the core's decision.
func (env *environment) mutateDecision(in *decide.Input, d *decide.Decision) {
	env.mutateReplace(in, d)
	if env.cfg.Mutant == NoSetFence && d.Status != nil && stageOf(d.Status) == v1alpha1.StageRollingBack {
		kept := d.Effects[:0]
		for _, e := range d.Effects {
			if e.Kind != decide.EffectFenceCanary {
				kept = append(kept, e)
			}
		}
		d.Effects = kept
	}
	if t := &in.Target; env.cfg.Mutant == EarlyHandover && in.Fresh && t.Paused && d.Waiting.Reason == decide.WaitHold {
		d.Effects = append(d.Effects, decide.Effect{Kind: decide.EffectBeginHandOver, Revision: t.Revision, Size: t.Replicas, Raise: true})
	}
	if env.cfg.Mutant == KeepRules && len(d.Effects) > 0 && d.Effects[0].Kind == decide.EffectSetWeight && !d.Effects[0].Raise {
		d.Effects[0].Extras = env.routes.live().list[0].rules
	}
	if env.cfg.Mutant == RulesByIndex && d.Status != nil && stageOf(d.Status) == v1alpha1.StageProgressing && d.Status.Record.DesiredExtras == "" {
		d.Status.Record.DesiredExtras = in.Rollout.Status.Record.DesiredExtras
	}
	if env.cfg.Mutant != ClockNotReset || d.Status == nil {
		return
	}
	old, now := &in.Rollout.Status, d.Status
	if old.Release.Number == now.Release.Number && old.Release.StepIndex == now.Release.StepIndex &&
		stageOf(now) == v1alpha1.StageProgressing && old.Release.VerifiedAt != nil && now.Release.VerifiedAt == nil {
		now.Release.VerifiedAt = old.Release.VerifiedAt
	}
}

// checkTwice checks that the core makes the same decision again for the same input.
func (env *environment) checkTwice(in decide.Input, first decide.Decision) {
	if !sameDecision(first, decide.Decide(in)) {
		env.violate("purity", "two decisions on one input differ")
	}
}
