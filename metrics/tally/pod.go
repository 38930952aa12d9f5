package tally

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics/judge"
)

// events of one pod, in order of time. They are small because a canary may have hundreds of pods.
type events []event

type event struct {
	// window is the number of whole judge.WindowSteps between the start and the events.
	window int32
	count  float32
}

// with an increase.
func (e events) with(start time.Time, i judge.Increase) events {
	window := int32((i.Time.Sub(start) - 1) / judge.WindowStep)
	at, ok := slices.BinarySearchFunc(e, window, func(e event, window int32) int { return cmp.Compare(e.window, window) })
	if !ok {
		e = slices.Insert(e, at, event{window: window})
	}
	e[at].count += float32(i.Count)
	return e
}

// take removes the events up to a time after the start, and returns their number.
func (e *events) take(until time.Duration) (count float64) {
	for ; len(*e) > 0 && time.Duration((*e)[0].window)*judge.WindowStep < until; *e = (*e)[1:] {
		count += float64((*e)[0].count)
	}
	return count
}

// podKey names the events of a pod: all of them, or the bad ones of a question.
type podKey struct{ pod, counted string }

// PodReader reads what each pod of the canary did while it was warm, window by window.
type PodReader struct {
	// Names of the pods, in the order of their counts.
	Names []string
	start time.Time
	pods  []podCursor
	row   [][]judge.Counts
}

// podCursor has the events of a pod that are not read yet.
type podCursor struct {
	seen   time.Time
	total  events
	bad    []events
	counts []judge.Counts
}

// ByPod reads some of the questions from the start of the release.
func (c Counted) ByPod(questions []int) *PodReader {
	r := &PodReader{Names: slices.Sorted(maps.Keys(c.Owners)), start: c.Of(0).Start, row: make([][]judge.Counts, len(c.Owners))}
	for _, name := range r.Names {
		pod := podCursor{seen: c.Lives[name].seen, total: c.byPod[podKey{name, totalKey}], counts: make([]judge.Counts, len(questions))}
		for _, question := range questions {
			pod.bad = append(pod.bad, c.byPod[podKey{name, badKeyOf(question)}])
		}
		r.pods = append(r.pods, pod)
	}
	return r
}

// Next window, which has a length and ends at a time after the start. A pod that is gone has no
// counts. The result is valid until the next call.
func (r *PodReader) Next(length, end time.Duration) [][]judge.Counts {
	gone := r.start.Add(end - length - MaxAge(length))
	for i := range r.pods {
		pod := &r.pods[i]
		if r.row[i] = nil; pod.seen.Before(gone) {
			continue
		}
		total := pod.total.take(end)
		for question := range pod.bad {
			pod.counts[question] = judge.Counts{Bad: pod.bad[question].take(end), Total: total}
		}
		r.row[i] = pod.counts
	}
	return r.row
}
