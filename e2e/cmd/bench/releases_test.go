package main

import (
	"encoding/json"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/weir-dev/weir/e2e/framework"
)

// Scripts read these keys of bench.json.
func TestReleasesReportTheMedianRun(t *testing.T) {
	took := func(seconds float64, controller string) clusterUsage {
		return clusterUsage{usage: usage{Seconds: seconds, CPU: cpuTimes{apiServer: seconds, scheduler: 1, controller: seconds}}}
	}
	var f releasesFigures
	for _, seconds := range []float64{20, 40, 10} {
		f.add(releasesRun{
			Deployments: took(10, ""), Weir: took(seconds, framework.ControllerName), Memory: memory{Resident: 2 * seconds},
			SecondDeployments: took(8, ""), Previous: took(80, framework.PreviousControllerName),
		})
	}
	text, err := json.Marshal(f)
	framework.Must(t, err)
	var figures map[string]any
	framework.Must(t, json.Unmarshal(text, &figures))
	for key, want := range map[string]float64{
		"deployments.seconds": 10, "weir.seconds": 20, "previous.seconds": 80, "deployments_before_previous.seconds": 8, "memory.resident_mb": 40,
		"wall_ratio_to_deployments": 2, "cpu_ratio_to_previous": 0.25, "deployments_drift": 1.25, "scheduler_drift": 1,
	} {
		if got, _, _ := unstructured.NestedFloat64(figures, strings.Split(key, ".")...); got != want {
			t.Errorf("%s is %v, want %v", key, got, want)
		}
	}
}
