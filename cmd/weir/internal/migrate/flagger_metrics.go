package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/promql"
)

// flaggerMetrics adds the limits of a Canary, and returns the name of the first metric that is lost.
func (c *Conversion) flaggerMetrics(analysis *field, interval time.Duration) (lost string) {
	q := check{interval: interval, failAfter: max(1, analysis.at("threshold").number(1))}
	for _, m := range analysis.at("metrics").items() {
		q.name, q.address = m.at("name").text(), c.root.at("spec", "metricsServer").text()
		if err := c.flaggerMetric(m, q); err != nil {
			c.loseCheck(m, err)
			lost = cmp.Or(lost, q.name, "check")
		}
	}
	return lost
}

func (c *Conversion) flaggerMetric(m *field, q check) (err error) {
	ref, bounds, window := m.at("templateRef"), m.at("thresholdRange"), cmp.Or(m.at("interval").text(), "1m")
	isBuiltIn := !ref.isSet() && !m.at("query").isSet()
	if isBuiltIn && q.name == "request-success-rate" {
		return c.addSuccessRate(q.name, cmp.Or(bounds.at("min").text(), m.at("threshold").text()))
	}
	lowest, highest := bounds.at("min").text(), bounds.at("max").text()
	if !bounds.isSet() {
		highest = cmp.Or(m.at("threshold").text(), "0")
	}
	q.limits = slices.DeleteFunc([]v1alpha1.Limit{{Operator: v1alpha1.LessThan, Value: lowest}, {Operator: v1alpha1.GreaterThan, Value: highest}},
		func(l v1alpha1.Limit) bool { return l.Value == "" })
	if isBuiltIn && q.name == "request-duration" {
		if q.query, err = c.durationQuery(window); err != nil {
			return err
		}
		return c.addCheck(q)
	}
	query := m.at("query")
	if ref.isSet() {
		spec, err := c.template("MetricTemplate", cmp.Or(ref.at("namespace").text(), c.old.GetNamespace()), ref.at("name").text())
		if err != nil {
			return err
		}
		if spec.at("provider", "type").text() != "prometheus" {
			spec.take()
			return errOtherProvider
		}
		query, q.address = spec.at("query"), spec.at("provider", "address").text()
	}
	values := map[string]string{
		"name": c.old.GetName(), "namespace": c.old.GetNamespace(), "target": c.Spec.WorkloadRef.Name, "service": c.flaggerService(), "interval": window,
		"ingress": cmp.Or(c.root.at("spec", "ingressRef", "name").text(), c.Spec.WorkloadRef.Name),
	}
	for _, key := range m.at("templateVariables").keys() {
		values["variables."+key] = m.at("templateVariables", key).text()
	}
	if q.query, err = expand(query.text(), values); err != nil {
		return err
	}
	return c.addCheck(q)
}

// addSuccessRate adds a limit for each kind of errors that the comparison counts. lowest is in percent.
func (c *Conversion) addSuccessRate(name, lowest string) error {
	rate, err := strconv.ParseFloat(lowest, 64)
	if err != nil || rate < 0 || rate > 100 {
		return errors.New("it has no minimum between 0 and 100")
	}
	err = errors.New("no counter of failed requests was found: write a Ratio with maxRatio (docs/analysis/templates.md)")
	for _, m := range c.comparison.Metrics {
		if r := m.Ratio; r != nil {
			limit := strconv.FormatFloat(math.Round((100-rate)*1e4)/1e4, 'f', -1, 64) + "%"
			err = c.addLimit(v1alpha1.Metric{Name: name, Type: m.Type, Ratio: &v1alpha1.RatioMetric{Signal: r.Signal, Bad: r.Bad, Total: r.Total, MaxRatio: limit}})
			c.change("metric %s counts requests instead of failed checks. While the stable version exceeds the limit too, only a canary that is worse fails", name)
			if r.Signal != "" { // It counts all requests.
				break
			}
		}
	}
	return err
}

// durationQuery returns the 99th percentile of the canary's latency in milliseconds. Like Flagger, it prefers the
// histogram of the pods' proxies.
func (c *Conversion) durationQuery(window string) (string, error) {
	var histograms []v1alpha1.Selector
	if signals := c.comparison.Signals; signals != nil {
		histograms = slices.Clone(signals.PodDurations)
	}
	for _, m := range c.comparison.Metrics {
		if m.Latency != nil {
			histograms = append(histograms, m.Latency.Histogram)
		}
	}
	podLabel, namespaceLabel := c.comparison.Source.Labels()
	for _, text := range histograms {
		s, err := promql.ParseSelector(string(text))
		if err == nil {
			s, err = s.With(namespaceLabel, "{{namespace}}").WithPattern(podLabel, canaryPods)
		}
		factor, ok := map[string]string{"seconds": "1000 * ", "milliseconds": "", "ms": ""}[s.Name()[strings.LastIndex(s.Name(), "_")+1:]]
		if err == nil && ok { // The histogram may be classic or native.
			return fmt.Sprintf("%shistogram_quantile(0.99, sum by (le) (rate(%s[%s]))) or %[1]shistogram_quantile(0.99, sum(rate(%[4]s[%[3]s])))", factor, s.Named(s.Name()+"_bucket"), window, s), nil
		}
	}
	return "", errors.New("no histogram of the pods' latency was found: write a Condition (docs/analysis/templates.md)")
}
