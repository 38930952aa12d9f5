package plan

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
)

func TestRingPlan(t *testing.T) {
	r := fixture.Ring()
	r.Spec.Datacenters[1].Steps = []v1alpha1.CassandraStep{{Nodes: intstr.FromString("100%"), Gates: &v1alpha1.Gates{Hold: "10m"}}}
	p := MakeRing(r, map[string][]time.Duration{"eu-1": {time.Minute, 90 * time.Second, 48 * time.Hour}, "us-1": {0}}, 0)
	want := `A release takes about 1h55m, if all goes well:
  before the first node: 2m, until the templates have stopped changing
  eu-1: 3 nodes, one after another: 6m (based on their last starts); holds of 35m
  us-1: 1 node, one after another: 2m (a guess: their start times are unknown); holds of 10m
  between datacenters: 1h
It also waits for approvals: next.
A node needs about 30s after its start to show that it is connected. Add the time that each
takes to drain. In a large ring with little traffic, the first restart may wait some minutes more.
`
	if diff := cmp.Diff(want, p.String()); diff != "" {
		t.Errorf("the plan: -want, +got:\n%s", diff)
	}
}

func TestRingPlanByRack(t *testing.T) {
	r := fixture.Ring()
	r.Spec.RestartBy, r.Spec.Steps, r.Status.Nodes = v1alpha1.RestartByRack, nil, nil
	for _, rack := range []string{"a", "b", "c"} {
		r.Status.Nodes = append(r.Status.Nodes, v1alpha1.CassandraNodeStatus{Datacenter: "eu-1", Rack: rack})
	}
	for result, want := range map[v1alpha1.CheckResult]string{v1alpha1.CheckPass: "30 nodes, rack by rack: 12m", v1alpha1.CheckWarn: "30 nodes, one after another: 1h30m"} {
		r.Status.Checks = []v1alpha1.CassandraCheck{{Name: "whole-racks", Result: result}}
		if got := MakeRing(r, map[string][]time.Duration{"eu-1": slices.Repeat([]time.Duration{time.Minute}, 30)}, 2*time.Minute).String(); !strings.Contains(got, want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}
