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
	// maxRows is how many releases of a group are shown. Nobody reads more, and a browser
	// takes its time for them.
	maxRows = 100
	// maxApprovals is for how many releases the page has buttons: each needs a question to
	// the API server.
	maxApprovals = 20
)

// listView is what the page of all releases shows.
type listView struct {
	// Filter is what names have to contain.
	Filter string
	// Sentence says how many need a person.
	Sentence string
	Groups   []group
	// AtRest is how many run what they should, and ShowsAtRest whether they are listed.
	AtRest      int
	ShowsAtRest bool
	// Troubles say what the user may not see, and IsEmpty that there is nothing to see.
	Troubles []string
	IsEmpty  bool
}

// group has releases that need people alike.
type group struct {
	Title, Class string
	Rows         []row
	// More is how many are left out.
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

// list is the page of all releases.
func (d *dashboard) list(r *http.Request) *page {
	now := d.now()
	query := r.URL.Query()
	view := &listView{Filter: strings.ToLower(strings.TrimSpace(query.Get("filter"))), ShowsAtRest: query.Get("stable") != ""}
	var subjects []*subject
	total := 0
	for _, k := range d.releases {
		// A cluster without CassandraRollouts is nothing to tell, and an outage is told above.
		if _, err := k.trouble(); err != nil && isRefusal(err) && k.plural == rolloutsPlural {
			view.Troubles = append(view.Troubles, explain.Cannot("list "+k.plural, err).Error())
		}
		for _, o := range k.all() {
			total++
			if s := subjectOf(o, now); strings.Contains(s.name(), view.Filter) {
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

// sentence says what there is to do.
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

// fill sorts releases into groups, and says how many need a person.
func (d *dashboard) fill(ctx context.Context, view *listView, subjects []*subject, now time.Time) int {
	groups := map[explain.Attention][]*subject{}
	for _, s := range subjects {
		groups[s.attention] = append(groups[s.attention], s)
	}
	view.AtRest = len(groups[explain.AtRest])
	for _, g := range []struct {
		attention    explain.Attention
		title, class string
	}{
		{explain.NeedsPerson, "Need a person", "needs"}, {explain.Failed, "Rolled back", "failed"},
		{explain.UnderWay, "Under way", "runs"}, {explain.AtRest, "Stable", "rests"},
	} {
		members := groups[g.attention]
		if len(members) == 0 || g.attention == explain.AtRest && !view.ShowsAtRest && view.Filter == "" {
			continue
		}
		slices.SortFunc(members, func(a, b *subject) int { return cmp.Or(cmp.Compare(a.name(), b.name()), cmp.Compare(a.Kind, b.Kind)) })
		shown := members[:min(len(members), maxRows)]
		if g.attention == explain.AtRest {
			shown = members // Somebody has asked for all of them, and each is short.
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

// rowOf is what a list says of one release.
func rowOf(s *subject, now time.Time) row {
	made := row{Path: s.path(), Name: s.Title, Summary: s.summary, Change: s.change}
	if s.attention == explain.AtRest {
		return made
	}
	made.Since = s.ago(now)
	switch r := s.object.(type) {
	case *v1alpha1.Rollout:
		made.Evidence = explain.Evidence(r)
		if s.Release.Stage.UnderWay() {
			made.Position, made.Share = s.Release.Position, r.Status.Exposure.Configured
		}
	case *v1alpha1.CassandraRollout:
		made.Position = strings.TrimSpace(r.Status.Datacenter + " " + r.Status.Updated)
	}
	return made
}
