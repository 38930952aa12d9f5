package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
	"github.com/weir-dev/weir/metrics/exporters"
)

// TestInitAdvisesRing checks that init still treats a StatefulSet of Cassandra as a workload, and names the
// command for its ring.
func TestInitAdvisesRing(t *testing.T) {
	const advice = "run 'kubectl weir init wcr/db -n shop'"
	set := func(image string) string {
		return `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db, namespace: shop}, spec: {serviceName: db, selector: {matchLabels: {app: db}},
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: ` + image + `}]}}}}`
	}
	const datacenter = `{apiVersion: cassandra.datastax.com/v1beta1, kind: CassandraDatacenter, metadata: {name: db, namespace: shop}, spec: {clusterName: shop}}`
	const requests = `http_requests_total{code="200"} 1` + "\n"
	for name, c := range map[string]struct {
		objects []string
		scrape  string
		want    []string
	}{
		"NoMetrics":  {[]string{set("cassandra")}, "", []string{advice, "cannot write an analysis"}},
		"Metrics":    {[]string{set("cassandra")}, requests, []string{"Warning: db is Cassandra", advice, "kind: Rollout"}},
		"OtherImage": {[]string{set("postgres"), datacenter}, requests, []string{"!wcr/", "kind: Rollout"}},
		"Datacenter": {[]string{datacenter}, "", []string{advice, "does not exist"}},
	} {
		t.Run(name, func(t *testing.T) {
			saved, err := exporters.Parse(strings.NewReader(c.scrape + "up 1\n"))
			if err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			cluster := discoverytest.New(t, append(c.objects, discoverytest.Source("")), "")
			err = (&session{out: &out, errOut: &out}).initWorkloads(t.Context(), cluster, "shop", []reference{{name: "db"}}, &saved, true)
			discoverytest.Expect(t, fmt.Sprint(&out, err), c.want...)
		})
	}
}
