// Package shoptest reads the metrics of the sample app in tests.
package shoptest

import (
	"net/http"
	"testing"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// Served returns the number of requests that the app at url has answered, by status code.
func Served(t *testing.T, client *http.Client, url string) map[string]int {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url+"/metrics", nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	served := map[string]int{}
	for _, series := range families["http_requests_total"].GetMetric() {
		for _, label := range series.GetLabel() {
			if label.GetName() == "code" {
				served[label.GetValue()] += int(series.GetCounter().GetValue())
			}
		}
	}
	if len(served) == 0 {
		t.Fatalf("%s has no series of http_requests_total", url)
	}
	return served
}
