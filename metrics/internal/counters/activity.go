package counters

import "github.com/weir-dev/weir/metrics/judge"

// activity returns what each pod did while both versions ran. That is its requests and its work if the template
// names any, and otherwise all that the application counts.
func (l *layout) activity() *column {
	var named, app column
	var g grid
	for c, r := range l.table.rows {
		if c.isPlatform {
			continue
		}
		into := &app
		if c.Kind <= Work {
			into = &named
		}
		g = l.grid(g, r, nil)
		for w := range g {
			for p, counts := range &g[w] {
				if counts.Bad > 0 && l.isComparable[w] {
					into[p].Bad += counts.Bad
				}
			}
		}
	}
	if len(l.table.config.Work) > 0 || judge.Sum(named[:]).Bad > 0 {
		return &named
	}
	return &app
}
