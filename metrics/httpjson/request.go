package httpjson

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/google/cel-go/cel"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/httpclient"
	"github.com/weir-dev/weir/metrics/internal/placeholder"
	"github.com/weir-dev/weir/metrics/promql"
)

// prepared is a request with its placeholders expanded, and the expressions for its response.
type prepared struct {
	url, body string
	// time is nil if the metric has no such expression.
	value, time *expression
}

// Validate checks a query without sending it. spec is nil if the source is not known. Errors name the
// invalid field.
func Validate(q metrics.ConditionQuery, spec *v1alpha1.HTTPSource) error {
	_, err := prepare(q, spec, time.Time{})
	return err
}

// Placeholders returns the names of the placeholders that a query uses.
func Placeholders(query v1alpha1.HTTPQuery) []string {
	names := placeholder.Names(query.Body)
	for _, param := range query.QueryParams {
		names = append(names, placeholder.Names(param.Value)...)
	}
	return names
}

// checkPods returns an error if the query selects a version without pods. An endpoint could report no
// errors for it.
func checkPods(q metrics.ConditionQuery) error {
	for _, name := range Placeholders(*q.Metric.HTTP) {
		if name == "canaryPods" && len(q.Request.CanaryPods) == 0 || name == "stablePods" && len(q.Request.StablePods) == 0 {
			return failure(metrics.NoSeries, "there are no pods for {{%s}}", name)
		}
	}
	return nil
}

// prepare returns the request for the interval that ends at end. It has no URL if spec is nil.
func prepare(q metrics.ConditionQuery, spec *v1alpha1.HTTPSource, end time.Time) (p prepared, err error) {
	query, values := q.Metric.HTTP, placeholderValues(q, end)
	if p.value, err = compile("http.value", query.Value, cel.DoubleType); err != nil {
		return p, err
	}
	if query.Time != "" {
		if p.time, err = compile("http.time", query.Time, cel.TimestampType); err != nil {
			return p, err
		}
	}
	if p.body, err = expandBody(query.Body, values); err != nil {
		return p, fmt.Errorf("http.body: %w", err)
	}
	params := url.Values{}
	for i, param := range query.QueryParams {
		value, err := placeholder.Expand(param.Value, values)
		if err != nil {
			return p, fmt.Errorf("http.queryParams[%d].value: %w", i, err)
		}
		params.Set(param.Name, value)
	}
	if spec == nil {
		return p, nil
	}
	if p.body != "" && spec.Method != http.MethodPost {
		return p, errors.New("http.body needs a MetricSource with the method POST: use queryParams, or another source")
	}
	target, err := endpointURL(spec.URL, q.Request.Namespace, q.Request.Workload)
	if err != nil {
		return p, err
	}
	for i, param := range query.QueryParams {
		for fixed := range target.Query() {
			if isSameParam(param.Name, fixed) {
				return p, fmt.Errorf("http.queryParams[%d].name: the url of the MetricSource sets %q: remove the parameter", i, param.Name)
			}
		}
	}
	target.RawQuery = strings.Trim(target.RawQuery+"&"+params.Encode(), "&")
	p.url = target.String()
	return p, nil
}

func placeholderValues(q metrics.ConditionQuery, end time.Time) map[string]string {
	values := map[string]string{"canaryPods": promql.AnyOf(q.Request.CanaryPods), "stablePods": promql.AnyOf(q.Request.StablePods)}
	for name, at := range map[string]time.Time{"start": end.Add(-q.Interval), "end": end} {
		values[name], values[name+"Unix"] = at.UTC().Format(time.RFC3339), strconv.FormatInt(at.Unix(), 10)
	}
	maps.Copy(values, q.Values)
	return values
}

// isSameParam reports whether a server could let one parameter replace the other. Some ignore case or
// punctuation, or read name[key] as a part of name.
func isSameParam(a, b string) bool {
	path := func(name string) string {
		name = strings.NewReplacer(" ", "", ".", "", "_", "", "-", "", "]", "").Replace(strings.ToLower(name))
		return strings.Trim(name, "[") + "["
	}
	return strings.HasPrefix(path(a), path(b)) || strings.HasPrefix(path(b), path(a))
}

// expandBody expands the placeholders of a JSON text. Only Unix times may stand outside its strings, so
// no value can change its structure.
func expandBody(body string, values map[string]string) (string, error) {
	body = strings.NewReplacer("{{startUnix}}", values["startUnix"], "{{endUnix}}", values["endUnix"]).Replace(body)
	if err := json.Unmarshal([]byte(body), new(json.RawMessage)); body != "" && err != nil {
		return "", fmt.Errorf("it must be JSON, with placeholders inside strings: %w", err)
	}
	escaped := map[string]string{}
	for name, value := range values {
		quoted, _ := json.Marshal(value) // Every string can be encoded.
		escaped[name] = string(quoted[1 : len(quoted)-1])
	}
	return placeholder.Expand(body, escaped)
}

// endpointURL expands the URL of a MetricSource.
func endpointURL(raw, namespace, workload string) (target *url.URL, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("spec.http.url: %w", err)
		}
	}()
	const example = "https://checks.example.com/{{namespace}}/{{workload}}"
	// A host with braces does not parse, so no placeholder can choose the server.
	if _, err := httpclient.CheckURL(raw, example); err != nil {
		return nil, err
	}
	// Escaping does not help with these, because servers decode a path before they normalize it.
	if strings.HasPrefix(workload, ".") || strings.ContainsAny(workload, `/\`) {
		return nil, fmt.Errorf("the name %q cannot be part of a URL", workload)
	}
	escape := func(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }
	if raw, err = placeholder.Expand(raw, map[string]string{"namespace": escape(namespace), "workload": escape(workload)}); err != nil {
		return nil, err
	}
	if target, err = httpclient.CheckURL(raw, example); err != nil {
		return nil, err
	}
	if _, err := url.ParseQuery(target.RawQuery); err != nil || strings.Contains(target.RawQuery, " ") || target.Fragment != "" {
		return nil, errors.New("it has a space, #, ; or % that must be percent-encoded")
	}
	return target, nil
}
