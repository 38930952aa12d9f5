package prometheus

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/metrics"
)

// TestWorkload checks that Names and Counters select a Deployment's pods by their name pattern.
func TestWorkload(t *testing.T) {
	var got queryRecorder
	s := serve(t, got.handler(answers("vector", "group by", fmt.Sprintf(`[{"metric":{"__name__":"up"},"value":[%v,"1"]},{"metric":{"__name__":"r"},"value":[%v,"1"]}]`, timestamp(0), timestamp(0)))))
	owners := metrics.Owners{Namespace: "shop", Workload: "web"}
	names, err := s.Names(t.Context(), owners, noon)
	if diff := cmp.Diff([]string{"r", "up"}, names); err != nil || diff != "" {
		t.Errorf("-want, +got:\n%s, %v", diff, err)
	}
	_, _ = s.Counters(t.Context(), "r", owners, noon, noon.Add(time.Minute)) // Only the query matters here.
	want := []string{`group by (__name__) ({namespace="shop",pod=~"web-[a-z0-9]+-[a-z0-9]{5}"})`, `r{namespace="shop",pod=~"web-[a-z0-9]+-[a-z0-9]{5}"}[60000ms]`}
	for i, form := range got.forms {
		if form.Get("query") != want[i] {
			t.Errorf("asked %s, want %s", form.Get("query"), want[i])
		}
	}
}

func TestStatefulSet(t *testing.T) {
	var got queryRecorder
	s := serve(t, got.handler(answers("vector", "group by", "[]")))
	_, err := s.Names(t.Context(), metrics.Owners{Namespace: "shop", Workload: "db", WorkloadKind: "StatefulSet"}, noon)
	if want := `group by (__name__) ({namespace="shop",pod=~"db-[0-9]+"})`; err != nil || got.forms[0].Get("query") != want {
		t.Errorf("asked %v with error %v, want %s", got.forms, err, want)
	}
}
