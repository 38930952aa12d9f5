package main

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/cmd/judge/synthetic"
)

// ordinaryService returns a cell of services with a latency and an error metric, in everyday noise.
func ordinaryService(g group, name string, runs int) cell {
	c := anyService(g, name, runs)
	c.Metrics, c.Buckets, c.pods, c.judges = 2, synthetic.Classic, []int{4, 9, 20}, c.judges[:1]
	return c
}

// inFifths returns Weir with steps of 20, 40, 60 and 80 percent.
func inFifths() []controller {
	w := weir{name: weirName}
	for weight := int32(20); weight < 100; weight += 20 {
		w.steps = append(w.steps, v1alpha1.Step{Weight: new(intstr.FromInt32(weight))})
	}
	return []controller{w}
}

// loadCells returns good and slower versions of services whose pods are slower while they are busy or new.
func loadCells(goodRuns, badRuns int) []cell {
	var out []cell
	add := func(utilization float64, note string, change func(*cell)) {
		name := fmt.Sprintf("utilization %g%s", utilization, note)
		c := ordinaryService(groupLoad, name+", good", goodRuns)
		c.Utilization = utilization
		change(&c)
		out = append(out, c)
		c.Name, c.Slower, c.runs = name+", 30 % slower", synthetic.AllBy30, badRuns
		out = append(out, c)
	}
	for _, utilization := range []float64{0.3, 0.5} {
		add(utilization, "", func(*cell) {})
		add(utilization, ", fifths", func(c *cell) { c.judges = inFifths() })
	}
	add(0.5, ", fifths, mesh", func(c *cell) { c.judges, c.Mesh = inFifths(), true })
	add(0.5, ", 1 or 2 pods", func(c *cell) { c.pods = []int{1, 2} })
	add(0.5, ", fifths, 1 or 2 pods", func(c *cell) { c.judges, c.pods = inFifths(), []int{1, 2} })
	add(0.5, ", Replace", func(c *cell) {
		c.judges = []controller{weir{name: weirName, capacity: &v1alpha1.Capacity{Type: v1alpha1.CapacityReplace}}}
	})
	// These releases take much longer to simulate, so there are fewer.
	add(0.3, ", JVM", func(c *cell) { c.JVM, c.runs = true, badRuns })
	add(0, ", JVM, 2 pods, 10 rps", func(c *cell) { c.JVM, c.pods, c.Rate, c.runs = true, []int{2}, 10, badRuns })
	return out
}
