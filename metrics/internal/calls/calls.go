// Package calls reads the counters of a workload's outgoing calls and feeds them to a neighbors.Monitor.
//
// Each sample is counted once, on a grid of windows that begins with the release. A new Tracker that reads
// everything again reaches the same result, if the pods are the same and samples arrived in order.
package calls

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/allowance"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/judge/neighbors"
	"github.com/weir-dev/weir/metrics/tally"
)

const (
	// Interval is the time between reads. ingestion is the time that a scrape may take to become visible.
	Interval, ingestion = time.Minute, 10 * time.Second
	// offset is the part of a step that its first read covers. With the default warm-up, the third read then has
	// about a minute of a warm canary pod's calls, which is enough for a finding.
	offset = Interval / 2
	// pastTime is the period before a release that determines the neighbors and their baseline.
	pastTime = time.Hour
	// minStep and maxStep bound the length of a window.
	minStep, maxStep = 15 * time.Second, 2 * time.Minute
	// maxNeighbors is the number of neighbors that are compared separately. The rest are compared as Others.
	maxNeighbors = 20
	// MinCalls is the number of calls that a neighbor needs before the release.
	MinCalls = 60
	// Others is the name of the remaining neighbors.
	Others = "its other neighbors"
	// maxNames limits the names that are kept.
	maxNames = 1000
	// idleShare is the share of the canary's requests below which the stable pods count as idle.
	idleShare = 0.05
	// podBytes and countsBytes are the sizes of a neighbors.Pod and of each of its Calls.
	podBytes, countsBytes = 88, 32
)

// Release holds what does not change during a comparison.
type Release struct {
	// Config needs no Window. With StartsAtFullLoad, the canary's samples before Start are not used.
	neighbors.Config
	Counters  Counters
	Namespace string
	// Start is when the comparison begins, and PastEnd the last time at which the stable version ran alone.
	Start, PastEnd time.Time
	WarmUp         time.Duration
}

// Due returns the time of the latest read that is due at now. It is before r.Start if there is none.
// Reads are timed from stepStart, if it is set, so that they do not depend on how long pods took to start.
func (r *Release) Due(now, stepStart time.Time) time.Time {
	origin := cmp.Or(stepStart, r.Start).Add(offset + ingestion - Interval)
	return origin.Add(now.Sub(origin).Truncate(Interval))
}

// Pods names the pods to read.
type Pods struct {
	Past, Stable, Canary []string
	// AloneSince is when the canary got all traffic, or zero.
	AloneSince time.Time
	// Aliases has a key for each Service through which pods are scraped a second time after AliasedSince.
	Aliases      map[string]string
	AliasedSince time.Time
}

// Result is the state of a comparison.
type Result struct {
	// Names holds the compared neighbors by index, and New those that only the canary calls.
	Names, New []string
	Findings   []neighbors.Finding
	Failure    *neighbors.Finding
	// HasPast is true once the past is read, HasSeries if stable pods count calls, and HasCanary if
	// warm canary pods have made any.
	HasPast, HasSeries, HasCanary bool
}

// Tracker follows one release. It is not safe for concurrent use.
type Tracker struct {
	release Release
	grid    grid
	// portion is the longest range of a query.
	portion time.Duration
	// past holds the windows of each pod until monitor is set.
	past    map[string][]podWindow
	monitor *neighbors.Monitor
	names   []string
	// known maps the stable version's neighbors to their index, or to -1 if they are not compared.
	known map[string]int
	// unknown counts the canary's calls to other neighbors.
	unknown              map[string]float64
	hasStable, hasCanary bool
	// hasAddresses is true if stable pods call IP addresses. Other addresses are then no new neighbors.
	hasAddresses bool
	size         int64
}

// New returns a Tracker that has read nothing yet.
func New(release Release) *Tracker {
	t := &Tracker{release: release, portion: pastTime, past: map[string][]podWindow{}, known: map[string]int{}, unknown: map[string]float64{}}
	t.grid = grid{
		counters: &t.release.Counters, namespace: release.Namespace, warmUp: min(release.WarmUp, tally.LongestWarmUp),
		until: release.PastEnd.Add(-pastTime), targets: map[targetKey]*target{},
	}
	return t
}

// Update reads the samples up to due, which is a result of Release.Due. Progress is kept on error.
func (t *Tracker) Update(ctx context.Context, source metrics.Source, pods Pods, due time.Time) error {
	if t.monitor == nil {
		if err := t.readPast(ctx, source, pods.Past); err != nil {
			return err
		}
		t.begin()
	}
	g, end := &t.grid, due.Add(-ingestion)
	// The queries of the first minute are for the past.
	for isLast := due.Sub(t.release.Start) < Interval; !isLast; {
		series, to, err := t.read(ctx, source, slices.Concat(pods.Stable, pods.Canary), due)
		if err != nil {
			return err
		}
		// Wait for a source that lags, but not for pods that are gone.
		complete := tally.Earlier(to, end)
		if isLast = to.Equal(due); isLast {
			complete = tally.Earlier(end, tally.Later(tally.Newest(series), end.Add(-tally.Settled)))
		}
		from, number := g.until, max(0, int(complete.Sub(g.until)/g.step))
		windows, err := g.advance(t.trim(series, pods, to), number)
		if err != nil {
			return err
		}
		for k := range number {
			t.add(windows, k, from.Add(time.Duration(k)*g.step), pods)
		}
	}
	return nil
}

// read returns the next portion of samples before end, and its own end.
func (t *Tracker) read(ctx context.Context, source metrics.Source, pods []string, end time.Time) ([]metrics.Series, time.Time, error) {
	for from := t.grid.until; ; {
		to := tally.Earlier(end, from.Add(t.portion))
		half := (to.Sub(from) / 2).Truncate(minStep)
		allowance.Next(ctx, half > maxStep)
		series, err := t.release.Counters.read(ctx, source, metrics.Owners{Namespace: t.release.Namespace, Names: pods}, from, to)
		if !tally.TooLarge(err) || half <= maxStep {
			return series, to, err
		}
		t.portion = half
	}
}

// trim removes the samples of other versions under a canary pod's name, and those that are counted twice.
func (t *Tracker) trim(series []metrics.Series, pods Pods, to time.Time) []metrics.Series {
	for i, s := range series {
		switch {
		case t.release.StartsAtFullLoad && slices.Contains(pods.Canary, s.Owner):
			series[i] = tally.During(s, t.release.Start, to)
		case pods.Aliases[s.Labels["job"]] != "" || pods.Aliases[s.Labels["service"]] != "":
			series[i] = tally.During(s, time.Time{}, pods.AliasedSince)
		}
	}
	return series
}

// readPast reads the time before the release. The first samples set the length of a window.
func (t *Tracker) readPast(ctx context.Context, source metrics.Source, pods []string) error {
	for g, end := &t.grid, t.release.PastEnd; end.Sub(g.until) >= max(g.step, minStep); {
		series, to, err := t.read(ctx, source, pods, end)
		if err != nil {
			return err
		}
		if g.step == 0 {
			interval := tally.IntervalOf(series)
			if interval == 0 {
				g.until = to
				continue
			}
			g.step = min(maxStep, (tally.StepFor(interval) + minStep - 1).Truncate(minStep))
		}
		first := int(g.until.Sub(end.Add(-pastTime)) / g.step)
		windows, err := g.advance(series, int(to.Sub(g.until)/g.step))
		if err != nil {
			return err
		}
		for pod, list := range windows {
			t.past[pod] = slices.Concat(t.past[pod], make([]podWindow, first-len(t.past[pod])), list)
		}
	}
	return nil
}

// begin ends the past and starts the comparison.
func (t *Tracker) begin() {
	g := &t.grid
	g.step = cmp.Or(g.step, Interval)
	t.choose()
	var past [][]neighbors.Pod
	for _, name := range slices.Sorted(maps.Keys(t.past)) {
		windows, seconds := make([]neighbors.Pod, len(t.past[name])), 0.0
		for k, w := range t.past[name] {
			windows[k], seconds = t.indexed(name, w), seconds+w.Seconds
		}
		if seconds < 3*g.warmUp.Seconds() { // A cold baseline is better than almost none.
			for k := range windows {
				windows[k].IsCold = false
			}
		}
		past = append(past, windows)
		t.size += int64(len(windows) * (podBytes + len(t.names)*countsBytes))
	}
	t.release.Window, t.hasStable = g.step, len(past) > 0
	t.monitor, t.past = neighbors.New(t.release.Config, past), nil
	// Begin early enough to see which pods are warm at the start.
	g.until, g.targets = t.release.Start.Add(-g.warmUp.Truncate(g.step)-2*g.step), map[targetKey]*target{}
}

// choose picks the neighbors to compare. It uses only the past, so that a canary cannot choose its own tests.
func (t *Tracker) choose() {
	totals, callers := map[string]float64{}, map[string]int{}
	for _, windows := range t.past {
		own := map[string]float64{}
		for _, w := range windows {
			for _, c := range w.calls {
				own[c.name] += c.Total
			}
		}
		for name, total := range own {
			totals[name] += total
			callers[name]++
		}
	}
	names := tally.Some(slices.SortedFunc(maps.Keys(totals), func(a, b string) int {
		return cmp.Or(cmp.Compare(totals[b], totals[a]), cmp.Compare(a, b))
	}), maxNames)
	rest := 0.0
	for _, name := range names {
		// An address that few pods call depends on where they run, like that of their node's agent.
		isShared := !isAddress(name) || 2*callers[name] > len(t.past)
		t.hasAddresses = t.hasAddresses || isAddress(name)
		if len(t.names) < maxNeighbors && totals[name] >= MinCalls && isShared {
			t.known[name] = len(t.names)
			t.names = append(t.names, name)
		} else {
			t.known[name], rest = -1, rest+totals[name]
		}
	}
	if rest >= MinCalls {
		for _, name := range names {
			if t.known[name] < 0 {
				t.known[name] = len(t.names)
			}
		}
		t.names = append(t.names, Others)
	}
}

func isAddress(name string) bool {
	_, err := netip.ParseAddr(name)
	return err == nil
}

// indexed returns a window with the calls to the compared neighbors.
func (t *Tracker) indexed(pod string, w podWindow) neighbors.Pod {
	if w.Name = pod; len(w.calls) > 0 {
		w.Calls = make([]neighbors.Counts, len(t.names))
	}
	for _, c := range w.calls {
		if i, ok := t.known[c.name]; ok && i >= 0 {
			w.Calls[i] = w.Calls[i].Plus(c.Counts)
		}
	}
	return w.Pod
}

// add compares the versions in window k, which begins at from.
func (t *Tracker) add(windows map[string][]podWindow, k int, from time.Time, pods Pods) {
	collect := func(names []string, note func(podWindow)) (list []neighbors.Pod) {
		for _, name := range names {
			if w := windows[name]; w != nil {
				note(w[k])
				list = append(list, t.indexed(name, w[k]))
			}
		}
		return list
	}
	stable, canary := collect(pods.Stable, t.noteStable), collect(pods.Canary, t.noteCanary)
	switch {
	case from.Before(t.release.Start):
	case !pods.AloneSince.IsZero() && !from.Before(pods.AloneSince), isIdle(stable, canary):
		t.monitor.AddAlone(canary)
	default:
		t.monitor.Add(canary, stable)
	}
}

// isIdle reports whether the stable pods ran, but served too few requests to show an outage. Pods.AloneSince
// covers only the current step, once it is verified.
func isIdle(stable, canary []neighbors.Pod) bool {
	var ours, theirs, seconds float64
	for i := range canary {
		ours += canary[i].Served.Total
	}
	for i := range stable {
		theirs, seconds = theirs+stable[i].Served.Total, seconds+stable[i].Seconds
	}
	return seconds > 0 && ours >= judge.MinTotal && theirs < idleShare*ours
}

func (t *Tracker) noteStable(w podWindow) {
	for _, c := range w.calls {
		if _, ok := t.known[c.name]; !ok && len(t.known) < maxNames {
			t.known[c.name] = -1
			delete(t.unknown, c.name)
		}
	}
}

func (t *Tracker) noteCanary(w podWindow) {
	if w.IsCold {
		return // The stable pods may have made the same calls when they started.
	}
	for _, c := range w.calls {
		t.hasCanary = t.hasCanary || c.Total > 0
		if _, ok := t.known[c.name]; !ok && c.name != unnamed && len(t.unknown) < maxNames && (!t.hasAddresses || !isAddress(c.name)) {
			t.unknown[c.name] += c.Total
		}
	}
}

// Size returns about how many bytes the past takes. It is zero until the past is read.
func (t *Tracker) Size() int64 { return t.size }

// Result returns a snapshot that later updates do not modify.
func (t *Tracker) Result() Result {
	if t.monitor == nil {
		return Result{}
	}
	r := Result{
		Names: t.names, Findings: t.monitor.Findings(), Failure: t.monitor.Failure(),
		HasPast: true, HasSeries: len(t.known) > 0, HasCanary: t.hasCanary,
	}
	for _, name := range slices.Sorted(maps.Keys(t.unknown)) {
		if t.hasStable && len(t.known) < maxNames && t.unknown[name] >= judge.MinBad && len(r.New) < maxNeighbors {
			r.New = append(r.New, name)
		}
	}
	return r
}
