package prometheus

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestCountsAndSums(t *testing.T) {
	classic := func(name, pod string, value int) string {
		return fmt.Sprintf(`{"metric":{"__name__":%q,"pod":%q},"values":[[%d,"%d"]]}`, name, pod, noon.Unix(), value)
	}
	native := func(pod string) string {
		return fmt.Sprintf(`{"metric":{"__name__":"d","pod":%q},"histograms":[[%d,{"count":"7","sum":"2","buckets":[[0,"0.25","0.5","7"]]}]]}`, pod, noon.Unix())
	}
	answer := answers("matrix", "d_count{", "["+classic("d_count", "both", 7)+"]", "d_sum{", "["+classic("d_sum", "both", 2)+"]",
		"d{", "["+native("native")+","+classic("d", "summary", 1)+"]")
	var got []string
	s := serve(t, func(w http.ResponseWriter, r *http.Request) {
		got = append(got, r.FormValue("query"))
		answer(w, r)
	}, func(spec *v1alpha1.PrometheusSource, _ *Options) {
		spec.NamespaceIsolation = &v1alpha1.NamespaceIsolation{}
	})
	series, err := s.CountsAndSums(t.Context(), `d_count{a="b"}`, shopOwners([]string{"both", "native", "summary"}), noon.Add(-time.Minute), noon)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range series {
		for _, sample := range s.Samples {
			got = append(got, fmt.Sprint(s.Owner, " ", s.Labels["__name__"], " ", sample.Value))
		}
	}
	if diff := cmp.Diff([]string{
		`d_count{a="b",namespace="shop",pod=~"both|native|summary"}[60000ms]`,
		`d_sum{a="b",namespace="shop",pod=~"both|native|summary"}[60000ms]`,
		`d{a="b",namespace="shop",pod=~"native|summary"}[60000ms]`,
		"both d_count 7", "both d_sum 2", "native d_count 7", "native d_sum 2",
	}, got); diff != "" {
		t.Error(diff)
	}
}

func TestNativeSumsAreSplit(t *testing.T) {
	answer := answers("matrix", "d_count{", "[]", "d{", fmt.Sprintf(`[{"metric":{"__name__":"d"},"histograms":[[%d,{"count":"7","sum":"2"}]]}]`, noon.Unix()))
	s := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if query := r.FormValue("query"); strings.HasPrefix(query, "d{") && strings.Contains(query, "a|b") {
			respond(http.StatusUnprocessableEntity, `{"status":"error","errorType":"execution","error":"too many samples"}`)(w, r)
			return
		}
		answer(w, r)
	})
	series, err := s.CountsAndSums(t.Context(), "d_count", shopOwners([]string{"a", "b"}), noon.Add(-time.Minute), noon)
	if err != nil || len(series) != 4 {
		t.Errorf("got %d series and %v, want a count and a sum for each pod", len(series), err)
	}
}
