package judge

import "math"

// more are the alternatives for a canary that is worse than a margin, as multiples of
// its share there. More of them, or larger ones, would find nothing sooner.
var more = spaced(1.25, 60, 8) //nolint:gochecknoglobals // a table that nothing writes

const (
	// fewestWindows must have a part in the evidence of a failure: what happens between
	// two scrapes is one event, however many requests it fails.
	fewestWindows = 2
	// mixed is about what the mixture over alternatives costs, in logarithms.
	mixed = 3
)

// mostAtOnce is the largest gain of one window where so much evidence is required.
func mostAtOnce(required float64) float64 { return min(required, (required+mixed)/fewestWindows) }

// uncountable is how many events in one window are still believed: more are a broken
// counter's, and sums of logarithms would lose their last digits by them, or all.
const uncountable = 1e12

// countable says that there were events, as many as can be.
func (c Counts) countable() bool {
	return c.Total > 0 && c.Bad >= 0 && max(c.Bad, c.Total) <= uncountable
}

// gains are the logarithms of the likelihood ratios of a window, of alternatives to a
// canary that is at the margin, written into a slice with a place for each.
//
// Of all bad events of the window the canary has the part q at the margin, and q' by
// the alternative. The ratio
//
//	(q'/q)^canary.Bad * ((1-q')/(1-q))^stable.Bad * exp(-Absolute * canary.Total * (q'/q - 1))
//
// has an expectation of at most 1 when the canary is not worse than the margin (for
// alternatives above it; not better, for those below), whatever the stable version's
// share is and however it changes from window to window: 1+x is at most exp(x), and what
// remains cancels.
func (m Margin) gains(alternatives []alternative, canary, stable Counts, into []float64) []float64 {
	expected := m.Relative * canary.Total
	if expected == 0 || !canary.countable() || !stable.countable() {
		clear(into)
		return into
	}
	for i, a := range alternatives {
		scale := (expected + stable.Total) / (a.odds*expected + stable.Total)
		into[i] = -m.Absolute * canary.Total * (a.odds*scale - 1)
		if canary.Bad > 0 {
			into[i] += canary.Bad * a.log
		}
		if bad := canary.Bad + stable.Bad; bad > 0 {
			into[i] += bad * math.Log(scale)
		}
	}
	return into
}

const (
	// outageTimes as much as others a pod may suffer from an outage that hits all of them.
	outageTimes = 3
	// outagePart is how much of the evidence rests on what goes on in outages. The others keep
	// what was known before.
	outagePart = 0.1
)

// during an outage of the stable version the margin is wider: pods need in different measure
// what is broken, whatever their version.
func (m Margin) during(stable Counts) Margin {
	m.Relative = max(m.Relative, min(outageTimes, halfWay(stable.Bad/stable.Total)))
	return m
}

// inPart is the gain of evidence of which only a part is staked on a window.
func inPart(gain float64) float64 {
	if gain > 100 { // Its exponential might be infinite.
		return gain + math.Log(outagePart)
	}
	return math.Log1p(outagePart * math.Expm1(gain))
}

// trial is evidence that a canary is worse than a margin, window by window. Of several
// questions the mean counts, which is evidence as each of them is.
type trial struct {
	control   Control
	questions []question
	gains     []float64
	// required evidence for a failure, and the most that one window may add.
	required, most float64
	// gross is a share of all events that is tolerated in addition.
	gross float64
	// windows since the canary had its first event.
	windows int64
	// pods of the canary in the next window.
	pods int
	// outage says that the newest window was one of the stable version's.
	outage bool
	// bad events of the canary, and the largest evidence since there were MinBad.
	bad, largest float64
}

// question is one of several about the same events.
type question struct {
	*restarted
	margin     Margin
	dispersion float64
}

// newTrial asks whether a canary is worse than a control tolerates, by more than a share of
// all its events.
func newTrial(c Control, questions int, gross, required float64) *trial {
	t := &trial{control: c, gross: gross, pods: -1, gains: make([]float64, len(more)), required: required, most: mostAtOnce(required)}
	for i := range questions {
		t.questions = append(t.questions, question{restarted: newRestarted(more), dispersion: c.usual(i).Dispersion})
	}
	t.setPods(0)
	return t
}

// setPods sets the number of canary pods in the next windows.
func (t *trial) setPods(pods int) {
	if pods == t.pods {
		return
	}
	t.pods = pods
	for i := range t.questions {
		t.questions[i].margin = t.control.marginOf(i, pods)
		t.questions[i].margin.Absolute += t.gross
	}
}

// add a window. Windows come in order. The one before an outage of the stable version and the
// one after it are left out: pods are scraped at different moments, so that the canary's part
// of the outage may be counted there.
func (t *trial) add(canary, stable []Counts) {
	if t.windows == 0 && canary[0].Total == 0 {
		return
	}
	t.windows++
	after, outage := t.outage, t.control.outage(stable)
	t.outage = outage
	bad := 0.0
	for i, q := range t.questions {
		margin := q.margin
		if outage {
			margin = margin.during(stable[i])
		}
		gains := margin.gains(more, canary[i], stable[i], t.gains)
		for j, gain := range gains {
			gain /= q.dispersion
			if outage {
				gain = inPart(gain)
			}
			gains[j] = min(gain, t.most)
		}
		switch {
		case outage && !after:
			q.forget()
		case after && !outage:
			clear(gains)
		}
		q.add(t.windows, gains)
		bad = max(bad, canary[i].Bad)
	}
	t.bad += bad
	if bad > 0 && t.bad >= MinBad { // Without a bad event evidence only falls.
		t.largest = max(t.largest, t.log())
	}
}

// hasFailed reports whether the evidence has ever been enough for a failure.
func (t *trial) hasFailed() bool { return t.largest >= t.required }

// log is the logarithm of the evidence as it is now.
func (t *trial) log() float64 {
	sum := 0.0
	for _, question := range t.questions {
		sum += question.evidence()
	}
	return math.Log(sum / float64(len(t.questions)))
}

// worst is the question with the strongest evidence.
func (t *trial) worst() int {
	worst := 0
	for k, question := range t.questions {
		if question.evidence() > t.questions[worst].evidence() {
			worst = k
		}
	}
	return worst
}
