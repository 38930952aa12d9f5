package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// An analysisRun is one use of Argo's templates.
type analysisRun struct {
	// templates are the kinds and names of those that were read.
	templates        []string
	metrics, dryRuns []*field
	args             map[string]string

	hasLimits bool
	// length is how long its measurements take.
	length time.Duration
	// lost names the first check that is not carried over.
	lost string
}

// argoAnalysis adds the limits of an analysis, which may be unset.
func (c *Conversion) argoAnalysis(analysis *field) *analysisRun {
	run := &analysisRun{args: map[string]string{}}
	c.argoTemplates(run, analysis)
	for _, m := range run.metrics {
		name := m.at("name").text()
		isAdvisory := slices.ContainsFunc(run.dryRuns, func(f *field) bool {
			matches, _ := regexp.MatchString(f.at("metricName").text(), name) // An invalid pattern leaves the metric required.
			return matches
		})
		switch err := c.argoMetric(run, m, isAdvisory); {
		case err == nil:
			run.hasLimits = true
		case isAdvisory:
			c.lose(m, err.Error())
		default:
			c.loseCheck(m, err)
			run.lost = cmp.Or(run.lost, name, "check")
		}
	}
	return run
}

// argoTemplates collects the metrics and arguments of an analysis or a template, and of the templates that it names.
func (c *Conversion) argoTemplates(run *analysisRun, parent *field) {
	for _, ref := range parent.at("templates").items() {
		kind, namespace, name := "AnalysisTemplate", c.old.GetNamespace(), ref.at("templateName").text()
		if ref.at("clusterScope").isTrue() {
			kind, namespace = "ClusterAnalysisTemplate", ""
		}
		if slices.Contains(run.templates, kind+name) {
			continue
		}
		run.templates = append(run.templates, kind+name)
		if spec, err := c.template(kind, namespace, name); err != nil {
			c.loseCheck(ref, err)
			run.lost = cmp.Or(run.lost, name, "check")
		} else {
			c.argoTemplates(run, spec)
		}
	}
	parent.skip("measurementRetention", "analysisRunMetadata")
	run.metrics, run.dryRuns = append(run.metrics, parent.at("metrics").items()...), append(run.dryRuns, parent.at("dryRun").items()...)
	for _, arg := range parent.at("args").items() {
		key, from := "args."+arg.at("name").text(), arg.at("valueFrom")
		path := strings.SplitN(strings.NewReplacer("['", ".", "']", "").Replace(from.at("fieldRef", "fieldPath").text()), ".", 3)
		switch hash := from.at("podTemplateHashValue").text(); {
		case hash == "Latest":
			run.args[key] = canaryHash
		case hash == "Stable":
			run.args[key] = stableHash
		case path[0] == "metadata" && c.root.at(path...).isSet():
			if run.args[key] = c.root.at(path...).text(); len(path) > 2 {
				c.change("the queries have today's value of %s: if it changes with a release, select the pods with %s instead", c.root.at(path...), canaryPods)
			}
		case from.isSet():
			delete(run.args, key)
		case arg.at("value").value != nil:
			run.args[key] = arg.at("value").text()
		}
	}
}

// argoMetric adds the limits of a metric.
func (c *Conversion) argoMetric(run *analysisRun, m *field, isAdvisory bool) error {
	prometheus := m.at("provider", "prometheus")
	switch {
	case m.at("provider", "job").isSet():
		return errors.New(useSmokeTest)
	case !prometheus.isSet() || prometheus.at("rangeQuery").isSet():
		return errOtherProvider
	}
	var errs []error
	text := func(f *field) string {
		value, err := expand(f.text(), run.args)
		errs = append(errs, err)
		return value
	}
	// Argo Rollouts has validated these values. Those that are not set are zero.
	count, _ := strconv.ParseInt(text(m.at("count")), 10, 32)
	failures, _ := strconv.ParseInt(text(m.at("failureLimit")), 10, 32)
	interval, _ := time.ParseDuration(text(m.at("interval")))
	delay, _ := time.ParseDuration(text(m.at("initialDelay")))
	q := check{
		name: m.at("name").text(), query: text(prometheus.at("query")), address: text(prometheus.at("address")),
		interval: interval, failAfter: int32(failures) + 1, isAdvisory: isAdvisory,
	}
	success, failure := text(m.at("successCondition")), text(m.at("failureCondition"))
	if err := errors.Join(errs...); err != nil {
		return err
	}
	if failures < 0 {
		return errors.New("a Condition cannot wait for successes without failing")
	}
	var err error
	if q.limits, err = argoLimits(success, failure); err != nil {
		return err
	}
	if err := c.addCheck(q); err != nil {
		return err
	}
	if argoNoData.MatchString(withoutSpaces(success)) || argoNoData.MatchString(withoutSpaces(failure)) {
		c.change("metric %s no longer passes or fails on an empty result or NaN, and the release waits instead. If a good version can have no value, "+
			"append '> -Inf or vector(N)' to the query, where N is a good value", q.name)
	}
	c.lose(m.at("initialDelay"), "Weir measures from the start of a release")
	run.length = max(run.length, delay+time.Duration(max(0, count-1))*interval)
	return nil
}

var (
	// argoComparison matches a comparison of the result with a number, without spaces.
	argoComparison = regexp.MustCompile(`^(?:result(?:\[0\])?|asFloat\(result(?:\[0\])?\))(<=?|>=?|==|!=)(-?\d+(?:\.\d+)?)$`)
	// argoNoData matches the usual tests for a missing value, for which Weir waits.
	argoNoData = regexp.MustCompile(`^((len\(result\)==0|isNaN\(result(\[0\])?\))\|\||len\(result\)>0&&)+`)

	opposite  = map[string]string{"<": ">=", "<=": ">", ">": "<=", ">=": "<", "==": "!="}
	operators = map[string][]v1alpha1.Operator{
		"<": {v1alpha1.LessThan}, "<=": {v1alpha1.LessThanOrEqual}, ">": {v1alpha1.GreaterThan}, ">=": {v1alpha1.GreaterThanOrEqual},
		"!=": {v1alpha1.LessThan, v1alpha1.GreaterThan},
	}
)

func withoutSpaces(text string) string { return strings.Join(strings.Fields(text), "") }

// argoLimits returns the values that are no success or that are a failure.
func argoLimits(success, failure string) (limits []v1alpha1.Limit, err error) {
	for _, c := range []struct {
		text, separator string
		isNegated       bool
	}{{success, "&&", true}, {failure, "||", false}} {
		if c.text == "" {
			continue
		}
		for part := range strings.SplitSeq(argoNoData.ReplaceAllString(withoutSpaces(c.text), ""), c.separator) {
			m := argoComparison.FindStringSubmatch(part)
			if m != nil && c.isNegated {
				m[1] = opposite[m[1]]
			}
			if m == nil || operators[m[1]] == nil {
				return nil, fmt.Errorf("%q is no plain limit: write a Condition (docs/analysis/templates.md)", c.text)
			}
			for _, operator := range operators[m[1]] {
				limits = append(limits, v1alpha1.Limit{Operator: operator, Value: m[2]})
			}
		}
	}
	return limits, nil
}
