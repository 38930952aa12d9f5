package tally

import (
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics/judge"
	"github.com/weir-dev/weir/metrics/promql"
)

// Answers counts requests by the class of their status. Each request is Direct, Redirected or Refused.
type Answers struct {
	// Direct includes errors, "304 Not Modified", and all events without a status.
	Direct, Redirected, Refused float64
	// Failed counts the bad events.
	Failed float64
	// Denied counts the refused requests whose status is not 404, such as 401.
	Denied float64
}

// Plus returns the sum of a and other.
func (a Answers) Plus(other Answers) Answers {
	return Answers{a.Direct + other.Direct, a.Redirected + other.Redirected, a.Refused + other.Refused, a.Failed + other.Failed, a.Denied + other.Denied}
}

// Served returns the requests that were not refused.
func (a Answers) Served() float64 { return a.Direct + a.Redirected }

// All returns the number of all requests.
func (a Answers) All() float64 { return a.Served() + a.Refused }

// Succeeded returns the requests that were neither refused nor failed.
func (a Answers) Succeeded() float64 { return max(0, a.Served()-a.Failed) }

// IsMostlyNotFound reports whether most refused requests may have the status 404.
func (a Answers) IsMostlyNotFound() bool { return a.Refused > 2*a.Denied }

// deniedKey marks the events of [Answers.Denied].
const deniedKey = "denied:"

// answeredKey and redirectedKey mark the events that were not refused, and the redirects among them.
const answeredKey, redirectedKey = "answered:", "redirected:"

// isRedirect reports whether a series counts answers that send the caller elsewhere.
func isRedirect(labels map[string]string) bool {
	return promql.StatusClass(labels) == 3 && promql.Status(labels) != "304"
}

// mayBeNotFound reports whether a series has the status 404, or only its class.
func mayBeNotFound(labels map[string]string) bool {
	return slices.Contains([]string{"404", "4xx", "4XX"}, promql.Status(labels)) || labels["envoy_response_code_class"] == "4"
}

// answersIn sums the events of the windows that end after from and up to to, which are offsets from the start.
func answersIn(all map[podKey]packedEvents, from, to time.Duration) (a Answers) {
	first, end := int64(from/judge.WindowStep), int64(to/judge.WindowStep)
	for k, packed := range all {
		n := 0.0
		for e := range packed.all {
			if first <= int64(e.window) && int64(e.window) < end {
				n += e.count
			}
		}
		switch k.counted {
		case totalKey, answeredKey:
			a.Direct += n
		case redirectedKey:
			a.Direct, a.Redirected = a.Direct-n, a.Redirected+n
		case refusedKey:
			a.Refused += n
		case deniedKey:
			a.Denied += n
		default:
			a.Failed += n
		}
	}
	return a
}

// addAnswers counts the increases of a series of a Ratio by their class.
func (h *History) addAnswers(m Measure, t *tracked, increases []judge.Increase) {
	if m.Kind() != judge.Errors {
		return
	}
	counted := answeredKey
	switch {
	case !t.isTotal:
		counted = badKey
	case m.isSurelyRefused(t):
		counted = refusedKey
	}
	add := func(counted string) {
		h.answers.add(podKey{counted: counted}, h.start, increases)
		h.warmAnswers.add(podKey{counted: counted}, h.start, h.warmPart(t.target.pod, increases))
	}
	if add(counted); t.isRedirect && counted == answeredKey {
		add(redirectedKey)
		h.addToSlice(m, redirectedKey, t, increases)
	}
	if t.isDenied && counted == refusedKey {
		add(deniedKey)
		h.addToSlice(m, deniedKey, t, increases)
	}
}

// isSurelyRefused reports whether a series counts refused requests. Without Refused, one with any status from 400 up
// seems to, even if a separate counter has the same requests as bad events.
func (m Measure) isSurelyRefused(t *tracked) bool {
	isAmbiguous := len(m.Refused) == 0 && slices.ContainsFunc(m.Bad, func(bad promql.Selector) bool { return !m.Within(bad) })
	return t.isRefused && !m.IsHistogram() && !isAmbiguous
}

// Answers returns the requests of a Ratio between two offsets from the start of the release.
func (c Counted) Answers(from, to time.Duration) Answers { return answersIn(c.answers, from, to) }

// WarmAnswers is like Answers for warm owners.
func (c Counted) WarmAnswers(from, to time.Duration) Answers {
	return answersIn(c.warmAnswers, from, to)
}

// Answers is like [Counted.WarmAnswers] for the requests in s.
func (s Slice) Answers(from, to time.Duration) Answers { return answersIn(s.events, from, to) }

// LastLapse returns the latest time at which the samples of an owner have stopped, or zero.
func (c Counted) LastLapse() (last time.Time) {
	for _, life := range c.Lives {
		if c.Newest.Sub(life.seen) > c.Interval*3/2 {
			last = Later(last, life.seen)
		}
	}
	return last
}

// pastPeriod is the length of the periods into which a Past divides its requests.
const pastPeriod = 5 * time.Minute

// Span returns the time that p.Answers[i] covers.
func (p *Past) Span(i int) time.Duration {
	return min(pastPeriod, max(0, time.Duration(i+1)*pastPeriod-p.skipped))
}

// byPeriod adds the answers of a pod to the periods of the past.
func byPeriod(sums []Answers, answers func(from, to time.Duration) Answers) []Answers {
	if sums == nil {
		sums = make([]Answers, pastTime/pastPeriod)
	}
	for i := range sums {
		sums[i] = sums[i].Plus(answers(time.Duration(i)*pastPeriod, time.Duration(i+1)*pastPeriod))
	}
	return sums
}

// SliceAnswers is like p.Answers for one slice.
func (p *Past) SliceAnswers(key SliceKey) (periods []Answers) {
	for _, pod := range p.Slices {
		periods = byPeriod(periods, pod[key].Answers)
	}
	return periods
}
