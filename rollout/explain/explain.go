package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/words"
)

// Explanation describes the state of a Rollout and the reasons for it.
type Explanation struct {
	// Rollout is the namespace/name of the object. State is the reason of its Ready condition.
	Rollout string `json:"rollout"`
	State   string `json:"state"`
	// Message is the message of the Ready condition.
	Message string `json:"message"`
	// Change describes what the latest release changes, if known.
	Change string `json:"change,omitempty"`
	// Position is the current step, such as "3/5". Exposure is the canary's share of the traffic.
	Position string                  `json:"position,omitempty"`
	Exposure v1alpha1.ExposureStatus `json:"exposure,omitzero"`
	// ByPods is true if Exposure is a share of the pods instead.
	ByPods bool `json:"byPods,omitempty"`
	// Gates are the gates of the current step.
	Gates []v1alpha1.GateStatus `json:"gates,omitempty"`
	// Evidence holds the latest analysis results.
	Evidence []string `json:"evidence,omitempty"`
	// Warnings report bypassed gates, a degraded service and queued versions.
	Warnings []string `json:"warnings,omitempty"`
	// Pods reports canary pod failures and pending restarts.
	Pods []string `json:"pods,omitempty"`
	// Class describes the Rollout's class, if it has one.
	Class *Class `json:"class,omitempty"`
	// Next lists what Weir is waiting for and what the user can do.
	Next []string `json:"next,omitempty"`

	// The remaining fields do not come from the Rollout. Callers that can read other objects set them.

	// Split describes the weight of the Ingresses or, if no route splits the traffic, the canary's share
	// of the pods behind the Services.
	Split string `json:"split,omitempty"`
	// Waiting describes the position in the queue, and the Freezes that the status does not name.
	Waiting []string `json:"waiting,omitempty"`
	// Obstacles are current problems in the cluster, such as pods that do not start.
	Obstacles []string `json:"obstacles,omitempty"`
	// Pending are the decisions that the controller has not carried out.
	Pending []string `json:"pending,omitempty"`
	// Unseen lists the reads that the user lacks permission for.
	Unseen []string `json:"unseen,omitempty"`
}

// New returns the explanation of r.
func New(r *v1alpha1.Rollout, now time.Time) Explanation { return SubjectOf(r).Explain(now) }

// Explain returns the explanation of a Rollout. It is empty for other kinds.
func (s *Subject) Explain(now time.Time) Explanation {
	r, ok := s.Object.(*v1alpha1.Rollout)
	if !ok {
		return Explanation{}
	}
	e := Explanation{
		Rollout:  r.Namespace + "/" + r.Name,
		State:    s.State,
		Message:  s.Text(s.Message),
		Position: r.Status.Release.Position,
		Next:     s.texts(s.next(r, now)),
		Evidence: s.texts(Evidence(r)),
		Warnings: s.texts(slices.Concat(s.warnings(), s.IgnoredDefaults(), s.queueNotes(r, now))),
		Pods:     s.texts(podNotes(r)),
		Class:    s.describeClass(r, now),
	}
	if s.IsBeforeRelease() {
		e.Position = ""
	} else if r.Status.Release.Stage != v1alpha1.StageIdle {
		e.Change = change(&r.Status.Release)
	}
	if r.Status.Release.Stage.UnderWay() {
		e.Exposure, e.ByPods = r.Status.Exposure, ByPods(r)
		e.Gates = s.gates()
	}
	return e
}

// State returns the reason and message of a Rollout's Ready condition.
func State(r *v1alpha1.Rollout) (reason, message string) {
	return stateOf(v1alpha1.KindRollout, r.Status.Conditions)
}

// IsRefusal reports whether state means that Weir cannot use the spec or an object that it references.
func IsRefusal(state string) bool {
	return state == v1alpha1.ReasonInvalidSpec || state == v1alpha1.ReasonWorkloadNotFound || state == v1alpha1.ReasonUnsupported
}

// unknown is the state of an object that has no status yet.
const unknown = "Unknown"

func stateOf(kind string, conditions []metav1.Condition) (reason, message string) {
	ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionReady)
	if ready == nil {
		return unknown, "The controller has not looked at this " + kind + " yet. Check that it is running and watches this namespace."
	}
	return ready.Reason, words.Line(ready.Message)
}

// change describes what a release changes and who changed it, if that was recorded.
func change(release *v1alpha1.ReleaseStatus) string {
	var parts []string
	if release.Change != "" {
		parts = append(parts, release.Change)
	}
	if release.OtherChanges != "" {
		parts = append(parts, release.OtherChanges)
	}
	if release.ChangeRef != "" {
		parts = append(parts, "change "+release.ChangeRef)
	}
	if by := author(release); by != "" {
		parts = append(parts, "by "+by)
	}
	return words.Plain(strings.Join(parts, ", "))
}

// author returns the declared author of the change, or else the user who wrote the template.
func author(release *v1alpha1.ReleaseStatus) string {
	return words.Plain(cmp.Or(release.ChangeAuthor, release.ChangedBy))
}

// Gates returns the gates of the current step, or nil if the release is not progressing.
func Gates(r *v1alpha1.Rollout) []v1alpha1.GateStatus {
	if r.Status.Release.Stage != v1alpha1.StageProgressing {
		return nil
	}
	return r.Status.Release.Gates
}

// Revision returns the revision of the latest release.
func Revision(r *v1alpha1.Rollout) string {
	return cmp.Or(r.Status.Canary.Revision, r.Status.Release.FailedRevision, r.Status.Stable.Revision)
}

// IsAnalysisFromEarlierStep reports whether the recorded analysis belongs to an earlier step.
func (s *Subject) IsAnalysisFromEarlierStep() bool {
	since, end := s.Release.VerifiedAt, s.Analysis.WindowEnd
	return s.Release.Stage == v1alpha1.StageProgressing && end != nil && (since == nil || end.Time.Before(since.Time))
}

// Evidence returns the analysis results of the current or failed release as lines of text.
func Evidence(r *v1alpha1.Rollout) []string {
	var lines []string
	if r.Status.Release.Stage == v1alpha1.StageIdle || SubjectOf(r).IsBeforeRelease() {
		return nil
	}
	// Avoid repetition: the Ready message already says why a release ended, and the overall message
	// often equals the message of a metric below.
	_, shown := State(r)
	if m := r.Status.Analysis.Message; m != "" && !strings.Contains(shown, m) && !slices.ContainsFunc(r.Status.Analysis.Metrics, func(metric v1alpha1.MetricStatus) bool {
		return m == metric.Name+": "+metric.Message
	}) {
		lines, shown = append(lines, m), shown+m
	}
	for _, metric := range r.Status.Analysis.Metrics {
		line := fmt.Sprintf("%s: %s", metric.Name, metric.Verdict)
		if metric.Message != "" && !strings.Contains(shown, metric.Message) {
			line += ", " + metric.Message
		}
		lines = append(lines, line+numbers(metric)+asOf(r))
	}
	return append(lines, noticed(&r.Status.Release, shown+strings.Join(lines, "\n"))...)
}

// noticed returns a line for each notice of a release, unless shown already describes the difference.
func noticed(release *v1alpha1.ReleaseStatus, shown string) []string {
	var lines []string
	for _, n := range release.Notices {
		if _, difference, _ := strings.Cut(n.Message, ": "); !strings.Contains(shown, cmp.Or(difference, n.Message)) {
			lines = append(lines, "Noticed: "+n.Message)
		}
	}
	return lines
}

// asOf returns a note on when the analysis was recorded. Not every evaluation is recorded.
func asOf(r *v1alpha1.Rollout) string {
	end := r.Status.Analysis.WindowEnd
	switch {
	case SubjectOf(r).IsAnalysisFromEarlierStep():
		return " [before this step]"
	case r.Status.Release.Stage == v1alpha1.StageProgressing && end != nil:
		return end.UTC().Format(" [as of 15:04:05 MST]")
	}
	return ""
}

// numbers formats a metric's values for the canary and stable.
func numbers(metric v1alpha1.MetricStatus) string {
	switch {
	case metric.Canary == "":
		return ""
	case metric.Stable == "":
		return " (canary " + metric.Canary + ")"
	default:
		return " (canary " + metric.Canary + ", stable " + metric.Stable + ")"
	}
}

// expected describes when the analysis is expected to let the step continue. It returns "" if there is
// no estimate or the estimated time has passed.
func expected(r *v1alpha1.Rollout, now time.Time) string {
	at := r.Status.Analysis.EstimatedTime
	if at == nil || !at.After(now) {
		return ""
	}
	left := at.Sub(now).Truncate(time.Minute)
	if left == 0 {
		return "within a minute"
	}
	return "in about " + duration.HumanDuration(left)
}
