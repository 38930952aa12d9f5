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

// TestAnalysis releases a tombstone limit that is harmless until clients read a partition with many
// tombstones. The chart's template must then detect the failures and roll the node back.
func TestAnalysis(t *testing.T) {
	const readLocally = "dynamic_snitch: false"
	f := own(t, testring.Layout{Version: "5.0.6", Datacenters: oneDatacenter, Nodes: 3, JMX: true, MetricsPort: "9000", Env: []corev1.EnvVar{
		{Name: "JVM_OPTIONS", Value: jmxExporter(t, "9000")}, {Name: "CONFIG", Value: readLocally},
	}})
	values := map[string]any{"analysisTemplates": map[string]any{"cassandra": map[string]any{"create": true}}}
	f.Must(chart.Install(t.Context(), f.Admin, chart.InstallOptions{WithoutController: true, Values: values}))
	f.cql(eu1, "CREATE TABLE shop.queue (id int, item int, PRIMARY KEY (id, item))")
	var deletions []string
	for item := range 20 {
		deletions = append(deletions, fmt.Sprint("DELETE FROM shop.queue WHERE id = 0 AND item = ", item))
	}
	f.cql(eu1, deletions...)
	f.useExample("20-cassandra-metrics.yaml")
	f.Object.Spec.Analysis.WarmUp = "10s"
	f.Object.Spec.Steps = []v1alpha1.CassandraStep{{Nodes: intstr.FromInt32(1), Gates: &v1alpha1.Gates{
		Hold: "30s", Analysis: &v1alpha1.AnalysisGate{Require: "NoFailure"}, Approvals: []v1alpha1.ApprovalGate{{Name: "rest"}},
	}}}
	f.begin()
	f.push(env("CONFIG", readLocally+"\ntombstone_failure_threshold: 10"))
	f.awaitApprovalRequest("rest")

	client, err := f.Connect("eu-1", f.nodes(""))
	f.Must(err)
	defer client.Close()
	failed := 0
	f.pollNodes("the analysis to fail", func() bool {
		for range 12 {
			if client.Query("SELECT item FROM shop.queue WHERE id = 0").Consistency(gocql.One).RetryPolicy(nil).ExecContext(t.Context()) != nil {
				failed++
			}
		}
		now := &v1alpha1.CassandraRollout{}
		f.Get(f.Object.Name, now)
		return now.Status.Release.Stage != v1alpha1.StageProgressing
	})
	f.Logf("%d reads of the partition failed", failed)
	f.AwaitReason(v1alpha1.ReasonRolledBack)
	f.expectWhy("analysis", "failures")
	f.expectOrder(eu1)
	f.cql(eu1, "SELECT item FROM shop.queue WHERE id = 0")
}

// jmxExporter returns the JVM flag that loads Prometheus' JMX exporter.
func jmxExporter(t *testing.T, port string) string {
	t.Helper()
	jar, err := framework.Binary("jmx_prometheus_javaagent.jar")
	framework.Must(t, err)
	rules, err := filepath.Abs("testdata/jmx-exporter.yaml")
	framework.Must(t, err)
	return "-javaagent:" + jar + "=$(POD_IP):" + port + ":" + rules
}
