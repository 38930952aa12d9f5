package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/round"
	"github.com/weir-dev/weir/rollout/words"
)

// A timeline has up to maxEntries entries, of which openEntries are visible at first.
const (
	maxEntries  = 100
	openEntries = 8
)

// timelineView lists what has happened in the latest release, newest first.
type timelineView struct {
	Open, Folded []entry
	Omitted      int
	Notes        []string
	// steps has the times at which steps began, as far as their Events are left.
	steps []time.Time
}

type entry struct {
	At          time.Time
	Tone        explain.Tone
	Title, Text string
}

// shownRelease returns the number of the release that the page is about, which may not have begun.
func (s *subject) shownRelease() int64 {
	if s.IsBeforeRelease() {
		return s.Release.Number + 1
	}
	return s.Release.Number
}

// timelineOf returns the timeline, and the Approvals of the release, oldest first.
func (d *dashboard) timelineOf(ctx context.Context, s *subject) (view timelineView, decisions []v1alpha1.Approval) {
	var events []corev1.Event
	if d.isLocal() && s.shownRelease() > 0 {
		var approvalsErr, eventsErr error
		decisions, approvalsErr = cached(ctx, d, s.query("approvals", slowRefresh), func() ([]v1alpha1.Approval, error) {
			all, err := round.Approvals(ctx, d.Client, s.Kind, s.Object)
			return slices.DeleteFunc(all, func(a v1alpha1.Approval) bool {
				// A retry names the release before the one that it starts.
				isCause := a.Name == s.Release.Command.Approval && !s.IsBeforeRelease()
				return a.Spec.Approver == nil || a.Spec.Release != s.shownRelease() && !isCause
			}), err
		})
		events, eventsErr = cached(ctx, d, s.query("events", slowRefresh), func() ([]corev1.Event, error) {
			var list corev1.EventList
			err := d.Client.List(ctx, &list, client.InNamespace(s.Namespace), client.MatchingFields{"involvedObject.uid": string(s.UID)})
			return list.Items, err
		})
		view.Notes = []string{unread("decisions", "list on approvals", approvalsErr), unread("Events", "list on events", eventsErr)}
	}
	all := entriesOf(s, decisions, events, d.now())
	for i := range events {
		if e := &events[i]; e.Reason == "StepStarted" {
			view.steps = append(view.steps, cmp.Or(e.EventTime.Time, e.LastTimestamp.Time))
		}
	}
	open, kept := min(len(all), openEntries), min(len(all), maxEntries)
	view.Open, view.Folded, view.Omitted = all[:open], all[open:kept], len(all)-kept
	return view, decisions
}

// entriesOf merges the status, Approvals and Events, newest first. Events expire, so the status comes first
// where both have a fact.
func entriesOf(s *subject, decisions []v1alpha1.Approval, events []corev1.Event, now time.Time) []entry {
	var all []entry
	add := func(at *metav1.Time, tone explain.Tone, title string) {
		if at != nil {
			all = append(all, entry{At: at.Time, Tone: tone, Title: title})
		}
	}
	release := s.Release
	if !s.IsBeforeRelease() {
		add(release.StartTime, explain.ToneCanary, fmt.Sprintf("Release %d began", release.Number))
	}
	for i := range decisions {
		all = append(all, decisionEntry(&decisions[i]))
	}
	if !s.IsBeforeRelease() {
		all = append(all, eventEntries(events, cmp.Or(release.StartTime, &metav1.Time{Time: now}).Time)...)
		if release.Stage == v1alpha1.StageProgressing {
			add((*metav1.Time)(release.VerifiedAt), explain.ToneCanary, "Step "+release.Position+" took effect")
		}
		for i := range s.Gates {
			if g := &s.Gates[i]; g.Type == v1alpha1.GateApproval {
				add(g.AskedAt, explain.ToneStable, "Weir asked for approval "+g.Name)
			}
		}
		add(release.PodFailures.LastTime, explain.ToneBad, "A pod failed")
		if end := s.Ending(); end != nil {
			result := s.HistoryRows(now)[0][resultColumn]
			tones := map[v1alpha1.ReleaseResult]explain.Tone{v1alpha1.ResultPromoted: explain.ToneGood, v1alpha1.ResultSuperseded: explain.ToneStable}
			add(end.EndTime, cmp.Or(tones[v1alpha1.ReleaseResult(result)], explain.ToneBad), spaced(result))
		}
	}
	add((*metav1.Time)(s.Next.Since), explain.ToneStable, words.Capitalize(s.VersionName(s.Next.Revision))+" began to wait")
	// Most times have whole seconds. Within a second, causes were added before their effects.
	slices.SortStableFunc(all, func(a, b entry) int { return cmp.Compare(a.At.Unix(), b.At.Unix()) })
	slices.Reverse(all)
	return all
}

// decisionEntry describes an Approval. Only one that counts is described as done.
func decisionEntry(a *v1alpha1.Approval) entry {
	e := entry{At: a.CreationTimestamp.Time, Tone: explain.ToneStable}
	if a.Spec.Reason != "" {
		e.Text = "“" + words.Plain(a.Spec.Reason) + "”"
	}
	verb := "asked to " + strings.ToLower(string(a.Spec.Action))
	if accepted := meta.FindStatusCondition(a.Status.Conditions, v1alpha1.ConditionAccepted); accepted == nil || accepted.Status != metav1.ConditionTrue {
		e.Text = strings.TrimSpace(explain.Outcome(accepted) + " " + e.Text)
	} else {
		switch a.Spec.Action {
		case v1alpha1.ActionApprove:
			verb, e.Tone = "approved", explain.ToneGood
		case v1alpha1.ActionReject:
			verb, e.Tone = "rejected", explain.ToneBad
		case v1alpha1.ActionAbort:
			verb, e.Tone = "aborted", explain.ToneBad
		case v1alpha1.ActionPromote:
			verb = "promoted"
		case v1alpha1.ActionRetry:
			verb = "retried"
		case v1alpha1.ActionExpedite:
			verb = "expedited"
		}
	}
	e.Title = words.Line(a.Spec.Approver.Username + " " + verb + " " + cmp.Or(a.Spec.Gate, "the release"))
	return e
}

// spaced turns a reason such as StepStarted into words.
func spaced(reason string) string {
	var text []rune
	for i, r := range words.Line(reason) {
		if i > 0 && unicode.IsUpper(r) {
			text, r = append(text, ' '), unicode.ToLower(r)
		}
		text = append(text, r)
	}
	return string(text)
}

// eventEntries returns the Events since the start of a release that add to its status, oldest first.
func eventEntries(events []corev1.Event, start time.Time) []entry {
	known := []string{"ReleaseStarted", "ReleaseFinished", "ReleaseStopped", "Promoted", "RolledBack", "StableFound", "Expedited"}
	var all []entry
	for i := range events {
		event := &events[i]
		e := entry{At: cmp.Or(event.LastTimestamp.Time, event.EventTime.Time), Tone: explain.ToneCanary, Title: spaced(event.Reason), Text: words.Line(event.Message)}
		if event.Series != nil {
			e.At, e.Title = event.Series.LastObservedTime.Time, fmt.Sprintf("%s (%d times)", e.Title, event.Series.Count)
		}
		switch {
		case event.Reason == "ReleaseStarted" && e.At.After(start): // The previous release may have ended in the same second.
			start = e.At
			continue
		case slices.Contains(known, event.Reason):
			continue
		case event.Reason == v1alpha1.ReasonRollingBack: // The state or the history has the cause.
			e.Tone, e.Title, e.Text = explain.ToneBad, "Rollback began", ""
		case event.Type == corev1.EventTypeWarning:
			e.Tone, e.Title = explain.ToneStable, "Warning: "+e.Title
		}
		all = append(all, e)
	}
	slices.SortStableFunc(all, func(a, b entry) int { return a.At.Compare(b.At) })
	return slices.DeleteFunc(all, func(e entry) bool { return e.At.Before(start) })
}

// Columns of explain.History.
const (
	resultColumn = 2
	endedColumn  = 3
)
