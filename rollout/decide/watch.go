package decide

import (
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// defaultWatch is the default of spec.watchAfterPromotion.
	defaultWatch = 30 * time.Minute
	// leakWatch replaces it for an analysis that looks for leaks.
	leakWatch = 90 * time.Minute
	// longestWatch is how long a degraded revision is watched if it does not recover.
	longestWatch = 24 * time.Hour
)

// WatchTime returns how long a revision's metrics are watched after its promotion.
func WatchTime(spec *v1alpha1.RolloutSpec) time.Duration {
	if spec.Analysis == nil {
		return 0
	}
	return spec.WatchAfterPromotion.Or(defaultWatch)
}

// WatchDuration is like [WatchTime], but allows for the metrics of the analysis.
func (in *Input) WatchDuration() time.Duration {
	if in.FindsLeaks {
		return in.Rollout.Spec.WatchAfterPromotion.Or(leakWatch)
	}
	return WatchTime(&in.Rollout.Spec)
}

// watch records whether a promoted revision is clearly worse than its predecessor. It never rolls back,
// because the workload's template, and therefore Git, has that revision.
func (m monitor) watch() {
	w, lasts := m.st.Release.Watch, m.in.WatchDuration()
	if w.Degraded != "" && lasts > 0 {
		lasts = longestWatch
	}
	until, v := w.StartTime.Add(lasts), m.verdictOnStable(w.StartTime)
	if lasts > 0 {
		until = v.Delayed(until)
	}
	switch {
	case !m.in.Now.Before(until):
		m.edit().Release.Watch = v1alpha1.WatchStatus{}
	case w.Degraded == "" && v.FailedDecline() != nil:
		finding := v.FailedDecline().String()
		if comparison := words.Comparison(v.Metric(v.FailedDecline().Metric), m.st.Release.Images); comparison != "" {
			finding = comparison + "; " + finding
		}
		m.edit().Release.Watch.Degraded = words.Clip(finding, maxFinding)
		m.event(EventWarning, v1alpha1.ConditionDegraded, "Observe", m.degradedText())
	case w.Degraded != "" && gate.HasRecovered(v):
		m.edit().Release.Watch.Degraded = ""
		m.event(EventNormal, "Recovered", "Observe", m.title(m.st.Stable.Revision)+" does as well as the version before it again")
	}
	m.wake(until)
}

func (o *observation) degradedText() string {
	return fmt.Sprintf("The service has degraded since %s was promoted: %s", o.name(o.st.Stable.Revision), strings.TrimSuffix(o.st.Release.Watch.Degraded, ".")) + o.goBackText()
}

// goBackText returns a further sentence on how to return to the previous version, or "".
func (o *observation) goBackText() string {
	remedy := "run " + words.Command("undo", o.reference())
	switch tool, h := o.st.Workload.ManagedBy, o.st.History; {
	case len(h) > 0 && (h[0].Revert || h[0].Core == h[0].ReplacedCore):
		return "" // After a revert or a restart, there is no better version to go back to.
	case tool.SyncsFromGit():
		remedy = "revert the change in Git"
	case tool == v1alpha1.ToolHelm:
		remedy = "run 'helm rollback'"
	}
	return ". If the version is the cause, " + remedy
}

func (d *description) watchCondition() metav1.Condition {
	w := &d.st.Release.Watch
	if w.Degraded != "" {
		return metav1.Condition{Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonWorseThanBefore, Message: d.degradedText()}
	}
	if v := d.verdictOnStable(w.StartTime); v != nil && (v.Value == v1alpha1.VerdictNoData || v.NoControl && gate.IsInconclusive(v)) {
		return metav1.Condition{
			Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionUnknown, Reason: v1alpha1.ReasonNoData,
			Message: "Weir cannot watch " + d.name(d.st.Stable.Revision) + words.Because(words.Clip(words.Headline(v.Message), maxFinding)),
		}
	}
	return metav1.Condition{
		Type: v1alpha1.ConditionDegraded, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonWatching,
		Message: "Weir compares the metrics with those before the release until " + words.Clock(w.StartTime.Add(d.in.WatchDuration())),
	}
}
