package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/promql"
)

const (
	canaryPods, stablePods = "{{canaryPods}}", "{{stablePods}}"
	// canaryHash and stableHash stand for Argo's hashes until a query is parsed.
	canaryHash, stableHash = "__canary_hash__", "__stable_hash__"

	useSmokeTest = "run it as a smoke test (docs/gates/smoke-tests.md)"
)

var errOtherProvider = errors.New("only instant queries of Prometheus are converted: write a Condition (docs/analysis/templates.md)")

// A check is a query of Prometheus with its limits.
type check struct {
	name, query, address string
	limits               []v1alpha1.Limit
	interval             time.Duration
	failAfter            int32
	isAdvisory           bool
}

// addCheck adds a Condition for each limit.
func (c *Conversion) addCheck(q check) error {
	if len(q.limits) == 0 {
		return errors.New("it has no limit")
	}
	expr, err := c.parse(q.query)
	if err != nil {
		return err
	}
	// Both tools count the failures of a whole release, and Weir those of the last measurements. These must fit into
	// a step's timeout. Both tools also measure at once, and Weir only after an interval.
	const maxFailures, longest = 15, 20 * time.Minute
	failAfter := min(q.failAfter, maxFailures)
	outOf := 2 * failAfter
	interval := duration(min(cmp.Or(q.interval, 30*time.Second), time.Minute, longest/time.Duration(outOf)))
	for _, limit := range q.limits {
		m := v1alpha1.Metric{Name: q.name, Type: v1alpha1.MetricCondition, Condition: &v1alpha1.ConditionMetric{
			Query: c.withDefaults(worst(expr, limit)), FailWhen: limit, Interval: interval, FailAfter: failAfter, OutOf: outOf,
		}}
		if q.isAdvisory {
			m.Role = v1alpha1.RoleAdvisory
		}
		if err := c.addLimit(m); err != nil {
			return err
		}
	}
	if failAfter > 1 {
		c.change("metric %s fails when %d of its last %d measurements are bad, one every %s. Older failures no longer count", q.name, failAfter, outOf, interval)
	}
	if address, err := url.Parse(q.address); err == nil && q.address != "" && q.address != c.comparison.Source.URL {
		c.change("the limits are read from the template's MetricSource: check that it has the same data as %s", address.Host)
	}
	return nil
}

// addLimit adds a metric, unless there is an equal one. As in the old tool, no step waits for it to pass.
func (c *Conversion) addLimit(m v1alpha1.Metric) error {
	m.Role = cmp.Or(m.Role, v1alpha1.RoleGuardrail)
	var names []string
	for _, other := range slices.Concat(c.comparison.Metrics, c.Limits) {
		names = append(names, other.Name)
		if other.Name = m.Name; equality.Semantic.DeepEqual(other, m) {
			return nil
		}
	}
	if len(names) >= maxMetrics {
		return fmt.Errorf("a template has at most %d metrics: add it to a second one", maxMetrics)
	}
	m.Name = uniqueName(m.Name, names)
	c.Limits = append(c.Limits, m)
	for _, problem := range evaluate.Suspect(v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{m}}, nil) {
		c.change("metric %s: %s", m.Name, problem.Detail)
	}
	return nil
}

// worst returns a query for the worst of the values of expr, because a Condition needs exactly one.
func worst(expr parser.Expr, limit v1alpha1.Limit) string {
	switch {
	case expr.Type() != parser.ValueTypeVector:
		return expr.String()
	case limit.Operator == v1alpha1.LessThan || limit.Operator == v1alpha1.LessThanOrEqual:
		return "min(" + expr.String() + ")"
	}
	return "max(" + expr.String() + ")"
}

var placeholder = regexp.MustCompile(`\{\{.*?\}\}`)

// expand replaces the placeholders of either tool.
func expand(text string, values map[string]string) (expanded string, err error) {
	expanded = placeholder.ReplaceAllStringFunc(text, func(p string) string {
		value, ok := values[strings.Trim(p, "{} ")]
		if !ok {
			err = fmt.Errorf("the value of %s is not known", p)
		}
		return value
	})
	return expanded, err
}

// parse parses a query, and makes its selectors tell the versions apart as Weir does.
func (c *Conversion) parse(query string) (parser.Expr, error) {
	expr, err := parser.NewParser(parser.Options{}).ParseExpr(query)
	if err != nil {
		return nil, fmt.Errorf("its query is not PromQL: %w", err)
	}
	parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
		if v, ok := node.(*parser.VectorSelector); ok {
			err = cmp.Or(err, c.rewrite(v))
		}
		return nil
	})
	if c.hasRoutes() { // The workload's Service then leads only to the stable version.
		promql.AddCanaryServices(expr)
	}
	return expr, err
}

// withDefaults lets a share of the requests be zero, or a release would wait for the first failed one.
func (c *Conversion) withDefaults(query string) string {
	for _, d := range promql.Divisions(query) {
		isSum := strings.HasPrefix(strings.TrimLeft(d.Dividend, "(0123456789 *"), "sum(") && len(promql.Selectors(d.Dividend)) == 1
		if isSum && d.LacksDefault() && c.comparison.Source.NamespaceIsolation == nil { // Isolation may refuse a default.
			query = strings.Replace(query, d.Dividend+" / "+d.Divisor, "("+d.Dividend+" or vector(0)) / "+d.Divisor, 1)
		}
	}
	return query
}

var dnsLabel = regexp.MustCompile(`[a-z0-9]([-a-z0-9]*[a-z0-9])?`)

func (c *Conversion) rewrite(v *parser.VectorSelector) error {
	podLabel, _ := c.comparison.Source.Labels()
	advice, isOfProxy := fmt.Sprintf("select the pods with %s=~%q", podLabel, canaryPods), promql.IsOfProxy(v.String())
	if isOfProxy {
		advice = promql.ProxyAdvice
	}
	var kept []*labels.Matcher
	for _, m := range v.LabelMatchers {
		switch pods := c.podsOf(m); {
		case pods == "" && c.selectsRole(m):
			return fmt.Errorf("no pod will match %s: %s", m, advice)
		case pods == "" && c.namesLostService(m, isOfProxy):
			return fmt.Errorf("%s may match nothing, because Weir sends no requests to that Service: %s", m, advice)
		case pods == "":
			m.Value = dnsLabel.ReplaceAllStringFunc(m.Value, func(word string) string { return cmp.Or(c.services[word], word) })
		case m.Type == labels.MatchNotEqual || m.Type == labels.MatchNotRegexp:
			return fmt.Errorf("its query excludes a version by the label %s: %s", m.Name, advice)
		case strings.HasSuffix(m.Name, "pod") || strings.HasSuffix(m.Name, "pod_name"):
			m = &labels.Matcher{Type: labels.MatchRegexp, Name: m.Name, Value: pods}
		case (isOfProxy || !c.isArgo()) && !promql.NamesOwnPods(v, m.Name):
			return fmt.Errorf("%s will no longer select one version, and its series may not be the pods' own: %s", m, promql.ProxyAdvice)
		default:
			if !c.isArgo() { // The label may also tell the pods' own requests from those that they send.
				kept = append(kept, &labels.Matcher{Type: m.Type, Name: m.Name, Value: strings.ReplaceAll(m.Value, c.Serving, c.Spec.WorkloadRef.Name)})
			}
			c.change("the label %s no longer tells the versions apart, so the limits select pods by the label %s: 'kubectl weir check' shows whether they find data", m.Name, podLabel)
			m = &labels.Matcher{Type: labels.MatchRegexp, Name: podLabel, Value: pods}
		}
		kept = append(kept, m)
	}
	v.LabelMatchers = kept
	return nil
}

// podsOf returns the placeholder for the version that a matcher names, or "". With Flagger, the name of the
// Deployment means the canary. With Weir it means both versions, and the stable pods would hide a bad canary.
func (c *Conversion) podsOf(m *labels.Matcher) string {
	names := dnsLabel.FindAllString(m.Value, -1)
	switch {
	case strings.Contains(m.Value, canaryHash):
		return canaryPods
	case strings.Contains(m.Value, stableHash):
		return stablePods
	case c.isArgo(), !mayNameWorkload(m.Name):
		return ""
	case slices.Contains(names, c.Serving):
		return stablePods
	case slices.Contains(names, c.Spec.WorkloadRef.Name):
		return canaryPods
	}
	return ""
}

// mayNameWorkload reports whether the values of a label may name a workload. Istio's canonical service is no
// Service, but a label of the pods.
func mayNameWorkload(label string) bool {
	has := func(word string) bool { return strings.Contains(label, word) }
	return has("canonical") || !slices.ContainsFunc([]string{"__name__", "namespace", "container", "service", "ingress", "route", "host"}, has)
}

// namesLostService reports whether a matcher names a Service whose role no other takes. A proxy may join the name
// with others, as in shop-web-canary-80, where it cannot be replaced safely.
func (c *Conversion) namesLostService(m *labels.Matcher, isOfProxy bool) bool {
	for _, word := range dnsLabel.FindAllString(m.Value, -1) {
		for old, name := range c.services {
			if word == old && name == "" || isOfProxy && word != old && name != old && strings.Contains("-"+word+"-", "-"+old+"-") {
				return true
			}
		}
	}
	return false
}

// selectsRole reports whether a matcher names a label that Argo Rollouts gives to the pods of one version.
func (c *Conversion) selectsRole(m *labels.Matcher) bool {
	strategy := c.root.at("spec", "strategy")
	for _, role := range roleFields {
		for _, key := range append(strategy.at("canary", role, "labels").keys(), strategy.at("blueGreen", role, "labels").keys()...) {
			if strings.HasSuffix(uniqueName(m.Name, nil), uniqueName(key, nil)) {
				return true
			}
		}
	}
	return false
}
