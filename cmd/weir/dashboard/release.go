package dashboard

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/progress"
	"github.com/weir-dev/weir/rollout/explain"
)

// releaseView is the data for the page of one release.
type releaseView struct {
	Name string
	// Number, Author and Ref are empty unless the latest release describes the newest version.
	Number         int64
	Author         string
	Ref            link
	Stable, Canary string
	// Answer is the result of the user's last decision.
	Answer answer

	State progress.Badge
	// Headline and Detail give the reason for State without repeating it.
	Headline, Detail string
	Age, TimeLeft    string
	Steps            []progress.Step
	Choices          []choice
	Undo             *undoView
	// Refusals says why the user does not get some choices.
	Refusals []string
	Warnings []string

	Traffic          *trafficView
	Pods             *podsView
	Ring             *ringView
	Evidence         *evidenceView
	Metrics          *metricsView
	Changes          changesView
	GatesTitle       string
	Gates, Approvals []gate
	Timeline         timelineView
	// Parts are the sections of 'kubectl weir why' that have no view of their own.
	Parts   []explain.Part
	Next    [][]span
	History table
}

// answer is a banner. Class is its CSS class.
type answer struct{ Text, Class string }

type table struct {
	Title  string
	Header []string
	Rows   [][]string
}

// release returns the page of the release that the request names.
func (d *dashboard) release(r *http.Request) *page {
	k := d.releases.of(r.PathValue("resource"), r.PathValue("namespace"))
	if k == nil {
		return d.problem(http.StatusNotFound, "There is no such page.")
	}
	o, err := k.get(r.Context(), types.NamespacedName{Namespace: r.PathValue("namespace"), Name: r.PathValue("name")})
	if err != nil {
		return d.problem(statusOf(err), explain.Cannot("show the release", err).Error())
	}
	p := d.pageOf(r.Context(), o)
	if name := r.URL.Query().Get("approval"); name != "" && d.isLocal() {
		p.Release.Answer = d.outcome(r.Context(), o, name)
	}
	if revision := r.URL.Query().Get("restored"); revision != "" && d.isLocal() {
		p.Release.Answer = answer{restored(o, revision), "good"}
	}
	return p
}

// statusOf returns the HTTP status for a read error.
func statusOf(err error) int {
	switch {
	case errors.Is(err, errNotFound):
		return http.StatusNotFound
	case isRefusal(err):
		return http.StatusForbidden
	}
	return http.StatusBadGateway
}

// pageOf returns the page for the latest release of o.
func (d *dashboard) pageOf(ctx context.Context, o client.Object) *page {
	now := d.now()
	s := d.subjectOf(o)
	view := &releaseView{
		Name: s.Title, State: progress.State(s.Subject, now), Age: progress.Age(s.Subject, now), TimeLeft: progress.TimeLeft(s.Subject, now),
		Steps: progress.Steps(s.Subject, now), Choices: d.choices(ctx, s, append(expedite(s), s.Decisions()...)),
		Changes: d.changesOf(ctx, s), Gates: gatesOf(s, now), History: historyOf(s, now),
	}
	view.Stable, view.Canary = progress.Versions(s.Subject)
	if s.describesChange() {
		view.Number, view.Author, view.Ref = s.Release.Number, s.Author(), linkOf(s.Release.ChangeRef)
	}
	for _, c := range view.Choices {
		view.refuse(c.Refusal)
	}
	var evidence, next []string
	switch r := s.Object.(type) {
	case *v1alpha1.Rollout:
		e := s.Explain(now)
		if _, err := d.classes.lastError(); err != nil && r.Status.Class.Name != "" {
			e.Unseen = append(e.Unseen, explain.Cannot("list RolloutClasses", err).Error())
		}
		view.Pods = d.podsOf(ctx, s, r, &e)
		view.Traffic, view.Metrics, view.GatesTitle = trafficOf(&e), d.metricsOf(ctx, r), explain.GatesTitle
		evidence, next, view.Warnings = e.Evidence, e.Next, e.Warnings
		e.Evidence, e.Next, e.Warnings = nil, nil, nil
		view.Parts = e.Parts()
	case *v1alpha1.CassandraRollout:
		e := explain.NewRing(r)
		view.Ring, view.GatesTitle = ringOf(r), explain.RingGatesTitle
		evidence, next, view.Warnings = e.Evidence, e.Next, e.Warnings
		e.Evidence, e.Next, e.Warnings = nil, nil, nil
		view.Parts = e.Parts()
	}
	if stored, ok := o.(*v1alpha1.Rollout); ok {
		undo, refusal := d.undoOf(ctx, s, stored)
		view.Undo = undo
		view.refuse(refusal)
	}
	timeline, decisions := d.timelineOf(ctx, s)
	view.Timeline, view.Approvals, view.Next = timeline, approvalsOf(s, decisions, now), adviceOf(s, next, d.ClusterFlags, now)
	view.Headline, view.Detail = headlineOf(s, next, now)
	view.Evidence = evidenceOf(s, evidence, progress.RelativeTimes(s.Text(s.Message), now), now)
	makeRelative(view.Warnings, now)
	for _, part := range view.Parts {
		makeRelative(part.Lines, now)
	}
	p := d.newPage("release", s.Title+": "+view.State.Text)
	p.Release, p.Path = view, s.path()
	return p
}

func (v *releaseView) refuse(why string) {
	if why != "" && !slices.Contains(v.Refusals, why) {
		v.Refusals = append(v.Refusals, why)
	}
}

// expedite returns the decision to expedite, if s waits for a Freeze, a window or a slot.
func expedite(s *subject) []explain.Decision {
	waits := s.HasWaitingVersion() || s.State == v1alpha1.ReasonFrozen || s.State == v1alpha1.ReasonQueued
	if !waits || s.IsLetGo || s.Applicable(v1alpha1.ActionExpedite, "") != nil {
		return nil
	}
	_, revision := s.Target(v1alpha1.ActionExpedite)
	consequence := "Freezes, windows and the queue no longer apply to revision " + revision + ". It still runs all its steps and needs all its approvals."
	if queued := s.Release.QueuedRevision; queued != "" && queued != revision {
		consequence += " The newer revision " + queued + " is not exempt."
	}
	return []explain.Decision{{Label: "Expedite...", Action: v1alpha1.ActionExpedite, Consequence: consequence}}
}

// historyOf returns the table of finished releases.
func historyOf(s *subject, now time.Time) table {
	t := table{Title: "History", Header: explain.HistoryHeader(), Rows: s.HistoryRows(now)}
	for i, row := range t.Rows {
		makeRelative(row, now)
		row[resultColumn] = spaced(row[resultColumn])
		if end := s.History[i].EndTime; end != nil {
			row[endedColumn] = progress.Relative(end.Time, now)
		}
		if why := &row[len(row)-1]; i == 0 && *why != "" && strings.Contains(s.Message, s.History[0].Message) {
			*why = "see above"
		}
	}
	return t
}

// outcome describes the named Approval and whether the controller accepted it.
func (d *dashboard) outcome(ctx context.Context, o client.Object, name string) answer {
	q := query{owner: o.GetUID(), what: "approval " + name, version: o.GetResourceVersion(), maxAge: fastRefresh}
	a, err := cached(ctx, d, q, func() (*v1alpha1.Approval, error) {
		a := &v1alpha1.Approval{}
		return a, d.Client.Get(ctx, client.ObjectKey{Namespace: o.GetNamespace(), Name: name}, a)
	})
	if err != nil {
		return answer{"Your decision is recorded, but the page cannot read its result: " + err.Error(), "pending"}
	}
	accepted := meta.FindStatusCondition(a.Status.Conditions, v1alpha1.ConditionAccepted)
	text := explain.Recorded(a) + ". " + explain.Outcome(accepted)
	switch {
	case accepted == nil:
		return answer{text, "pending"}
	case accepted.Status == metav1.ConditionTrue:
		return answer{text, "good"}
	}
	return answer{text, "bad"}
}
