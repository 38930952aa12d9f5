package evaluate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/util/strutil"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
	"github.com/weir-dev/weir/metrics/tally"
)

// sight is where series are looked for: those of some pods in a time.
type sight struct {
	source   metrics.Source
	owners   metrics.Owners
	from, to time.Time
	// workload is the Deployment of the pods, if owners lists them by name.
	workload string
	// isUnscraped is true if the source has no sign that the pods run.
	isUnscraped bool
}

// inSight is for how long before a look the series of pods are looked for.
const inSight = 5 * time.Minute

// labels of the series that a selector finds.
func (s sight) labels(ctx context.Context, selector promql.Selector) ([]map[string]string, error) {
	series, err := s.source.Counters(ctx, v1alpha1.Selector(selector.String()), s.owners, s.from, s.to)
	found := make([]map[string]string, len(series))
	for i := range series {
		found[i] = series[i].Labels
	}
	return found, err //nolint:wrapcheck // The source says what was asked and what came.
}

// unseen says why a selector finds nothing of pods that are scraped, and what to write instead.
// It is empty where it does find something. Where it is not sure, such series may yet come.
func (s sight) unseen(ctx context.Context, selector promql.Selector, histogram bool) (why string, sure bool, err error) {
	find := s.labels
	if histogram {
		find = s.histograms
	}
	if found, err := find(ctx, selector); err != nil || len(found) > 0 {
		return "", false, err
	}
	named, err := find(ctx, selector.Bare())
	if err != nil {
		return "", false, err
	}
	if len(named) > 0 {
		if why := selector.Unmet(promql.Describe(named)); why != "" {
			return why, true, nil
		}
		return fmt.Sprintf("no series matches %s, though there are some of %s: are the labels right?", selector, selector.Name()), false, nil
	}
	names, err := s.names(ctx)
	if err != nil {
		return "", false, err
	}
	if why := otherForm(selector, names, histogram); why != "" {
		return why, true, nil
	}
	unlabeled, sure := s.unlabeled(ctx, selector)
	text := fmt.Sprintf("the pods are scraped, but have no series %s: ", selector)
	like := alike(selector.Name(), names, histogram)
	isMeant := like != "" && (slipped(selector.Name(), like) || escaped(selector.Name()) == escaped(like))
	switch {
	case sure:
		return unlabeled, true, nil
	case isMeant || like != "" && !s.isUnscraped:
		return text + "is it " + selector.Bare().Named(like).String() + "?", isMeant, nil
	case isOnlyTargetInfo(names):
		return notPromoted, false, nil
	case unlabeled != "" || s.isUnscraped:
		return unlabeled, false, nil
	}
	return text + "is the name right?", false, nil
}

// histograms are the labels of the histograms that a selector finds.
func (s sight) histograms(ctx context.Context, selector promql.Selector) ([]map[string]string, error) {
	histograms, err := s.source.Histograms(ctx, v1alpha1.Selector(selector.String()), s.owners, s.from, s.to)
	found := make([]map[string]string, len(histograms))
	for i := range histograms {
		found[i] = histograms[i].Labels
	}
	return found, err //nolint:wrapcheck // The source says what was asked and what came.
}

// names of all series of the pods, as far as the source can say.
func (s sight) names(ctx context.Context) ([]string, error) {
	speller, ok := s.source.(metrics.Speller)
	if !ok {
		return nil, nil
	}
	return speller.Names(ctx, s.owners, s.to) //nolint:wrapcheck // The source says what was asked and what came.
}

// doubtPace is how often it is looked whether there are series of a name by now.
const doubtPace = time.Minute

// unlessMistaken is the outcome, unless bad selects other events than it is meant to. An empty bad
// is as it should be in a service that has never failed.
func (l *look) unlessMistaken(ctx context.Context, source metrics.Source, m measure, o outcome, versions ...tally.Counted) (outcome, error) {
	if m.By != nil || o.value == v1alpha1.VerdictNoData {
		return o, nil
	}
	total := promql.Metric{}
	for _, v := range versions {
		total.Add(v.Metric)
	}
	for _, bad := range m.Bad {
		why := ""
		if m.Within(bad) {
			why = wrong(bad, m.Total, total)
		} else {
			why = l.apart(ctx, source, m, bad)
		}
		if why != "" {
			return l.noData(metrics.NoSeries, m.badField()+": "+why, time.Time{}), nil
		}
	}
	return o, nil
}

// wrong says why a selector of bad events finds others than it is meant to, given the labels of
// its metric.
func wrong(bad promql.Selector, total []promql.Selector, metric promql.Metric) string {
	if len(metric) == 0 {
		return "" // There is no event at all.
	}
	if why := bad.Unmet(metric); why != "" {
		return why
	}
	for _, t := range total {
		if t.Name() == bad.Name() {
			return bad.Idle(t, metric)
		}
	}
	return ""
}

// apart says the same of bad events that have a metric of their own. Once that has series it is
// known for good.
func (l *look) apart(ctx context.Context, source metrics.Source, m measure, bad promql.Selector) string {
	r := l.remembered(source, m, l.party(m, tally.Canary))
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.meant || l.request.Now.Sub(r.doubted) < doubtPace {
		return ""
	}
	why, known, err := l.sightOf(source, tally.Stable, tally.Canary).mistakenCounter(ctx, bad, m.Total)
	if err != nil {
		// What only looks for typing errors holds no release: not every source answers such questions.
		r.doubted = l.request.Now
		return ""
	}
	if why == "" {
		r.meant, r.doubted = known, l.request.Now
	}
	return why
}

// mistaken says why a selector of bad events finds others than it is meant to. known tells whether
// there are series of its name by which to tell.
func (s sight) mistaken(ctx context.Context, bad promql.Selector, total []promql.Selector) (why string, known bool, err error) {
	named, err := s.labels(ctx, bad.Bare())
	if err != nil {
		return "", false, err
	}
	if len(named) == 0 {
		why, err = s.misspelt(ctx, bad.Name(), total)
		return why, false, err
	}
	return wrong(bad, total, promql.Describe(named)), true, nil
}

// misspelt says that a counter without any series has nearly the name of one that there is. A
// counter of failures may have none before the first of them.
func (s sight) misspelt(ctx context.Context, name string, total []promql.Selector) (string, error) {
	names, err := s.names(ctx)
	if err != nil {
		return "", err
	}
	for _, t := range total {
		names = append(names, t.Name())
	}
	for _, other := range names {
		if slipped(name, other) || name != other && escaped(name) == escaped(other) {
			return fmt.Sprintf("the source has no series %s: is it %s?", name, other), nil
		}
	}
	return "", nil
}

// slipped tells whether two names differ by a letter that one of them lacks, or by two that have
// changed places. Names that differ by another letter may both be meant, as those of get and set.
func slipped(a, b string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	at := 0
	for at < len(a) && a[at] == b[at] {
		at++
	}
	switch {
	case len(a)+1 == len(b):
		return a[at:] == b[at+1:] && (b[at] < '0' || b[at] > '9')
	case len(a) == len(b) && at+1 < len(a):
		return a[at] == b[at+1] && a[at+1] == b[at] && a[at+2:] == b[at+2:]
	}
	return false
}

// likeness is from when on a name is worth a question.
const likeness = 0.9

// alike is the name that is most like another one, empty if none is. A classic histogram has
// three names of its own.
func alike(name string, names []string, histogram bool) string {
	matcher := strutil.NewJaroWinklerMatcher(escaped(name))
	best, found := likeness, ""
	for _, other := range names {
		if histogram {
			for _, suffix := range []string{"_bucket", "_count", "_sum"} {
				other = strings.TrimSuffix(other, suffix)
			}
		}
		if score := matcher.Score(escaped(other)); score > best && other != name {
			best, found = score, other
		}
	}
	return found
}

// sightOf the pods of both versions in this look: of many some tell as much.
func (l *look) sightOf(source metrics.Source, versions ...tally.Version) sight {
	s := sight{source: source, owners: metrics.Owners{Namespace: l.request.Namespace}, from: l.request.Now.Add(-inSight), to: l.request.Now, workload: l.request.Workload}
	for _, v := range versions {
		s.owners.Names = slices.Concat(s.owners.Names, l.party(measure{}, v).Some(pastPods).Names)
	}
	return s
}
