package migrate

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// argoScaleDownDelay is how many seconds Argo Rollouts keeps the old pods by default, if it controls the traffic.
const argoScaleDownDelay = 30

func (c *Conversion) argoSteps(strategy *field) {
	full, s := atWeight(v1alpha1.FullWeight), strategy.at("blueGreen")
	if s.isSet() {
		c.argoPreview(s)
		c.argoGate(full, s.at("postPromotionAnalysis"))
	} else {
		s = strategy.at("canary")
		c.argoCanary(s)
	}
	var delay int32
	if c.Spec.Traffic != nil {
		delay = s.at("scaleDownDelaySeconds").number(argoScaleDownDelay)
	}
	if delay > 0 || weightOf(c.lastExposure()) < v1alpha1.FullWeight {
		c.hold(full, seconds(delay))
	}
}

func (c *Conversion) argoPreview(blueGreen *field) {
	step := preview(intstr.FromString("100%"))
	if n := blueGreen.at("previewReplicaCount").number(0); n > 0 {
		step = preview(intstr.FromInt32(n))
	}
	isManual := blueGreen.at("autoPromotionEnabled").text() == "false"
	if !isManual {
		c.hold(step, seconds(blueGreen.at("autoPromotionSeconds").number(0)))
	}
	c.argoGate(step, blueGreen.at("prePromotionAnalysis"))
	if isManual {
		c.approve(step, "promote")
	}
}

// argoCanary converts steps that either change the exposure or wait. One of Weir's does both.
func (c *Conversion) argoCanary(canary *field) {
	background := c.argoAnalysis(canary.at("analysis")).lost
	total := max(1, canary.at("trafficRouting", "maxTrafficWeight").number(100))
	exposure, headers := atWeight(0), map[string][]v1alpha1.Match{}
	for _, step := range canary.at("steps").items() {
		if f := step.at("setWeight"); f.isSet() {
			next := atWeight(int32(int64(f.number(0)) * int64(v1alpha1.FullWeight) / int64(total)))
			if weightOf(next) > weightOf(exposure) && !isWithoutTraffic(exposure) { // The analysis could have stopped each increase.
				c.replaceCheck(exposure, background)
			}
			if weightOf(next) < weightOf(exposure) {
				c.lose(f, "weights cannot decrease, so the canary keeps the higher one")
			} else if exposure.Weight = next.Weight; weightOf(next) > 0 {
				c.hold(exposure, 0)
			}
		}
		switch scale := step.at("setCanaryScale"); {
		case scale.at("matchTrafficWeight").isTrue():
			exposure.Replicas = nil
		case scale.at("replicas").isSet():
			exposure.Replicas = new(intstr.FromInt32(scale.at("replicas").number(0)))
		case scale.at("weight").isSet():
			exposure.Replicas = new(intstr.FromString(fmt.Sprint(min(100, int64(scale.at("weight").number(0))*100/int64(total)), "%")))
		}
		if route := step.at("setHeaderRoute"); route.isSet() && c.canMatch() {
			exposure.Matches = c.argoMatches(route, headers)
		}
		c.argoWait(exposure, step)
	}
	c.replaceCheck(exposure, background)
}

// argoMatches adds or removes a header route, and returns the matches of all routes.
func (c *Conversion) argoMatches(route *field, routes map[string][]v1alpha1.Match) (all []v1alpha1.Match) {
	var matches []v1alpha1.Match
	for _, m := range route.at("match").items() {
		// On Istio, any header selects a request. The plugin for Gateway API requires all.
		if len(matches) == 0 || c.Spec.Provider() == v1alpha1.ProviderIstio {
			matches = append(matches, v1alpha1.Match{})
		}
		last := &matches[len(matches)-1]
		last.Headers = append(last.Headers, valueMatch(m.at("headerName").text(), m.at("headerValue")))
	}
	routes[route.at("name").text()] = matches
	for _, name := range slices.Sorted(maps.Keys(routes)) {
		all = append(all, routes[name]...)
	}
	return all
}

// argoWait converts what a step waits for. A kind of step that it does not know may be a check.
func (c *Conversion) argoWait(exposure v1alpha1.Step, step *field) {
	for _, key := range step.keys() {
		switch f := step.at(key); key {
		case "setWeight", "setCanaryScale", "setHeaderRoute":
		case "setMirrorRoute":
			c.lose(f, "a step with mirror copies all kinds of request, so add one only if that is safe")
		case "analysis":
			c.argoGate(exposure, f)
		case "pause":
			if d, err := time.ParseDuration(f.at("duration").text()); err == nil {
				c.hold(exposure, d)
			} else if n := f.at("duration").number(-1); n >= 0 {
				c.hold(exposure, seconds(n))
			} else {
				c.lose(f.at("duration"), "it is no duration, so the step waits for an approval")
				c.approve(exposure, key)
			}
		default:
			c.loseCheck(f, "Weir has no such step")
			c.replaceCheck(exposure, key)
		}
	}
}

// argoGate converts an analysis that a release waits for.
func (c *Conversion) argoGate(exposure v1alpha1.Step, analysis *field) {
	run := c.argoAnalysis(analysis)
	if run.hasLimits {
		c.measure(exposure, run.length)
	}
	c.replaceCheck(exposure, run.lost)
}
