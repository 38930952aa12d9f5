package tally

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
)

const (
	// MaxSlices is the number of slices that a History counts. Other events are only part of the total.
	MaxSlices = 100
	// SliceTime is how long the counts of a slice are kept at least.
	SliceTime = time.Hour
	// Refused takes the place of a threshold to select the refused events of a slice.
	Refused = -1
)

// Slicing divides events by the values of labels. The zero value has no slices.
type Slicing struct {
	Labels []string
	// Reserved lists the slices that are always counted. Others are counted in the order of their
	// first samples, while there is room.
	Reserved []SliceKey
}

// SliceKey identifies a slice by its label values.
type SliceKey string

// String joins the label values. It shows an empty one as kubectl does.
func (k SliceKey) String() string {
	values := strings.Split(string(k), separator)
	for i, value := range values {
		values[i] = cmp.Or(value, "<none>")
	}
	return strings.Join(values, " ")
}

// sliceOf returns the slice that a series belongs to, or "". The durations of errors are left out, because a
// version that fixes them takes longer.
func (m Measure) sliceOf(labels map[string]string) SliceKey {
	if len(m.Slicing.Labels) == 0 || m.Ignores(labels) || m.IsHistogram() && promql.StatusClass(labels) == 5 {
		return ""
	}
	return m.Slicing.keyOf(labels)
}

func (s Slicing) keyOf(labels map[string]string) SliceKey {
	values := make([]string, len(s.Labels))
	for i, label := range s.Labels {
		values[i] = labels[label]
	}
	if cmp.Or(values...) == "" {
		return ""
	}
	return SliceKey(strings.Join(values, separator))
}

// Count returns the number of slices in the series. It leaves out 4xx responses, because bots request any path.
func (s Slicing) Count(series []metrics.Series) int {
	seen := map[SliceKey]bool{}
	for _, one := range series {
		if promql.StatusClass(one.Labels) != 4 {
			seen[s.keyOf(one.Labels)] = true
		}
	}
	return len(seen)
}

// BusiestSlices returns the MaxSlices slices with the most successes in counters of total events. The values
// that scanners make up have few or none.
func (m Measure) BusiestSlices(series []metrics.Series) []SliceKey {
	served := map[SliceKey]float64{}
	for _, s := range series {
		if k := m.sliceOf(s.Labels); k != "" && len(s.Samples) > 0 && !m.isBadSeries(s.Labels) && !m.isRefusedSeries(s.Labels) {
			served[k] += s.Samples[len(s.Samples)-1].Value
		}
	}
	keys := slices.SortedFunc(maps.Keys(served), func(a, b SliceKey) int { return cmp.Or(cmp.Compare(served[b], served[a]), cmp.Compare(a, b)) })
	return slices.Clone(keys[:min(len(keys), MaxSlices)])
}

// isUnrouted reports whether a series may count requests for an endpoint that does not exist. Only a label
// with the raw path keeps its value for those. Under the name of a route, a 404 comes from its handler.
func (s Slicing) isUnrouted(labels map[string]string) bool {
	switch promql.Status(labels) {
	case "410":
		return true
	case "404", "405":
		return slices.ContainsFunc(s.Labels, func(l string) bool {
			return strings.HasSuffix(l, "path") || strings.HasSuffix(l, "url") || strings.HasSuffix(l, "target")
		})
	}
	return false
}

// Slice holds the events of one version's warm owners in one slice.
type Slice struct {
	// events has the pod "" for owners other than canary pods.
	events map[podKey]packedEvents
	// IsRouted is false if the version may not have such an endpoint.
	IsRouted bool
}

// refusedKey marks the refused events of a Slice, which are not among those of totalKey.
const refusedKey = "refused:"

// Pods returns the owners that have events.
func (s Slice) Pods() []string {
	var pods []string
	for k := range s.events {
		if k.counted == totalKey || k.counted == refusedKey {
			pods = append(pods, k.pod)
		}
	}
	slices.Sort(pods)
	return slices.Compact(pods)
}

// Windows returns a pod's counts at a threshold in windows of length step, from index from up to index to.
// Refused events are part of the total only at Refused.
func (s Slice) Windows(pod string, threshold int, step time.Duration, from, to int) []judge.Counts {
	windows := make([]judge.Counts, to-from)
	s.addWindows(windows, pod, threshold, step, from)
	return windows
}

// addWindows adds a pod's counts to windows, of which the first has index from.
func (s Slice) addWindows(windows []judge.Counts, pod string, threshold int, step time.Duration, from int) {
	length := int32(step / judge.WindowStep)
	add := func(counted string, bad, total float64) {
		for e := range s.events[podKey{pod, counted}].all {
			if k := int(e.window/length) - from; k >= 0 && k < len(windows) {
				windows[k] = windows[k].Plus(judge.Counts{Bad: bad * e.count, Total: total * e.count})
			}
		}
	}
	if add(totalKey, 0, 1); threshold == Refused {
		add(refusedKey, 1, 1)
	} else {
		add(badKeyOf(threshold), 1, 0)
	}
}

// Summed is like Windows, summed over all pods.
func (s Slice) Summed(threshold int, step time.Duration, from, to int) []judge.Counts {
	sums := make([]judge.Counts, to-from)
	for _, pod := range s.Pods() {
		s.addWindows(sums, pod, threshold, step, from)
	}
	return sums
}

// sliceTest identifies the counts of a slice at a threshold.
type sliceTest struct {
	key       SliceKey
	threshold int
}

// addSlices adds the slices of a pod.
func (p *Past) addSlices(pod map[SliceKey]Slice, thresholds int) {
	p.Slices = append(p.Slices, pod)
	for key, s := range pod {
		for k, e := range s.events {
			s.events[k] = slices.Clone(e) // They no longer need room to grow.
		}
		for threshold := Refused; threshold < thresholds; threshold++ {
			k := sliceTest{key, threshold}
			p.sliceSums[k] = p.sliceSums[k].Plus(s.Windows("", threshold, pastTime, 0, 1)[0])
		}
	}
}

// SliceSum returns the counts of a slice at a threshold, summed over all pods and windows.
func (p *Past) SliceSum(key SliceKey, threshold int) judge.Counts {
	return p.sliceSums[sliceTest{key, threshold}]
}

// sliceCounts holds the slices of a History.
type sliceCounts map[SliceKey]*growingSlice

// growingSlice is a Slice that is still being counted.
type growingSlice struct {
	events   eventLogs
	isRouted bool
}

// admit adds the reserved slices, and those of the series while there is room. Their order does not depend on
// how the samples are divided among reads.
func (c sliceCounts) admit(m Measure, series []metrics.Series) {
	if len(m.Slicing.Labels) == 0 || len(c) == MaxSlices {
		return
	}
	first := map[SliceKey]time.Time{}
	for _, s := range series {
		if k := m.Slicing.keyOf(s.Labels); c[k] == nil && len(s.Samples) > 0 && m.sliceOf(s.Labels) != "" {
			first[k] = Earlier(first[k], s.Samples[0].Time)
		}
	}
	others := slices.SortedFunc(maps.Keys(first), func(a, b SliceKey) int { return cmp.Or(first[a].Compare(first[b]), cmp.Compare(a, b)) })
	for _, k := range slices.Concat(m.Slicing.Reserved, others) {
		if c[k] == nil && len(c) < MaxSlices {
			c[k] = &growingSlice{events: eventLogs{}}
		}
	}
}

func (c sliceCounts) snapshot() map[SliceKey]Slice {
	if len(c) == 0 {
		return nil
	}
	all := make(map[SliceKey]Slice, len(c))
	for key, s := range c {
		all[key] = Slice{events: s.events.seal(SliceTime + Settled), IsRouted: s.isRouted}
	}
	return all
}

// trackSlice assigns a new series to its slice, if that is counted.
func (h *History) trackSlice(m Measure, t *tracked, labels map[string]string) {
	if t.slice = h.slices[m.sliceOf(labels)]; t.slice != nil && t.isTotal {
		t.slice.isRouted = t.slice.isRouted || !m.Slicing.isUnrouted(labels)
	}
	for _, label := range m.Slicing.Labels {
		if !t.isTotal && labels[label] != "" {
			h.badLabels[label] = true
		}
	}
}

// addToSlice counts the increases of a series in its slice.
func (h *History) addToSlice(m Measure, prefix string, t *tracked, increases []judge.Increase) {
	if t.slice == nil || len(increases) == 0 {
		return
	}
	k := podKey{counted: prefix}
	if h.byPod != nil {
		k.pod = t.target.pod
	}
	if m.isSurelyRefused(t) && prefix != deniedKey {
		k.counted = refusedKey
	}
	t.slice.events.add(k, h.start, h.warmPart(t.target.pod, increases))
}

// Unsliced returns a label of the Slicing that the canary's series lack, and the selector of those series.
// The label is "" if there is none.
func (m Measure) Unsliced(canary, stable Counted) (label string, of promql.Selector) {
	for _, label := range m.Slicing.Labels {
		switch {
		case canary.labels[label] == 0:
			return label, m.Total[0]
		case m.Separate() && canary.AnyBad && !canary.badLabels[label] && !stable.badLabels[label]:
			return label, m.Bad[0]
		}
	}
	return "", promql.Selector{}
}
