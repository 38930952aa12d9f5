package judge

import (
	"math"
	"slices"
)

// episode is a stretch of windows in which one pod did worse than it usually does.
type episode struct {
	windows  [][]Counts
	evidence float64
}

const (
	// leastExcess is the share of all events that an episode adds to the bad ones, unless it
	// doubles them.
	leastExcess = 0.004
	// episodeEvidence makes a stretch an episode. One window adds at most windowEvidence, so that
	// a short burst is none.
	episodeEvidence, windowEvidence = 10, 2
	// podsPerEpisode limits episodes to a third of the pods, rounded up. More are a habit.
	podsPerEpisode = 3
)

// dropEpisodes leaves out the times in which a few pods had mild trouble of their own. An appeal
// deals with such trouble in the canary. Taken for the usual noise, one slow node before the
// release would keep good versions from passing and bad ones from failing.
func (p Past) dropEpisodes(kind Kind) {
	typical := make([]float64, len(p[0][0]))
	for question := range typical {
		typical[question] = medianShare(p, question)
	}
	var found []episode
	for _, pod := range p {
		worst, usual := episode{}, 0.0
		spells := slices.Collect(slices.Chunk(pod, spell))
		for question := range typical {
			usual = max(typical[question], medianShare(spells, question))
			if e := worstEpisode(pod, question, usual); e.evidence > worst.evidence {
				worst = e
			}
		}
		if last := sum(worst.windows, len(typical)-1); worst.evidence >= episodeEvidence && kind.isMild(last, usual*last.Total) {
			found = append(found, worst)
		}
	}
	if len(p) < 2 || len(found) > (len(p)+podsPerEpisode-1)/podsPerEpisode {
		return
	}
	for _, e := range found {
		for _, window := range e.windows {
			clear(window)
		}
	}
}

// worstEpisode is the stretch with the most evidence for a higher share than the usual one.
func worstEpisode(pod [][]Counts, question int, usual float64) (worst episode) {
	excess := max(usual, leastExcess)
	perBad := math.Log1p(min(farthest, excess/usual))
	from, evidence := 0, 0.0
	for i, window := range pod {
		c := window[question]
		evidence += min(windowEvidence, c.Bad*perBad-c.Total*excess)
		switch {
		case evidence <= 0:
			from, evidence = i+1, 0
		case evidence > worst.evidence:
			worst = episode{windows: pod[from : i+1], evidence: evidence}
		}
	}
	return worst
}

// medianShare of bad events among stretches of windows. Of two in the middle it is the lower one.
func medianShare(stretches [][][]Counts, question int) float64 {
	var shares []float64
	for _, windows := range stretches {
		if all := sum(windows, question); all.Total > 0 {
			shares = append(shares, all.Bad/all.Total)
		}
	}
	if len(shares) == 0 {
		return 0
	}
	slices.Sort(shares)
	return shares[(len(shares)-1)/2]
}
