package sim

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// Mutant is a defect that can be switched on, to show that it would be found. Each takes away
// one rule.
type Mutant int

// The mutants.
const (
	None Mutant = iota
	// NoFailedRevision forgets which templates have failed.
	NoFailedRevision
	// NoArithmetic does not ask which keyspaces lose their quorum.
	NoArithmetic
	// NoPairs takes all nodes that are up for connected.
	NoPairs
	// UnknownIsUp takes a ready pod that does not answer for up.
	UnknownIsUp
	// NoCancel lets the next node restart as soon as a restart is cancelled.
	NoCancel
	// NoCAS writes over whatever is there.
	NoCAS
	// NoSeal does not wait until older writes are known to fail.
	NoSeal
	// NoObservation does not wait for the StatefulSets' controller.
	NoObservation
	// NoGuard does not mind which template lost pods return with.
	NoGuard
	// NoCure leaves ill nodes alone.
	NoCure
	// NoPolicy: no admission policy holds templates while others replace whole objects.
	NoPolicy
	// NoStamp writes objects that carry a newer stamp.
	NoStamp
	// NoConfirm performs effects whose record is no longer the newest.
	NoConfirm
	// LostIsGone takes a region that cannot be reached for one without StatefulSets.
	LostIsGone
	// NoTags does not read versions from images.
	NoTags
	// NoTables does not look for tables without columns.
	NoTables
	// AnyVerdict takes the verdict on an earlier step for one on this step.
	AnyVerdict
	// RetryPromotes skips the gates of the spec after a retry.
	RetryPromotes
	// RetryCures gives down nodes the new template without an approval after a retry.
	RetryCures
	// KeepsHostID goes on waiting for a lost volume after a retry.
	KeepsHostID
	// OwnCut ignores the cuts of the node that restarts first.
	OwnCut
	// Timeout takes a pod that needs more than half an hour for one that cannot start.
	Timeout
	// OwnFaultCounts lets what is wrong with a node block its rollback.
	OwnFaultCounts
	mutants
)

// String names the mutant.
func (m Mutant) String() string {
	return [...]string{
		"None", "NoFailedRevision", "NoArithmetic", "NoPairs", "UnknownIsUp", "NoCancel", "NoCAS", "NoSeal", "NoObservation", "NoGuard", "NoCure",
		"NoPolicy", "NoStamp", "NoConfirm", "LostIsGone", "NoTags", "NoTables", "AnyVerdict",
		"RetryPromotes", "RetryCures", "KeepsHostID", "OwnCut", "Timeout", "OwnFaultCounts",
	}[m]
}

// mutatePoll lets the nodes say something else.
func (s *shell) mutatePoll(p ring.Poll) ring.Poll {
	for i := range p.Nodes {
		n := &p.Nodes[i]
		if n.Answer == nil {
			continue
		}
		switch s.w.cfg.Mutant {
		case NoArithmetic:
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

// mutateInput shows the core something other than what is there.
func (w *World) mutateInput(in *decide.Input) {
	switch r := &in.Rollout.Status.Release; {
	case w.cfg.Mutant == LostIsGone:
		in.Problems = nil
	case w.cfg.Mutant == AnyVerdict && r.VerifiedAt != nil:
		stale := *in.Verdict
		stale.Release, stale.StepStart, in.Verdict = r.Number, r.VerifiedAt.Time, &stale
	case w.cfg.Mutant == RetryPromotes && r.Command.Action == v1alpha1.ActionRetry:
		in.Rollout = in.Rollout.DeepCopy()
		in.Rollout.Spec.Between, in.Rollout.Spec.Steps = nil, stepLists[3]
	case w.cfg.Mutant == RetryCures && r.Command.Action == v1alpha1.ActionRetry:
		in.Rollout = in.Rollout.DeepCopy()
		in.Rollout.Status.Release.SafetyGates = []v1alpha1.GateStatus{{Type: v1alpha1.GateApproval, Name: v1alpha1.GateUnhealthy, State: v1alpha1.GatePassed}}
	}
	for i := range in.Sets {
		s := &in.Sets[i]
		switch w.cfg.Mutant {
		case NoSeal:
			seq := in.Rollout.Status.Record.ExposureSeq
			s.Stamp = max(s.Stamp, seq)
			for j := range s.Pods {
				s.Pods[j].Stamp = max(s.Pods[j].Stamp, seq)
			}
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
		case NoCure:
			for j := range s.Pods {
				if p := &s.Pods[j]; !p.Ready && in.Rollout.Status.Restarting == nil {
					p.Revision = s.UpdateRevision
				}
			}
		default:
		}
	}
}

// mutateDecision changes what the core has decided.
func (w *World) mutateDecision(in *decide.Input, d *decide.Decision) {
	switch w.cfg.Mutant {
	case NoFailedRevision:
		for i := 0; d.Status != nil && i < len(d.Status.Datacenters); i++ {
			for j := range d.Status.Datacenters[i].StatefulSets {
				d.Status.Datacenters[i].StatefulSets[j].FailedRevision = ""
			}
		}
	case NoSeal:
		d.Effects = slices.DeleteFunc(d.Effects, func(e decide.Effect) bool {
			return e.Kind == decide.EffectSealPod || e.Kind == decide.EffectHold && w.sets.Live()[w.setOf(e.Datacenter, e.Set)].partition >= e.Partition
		})
	case NoCancel:
		if d.Status != nil && d.Status.Restarting != nil && d.Status.Restarting.Cancelled {
			d.Status.Restarting = nil
		}
	case OwnFaultCounts:
		if o := in.Ring.Illness(-1); o != nil && slices.ContainsFunc(d.Effects, func(e decide.Effect) bool { return e.Kind == decide.EffectDeletePod && e.Ready }) {
			d.Effects, d.Waiting = nil, decide.Waiting{Reason: decide.WaitRing, Message: o.Text()}
		}
	case KeepsHostID:
		if was := in.Rollout.Status.Restarting; was != nil && d.Status != nil && d.Status.Restarting != nil && d.Status.Restarting.HostID == "" {
			d.Status.Restarting.HostID = was.HostID
		}
	default:
	}
}
