package diagnose

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestValidateCounters(t *testing.T) {
	type list = []v1alpha1.Selector
	for settings, want := range map[*v1alpha1.CountersMetric]string{
		nil:                                        "[]",
		{Work: list{`jobs_total{result="ok"}`}}:    "[]",
		{Work: list{`jobs_total{queue="mail"}`}}:   "sums over the label queue",
		{Work: list{"queue_length"}}:               "ends in _total or _count",
		{Ignore: list{"a_total", "rate(a_total)"}}: "m.counters.ignore[1]",
	} {
		errs := validateMetric(v1alpha1.Metric{Type: v1alpha1.MetricCounters, Counters: settings}, nil, field.NewPath("m"))
		if got := fmt.Sprint(errs); !strings.Contains(got, want) {
			t.Errorf("%+v: got %s, want %s", settings, got, want)
		}
	}
}

func TestCounterLabelsNeedUnderscores(t *testing.T) {
	for text, want := range map[v1alpha1.Selector]int{`jobs_total{error_type=""}`: 0, `jobs_total{"error.type"=""}`: 1} {
		if errs := validateCounter(text, field.NewPath("work")); len(errs) != want {
			t.Errorf("%s: got %v, want %d errors", text, errs, want)
		}
	}
}
