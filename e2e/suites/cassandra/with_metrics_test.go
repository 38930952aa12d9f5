package cassandra

import (
	"fmt"
	"path/filepath"
	"testing"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/framework/testring"
)

// TestAnalysis: a new limit on tombstones does no harm until clients read a partition that has
// many. Then the chart's template sees the failures in Prometheus, and the node is taken back.
func TestAnalysis(t *testing.T) {
	const readLocally = "dynamic_snitch: false"
	s := own(t, testring.Layout{Version: "5.0.6", Datacenters: oneDatacenter, Nodes: 3, JMX: true, MetricsPort: "9000", Env: []corev1.EnvVar{
		{Name: "JVM_OPTIONS", Value: jmxExporter(t, "9000")}, {Name: "CONFIG", Value: readLocally},
	}})
	values := map[string]any{"analysisTemplates": map[string]any{"cassandra": map[string]any{"create": true}}}
	s.must(chart.Install(t.Context(), s.Admin, chart.InstallOptions{WithoutController: true, Values: values}))
	s.cql(eu1, "CREATE TABLE shop.queue (id int, item int, PRIMARY KEY (id, item))")
	var deletions []string
	for item := range 20 {
		deletions = append(deletions, fmt.Sprint("DELETE FROM shop.queue WHERE id = 0 AND item = ", item))
	}
	s.cql(eu1, deletions...)
	s.useExample("20-cassandra-metrics.yaml")
	s.rollout.Spec.Analysis.WarmUp = "10s"
	s.rollout.Spec.Steps = []v1alpha1.CassandraStep{{Nodes: intstr.FromInt32(1), Gates: &v1alpha1.Gates{
		Hold: "30s", Analysis: &v1alpha1.AnalysisGate{Require: "NoFailure"}, Approvals: []v1alpha1.ApprovalGate{{Name: "rest"}},
	}}}
	s.begin()
	s.push(env("CONFIG", readLocally+"\ntombstone_failure_threshold: 10"))
	s.awaitQuestion("rest")

	client, err := s.Connect("eu-1", s.nodes(""))
	s.must(err)
	defer client.Close()
	failed := 0
	s.await("the analysis to fail", func() bool {
		for range 12 {
			if client.Query("SELECT item FROM shop.queue WHERE id = 0").Consistency(gocql.One).RetryPolicy(nil).ExecContext(t.Context()) != nil {
				failed++
			}
		}
		return s.rollout.Status.Release.Stage != v1alpha1.StageProgressing
	})
	s.log("%d reads of the partition failed", failed)
	s.awaitReason(v1alpha1.ReasonRolledBack)
	s.expectWhy("analysis", "failures")
	s.expectOrder(eu1)
	s.cql(eu1, "SELECT item FROM shop.queue WHERE id = 0")
}

// jmxExporter returns the JVM flag that loads Prometheus' JMX exporter.
func jmxExporter(t *testing.T, port string) string {
	t.Helper()
	jar, err := framework.Binary("jmx_prometheus_javaagent.jar")
	if err != nil {
		t.Fatal(err)
	}
	rules, err := filepath.Abs("testdata/jmx-exporter.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return "-javaagent:" + jar + "=$(POD_IP):" + port + ":" + rules
}
