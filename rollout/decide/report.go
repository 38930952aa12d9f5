package decide

import (
	"cmp"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/conditions"
	"github.com/weir-dev/weir/rollout/words"
)

// maxCause is the length up to which a cause is part of the summary.
const maxCause = 160

// description derives the state and the texts that users see. Its methods only read.
type description struct {
	*observation
	*outcome
	// down is the result of isStableDown. Like health, it is set only for the display.
	down   bool
	health serviceHealth
}

func (d *decider) describe() *description {
	return &description{observation: &d.observation, outcome: &d.outcome}
}

// report is the state of a Rollout and its description, both as the message of the conditions and as the
// texts of status.wait.
type report struct {
	conditions.State
	summary, remedy string
	details         []string
}

// explain adds a detail that the message already has.
func (r *report) explain(text string) {
	r.details = append(r.details, text)
}

// note adds a clause to the message and to the details.
func (r *report) note(clause string) {
	if clause != "" {
		r.Message += "; " + clause
		r.explain(words.Capitalize(clause))
	}
}

// add adds a sentence to the message and to the details.
func (r *report) add(sentence string) {
	r.offer(sentence)
	r.explain(sentence)
}

// advise adds a sentence to the message and to the remedy.
func (r *report) advise(sentence string) {
	r.offer(sentence)
	r.remedy = sentences(r.remedy, sentence)
}

// offer adds a sentence only to the message. It is for decisions, whose commands the views build themselves.
func (r *report) offer(sentence string) {
	if sentence != "" {
		r.Message = strings.TrimSuffix(r.Message, ".") + ". " + sentence
	}
}

// lead sets the summary. The one that it replaces becomes the first detail.
func (r *report) lead(summary string) {
	r.details = append([]string{r.summary}, r.details...)
	r.summary = summary
}

// leadWithCause is like lead. A short cause goes into the summary. A long one is split after a sentence or
// a clause, or else goes into the details.
func (r *report) leadWithCause(summary, cause string) {
	if len(cause) > maxCause {
		head, rest := "", "Cause: "+cause
		for _, separator := range []string{". ", "; ", ": "} {
			if i := strings.LastIndex(cause[:maxCause], separator); i > 0 {
				head, rest = cause[:i], "Details: "+cause[i+len(separator):]
				break
			}
		}
		r.lead(rest)
		cause = head
	}
	r.lead(summary + words.Because(cause))
}

// sentences joins texts, and ends each with a period.
func sentences(texts ...string) string {
	var ended []string
	for _, text := range texts {
		if text != "" {
			ended = append(ended, words.Sentence(text))
		}
	}
	return strings.Join(ended, " ")
}

// waitStatus returns status.wait.
func (d *description) waitStatus(r *report) v1alpha1.WaitStatus {
	w := v1alpha1.WaitStatus{
		Reason: shownReason(d.st, d.waiting.Reason), Since: gate.Second(d.progress().began), Gate: d.waiting.Gate, Images: d.waitingImages(),
		Predecessor: d.waiting.Predecessor,
		Summary:     words.Clip(r.summary, maxSummary), Detail: words.Clip(sentences(r.details...), maxMessage), Remedy: words.Clip(sentences(r.remedy), maxRemedy),
	}
	if old := &d.old.Wait; old.Reason == w.Reason && old.Gate == w.Gate && old.Since.Before(w.Since) && isSameStep(d.old, d.st) {
		w.Since = old.Since // Shorter waits in between were never shown.
	}
	switch deadline := d.st.Release.Deadline; {
	case !d.waiting.Until.IsZero():
		w.Until = gate.Second(d.waiting.Until)
	case deadline != nil && d.stage.GoesUp() && d.waitsFor(WaitPods, WaitStuck):
		w.Until = gate.Second(deadline.Time)
	}
	if d.waiting.Pod != "" {
		w.Pods = []v1alpha1.PodReference{{Name: d.waiting.Pod}}
	}
	return w
}

// shownReason returns status.wait.reason. To save status updates, the short waits of a handover count as one.
func shownReason(st *v1alpha1.RolloutStatus, reason WaitReason) v1alpha1.WaitReason {
	if reason == WaitNothing && isRepairing(st) {
		return v1alpha1.WaitPods
	}
	if reason == WaitLiveRead || reason == WaitNewerRead || reason == "" {
		reason = WaitWorkload
	}
	if reason == WaitWorkload && st.Release.Stage == v1alpha1.StageAdopting {
		reason = WaitHandOver
	}
	return v1alpha1.WaitReason(reason)
}

// describeWait sets the summary, the cause and the remedy of the wait.
func (d *description) describeWait(r *report) {
	w := &d.waiting
	r.remedy = w.Remedy
	switch {
	case w.Summary != "":
		r.leadWithCause(w.Summary, w.Cause)
	case w.Reason == WaitObstacle:
		r.lead("Waiting for " + w.Message)
		if d.canary.LacksRoom {
			r.lead("The cluster has no room for the pods of " + d.name(d.st.Canary.Revision))
		} else {
			r.lead("The cluster keeps the pods of " + d.name(d.st.Canary.Revision) + " from running")
		}
	case w.Reason == WaitHoldBypassed:
		r.lead("The hold was bypassed: the workload is rolling out its template without Weir")
	case w.Reason == WaitPods, w.Reason == WaitHandOver && !d.isStalled():
		r.lead("Waiting for " + d.waitingFor())
	default:
		r.lead("Waiting for " + cmp.Or(w.Message, "the workload"))
	}
}
