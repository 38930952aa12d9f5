package promql

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

// Division is a quotient within a query.
type Division struct{ Dividend, Divisor string }

// Divisions returns the vector-by-vector divisions in a query, outermost first, or nil if the query is invalid.
func Divisions(query string) []Division {
	var found []Division
	for _, b := range queryNodes[*parser.BinaryExpr](query) {
		if b.Op == parser.DIV && b.LHS.Type() == parser.ValueTypeVector && b.RHS.Type() == parser.ValueTypeVector {
			found = append(found, Division{Dividend: b.LHS.String(), Divisor: b.RHS.String()})
		}
	}
	return found
}

// LacksDefault reports whether the dividend selects a strict subset of the divisor's series, such as the failed
// requests, and has no value until one of them exists.
func (d Division) LacksDefault() bool {
	return !Alternative(d.Dividend) && slices.ContainsFunc(Selectors(d.Dividend), func(some Selector) bool {
		return slices.ContainsFunc(Selectors(d.Divisor), func(all Selector) bool { return some.Within(all) && !all.Within(some) })
	})
}

// Counts reports whether a query calls a function that applies only to counters or histograms.
func Counts(query string) bool {
	return slices.ContainsFunc(queryNodes[*parser.Call](query), func(c *parser.Call) bool {
		return slices.Contains([]string{"rate", "irate", "increase", "histogram_quantile"}, c.Func.Name)
	})
}

// Alternative reports whether a query uses the "or" operator, which can supply a default value.
func Alternative(query string) bool {
	return slices.ContainsFunc(queryNodes[*parser.BinaryExpr](query), func(b *parser.BinaryExpr) bool { return b.Op == parser.LOR })
}

// Selectors returns the selectors in a query that have a metric name, without their ranges and offsets.
func Selectors(query string) []Selector {
	var found []Selector
	for _, v := range queryNodes[*parser.VectorSelector](query) {
		plain := parser.VectorSelector{Name: v.Name, LabelMatchers: v.LabelMatchers}
		if s, err := ParseSelector(plain.String()); err == nil {
			found = append(found, s)
		}
	}
	return found
}

// ProxyAdvice says how to select the new version in a query that satisfies [IsOfProxy].
const ProxyAdvice = `in the series of a gateway or a caller, select the Service NAME-canary to which a route sends its requests (on ingress-nginx, canary!=""), ` +
	"or use type Ratio with signal RequestErrors"

var (
	// gatewayNames matches the metrics of gateways and other observers of the traffic, and rules that record them.
	gatewayNames = regexp.MustCompile(`(^|:)(nginx_ingress|traefik|envoy|haproxy|kong|apisix|skipper|hubble|aws|outbound)_`)
	// calleeLabels matches the labels in which a proxy names the receiver of a request.
	calleeLabels = regexp.MustCompile(`^(destination_|dst(_|$)|exported_service$|ingress$)`)
	// serviceLabels matches the labels that may name the Service of a request, or the one that led Prometheus to a pod.
	serviceLabels = regexp.MustCompile(`^(job|service|kubernetes_name|destination_service(_name)?)$`)
	// serviceNames matches the Services in the value of such a label, without their domains.
	serviceNames = regexp.MustCompile(`(^|[|(*])[a-z][-a-z0-9]*`)
	// workloadLabels matches the labels in which Prometheus names the workload or the version of a scraped pod.
	workloadLabels = regexp.MustCompile(`^(app|app_kubernetes_io_name|application|deployment|workload|rollouts_pod_template_hash)$`)
)

// IsOfProxy reports whether a query may read series of a gateway or a caller. Their pod label names the proxy's
// pod, so only a Service tells the versions apart.
func IsOfProxy(query string) bool {
	return slices.ContainsFunc(queryNodes[*parser.VectorSelector](query), isOfProxy)
}

func isOfProxy(v *parser.VectorSelector) bool {
	isOfMesh := strings.Contains(v.Name, "istio_") || slices.ContainsFunc(v.LabelMatchers, func(m *labels.Matcher) bool { return calleeLabels.MatchString(m.Name) })
	isOutbound := allows(v, "direction", "outbound") && !allows(v, "direction", "inbound")
	return gatewayNames.MatchString(v.Name) || isOutbound || isOfMesh && (allows(v, "reporter", "source") || allows(v, "reporter", "waypoint"))
}

func allows(v *parser.VectorSelector, label, value string) bool {
	return !slices.ContainsFunc(v.LabelMatchers, func(m *labels.Matcher) bool { return m.Name == label && !m.Matches(value) })
}

// NamesOwnPods reports whether a label of a selector is known to describe the pods that export its series.
func NamesOwnPods(v *parser.VectorSelector, label string) bool {
	if side, _, _ := strings.Cut(label, "_"); side == "source" || side == "destination" { // Istio's proxies report on both sides.
		return allows(v, "reporter", side) && !gatewayNames.MatchString(v.Name)
	}
	return workloadLabels.MatchString(label) && !strings.HasPrefix(v.Name, "kube_") && !strings.Contains(v.Name, ":")
}

// SelectsCanary reports whether a query selects the new version by its pods or by its Service.
func SelectsCanary(query string) bool {
	return slices.Contains(Placeholders(query), "canaryPods") || slices.ContainsFunc(queryNodes[*parser.VectorSelector](query), selectsCanaryService)
}

// selectsCanaryService accepts further Services only in a proxy's series, because the pods' own can select by pod.
func selectsCanaryService(v *parser.VectorSelector) bool {
	return slices.ContainsFunc(v.LabelMatchers, func(m *labels.Matcher) bool {
		namesCanary := strings.Contains(m.Value, "-canary") && (m.Type == labels.MatchEqual || m.Type == labels.MatchRegexp)
		if isOfProxy(v) { // In the series of ingress-nginx, only the canary's requests have the label canary.
			return namesCanary || m.Name == "canary" && !m.Matches("")
		}
		return namesCanary && serviceLabels.MatchString(m.Name) && !strings.ContainsAny(m.Value, "|?")
	})
}

// AddCanaryServices makes each matcher of a Service in expr also select that Service's canary. It changes nothing
// if expr selects a canary's Service, because it then tells the versions apart.
func AddCanaryServices(expr parser.Expr) {
	selectors := nodes[*parser.VectorSelector](expr)
	if slices.ContainsFunc(selectors, selectsCanaryService) {
		return
	}
	for _, v := range selectors {
		for _, m := range v.LabelMatchers {
			pattern := patternOf(m)
			if serviceLabels.MatchString(m.Name) && isOfCallee(v, m) && serviceNames.MatchString(m.Value) && !isExclusion(m) {
				wide, _ := labels.NewMatcher(labels.MatchRegexp, m.Name, pattern+"|"+serviceNames.ReplaceAllString(pattern, "${0}-canary"))
				*m = *cmp.Or(wide, m) // A name may turn out to be part of a character class.
			}
		}
	}
}

// Narrowed returns the query with the matcher label=~pattern added to every selector.
func Narrowed(query, label, pattern string) (string, error) {
	matcher, err := labels.NewMatcher(labels.MatchRegexp, label, pattern)
	if err != nil {
		return "", fmt.Errorf("%q is no pattern: %w", pattern, err)
	}
	expr, err := grammar.ParseExpr(query)
	if err != nil {
		return "", fmt.Errorf("cannot parse %q: %w", query, err)
	}
	for _, v := range nodes[*parser.VectorSelector](expr) {
		v.LabelMatchers = append(v.LabelMatchers, matcher)
	}
	return expr.String(), nil
}

// queryNodes is like nodes for the text of a query. It returns nil if the query is invalid.
func queryNodes[T parser.Node](query string) []T {
	expr, err := grammar.ParseExpr(query)
	if err != nil {
		return nil
	}
	return nodes[T](expr)
}

// nodes returns the nodes of an expression that have type T, outermost first.
func nodes[T parser.Node](expr parser.Expr) (found []T) {
	parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
		if n, ok := node.(T); ok {
			found = append(found, n)
		}
		return nil
	})
	return found
}
