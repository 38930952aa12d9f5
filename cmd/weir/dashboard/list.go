package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

const (
	// maxRows limits the releases shown per group, to keep the page readable and fast.
	maxRows = 100
	// maxApprovals limits the rows that have buttons, because each needs an access review.
	maxApprovals = 20
)

// listView is the data for the list of releases.
type listView struct {
	// Filter is a substring that names must contain.
	Filter string
	// Sentence summarizes how many releases need attention.
	Sentence string
	Groups   []group
	// AtRest is the number of stable releases. ShowsAtRest is true if they are listed.
	AtRest      int
	ShowsAtRest bool
	// Troubles holds the errors of refused lists. IsEmpty is true if there are neither releases nor errors.
	Troubles []string
	IsEmpty  bool
}

// group holds the releases with the same attention level.
type group struct {
	Title, Class string
	Rows         []row
	// More is the number of omitted rows.
	More int
}

// row is one release.
type row struct {
	Path, Name, Summary, Change string
	Position, Share             string
	Evidence                    []string
	Since                       string
	Choices                     []choice
}

// list returns the page that lists all releases.
func (d *dashboard) list(r *http.Request) *page {
	now := d.now()
	query := r.URL.Query()
	view := &listView{Filter: strings.ToLower(strings.TrimSpace(query.Get("filter"))), ShowsAtRest: query.Get("stable") != ""}
	var subjects []*subject
	total := 0
	for _, k := range d.releases {
		// CassandraRollouts are optional, and outages have their own banner.
		if _, err := k.lastError(); err != nil && isRefusal(err) && k.plural == rolloutsPlural {
			view.Troubles = append(view.Troubles, explain.Cannot("list "+k.plural, err).Error())
		}
		for _, o := range k.all() {
			total++
			if s := d.subjectOf(o, now); strings.Contains(s.name(), view.Filter) {
				subjects = append(subjects, s)
			}
		}
	}
	waiting := d.fill(r.Context(), view, subjects, now)
	view.IsEmpty = total == 0 && len(view.Troubles) == 0
	view.Sentence = sentence(waiting, len(subjects))
	title := "Weir " + d.Cluster
	if waiting > 0 {
		title = fmt.Sprintf("(%d) %s", waiting, title)
	}
	p := d.newPage("list", title)
	p.List = view
	return p
}

// sentence summarizes how many releases need attention.
func sentence(waiting, all int) string {
	switch {
	case all == 0:
		return "No releases to show."
	case waiting == 0:
		return "No release needs a person."
	case waiting == 1:
		return fmt.Sprintf("1 of %d needs a person.", all)
	}
	return fmt.Sprintf("%d of %d need a person.", waiting, all)
}

// fill adds the releases to view in groups, and returns how many need attention.
func (d *dashboard) fill(ctx context.Context, view *listView, subjects []*subject, now time.Time) int {
	// Waiting versions have their own group, because hundreds of them would hide the releases that run.
	const waits = explain.AtRest + 1
	groups := map[explain.Attention][]*subject{}
	for _, s := range subjects {
		key := s.attention
		if key == explain.UnderWay && (s.State == v1alpha1.ReasonFrozen || s.State == v1alpha1.ReasonQueued) {
			key = waits
		}
		groups[key] = append(groups[key], s)
	}
	view.AtRest = len(groups[explain.AtRest])
	for _, g := range []struct {
		attention    explain.Attention
		title, class string
	}{
		{explain.NeedsPerson, "Need a person", "needs"}, {explain.Failed, "Rolled back", "failed"},
		{explain.UnderWay, "Under way", "runs"}, {waits, "Frozen or queued", "runs"}, {explain.AtRest, "Stable", "rests"},
	} {
		members := groups[g.attention]
		if len(members) == 0 || g.attention == explain.AtRest && !view.ShowsAtRest && view.Filter == "" {
			continue
		}
		slices.SortFunc(members, func(a, b *subject) int { return cmp.Or(cmp.Compare(a.name(), b.name()), cmp.Compare(a.Kind, b.Kind)) })
		shown := members[:min(len(members), maxRows)]
		if g.attention == explain.AtRest {
			shown = members // The user asked for these rows, and they are short.
		}
		made := group{Title: g.title, Class: g.class, Rows: make([]row, len(shown)), More: len(members) - len(shown)}
		var asked sync.WaitGroup
		for i, s := range shown {
			made.Rows[i] = rowOf(s, now)
			if g.attention == explain.NeedsPerson && i < maxApprovals {
				asked.Go(func() { made.Rows[i].Choices = d.approvals(ctx, s) })
			}
		}
		asked.Wait()
		view.Groups = append(view.Groups, made)
	}
	return len(groups[explain.NeedsPerson])
}

func rowOf(s *subject, now time.Time) row {
	made := row{Path: s.path(), Name: s.Title, Summary: s.summary, Change: s.change}
	if s.attention == explain.AtRest {
		return made
	}
	if made.Since = s.ago(now); s.IsBeforeRelease() {
		return made
	}
	switch r := s.Object.(type) {
	case *v1alpha1.Rollout:
		made.Evidence = explain.Evidence(r)
		if s.Release.Stage.UnderWay() {
			made.Position, made.Share = s.Release.Position, r.Status.Exposure.Configured
		}
		if made.Share != "" && explain.InPlace(r) {
			made.Share += " of the pods"
		}
	case *v1alpha1.CassandraRollout:
		made.Position = strings.TrimSpace(r.Status.Datacenter + " " + r.Status.Updated)
	}
	return made
}
