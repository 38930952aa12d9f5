package main

import "fmt"

const groupQuiet group = "quiet"

var quietTable = table{groupQuiet, "A few requests a minute, with all that init prints (medians)", []column{
	promoted, rolledBack, held, unproven, takes, stoppedAfter, failures,
}}

// quietCells returns versions of services that get a few requests a minute.
func quietCells(runs int) []cell {
	var out []cell
	for _, perMinute := range []float64{1, 2, 6, 12, 30} {
		add := func(name string, change func(*cell)) {
			c := withEndpoints(groupQuiet, fmt.Sprintf("%s, %g a minute", name, perMinute), runs)
			c.judges = initAndDefault()[:1]
			c.Rate = perMinute / 60
			c.pods = []int{2, 3}
			c.Endpoints.Number = 5
			change(&c)

			out = append(out, c)
		}

		add(goodVersion, func(*cell) {})
		add("all fail", func(c *cell) { c.Canary = 1 })
	}

	return out
}

// quietGoals returns the goals of groupQuiet.
func quietGoals() []goal {
	const mostMinutes = 30

	return []goal{{
		fmt.Sprintf("good versions with a few requests a minute: at most %d minutes", mostMinutes),
		func(r *Row) bool { return r.Group == string(groupQuiet) && r.Good },
		func(r *Row) float64 { return r.SecondsToPromote / 60 / mostMinutes }, takes.text,
	}}
}
