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

// Explanation answers the question why a Rollout is where it is.
type Explanation struct {
	// Rollout as namespace/name, State the reason of Ready.
	Rollout string `json:"rollout"`
	State   string `json:"state"`
	// Message says it in a sentence.
	Message string `json:"message"`
	// Change is what the newest release changes, as far as it is known.
	Change string `json:"change,omitempty"`
	// Position in the steps, Exposure of the canary.
	Position string                  `json:"position,omitempty"`
	Exposure v1alpha1.ExposureStatus `json:"exposure,omitzero"`
	// Gates of the step, and what each waits for.
	Gates []v1alpha1.GateStatus `json:"gates,omitempty"`
	// Evidence on which the newest decision rests.
	Evidence []string `json:"evidence,omitempty"`
	// Warnings say what got past the gates, and what keeps the newest version waiting.
	Warnings []string `json:"warnings,omitempty"`
	// Pods says how often the canary's pods failed, and whether a restart is pending.
	Pods []string `json:"pods,omitempty"`
	// Next is what would change the state: what Weir waits for, and what a
	// person can do.
	Next []string `json:"next,omitempty"`

	// The rest is no part of a Rollout: whoever may read more of the cluster adds it.

	// Split is the canary's share of the pods behind the Services, where no route
	// splits the traffic, or the weight of the Ingresses.
	Split string `json:"split,omitempty"`
	// Obstacles are seen in the cluster now, such as pods that do not start.
	Obstacles []string `json:"obstacles,omitempty"`
	// Pending are the decisions that the controller has not carried out.
	Pending []string `json:"pending,omitempty"`
	// Unseen is what the user may not read.
	Unseen []string `json:"unseen,omitempty"`
}

// New makes the explanation of a Rollout.
func New(r *v1alpha1.Rollout, now time.Time) Explanation {
	s := SubjectOf(r)
	e := Explanation{
		Rollout:  r.Namespace + "/" + r.Name,
		State:    s.State,
		Message:  s.Text(s.Message),
		Position: r.Status.Release.Position,
		Next:     s.texts(next(r, s.State, now)),
		Evidence: s.texts(Evidence(r)),
		Warnings: s.texts(append(s.warnings(), queueNotes(r, now)...)),
		Pods:     s.texts(podNotes(r)),
	}
	if r.Status.Release.Stage != v1alpha1.StageIdle {
		e.Change = change(&r.Status.Release)
	}
	if r.Status.Release.Stage.UnderWay() {
		e.Exposure = r.Status.Exposure
		e.Gates = s.gates()
	}
	return e
}

// State is what people read of a Rollout: reason and message of Ready.
func State(r *v1alpha1.Rollout) (reason, message string) {
	return stateOf(v1alpha1.KindRollout, r.Status.Conditions)
}

// IsRefusal is true for a state in which Weir cannot work with a spec or with what it names.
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

// change names what a release changes and who made the change, as far as
// that was recorded.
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

// author is the user who is named as the author, or else the one who wrote the template.
func author(release *v1alpha1.ReleaseStatus) string {
	return words.Plain(cmp.Or(release.ChangeAuthor, release.ChangedBy))
}

// Gates are those that the release waits at: in a rollback, none.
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

// earlier says whether the recorded evidence is that of a step before the current
// one: its own is still to come.
func earlier(r *v1alpha1.Rollout) bool {
	since, end := r.Status.Release.VerifiedAt, r.Status.Analysis.WindowEnd
	return r.Status.Release.Stage == v1alpha1.StageProgressing && end != nil && (since == nil || end.Time.Before(since.Time))
}

// Evidence is the analysis of the release under way, or of the one that failed, in
// lines.
func Evidence(r *v1alpha1.Rollout) []string {
	var lines []string
	if r.Status.Release.Stage == v1alpha1.StageIdle {
		return nil
	}
	// What has ended a release is in its message already, and the message of all metrics
	// is often that of one, which is printed below.
	_, said := State(r)
	if m := r.Status.Analysis.Message; m != "" && !strings.Contains(said, m) && !slices.ContainsFunc(r.Status.Analysis.Metrics, func(metric v1alpha1.MetricStatus) bool {
		return m == metric.Name+": "+metric.Message
	}) {
		lines, said = append(lines, m), said+m
	}
	for _, metric := range r.Status.Analysis.Metrics {
		line := fmt.Sprintf("%s: %s", metric.Name, metric.Verdict)
		if metric.Message != "" && !strings.Contains(said, metric.Message) {
			line += ", " + metric.Message
		}
		lines = append(lines, line+numbers(metric)+asOf(r))
	}
	return lines
}

// asOf says when the evidence was recorded, which is not done at each look.
func asOf(r *v1alpha1.Rollout) string {
	end := r.Status.Analysis.WindowEnd
	switch {
	case earlier(r):
		return " [before this step]"
	case r.Status.Release.Stage == v1alpha1.StageProgressing && end != nil:
		return end.UTC().Format(" [as of 15:04:05 MST]")
	}
	return ""
}

// numbers are what a metric has seen of each version.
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

// expected tells when the analysis lets the step go on, by the estimate that was recorded;
// empty where there is none, or where it is over.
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
