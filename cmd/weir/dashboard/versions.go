package dashboard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

const (
	// A version has a mark for up to maxMarks pods and a row for up to maxPodRows, of which openPodRows are
	// visible at first.
	maxMarks    = 120
	maxPodRows  = 50
	openPodRows = 4
	// podsPerRefresh is the number of pods for which the page waits another fastRefresh between two reads.
	podsPerRefresh = 200
)

// trafficView is the picture of the traffic split.
type trafficView struct {
	Title string
	// Stable and Canary are percentages. They are empty if the split is unknown.
	Stable, Canary string
	// IsConfirmed is false if the picture shows what is configured, because the data plane has not accepted it.
	IsConfirmed bool
	// Shares are the figures that the picture does not show.
	Shares []explain.Share
	Notes  []string
}

// trafficOf returns the split of a release that is under way, or nil.
func trafficOf(e *explain.Explanation) *trafficView {
	shares := e.Shares()
	if shares == nil {
		return nil
	}
	view := &trafficView{Title: "Traffic"}
	if e.ByPods {
		view.Title = "Share of the pods"
	}
	for i, share := range []string{e.Exposure.Accepted, e.Exposure.Configured} {
		percent, _, _ := strings.Cut(share, " ") // It may be followed by "+ mirror".
		if weight, err := v1alpha1.ParseWeight(new(intstr.FromString(percent))); err == nil {
			view.Canary, view.Stable, view.IsConfirmed = v1alpha1.FormatWeight(weight), v1alpha1.FormatWeight(v1alpha1.FullWeight-weight), i == 0
			break
		}
	}
	view.Shares = slices.DeleteFunc(shares, func(s explain.Share) bool { return s.Value == view.Canary })
	for _, note := range []string{e.Split, e.Exposure.Message} {
		if note != "" {
			view.Notes = append(view.Notes, words.Line(note))
		}
	}
	return view
}

// podsView has the pods of each version.
type podsView struct {
	Versions []versionView
	Lines    []string
	Note     string
}

type versionView struct {
	inspect.Version
	// Label is the image tag, if it is known.
	Label string
	// Marks has a CSS class for each pod. Unmarked and Unlisted count the pods without a mark and without a row.
	Marks              []string
	Unmarked, Unlisted int
	Open, Folded       []inspect.Pod
}

// podsOf returns the pods of r, and adds to e what they explain.
func (d *dashboard) podsOf(ctx context.Context, s *subject, r *v1alpha1.Rollout, e *explain.Explanation) *podsView {
	view, versions := &podsView{}, inspect.StatusVersions(r)
	if d.isLocal() {
		maxAge := min(slowRefresh, fastRefresh*time.Duration(1+(r.Status.Stable.Replicas+r.Status.Canary.Replicas)/podsPerRefresh))
		q := s.query("pods", maxAge)
		q.minAge = maxAge
		listed, err := cached(ctx, d, q, func() ([]inspect.Version, error) { return inspect.ReadVersions(ctx, d.Client, r) })
		view.Note = unread("each pod", "list on pods and get on "+explain.Resource(inspect.Kind(r)), err)
		if err == nil {
			versions = listed
			if maxAge > fastRefresh {
				view.Note = "Updated every " + words.Span(maxAge) + "."
			}
		}
		// The explanation takes several requests, and changes little unless the pods do.
		q.what, q.maxAge = "explanation", slowRefresh
		q.version += fmt.Sprint(versions)
		live, liveErr := cached(ctx, d, q, func() (explain.Explanation, error) { return d.Explain(ctx, s.Subject, r) })
		if liveErr == nil {
			e.Split, e.Pods, e.Obstacles = live.Split, live.Pods, live.Obstacles
		} else if err == nil {
			view.Note = unread("the problems of pods", "list on pods", liveErr)
		}
		if err == nil { // Otherwise the note names the permission.
			e.Unseen = append(e.Unseen, live.Unseen...)
		}
	}
	labels := map[inspect.Role]string{inspect.Stable: s.Stable}
	if !s.IsBeforeRelease() {
		labels[inspect.Canary] = s.Canary
	}
	for _, v := range versions {
		view.Versions = append(view.Versions, versionOf(v, labels[v.Role]))
	}
	for _, line := range slices.Concat(e.Obstacles, e.Pods) {
		view.Lines = append(view.Lines, words.Line(line))
	}
	e.Obstacles, e.Pods = nil, nil
	if len(view.Versions) == 0 { // There is no card for pods.
		e.Obstacles = view.Lines
	}
	return view
}

func versionOf(v inspect.Version, label string) versionView {
	view := versionView{Version: v}
	if !strings.HasSuffix(v.Revision, label) {
		view.Label = label
	}
	total := max(int(v.Desired), len(v.Pods))
	absent := total - len(v.Pods)
	if !v.Listed {
		absent = total - int(v.Ready)
	}
	for i := range min(total, maxMarks) { // Problems come first, so that the limit does not hide them.
		switch {
		case i < absent:
			view.Marks = append(view.Marks, "absent")
		case v.Listed:
			view.Marks = append(view.Marks, v.Pods[i-absent].Health.String())
		default:
			view.Marks = append(view.Marks, inspect.Ready.String())
		}
	}
	open, rows := min(len(v.Pods), openPodRows), min(len(v.Pods), maxPodRows)
	view.Open, view.Folded = v.Pods[:open], v.Pods[open:rows]
	view.Unmarked, view.Unlisted = total-len(view.Marks), len(v.Pods)-rows
	return view
}

// changesView shows what a release changes in the template.
type changesView struct {
	Fields []inspect.Change
	// Names are the changes as the status has them, without values. They are shown if there are no Fields.
	Names []string
	Note  string
}

// changesOf returns the changes of the version that waits, or else of the latest release.
func (d *dashboard) changesOf(ctx context.Context, s *subject) changesView {
	var view changesView
	if s.DescribesChange() {
		view.Names = slices.DeleteFunc([]string{words.Line(s.Release.Change), words.Line(s.Release.OtherChanges)}, func(name string) bool { return name == "" })
	}
	r, ok := s.Object.(*v1alpha1.Rollout)
	if !ok || !d.isLocal() {
		return view
	}
	from, to := r.Status.Stable.Revision, s.Revision
	switch end := s.Ending(); {
	case s.IsBeforeRelease():
		to = s.Next.Revision
	case !s.DescribesChange():
		return view
	case end != nil && end.Result == v1alpha1.ResultPromoted:
		from, to = end.Replaced, end.Revision
	}
	if from == "" || from == to {
		return view
	}
	// The template of a revision never changes.
	fields, err := cached(ctx, d, query{owner: s.UID, what: "changes", version: from + " " + to, maxAge: time.Hour}, func() ([]inspect.Change, error) {
		return inspect.ReadChanges(ctx, d.Client, r, from, to)
	})
	permission := "get on deployments and list on replicasets"
	if r.Spec.IsStatefulSet() {
		permission = "get on statefulsets and controllerrevisions"
	}
	if view.Fields, view.Note = fields, unread("the values", permission, err); errors.Is(err, inspect.ErrGone) {
		view.Note = "The cluster no longer has both templates."
	} else if s.DescribesChange() && slices.ContainsFunc(fields, func(c inspect.Change) bool { return c.LacksKeys }) {
		view.Note = words.Line(s.Release.OtherChanges) // The controller has recorded them.
	}
	return view
}
