package sim

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// Mutant is a defect that is injected to show that the simulation detects it. Each removes one rule.
type Mutant int

// The mutants.
const (
	None Mutant = iota
	// NoFailedRevision forgets which templates have failed.
	NoFailedRevision
	// NoQuorumCheck does not check whether keyspaces lose their quorum.
	NoQuorumCheck
	// NoPairs assumes that all nodes that are up can reach each other.
	NoPairs
	// UnknownIsUp treats a ready but unresponsive pod as up.
	UnknownIsUp
	// NoCancel lets the next node restart as soon as a restart is cancelled.
	NoCancel
	// NoCAS writes without compare-and-swap.
	NoCAS
	// NoFence does not fence objects against older writes.
	NoFence
	// NoObservation does not wait for the StatefulSets' controller.
	NoObservation
	// NoGuard does not control which template a replacement pod gets.
	NoGuard
	// NoRecovery never gives a down node a recovery restart.
	NoRecovery
	// NoPolicy removes the admission policy, so that replacing a StatefulSet resets its partition.
	NoPolicy
	// NoToken overwrites objects that have a newer fencing token.
	NoToken
	// NoConfirm performs effects that are based on a stale status.
	NoConfirm
	// LostIsGone treats an unreachable region as one without StatefulSets.
	LostIsGone
	// NoTags does not read versions from images.
	NoTags
	// NoTables does not look for tables without columns.
	NoTables
	// AnyVerdict applies an earlier step's verdict to the current step.
	AnyVerdict
	// RetryPromotes skips the gates of the spec after a retry.
	RetryPromotes
	// RetryRecovers gives down nodes the new template without an approval after a retry.
	RetryRecovers
	// KeepsHostID goes on waiting for a lost volume after a retry.
	KeepsHostID
	// OwnCut ignores the cuts of the node that restarts first.
	OwnCut
	// Timeout assumes that a pod cannot start if it takes more than half an hour.
	Timeout
	// OwnFaultCounts lets a node's own fault block its rollback.
	OwnFaultCounts
	// NoFreezes ignores Freezes.
	NoFreezes
	// AlwaysStarted treats every release as one that began before the Freeze.
	AlwaysStarted
	// NoLostPods forgets the failed starts of a node with each pod.
	NoLostPods
	// NoPendingGates treats a datacenter without old nodes as finished.
	NoPendingGates
	// NoConfig ignores shared ConfigMaps.
	NoConfig
	// NoQueue forgets that a release has begun, so that a frozen push replaces it.
	NoQueue
	// NoPrevious forgets the previous stable template.
	NoPrevious
	// NoExits does not see that containers exit.
	NoExits
	// NoLoad forgets the load that a node had before its restart.
	NoLoad
	// OwnReleaseOnly applies spec.between only if the same release has been through another datacenter.
	OwnReleaseOnly
	// RejectionAborts treats a rejection like an abort.
	RejectionAborts
	// NoFallback takes every node back to the stable template.
	NoFallback
	// NoFailedRollback forgets that an old template has failed to start.
	NoFailedRollback
	// NoRestarts does not see that a node keeps crashing.
	NoRestarts
	// NoFields knows only whole changes, and the order of the spec.
	NoFields
	// NoBaseline looks at the load of a node only during its restart.
	NoBaseline
	mutants
)

func (m Mutant) String() string {
	return [...]string{
		"None", "NoFailedRevision", "NoQuorumCheck", "NoPairs", "UnknownIsUp", "NoCancel", "NoCAS", "NoFence", "NoObservation", "NoGuard", "NoRecovery",
		"NoPolicy", "NoToken", "NoConfirm", "LostIsGone", "NoTags", "NoTables", "AnyVerdict",
		"RetryPromotes", "RetryRecovers", "KeepsHostID", "OwnCut", "Timeout", "OwnFaultCounts", "NoFreezes", "AlwaysStarted",
		"NoLostPods", "NoPendingGates", "NoConfig", "NoQueue", "NoPrevious", "NoExits", "NoLoad", "OwnReleaseOnly", "RejectionAborts",
		"NoFallback", "NoFailedRollback", "NoRestarts", "NoFields", "NoBaseline",
	}[m]
}

// mutatePoll applies the mutant to the nodes' responses.
func (s *reconciler) mutatePoll(p ring.Poll) ring.Poll {
	for i := range p.Nodes {
		n := &p.Nodes[i]
		if n.Answer == nil {
			continue
		}
		switch s.env.cfg.Mutant {
		case NoQuorumCheck:
			n.Answer.Keyspaces = nil
		case NoTables:
			n.Answer.Tables = nil
		case NoPairs:
			for j := range n.Answer.Inbound {
				n.Answer.Inbound[j].Received = p.At.Unix()
			}
		case OwnCut:
			for j := range n.Answer.Inbound {
				if i == 0 || j == 0 {
					n.Answer.Inbound[j].Received = p.At.Unix()
				}
			}
		case UnknownIsUp:
			if n.Ready {
				n.AnsweredAt = p.At
			}
		default:
		}
	}
	return p
}

// mutateInput applies the mutant to the core's input.
func (env *environment) mutateInput(in *decide.Input) {
	switch r := &in.Rollout.Status.Release; {
	case env.cfg.Mutant == NoFreezes:
		in.Freezes.NoStart, in.Freezes.NoGrowth = nil, nil
	case env.cfg.Mutant == AlwaysStarted:
		in.Freezes.NoStart = in.Freezes.NoGrowth
	case env.cfg.Mutant == LostIsGone:
		in.Problems = nil
	case env.cfg.Mutant == AnyVerdict && r.VerifiedAt != nil:
		stale := *in.Verdict
		stale.Release, stale.StepStart, in.Verdict = r.Number, r.VerifiedAt.Time, &stale
	case env.cfg.Mutant == OwnReleaseOnly && !isChanged(env.known(0)):
		in.Rollout = in.Rollout.DeepCopy()
		in.Rollout.Spec.Between = nil
	case env.cfg.Mutant == RejectionAborts:
		in.Approvals = slices.Clone(in.Approvals)
		for i := range in.Approvals {
			if a := &in.Approvals[i].Spec; a.Action == v1alpha1.ActionReject {
				a.Action, a.Gate = v1alpha1.ActionAbort, ""
			}
		}
	case env.cfg.Mutant == RetryPromotes && r.Command.Action == v1alpha1.ActionRetry:
		in.Rollout = in.Rollout.DeepCopy()
		in.Rollout.Spec.Between, in.Rollout.Spec.Steps = nil, stepLists[3]
	case env.cfg.Mutant == RetryRecovers && r.Command.Action == v1alpha1.ActionRetry:
		in.Rollout = in.Rollout.DeepCopy()
		in.Rollout.Status.Release.SafetyGates = []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: v1alpha1.GateUnhealthy, State: v1alpha1.GatePassed}}
	}
	for i := range in.Sets {
		s := &in.Sets[i]
		switch env.cfg.Mutant {
		case NoFence:
			seq := in.Rollout.Status.Record.ExposureSeq
			s.Stamp = max(s.Stamp, seq)
			for j := range s.Pods {
				s.Pods[j].Stamp = max(s.Pods[j].Stamp, seq)
			}
		case NoLostPods:
			for j := range in.Ring.Facts() {
				in.Ring.Facts()[j].Deleted = nil
			}
		case NoExits:
			for j := range s.Pods {
				s.Pods[j].Exit = decide.Exit{}
			}
		case NoRestarts:
			for j := range s.Pods {
				s.Pods[j].Restarts = 0
			}
			for j := range in.Ring.Facts() {
				in.Ring.Facts()[j].Outages = 0
			}
		case NoFields:
			s.ChangedFields = nil
		case NoConfig:
			s.Unheld = nil
		case NoTags:
			s.Major = 0
		case NoObservation:
			s.Observed = true
		case NoGuard:
			if at := slices.IndexFunc(s.Pods, func(p decide.Pod) bool { return p.Revision != s.UpdateRevision }); at >= 0 && in.Rollout.Status.Restarting == nil {
				s.CurrentRevision = s.Pods[at].Revision
			}
		case Timeout:
			for j := range s.Pods {
				p := &s.Pods[j]
				if f := in.Ring.Find(s.Datacenter, p.Name); !p.Ready && f != nil && in.Now.Sub(f.ChangedAt) >= 30*time.Minute {
					p.CannotStart = "it takes too long"
				}
			}
		case NoRecovery:
			for j := range s.Pods {
				if p := &s.Pods[j]; !p.Ready && in.Rollout.Status.Restarting == nil {
					p.Revision = s.UpdateRevision
				}
			}
		default:
		}
	}
}

// mutateDecision applies the mutant to the core's decision.
func (env *environment) mutateDecision(in *decide.Input, d *decide.Decision) {
	switch env.cfg.Mutant {
	case NoPendingGates:
		if d.Status != nil {
			d.Status.Datacenters[0].GatesPending = false
		}
	case NoLoad:
		if d.Status != nil && d.Status.Restarting != nil {
			d.Status.Restarting.Load = 0
		}
	case RejectionAborts:
		if d.Status != nil && d.Status.Release.Command.Action == v1alpha1.ActionAbort {
			d.Status.Release.Command.Action = v1alpha1.ActionReject
		}
	case NoBaseline:
		if d.Status != nil {
			dc := &d.Status.Datacenters[0]
			dc.UpdatedNodes, dc.BaselineLoads = slices.Clone(dc.UpdatedNodes), nil
			for i := range dc.UpdatedNodes {
				dc.UpdatedNodes[i].Load = 0
			}
		}
	case NoFallback:
		if d.Status != nil {
			d.Status.Datacenters[0].UpdatedNodes = nil
		}
	case NoFailedRollback:
		if d.Status != nil {
			d.Status.FailedRollback = nil
		}
	case NoPrevious:
		if d.Status != nil {
			d.Status.Datacenters[0].StatefulSets[0].PreviousRevision = ""
		}
	case NoQueue:
		if d.Status != nil && d.Status.Release.QueuedRevision != "" {
			d.Status.Release.UpdateStarted, d.Status.Release.ExpeditedBy = false, ""
		}
	case NoFailedRevision:
		for i := 0; d.Status != nil && i < len(d.Status.Datacenters); i++ {
			for j := range d.Status.Datacenters[i].StatefulSets {
				d.Status.Datacenters[i].StatefulSets[j].FailedRevision = ""
			}
		}
	case NoFence:
		d.Effects = slices.DeleteFunc(d.Effects, func(e decide.Effect) bool {
			return e.Kind == decide.EffectFencePod || e.Kind == decide.EffectHold && env.sets.Live()[env.setOf(e.Datacenter, e.Set)].partition >= e.Partition
		})
	case NoCancel:
		if d.Status != nil && d.Status.Restarting != nil && d.Status.Restarting.Cancelled {
			d.Status.Restarting = nil
		}
	case OwnFaultCounts:
		if o := in.Ring.WhyUnhealthy(-1); o != nil && slices.ContainsFunc(d.Effects, func(e decide.Effect) bool { return e.Kind == decide.EffectDeletePod && e.Ready }) {
			d.Effects, d.Waiting = nil, decide.Waiting{Reason: decide.WaitRing, Message: o.Text()}
			d.WakeAt = time.Time{} // That was the deadline of the restart.
		}
	case KeepsHostID:
		if was := in.Rollout.Status.Restarting; was != nil && d.Status != nil && d.Status.Restarting != nil && d.Status.Restarting.HostID == "" {
			d.Status.Restarting.HostID = was.HostID
		}
	default:
	}
}
