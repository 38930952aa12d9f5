package httpjson_test

import (
	"cmp"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/httpjson"
)

// secret stands for credentials and response text, which no message may show.
const secret = "s3cr3t"

// release returns a release with one Condition, for which values above 1 are bad.
func release(query v1alpha1.HTTPQuery, start time.Time, failAfter, outOf int32) metrics.Request {
	return metrics.Request{
		Namespace: "shop", Workload: "web", CanaryPods: []string{"web-a", "web-b"}, Start: start, StepStart: start,
		Templates: []metrics.Template{{Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{
			Name: "check", Type: v1alpha1.MetricCondition, Condition: &v1alpha1.ConditionMetric{
				HTTP: &query, FailWhen: v1alpha1.Limit{Operator: v1alpha1.GreaterThan, Value: "1"}, FailAfter: failAfter, OutOf: outOf,
			},
		}}}}},
	}
}

func verdict(t *testing.T, s metrics.Source, r metrics.Request) metrics.Verdict {
	t.Helper()
	r.Now = cmp.Or(r.Now, time.Now())
	v, err := evaluate.New(func(context.Context, string) (metrics.Source, error) { return s, nil }).Evaluate(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// serve starts a server, and returns a source for the path in spec.URL.
func serve(t *testing.T, spec v1alpha1.HTTPSource, handler http.HandlerFunc) *httpjson.Source {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	spec.URL = server.URL + spec.URL
	s, err := httpjson.New(spec, []byte("bearer_token: "+secret), (&net.Dialer{}).DialContext)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func compressed(text string) string {
	var out strings.Builder
	w := gzip.NewWriter(&out)
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	return out.String()
}

func TestResponses(t *testing.T) {
	const good, gzipped = `{"v": 0.25, "text": "` + secret + `"}`, "Content-Encoding: gzip"
	huge, list := good+strings.Repeat(" ", 1<<20), "["+strings.Repeat("1,", 999)+"1]"
	start := time.Now().Add(-time.Minute)
	at := func(d time.Duration) string { return fmt.Sprintf(`{"v": 0.25, "at": %d}`, start.Add(d).Unix()) }
	for name, tc := range map[string]struct {
		status                    int
		header, body, value, time string
		hangs                     bool
		// missing is part of the message. If it is empty, the value is 0.25.
		missing string
	}{
		"Number":       {body: good},
		"String":       {body: `{"v": "0.25"}`},
		"BOM":          {body: "\uFEFF" + good},
		"Gzip":         {header: gzipped, body: compressed(good)},
		"Arithmetic":   {body: `{"failed": "1", "total": 400}`, value: "100.0 * double(response.failed) / response.total"},
		"Test":         {body: `{"v": 3}`, value: "response.v > 2 && response.v in [3, 4] ? 0.25 : 2.0"},
		"Filter":       {body: list, value: "double(response.filter(x, x == 1).size()) / 4000.0"},
		"UnixTime":     {body: at(time.Second), time: "response.at"},
		"TextTime":     {body: `{"v": 0.25, "at": "` + time.Now().Format(time.RFC3339) + `"}`, time: "response.at"},
		"Old":          {body: at(-time.Hour), time: "response.at", missing: "older than 2m30s"},
		"Earlier":      {body: at(-time.Second), time: "response.at", missing: "before the analysis began"},
		"Future":       {body: at(time.Hour), time: "response.at", missing: "in the future"},
		"Milliseconds": {body: at(time.Second), time: "response.at * 1000.0", missing: "Unix seconds"},
		"NoTime":       {body: good, time: "timestamp(response.text)", missing: "http.time does not fit"},
		"Cached":       {header: "Age: 99999999999999999999", body: good, missing: "older than"},
		"Absent":       {body: `{}`, missing: `no field "v"`},
		"AbsentKey":    {body: good, value: "response[response.text]", missing: "no such element"},
		"EmptyList":    {body: `[]`, value: "response[0]", missing: "no such element"},
		"Null":         {body: `{"v": null}`, missing: "is null"},
		"NullTest":     {body: `{"v": null}`, value: "response.v ? 2 : 0", missing: "a field is null"},
		"NaN":          {body: `{"v": "NaN"}`, missing: "not a finite number"},
		"Infinite":     {body: good, value: "response.v / 0.0", missing: "not a finite number"},
		"Text":         {body: good, value: "response.text", missing: "gives a string"},
		"Bool":         {body: `{"v": false}`, missing: "gives a bool"},
		"Integer":      {body: good, value: "response.v * 100", missing: "write 100.0"},
		"Loops":        {body: list, value: "response.all(a, response.all(b, a == b)) ? 0 : 2", missing: "too expensive"},
		"Doubling":     {body: `["0123456789"]`, value: "response" + strings.Repeat(".map(a, a+a)", 20) + ".size()", missing: "too expensive"},
		"Sharing":      {body: list, value: "response.map(a, response).size()", missing: "too expensive"},
		"Empty":        {missing: "not valid JSON"},
		"HTML":         {body: "<html>" + secret, missing: "not valid JSON"},
		"TwoValues":    {body: good + good, missing: "not valid JSON"},
		"Truncated":    {header: "Content-Length: 999", body: good, missing: "connection was closed"},
		"Huge":         {body: huge, missing: "larger than 1 MiB"},
		"HugeGzip":     {header: gzipped, body: compressed(huge), missing: "larger than 1 MiB"},
		"BadGzip":      {header: gzipped, body: good, missing: "cannot be understood"},
		"Slow":         {body: good, hangs: true, missing: "no answer within 1s"},
		"Redirect":     {status: 302, header: "Location: /" + secret, body: good, missing: "redirects"},
		"Accepted":     {status: 202, body: good, missing: "status 202"},
		"Unauthorized": {status: 401, body: good, missing: "httpConfigSecretRef"},
		"RateLimit":    {status: 429, body: good, missing: "429"},
		"ServerError":  {status: 503, body: `{"v": 2}`, missing: "status 503"},
	} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32
			spec := v1alpha1.HTTPSource{URL: "/?key=" + secret}
			if tc.hangs {
				spec.Timeout = "1s"
			}
			s := serve(t, spec, func(w http.ResponseWriter, r *http.Request) {
				requests.Add(1)
				if name, value, ok := strings.Cut(tc.header, ": "); ok {
					w.Header().Set(name, value)
				}
				w.WriteHeader(cmp.Or(tc.status, http.StatusOK))
				_, _ = io.WriteString(w, tc.body)
				if tc.hangs {
					_ = http.NewResponseController(w).Flush()
					<-r.Context().Done()
				}
			})
			want, text := v1alpha1.VerdictPass, "0.25,"
			if tc.missing != "" {
				want, text = v1alpha1.VerdictNoData, tc.missing
			}
			for range 2 {
				v := verdict(t, s, release(v1alpha1.HTTPQuery{Value: cmp.Or(tc.value, "response.v"), Time: tc.time}, start, 1, 1))
				if v.Step != want || !strings.Contains(v.Message, text) || strings.Contains(v.Message, secret) {
					t.Fatalf("got %s, %q; want %s, %q", v.Step, v.Message, want, text)
				}
			}
			if n := requests.Load(); n != 1 {
				t.Errorf("got %d requests in one interval", n)
			}
		})
	}
}

// TestRequest checks that an argument cannot leave its place.
func TestRequest(t *testing.T) {
	var got atomic.Value
	s := serve(t, v1alpha1.HTTPSource{URL: "/{{workload}}?ns={{namespace}}", Method: http.MethodPost}, func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got.Store(strings.Join([]string{r.Method, r.RequestURI, r.Header.Get("Weir-Namespace"), r.Header.Get("Authorization"), r.Header.Get("Content-Type"), string(body)}, " "))
	})
	r := release(v1alpha1.HTTPQuery{
		QueryParams: []v1alpha1.HTTPQueryParam{{Name: "q", Value: "{{args.q}}"}}, Value: "response",
		Body: `{"q":"{{args.q}}","pods":"{{canaryPods}}","from":"{{start}}","to":{{endUnix}}}`,
	}, time.Unix(0, 0), 1, 1)
	r.Now = time.Unix(100, 0)
	r.Templates[0].Spec.Parameters = []v1alpha1.Parameter{{Name: "q"}}
	r.Templates[0].Args = map[string]string{"q": `"&ns={{end}}`}
	v := verdict(t, s, r)
	const want = `POST /web?ns=shop&q=%22%26ns%3D%7B%7Bend%7D%7D shop Bearer s3cr3t application/json ` +
		`{"q":"\"\u0026ns={{end}}","pods":"web-a|web-b","from":"1970-01-01T00:01:10Z","to":100}`
	if sent := got.Swap(""); sent != want {
		t.Errorf("%s\n got %v\nwant %s", v.Message, sent, want)
	}
	r.Workload = "../other"
	if v := verdict(t, s, r); got.Load() != "" || !strings.Contains(v.Message, "cannot be part of a URL") {
		t.Errorf("a name with a path: sent %q, and got %q", got.Load(), v.Message)
	}
	r.Workload, r.CanaryPods = "api", nil
	if v := verdict(t, s, r); got.Load() != "" || !strings.Contains(v.Message, "no pods") {
		t.Errorf("no canary pods: sent %q, and got %q", got.Load(), v.Message)
	}
}

func TestValidate(t *testing.T) {
	param := func(name, value string) []v1alpha1.HTTPQueryParam {
		return []v1alpha1.HTTPQueryParam{{Name: name, Value: value}}
	}
	for want, query := range map[string]v1alpha1.HTTPQuery{
		"http.value: column 1: undeclared": {Value: "result.v"},
		"http.time: column":                {Time: "response."},
		`'rate' in "response.a-rate"`:      {Value: "response.a-rate"},
		"write CEL, such as response.":     {Value: "{$.v}"},
		"gives a bool":                     {Value: "response.v > 1"},
		"matches is not available":         {Value: `response.exists(a, a.matches("x")) ? 1 : 0`},
		"only constants":                   {Value: "response.map(a, [a, a]).size()"},
		"map literals":                     {Value: "response.map(a, {1: a, 2: a}).size()"},
		"placeholders inside strings":      {Body: `{"a": {{namespace}}}`},
		"method POST":                      {Body: `{}`},
		"{{args.x}} has no value":          {QueryParams: param("a", "{{args.x}}")},
		`sets "ns"`:                        {QueryParams: param("ns", "other")},
		`sets "NS[]"`:                      {QueryParams: param("NS[]", "other")},
	} {
		query.Value = cmp.Or(query.Value, "response.v")
		source := &v1alpha1.MetricSourceSpec{Type: v1alpha1.SourceHTTP, HTTP: &v1alpha1.HTTPSource{URL: "http://checks.test?ns={{namespace}}"}}
		if err := evaluate.ValidateSource(release(query, time.Time{}, 1, 1).Templates[0], source, "shop"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", query, err, want)
		}
	}
}

func TestNew(t *testing.T) {
	for want, spec := range map[string]v1alpha1.HTTPSource{
		"http or https URL":         {URL: "http://{{namespace}}.test"},
		"credentials do not belong": {URL: "http://a:" + secret + "@checks.test"},
		"{{args.x}} has no value":   {URL: "http://checks.test/{{args.x}}"},
		"percent-encoded":           {URL: "http://checks.test?a=1;ns={{namespace}}"},
		"at most 10s":               {URL: "http://checks.test", Timeout: "1m"},
	} {
		if _, err := httpjson.New(spec, nil, nil); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret) {
			t.Errorf("%+v: got %v, want %q", spec, err, want)
		}
	}
}
