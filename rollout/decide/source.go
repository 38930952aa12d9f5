package decide

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

// While a MetricSource is down, nothing could roll a bad version back. So an ordinary version gets its first pods only
// once the source answers. A release that has pods is left to its gates, and a newer version still supersedes it: the
// older one is not judged either.

// SourceOutage describes a MetricSource that the analysis needs, and that is known not to answer. The zero value means
// that there is none.
type SourceOutage struct {
	Name, Cause string
	Since       time.Time
}

// lacksSource reports whether the analysis could not protect the service now. One that is down has nothing to lose.
func (o *observation) lacksSource() bool {
	if o.in.DownSource.Name == "" || o.in.Rollout.Spec.Analysis.Reports() {
		return false
	}
	if o.stateful { // Updated pods may serve in place of stable ones.
		return o.in.Target.Replicas > 0 && !o.isDownAfterRollback()
	}
	return o.in.Target.Replicas > 0 && o.stableAvailable > 0
}

// templateNeedsSource reports whether the workload's template has to wait for the source. It needs live reads.
func (o *observation) templateNeedsSource() bool {
	isRestart := o.in.Target.version() == o.stableVersion()
	goesBack := o.templateGoesBack() || o.templateVersion().isReturn(o.old.History)
	return o.lacksSource() && !isRestart && !goesBack && o.approvals.NextPromote() == nil
}

// sourceFreeze returns the outage that keeps a release without pods from getting its first ones, or nil. Such a release
// has begun at zero replicas, or ahead of an approval or a predecessor.
func (o *observation) sourceFreeze() *gate.Freeze {
	isRestart := releaseVersion(&o.st.Record) == o.stableVersion()
	if !o.lacksSource() || isRestart || o.st.Release.IsRevert() || o.approvals.Command(v1alpha1.ActionPromote) != nil {
		return nil
	}
	return o.in.DownSource.freeze()
}

func (s *SourceOutage) freeze() *gate.Freeze {
	return &gate.Freeze{
		WaitingFor: "MetricSource " + s.Name + " to answer", Reason: words.Clip(s.Cause, words.MaxNote/2), Source: s.Name,
		Remedy: "The release goes on by itself when the source answers. If it stays down, repair it: see 'kubectl describe metricsource " + s.Name + "'",
	}
}

// describeSource adds the cause and the remedy of a wait for the source.
func (d *description) describeSource(r *report, f *gate.Freeze) {
	r.add("The version gets no traffic while nothing can judge it" + words.Because(f.Reason))
	r.advise(f.Remedy)
	r.offer("If it is urgent, " + words.Command("promote", d.reference()) + " releases it without its steps")
}
