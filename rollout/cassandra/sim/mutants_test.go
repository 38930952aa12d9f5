package sim

import (
	"slices"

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
	mutants
)

// String names the mutant.
func (m Mutant) String() string {
	return [...]string{
		"None", "NoFailedRevision", "NoArithmetic", "NoPairs", "UnknownIsUp", "NoCancel", "NoCAS", "NoSeal", "NoObservation", "NoGuard", "NoCure",
		"NoPolicy", "NoStamp", "NoConfirm", "LostIsGone", "NoTags", "NoTables", "AnyVerdict",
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
	case NoGuard:
		if r := in.Rollout.Status.Restarting; r == nil || r.Purpose == v1alpha1.RestartUpdate {
			d.Effects = slices.DeleteFunc(d.Effects, func(e decide.Effect) bool { return e.Kind == decide.EffectSetRevision && !e.Raise })
		}
	default:
	}
}
