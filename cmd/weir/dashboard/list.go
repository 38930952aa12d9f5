package dashboard

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// maxRows limits the releases shown per group, unless the user asks for all.
	maxRows = 25
	// maxStable is the number of stable releases above which they are listed only on request.
	maxStable = 10
	// maxApprovals limits the rows that have buttons, because each needs an access review.
	maxApprovals = 20
	// maxWhy fits every summary, but not the whole message of an older controller.
	maxWhy = 256
)

// listView is the data for the list of releases.
type listView struct {
	// Filter is a substring that names must contain. Namespace is the selected one of Namespaces, or empty.
	Filter, Namespace string
	Namespaces        []string
	// Sentence summarizes how many releases need attention.
	Sentence string
	Groups   []*group
	Fleet    *fleetView
	// Troubles holds the errors of refused lists. IsEmpty is true if there are neither releases nor errors.
	Troubles []string
	IsEmpty  bool
}

// group holds the releases with the same attention level.
type group struct {
	// ID is the group's anchor, and the query parameter that expands it.
	ID, Title string
	Tone      explain.Tone
	Rows      []row
	// Toggle is the text of the link that expands or collapses the group, if any.
	Toggle, ToggleURL string
	IsExpanded        bool
	members           []member
}

// Count returns the number of releases, including those without a row.
func (g *group) Count() int { return len(g.members) }

// member is a release in a group. Members are sorted by rank, and then by name.
type member struct {
	object     client.Object
	rank       int
	name, kind string
}

// row is one release.
type row struct {
	*explain.View
	// Why is the headline, shortened to maxWhy.
	Path, Why string
	// IsRolledBack is true if the canary no longer runs.
	IsRing, IsRolledBack bool
	// Position is the current step or datacenter. Share is how much the new version has there.
	Position, Share string
	Choices         []choice
}

// list returns the page that lists all releases.
func (d *dashboard) list(r *http.Request) *page {
	now, query := d.now(), r.URL.Query()
	view := &listView{Filter: strings.ToLower(strings.TrimSpace(query.Get("filter"))), Namespace: query.Get("namespace")}
	var objects []client.Object
	for _, k := range d.releases {
		// CassandraRollouts are optional unless they were shown before. Outages have their own banner.
		if _, err := k.lastError(); isRefusal(err) && (k.plural == rolloutsPlural || k.store.isFilled.Load()) {
			view.Troubles = append(view.Troubles, explain.Cannot("list "+k.plural, err).Error())
		}
		objects = append(objects, k.all()...)
	}
	view.IsEmpty = len(objects) == 0 && len(view.Troubles) == 0 &&
		!slices.ContainsFunc(d.releases, func(k *kind) bool { return k.plural == rolloutsPlural && !k.store.isFilled.Load() })
	view.Fleet = d.fleetOf(objects, cmp.Or(view.Namespace, d.Namespace), now)
	groups, matches := view.classify(objects, now), 0
	for i, g := range groups {
		if g.Count() == 0 {
			continue
		}
		limit := maxRows
		if explain.Group(i) == explain.GroupStable && g.Count() > maxStable && view.Filter == "" && view.Namespace == "" {
			limit = 0
		}
		g.Rows = d.rowsOf(r.Context(), g.visible(query, limit), view.Fleet)
		view.Groups, matches = append(view.Groups, g), matches+g.Count()
	}
	title, waiting := "Weir "+d.Cluster, groups[explain.GroupNeedsPerson].Count()
	if waiting > 0 {
		title = fmt.Sprintf("(%d) %s", waiting, title)
	}
	view.Sentence = sentence(waiting, groups[explain.GroupStuck].Count(), groups[explain.GroupFailed].Count(), matches)
	p := d.newPage(title)
	p.List = view
	return p
}

// sentence summarizes how many releases need attention.
func sentence(waiting, stuck, failed, all int) string {
	switch {
	case all == 0:
		return "No releases to show."
	case waiting == 0 && failed > 0:
		return fmt.Sprintf("%d of %d failed.", failed, all)
	case waiting == 0 && stuck > 0:
		return fmt.Sprintf("%d of %d got stuck.", stuck, all)
	case waiting == 0:
		return "No release needs a person."
	case waiting == 1:
		return fmt.Sprintf("1 of %d needs a person.", all)
	}
	return fmt.Sprintf("%d of %d need a person.", waiting, all)
}

// classify groups the objects that match the filters, and sets v.Namespaces. It runs for every object
// every second, so it leaves classes and texts to the visible rows.
func (v *listView) classify(objects []client.Object, now time.Time) []*group {
	groups := []*group{
		explain.GroupNeedsPerson: {ID: "needs", Title: "Need a person", Tone: explain.ToneWait},
		explain.GroupStuck:       {ID: "stuck", Title: "Stuck", Tone: explain.ToneBad},
		explain.GroupFailed:      {ID: "failed", Title: "Failed", Tone: explain.ToneBad},
		explain.GroupUnderWay:    {ID: "runs", Title: "Under way", Tone: explain.ToneCanary},
		explain.GroupWaiting:     {ID: "waits", Title: "Paused or waiting", Tone: explain.ToneStable},
		explain.GroupStable:      {ID: "stable", Title: "Stable", Tone: explain.ToneGood},
	}
	namespaces := sets.New(v.Namespace).Delete("")
	for _, o := range objects {
		key := client.ObjectKeyFromObject(o)
		namespaces.Insert(key.Namespace)
		name := key.String()
		if v.Namespace != "" && v.Namespace != key.Namespace || !strings.Contains(name, v.Filter) {
			continue
		}
		s := explain.SubjectOf(o)
		standing, rank := s.Standing(now), v.Fleet.position(o)
		if standing.Health != explain.Healthy {
			rank = -int(standing.Health)
		}
		g := groups[standing.Group]
		g.members = append(g.members, member{object: o, rank: rank, name: name, kind: s.Kind})
	}
	v.Namespaces = sets.List(namespaces)
	return groups
}

// visible returns the first limit members, or all if query expands the group. It sets the link between the two.
func (g *group) visible(query url.Values, limit int) []member {
	toggled := maps.Clone(query)
	toggled.Set(g.ID, "show")
	switch g.IsExpanded = query.Get(g.ID) != ""; {
	case g.Count() <= limit:
		limit = g.Count()
	case g.IsExpanded:
		toggled.Del(g.ID)
		g.Toggle, limit = "Show fewer", g.Count()
	case limit == 0:
		g.Toggle = fmt.Sprintf("Show %d that are stable", g.Count())
	default:
		g.Toggle = fmt.Sprintf("Show %d more", g.Count()-limit)
	}
	g.ToggleURL = (&url.URL{Path: "/", RawQuery: toggled.Encode(), Fragment: g.ID}).String()
	if limit > 0 {
		slices.SortFunc(g.members, func(a, b member) int {
			return cmp.Or(cmp.Compare(a.rank, b.rank), strings.Compare(a.name, b.name), strings.Compare(a.kind, b.kind))
		})
	}
	return g.members[:limit]
}

func (d *dashboard) rowsOf(ctx context.Context, members []member, fleet *fleetView) []row {
	rows, buttons := make([]row, len(members)), 0
	var asked safe.Group
	for i, m := range members {
		s := d.plannedSubjectOf(ctx, m.object)
		rows[i] = rowOf(s, fleet.position(m.object))
		if len(s.PendingApprovals()) > 0 && buttons < maxApprovals {
			buttons++
			asked.Go(func() error {
				rows[i].Choices = d.approvals(ctx, s)
				return nil
			})
		}
	}
	_ = asked.Wait() // After a panic, the row has no buttons.
	return rows
}

// rowOf returns the row of a release. queued is its position in the queue, or 0.
func rowOf(s *subject, queued int) row {
	r := row{View: s.View, Path: s.path(), Why: words.Clip(s.Headline, maxWhy), IsRing: s.Kind == v1alpha1.KindCassandraRollout}
	if w := s.Wait; r.IsRing && w.Reason == v1alpha1.WaitProblem && len(w.Pods) == 0 && s.Health != explain.Down {
		r.Why = words.Clip(cmp.Or(words.Line(w.Remedy), s.Headline), maxWhy) // The remedy begins with the cause.
	}
	switch {
	case s.HasRelease():
		r.IsRolledBack = !r.IsRing && s.State == v1alpha1.ReasonRolledBack && !s.KeepsUpdatedPods
		r.Position, r.Share = stepAndShare(s.Subject, s.Steps)
	case queued > 0 && s.Next.Revert:
		r.Share = fmt.Sprintf("#%d in the queue of reverts", queued)
	case queued > 0: // Only the controller knows whose turn it is.
		r.Share = fmt.Sprintf("about #%d in the queue", queued)
	}
	return r
}

// stepAndShare returns where a release is, and the share that it has or at which it has failed.
func stepAndShare(s *explain.Subject, steps []explain.Step) (position, share string) {
	at := slices.IndexFunc(steps, explain.Step.IsCurrent)
	r, isRollout := s.Object.(*v1alpha1.Rollout)
	count := len(steps)
	if isRollout && r.Status.Record.Capacity == v1alpha1.CapacityReplace {
		count-- // The status does not count the rolling update as a step.
	}
	switch {
	case !isRollout && s.Updated == "":
		return s.Datacenter, ""
	case !isRollout:
		return s.Datacenter, s.Updated + " nodes"
	case at >= 0:
		position = fmt.Sprintf("%d/%d", min(at+1, count), count)
	case len(steps) > 0:
		position = fmt.Sprintf("%d/%[1]d", count)
	default:
		position = s.Release.Position
	}
	switch {
	case at >= 0 && steps[at].State == explain.StepFailed:
		if r.Status.Exposure.Measured == "" && s.Analysis.Verdict != v1alpha1.VerdictFail {
			return position, "" // It may never have had the step's share.
		}
		return position, "ended at " + steps[at].Label
	case s.Weight != "" && explain.ByPods(r):
		return position, s.Weight + " of pods"
	case s.Weight != "":
		return position, s.Weight + " of traffic"
	}
	return position, ""
}
