package main

import (
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/cmd/judge/rival"
)

// defaultWeights are those of a Rollout without steps. Without an analysis each lasts five minutes.
var defaultWeights = []float64{0.01, 0.05, 0.25, 0.5, 1}

// inSteps are Weir with its default steps, the rule of Argo Rollouts with the same weights, and
// that of Flagger with the steps of its documentation, continued to all traffic.
func inSteps() []controller {
	return []controller{
		weir{name: weirName},
		other{rival.Argo(1, 2).EachStep(5), defaultWeights},
		other{rival.Flagger().EachStep(1), []float64{0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 1}},
	}
}

// swept are those, with any threshold that one may choose for Argo Rollouts, and Kayenta.
func swept() []controller {
	all := inSteps()
	all = []controller{all[0], all[2], kayenta()}
	for _, allowed := range []int{0, 2} {
		for _, percent := range []float64{0.2, 0.3, 0.5, 0.7, 1, 1.5, 2, 3, 5, 10, 20} {
			all = append(all, other{rival.Argo(percent, allowed).EachStep(5), defaultWeights})
		}
	}
	return all
}

// blueGreen give the new version all traffic at once, for five minutes.
func blueGreen() []controller {
	return []controller{
		weir{name: weirName, steps: []v1alpha1.Step{{Weight: new(intstr.FromInt32(100)), Gates: &v1alpha1.Gates{Hold: "5m"}}}},
		other{rival.Argo(1, 2).EachStep(5), []float64{1}},
		other{rival.Flagger().EachStep(5), []float64{1}},
	}
}

// tenth is Weir with a step that gives the new version a tenth of the traffic for an hour.
func tenth(name string, analysis v1alpha1.Analysis) weir {
	return weir{name: name, analysis: analysis, steps: []v1alpha1.Step{{Weight: new(intstr.FromInt32(10)), Gates: &v1alpha1.Gates{Hold: "1h"}}}}
}

func kayenta() controller {
	return other{rival.Kayenta{Every: 10 * time.Minute, Lifetime: time.Hour}, []float64{0.1}}
}

// forAnHour give the new version a tenth of the traffic for an hour.
func forAnHour() []controller {
	return []controller{
		tenth(weirName, v1alpha1.Analysis{}),
		other{rival.Argo(1, 0), []float64{0.1}}, other{rival.Argo(1, 2), []float64{0.1}}, other{rival.Flagger(), []float64{0.1}}, kayenta(),
	}
}

// variants are the same, and Weir with other settings.
func variants() []controller {
	twoPods := tenth("Weir, replicas 2", v1alpha1.Analysis{})
	twoPods.steps[0].Replicas = new(intstr.FromInt32(2))
	return append(forAnHour(), twoPods,
		tenth("Weir, warmUp 0s", v1alpha1.Analysis{WarmUp: "0s"}), tenth("Weir, sensitive", v1alpha1.Analysis{Sensitivity: v1alpha1.SensitivityHigh}))
}

// warmUps are Weir with different times for which pods are cold.
func warmUps() []controller {
	var all []controller
	for _, warmUp := range []v1alpha1.Duration{"0s", "30s", "60s"} {
		w := tenth("warmUp "+string(warmUp), v1alpha1.Analysis{WarmUp: warmUp})
		w.steps[0].Gates.Hold = "15m"
		all = append(all, w)
	}
	return all
}
