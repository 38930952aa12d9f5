package dashboard

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// releaseView is the data for the page of one release.
type releaseView struct {
	*explain.View
	// Ref is nil unless the latest release describes the newest version.
	Ref *link
	// Predecessor is the release that the version waits for. Simultaneous names those that began with a failed one.
	Predecessor  *row
	Simultaneous string
	// Answer is the result of the user's last decision.
	Answer  answer
	Choices []choice
	Undo    *undoView
	// Refusals says why the user does not get some choices.
	Refusals []string

	Traffic          *trafficView
	Pods             *podsView
	Ring             *ringView
	Metrics          *metricsView
	Changes          changesView
	Gates, Approvals []explain.Gate
	Timeline         timelineView
	// Parts are the sections of 'kubectl weir why' that have no view of their own.
	Parts   []explain.Part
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
	s := d.plannedSubjectOf(ctx, o)
	if d.controller.outage() != "" {
		s.SetControllerDown()
	}
	s.OmitRepeats()
	view := &releaseView{
		View: s.View, Choices: d.choices(ctx, s, s.Buttons()), Changes: d.changesOf(ctx, s), History: historyOf(s, now),
		Gates: slices.DeleteFunc(slices.Clone(s.StepGates), func(g explain.Gate) bool { return g.Type == v1alpha1.GateApproval }),
	}
	view.Predecessor, view.Simultaneous = d.predecessorOf(s), d.simultaneous(s)
	if s.DescribesChange() {
		view.Ref = new(linkOf(s.Release.ChangeRef))
	}
	for _, c := range view.Choices {
		view.refuse(c.Refusal)
	}
	timeline, decisions := d.timelineOf(ctx, s)
	view.Timeline, view.Approvals = timeline, approvalsOf(s, decisions)
	switch r := s.Object.(type) {
	case *v1alpha1.Rollout:
		e := s.Explain(now)
		if _, err := d.classes.lastError(); err != nil && r.Status.Class.Name != "" {
			e.Unseen = append(e.Unseen, explain.Cannot("list RolloutClasses", err).Error())
		}
		view.Pods = d.podsOf(ctx, s, r, &e)
		e.Evidence, e.Next, e.Warnings = nil, nil, nil
		view.Traffic, view.Metrics, view.Parts = trafficOf(&e), d.metricsOf(ctx, r, timeline.steps), e.Parts()
	case *v1alpha1.CassandraRollout:
		view.Ring, view.Parts = ringOf(r, s.Obstacles), (&explain.Ring{Checks: s.Checks}).Parts()
	}
	if stored, ok := o.(*v1alpha1.Rollout); ok {
		undo, refusal := d.undoOf(ctx, s, stored)
		view.Undo = undo
		view.refuse(refusal)
	}
	p := d.newPage(s.Title + ": " + s.Badge.Text)
	p.Release, p.Path = view, s.path()
	return p
}

func (v *releaseView) refuse(why string) {
	if why != "" && !slices.Contains(v.Refusals, why) {
		v.Refusals = append(v.Refusals, why)
	}
}

// historyOf returns the table of finished releases.
func historyOf(s *subject, now time.Time) table {
	t := table{Title: "History", Header: explain.HistoryHeader(), Rows: s.HistoryRows(now)}
	for i, row := range t.Rows {
		row[resultColumn] = spaced(row[resultColumn])
		if end := s.History[i].EndTime; end != nil {
			row[endedColumn] = explain.Relative(end.Time, now)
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
