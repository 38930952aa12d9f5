package migrate

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// The API's limits.
const maxSteps, maxMetrics = 30, 20

// atWeight returns a step with a weight in parts per 10,000. Above one percent, it rounds down to whole ones.
func atWeight(weight int32) v1alpha1.Step {
	if weight > 0 && weight < 100 {
		return v1alpha1.Step{Weight: new(intstr.FromString(v1alpha1.FormatWeight(weight)))}
	}
	return v1alpha1.Step{Weight: new(intstr.FromInt32(min(weight/100, 100)))}
}

func weightOf(s v1alpha1.Step) int32 {
	weight, _ := v1alpha1.ParseWeight(s.Weight) // It is from atWeight.
	return weight
}

// preview returns a step with pods and without traffic.
func preview(replicas intstr.IntOrString) v1alpha1.Step {
	s := atWeight(0)
	s.Replicas = &replicas
	return s
}

func isWithoutTraffic(s v1alpha1.Step) bool { return weightOf(s) == 0 && s.ID() == "" }

// hold stays at an exposure for d, and returns the gates of that step. It extends the last step if that has the
// same exposure, unless it has approvals, which Weir asks for last.
func (c *Conversion) hold(exposure v1alpha1.Step, d time.Duration) *v1alpha1.Gates {
	c.Lasted += d
	if !c.hasRoutes() && weightOf(exposure) > 0 && exposure.Replicas != nil {
		exposure.Replicas = nil
		c.change("without a route, the weight sets the number of the canary's pods, so setCanaryScale applies only at weight 0")
	}
	if n := len(c.Spec.Steps); n > 0 {
		last := c.Spec.Steps[n-1]
		if exposure.Gates = last.Gates; len(last.Gates.Approvals) == 0 && equality.Semantic.DeepEqual(last, exposure) {
			last.Gates.Hold = duration(last.Gates.Hold.Or(0) + d)
			return last.Gates
		}
	}
	exposure.Gates = &v1alpha1.Gates{Hold: duration(d)}
	c.Spec.Steps = append(c.Spec.Steps, exposure)
	return exposure.Gates
}

// measure stays at an exposure for d, and until the analysis has passed. At weight 0, that may never happen.
func (c *Conversion) measure(exposure v1alpha1.Step, d time.Duration) {
	const queryTime = 5 * time.Second
	gates := c.hold(exposure, d)
	for _, m := range c.Limits { // Each limit has time to fail at this exposure.
		if q := m.Condition; q != nil && isWithoutTraffic(exposure) {
			gates.Hold = duration(max(gates.Hold.Or(0), time.Duration(q.FailAfter)*q.Interval.Or(0)+queryTime))
		} else if q != nil { // A step with an analysis gate waits by itself after a bad value.
			gates.Hold = duration(max(gates.Hold.Or(0), q.Interval.Or(0)+queryTime))
		}
	}
	if weightOf(exposure) > 0 {
		gates.Analysis = &v1alpha1.AnalysisGate{Require: v1alpha1.RequirePass}
		return
	}
	c.lateHold = min(d, 2*time.Minute)
	c.change("at weight 0, the limits may lack requests: send some as %s shows. A step with matches may wait for them. "+
		"Any other goes on, so the limits may stop a bad version only once it serves users", Guide)
}

// approve waits for an approval at an exposure, unless name is empty.
func (c *Conversion) approve(exposure v1alpha1.Step, name string) {
	if name != "" {
		name = uniqueName(name, append([]string{"status", "scale", "finalizers"}, c.approvals...))
		c.approvals = append(c.approvals, name)
		c.hold(exposure, 0).Approvals = []v1alpha1.ApprovalGate{{Name: name}}
	}
}

// replaceCheck is like approve, but only for the first lost check before the canary has traffic, and the first after.
func (c *Conversion) replaceCheck(exposure v1alpha1.Step, name string) {
	if isEarly := isWithoutTraffic(exposure); name != "" && !slices.Contains(c.replacedEarly, isEarly) {
		c.replacedEarly = append(c.replacedEarly, isEarly)
		c.approve(exposure, name)
	}
}

// loseCheck reports a check. The caller must pass it to replaceCheck.
func (c *Conversion) loseCheck(f *field, why any) {
	c.lose(f, fmt.Sprint(why, ". Until you replace them, a release waits for an approval in place of such checks"))
}

// lastExposure returns that of the last step, or else a step without pods.
func (c *Conversion) lastExposure() v1alpha1.Step {
	if n := len(c.Spec.Steps); n > 0 {
		return c.Spec.Steps[n-1]
	}
	return atWeight(0)
}

// finishSteps lets no step need requests that may not come, and reports the steps that Weir cannot run as they are.
func (c *Conversion) finishSteps() {
	if n := len(c.Spec.Steps); n > 1 && weightOf(c.Spec.Steps[n-2]) == 0 { // Only the last step is sure to have requests.
		last := c.Spec.Steps[n-1].Gates
		last.Hold = duration(max(last.Hold.Or(0), c.lateHold))
	}
	for i, s := range c.Spec.Steps {
		mayGetFew := weightOf(s) == 0 && len(c.comparison.Metrics)+len(c.Limits) > 0
		if !isWithoutTraffic(s) && mayGetFew || c.mayPassLater(i) {
			s.Gates.Analysis = &v1alpha1.AnalysisGate{Require: v1alpha1.RequireNoFailure}
		}
	}
	if n := len(c.Spec.Steps); n > maxSteps {
		c.change("the Rollout has %d steps, and Weir accepts %d: remove some before you apply it", n, maxSteps)
	}
	if !c.hasRoutes() && slices.ContainsFunc(c.Spec.Steps, func(s v1alpha1.Step) bool { return weightOf(s) > 0 && weightOf(s) < v1alpha1.FullWeight }) {
		c.change("without a route, the canary's share follows its number of pods, and is at most half until the weight is 100: 'kubectl weir plan' prints the shares")
	}
}

// mayPassLater reports whether a step is too short for the comparison to pass, and the next one can still compare
// the versions at no more than half of the traffic.
func (c *Conversion) mayPassLater(i int) bool {
	const timeToPass = 3 * time.Minute
	s, next := c.Spec.Steps[i], weightOf(c.Spec.Steps[min(i+1, len(c.Spec.Steps)-1)])
	isShort := s.Gates.Hold.Or(0) < timeToPass && s.Gates.Analysis == nil && len(s.Gates.Approvals) == 0
	return isShort && len(c.comparison.Metrics) > 0 && 0 < weightOf(s) && weightOf(s) < next && next <= v1alpha1.FullWeight/2
}

// canMatch reports whether the routes can mirror requests, keep sessions and match several headers.
func (c *Conversion) canMatch() bool {
	return c.hasRoutes() && c.Spec.Provider() != v1alpha1.ProviderIngress
}

// valueMatch converts Istio's form of a match, which both tools use. Its value is empty if the form is unknown.
func valueMatch(name string, f *field) v1alpha1.ValueMatch {
	m := v1alpha1.ValueMatch{Name: name, Type: v1alpha1.MatchRegularExpression}
	switch {
	case f.at("exact").isSet():
		m.Type, m.Value = "", f.at("exact").text()
	case f.at("prefix").isSet():
		m.Value = regexp.QuoteMeta(f.at("prefix").text()) + ".*"
	default:
		m.Value = f.at("regex").text()
	}
	return m
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// uniqueName returns a DNS label like text that is not taken.
func uniqueName(text string, taken []string) string {
	const maxLength = 58 // It leaves room for a number.
	base := notInName.ReplaceAllString(strings.ToLower(text), "-")
	base = cmp.Or(strings.Trim(base[:min(len(base), maxLength)], "-"), "check")
	name := base
	for n := 2; slices.Contains(taken, name); n++ {
		name = fmt.Sprint(base, "-", n)
	}
	return name
}
