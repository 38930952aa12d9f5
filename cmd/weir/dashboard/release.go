package dashboard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// releaseView is the data for the page of one release.
type releaseView struct {
	Name, Summary, Class, Since string
	// Standing and Message match 'kubectl weir status'. The other fields match 'kubectl weir why'.
	Standing, Message, Change string
	Number                    int64
	// Answer is the result of the user's last decision.
	Answer  string
	Choices []choice
	// Refusals lists the permissions that the user lacks for some choices.
	Refusals                []string
	Steps                   []step
	SharesTitle, GatesTitle string
	Shares                  []explain.Share
	Split                   string
	Metrics                 *metricsView
	Gates                   []gate
	Parts                   []explain.Part
	Tables                  []table
	History                 table
}

type step struct {
	Weight, Name string
	// IsDone is true if the release has passed the step. IsCurrent is true if it is at the step.
	IsDone, IsCurrent bool
}

type gate struct{ State, Text string }

type table struct {
	Title  string
	Header []string
	Rows   [][]string
}

// class returns the CSS class for an attention level.
func class(a explain.Attention) string {
	return map[explain.Attention]string{explain.NeedsPerson: "needs", explain.Failed: "failed", explain.UnderWay: "runs", explain.AtRest: "rests"}[a]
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
	if name := r.URL.Query().Get("approval"); name != "" && d.Record != nil {
		p.Release.Answer = d.outcome(r.Context(), o.GetNamespace(), name)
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
	s := d.subjectOf(o, now)
	view := &releaseView{
		Name: s.Title, Summary: s.summary, Class: class(s.attention), Since: s.ago(now), Change: s.change,
		Number: s.Release.Number, Choices: d.choices(ctx, s, s.Decisions()),
		History: table{Title: "History", Header: explain.HistoryHeader(), Rows: s.HistoryRows(now)},
	}
	for _, c := range view.Choices {
		if c.Refusal != "" && !slices.Contains(view.Refusals, c.Refusal) {
			view.Refusals = append(view.Refusals, c.Refusal)
		}
	}
	p := d.newPage("release", s.Title+" "+s.summary)
	p.Release = view
	switch r := s.Object.(type) {
	case *v1alpha1.Rollout:
		e, err := d.Explain(ctx, s.Subject, r)
		if err != nil { // Fall back to the recorded status.
			e = s.Explain(now)
			e.Unseen = append(e.Unseen, err.Error())
		}
		if _, err := d.classes.lastError(); err != nil && r.Status.Class.Name != "" {
			e.Unseen = append(e.Unseen, explain.Cannot("list RolloutClasses", err).Error())
		}
		view.Standing, view.Message, view.Parts, view.Split = e.Standing(), e.Message, e.Parts(), e.Split
		view.SharesTitle, view.Shares = e.SharesHeading(), e.Shares()
		view.GatesTitle, view.Gates = explain.GatesTitle, gatesOf(e.Gates)
		if r.Status.Class.Name == "" || s.Class != nil || len(r.Spec.Steps) > 0 { // Otherwise the steps are unknown.
			view.Steps = stepsOf(r)
		}
		view.Metrics = d.metricsOf(ctx, r)
	case *v1alpha1.CassandraRollout:
		e := explain.NewRing(r)
		view.Standing, view.Message, view.Parts = e.Standing(), e.Message, e.Parts()
		view.GatesTitle, view.Gates = explain.RingGatesTitle, gatesOf(e.Gates)
		for i := range r.Spec.Datacenters {
			name := r.Spec.Datacenters[i].Name
			view.Tables = append(view.Tables, table{Title: "Datacenter: " + name, Header: explain.NodeHeader(), Rows: explain.Nodes(r, name)})
		}
	}
	return p
}

func gatesOf(all []v1alpha1.GateStatus) []gate {
	gates := make([]gate, len(all))
	for i := range all {
		gates[i] = gate{State: string(all[i].State), Text: explain.GateLine(&all[i])}
	}
	return gates
}

// stepsOf returns the steps of the release in progress, or nil.
func stepsOf(r *v1alpha1.Rollout) []step {
	stage := r.Status.Release.Stage
	if !stage.GoesUp() && stage != v1alpha1.StageAdopting {
		return nil
	}
	// The steps depend on the capacity type and the size that the release began with.
	spec, replicas := r.Spec, cmp.Or(r.Status.Record.Replicas, r.Status.Stable.Replicas)
	spec.Capacity = &v1alpha1.Capacity{Type: r.Status.Record.Capacity}
	exposures := decide.Exposures(&spec, replicas, spec.Provider())
	if r.Status.Release.Revert {
		exposures = []decide.Exposure{{Name: "revert", Weight: v1alpha1.FullWeight, Pods: replicas}}
	}
	steps := make([]step, len(exposures))
	for i, e := range exposures {
		current := int(r.Status.Release.StepIndex)
		steps[i] = step{
			Weight: v1alpha1.FormatWeight(e.Weight), Name: e.Name,
			IsDone: i < current || stage != v1alpha1.StageProgressing, IsCurrent: i == current && stage == v1alpha1.StageProgressing,
		}
		if explain.InPlace(r) {
			steps[i].Weight = fmt.Sprintf("%d of %s", e.Pods, words.Count(replicas, "pod"))
		}
	}
	if spec.CapacityType() == v1alpha1.CapacityReplace {
		steps = append(steps, step{Weight: "rolling update", IsDone: stage == v1alpha1.StageAdopting, IsCurrent: stage == v1alpha1.StagePromoting})
	}
	return steps
}

// outcome describes the named Approval and whether the controller accepted it.
func (d *dashboard) outcome(ctx context.Context, namespace, name string) string {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	a := &v1alpha1.Approval{}
	if err := d.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, a); err != nil {
		return "Your decision is recorded, but the page cannot read its result: " + err.Error()
	}
	accepted := meta.FindStatusCondition(a.Status.Conditions, v1alpha1.ConditionAccepted)
	return explain.Recorded(a) + ". " + explain.Outcome(accepted)
}
