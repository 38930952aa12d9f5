package sim

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
)

func sameDecision(a, b decide.Decision) bool { return reflect.DeepEqual(a, b) }

// logConfig logs the configuration of the schedule.
func (env *environment) logConfig() {
	if !env.Tracing() {
		return
	}
	c := &env.cfg
	env.log("%d replicas, surge %d, provider %s, %d routes, hold %s, %d steps, analysis %+v, few requests %t, idle %t, no metrics %t, onFailure %q, deletionPolicy %q, callers %q, quota %d, pin policy %t, split policy %t",
		c.Replicas, c.Surge, env.provider(), c.Routes, c.Hold, len(c.Steps), c.Analysis, c.Few, c.Idle, c.NoMetrics, c.OnFailure, c.DeletionPolicy, c.OtherCallers, c.Quota, c.PinPolicy, c.SplitPolicy)
	env.log("qualities %v", env.quality)
}

// effectNames holds the effects whose name in transcripts differs from their string value.
var effectNames = map[decide.EffectKind]string{
	decide.EffectDeleteDuplicate: "DeleteDuplicate",
	decide.EffectFenceCanary:     "FenceCanary",
	decide.EffectUnlock:          "Unlock",
	decide.EffectUnpin:           "Unpin",
}

func effectName(kind decide.EffectKind) string { return cmp.Or(effectNames[kind], string(kind)) }

// describe formats an effect for the log.
func describe(e *decide.Effect, p *process) string {
	var b strings.Builder
	b.WriteString(effectName(e.Kind))
	switch e.Kind {
	case decide.EffectSetWeight:
		if e.Raise {
			b.WriteString(" up")
		}
		fmt.Fprintf(&b, " %s%s on route %d", percent(e.Weight), rulesNote(e.Extras), p.route)
	case decide.EffectRestoreRoute:
		fmt.Fprintf(&b, " %d", p.route)
	case decide.EffectCreateCanary:
		fmt.Fprintf(&b, " %s size %d", e.Revision, e.Size)
	case decide.EffectScaleCanary, decide.EffectShrinkSet, decide.EffectAttachCanary, decide.EffectDetachCanary, decide.EffectScaleStable:
		fmt.Fprintf(&b, " %s to %d", e.Name, e.Size)
	default:
		if e.Name != "" {
			b.WriteString(" " + e.Name)
		}
		if e.Revision != "" && !strings.HasSuffix(e.Name, e.Revision) {
			b.WriteString(" " + e.Revision)
		}
	}
	return b.String()
}

func (env *environment) logDecision(p *process, fresh bool, d *decide.Decision) {
	if d.Status == nil && len(d.Effects) == 0 {
		env.log("%s waits (%s): %s", p.Term, d.Waiting.Reason, d.Waiting.Message)
		return
	}
	view := "caches"
	if fresh {
		view = "live reads"
	}
	kinds := make([]string, len(d.Effects))
	for i := range d.Effects {
		kinds[i] = effectName(d.Effects[i].Kind)
	}
	env.log("%s decides on %s: status update %t, effects %v", p.Term, view, d.Status != nil, kinds)
}

func (env *environment) logStatus(p *process, now *v1alpha1.RolloutStatus) {
	if !env.Tracing() {
		return
	}
	env.log("%s records %d: %s", p.Term, now.Record.Seq, summary(now))
	for _, e := range p.decision.Events {
		env.log("  event %s %s: %s", e.Type, e.Reason, e.Message)
	}
}

// summary formats a status for the log.
func summary(st *v1alpha1.RolloutStatus) string {
	var b strings.Builder
	r := &st.Release
	fmt.Fprintf(&b, "%s", stageOf(st))
	if r.Cause != "" {
		fmt.Fprintf(&b, " %s", r.Cause)
	}
	fmt.Fprintf(&b, " release %d stable %s canary %s", r.Number, st.Stable.Revision, st.Canary.Revision)
	switch stageOf(st) {
	case v1alpha1.StageProgressing, v1alpha1.StagePromoting:
		fmt.Fprintf(&b, " step %s at %s", r.Position, percent(st.Record.DesiredWeight))
	default:
	}
	if r.QueuedRevision != "" {
		fmt.Fprintf(&b, " queued %s", r.QueuedRevision)
	}
	if n := &st.Next; n.Revision != "" {
		fmt.Fprintf(&b, " next %s since %s", n.Revision, faults.SinceEpoch(n.Since.Time))
	}
	if st.Record.Lowered {
		fmt.Fprintf(&b, " decreased (%d)", st.Record.Lowerings)
	}
	if r.VerifiedAt != nil {
		fmt.Fprintf(&b, " verified %s", faults.SinceEpoch(r.VerifiedAt.Time))
	}
	if r.Deadline != nil {
		fmt.Fprintf(&b, " deadline %s", faults.SinceEpoch(r.Deadline.Time))
	}
	if r.DrainUntil != nil {
		fmt.Fprintf(&b, " drain until %s", faults.SinceEpoch(r.DrainUntil.Time))
	}
	if len(st.Conditions) > 0 {
		fmt.Fprintf(&b, " [%s %s]", st.Conditions[0].Reason, st.Conditions[0].Status)
	}
	if st.WaitingFor != "" {
		fmt.Fprintf(&b, " waiting for %s", st.WaitingFor)
	}
	if at := st.Analysis.EstimatedTime; at != nil {
		fmt.Fprintf(&b, ", until about %s", faults.SinceEpoch(at.Time))
	}
	return b.String()
}
