// Package consumers runs the shop as a Kafka consumer group with one pod for each partition. It has the
// stories that run on both the in-process broker and the real one.
package consumers

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/api"
	prometheus "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"
	"github.com/twmb/franz-go/pkg/kgo"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/control"
	"github.com/weir-dev/weir/e2e/sandbox/shop/kafka"
)

// A Group is a shop that consumes a steady stream of messages.
type Group struct {
	*framework.Fixture
	topic         *topic
	stopProducing func()
}

// Start deploys v1 and applies the manual's example with shorter times. broker is an address inside the
// sandbox, and edits are pairs of old and new text for the example.
func Start(f *framework.Fixture, broker string, edits ...string) *Group {
	f.T.Helper()
	return StartExample(f, broker, "25-consumers.yaml", edits...)
}

// StartExample is like [Start] for the named example.
func StartExample(f *framework.Fixture, broker, name string, edits ...string) *Group {
	f.T.Helper()
	f.Timeout = 3 * time.Minute
	g := &Group{Fixture: f, topic: newTopic(f, broker)}
	g.exportLag()
	// The latency exceeds the stalls of a busy machine.
	f.Create(&corev1.ConfigMap{ObjectMeta: f.Meta(framework.Name), Data: map[string]string{
		"KAFKA_BROKER": broker, "KAFKA_TOPIC": g.topic.name, "LATENCY": "100ms*/2", "EVEN": "true", "DRAIN": "0s",
	}})
	program, err := framework.Binary("sandbox-consumer")
	f.Must(err)
	f.Deploy(framework.ShopOptions{Native: true, Replicas: Partitions, Deployment: func(d *appsv1.Deployment) {
		d.Spec.Strategy.RollingUpdate = &appsv1.RollingUpdateDeployment{MaxSurge: new(intstr.FromInt32(0)), MaxUnavailable: new(intstr.FromInt32(1))}
		settings := &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: framework.Name}}
		d.Spec.Template.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: settings}}
		d.Spec.Template.Spec.Containers[0].Command = []string{program}
	}})
	f.Delete(&corev1.Service{ObjectMeta: f.Meta(framework.Name)}) // Nobody calls a consumer.
	g.stopProducing = background(f, g.topic.produce)

	example, err := os.ReadFile("../../../docs/examples/" + name)
	f.Must(err)
	edits = slices.Concat(edits, []string{`"indexer"`, strconv.Quote(g.topic.name), "indexer", framework.Name, "warmUp: 1m", "warmUp: 1s", "interval: 30s", "interval: 1s"})
	f.ApplyYAML(strings.NewReplacer(edits...).Replace(string(example)))
	f.Await("the Rollout to be stable", framework.InState(v1alpha1.ReasonStable))
	f.AwaitObserved()
	g.AwaitPartitions("v1", Partitions)
	g.awaitScraped()
	return g
}

// exportLag serves the lag at the address of a pod, where Prometheus finds it.
func (g *Group) exportLag() {
	g.T.Helper()
	const port = "9308"
	pod := &corev1.Pod{ObjectMeta: g.Meta("exporter"), Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "exporter", Image: "weir.dev/shop:v1"}}}}
	pod.Annotations = map[string]string{"prometheus.io/scrape": "true", "prometheus.io/port": port}
	g.Eventually("the namespace to accept pods", func(ctx context.Context) error { return g.Admin.Create(ctx, pod) })
	pod, err := framework.Await(g.T.Context(), g.Admin, &corev1.PodList{}, g.Key(pod.Name), g.Timeout, func(p *corev1.Pod) bool { return p.Status.PodIP != "" })
	g.Must(err)
	listener, err := control.NewClient(g.Dir).Listen(g.T.Context(), "tcp", net.JoinHostPort(pod.Status.PodIP, port))
	g.Must(err)
	server := &http.Server{Handler: g.topic, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }()
	g.T.Cleanup(func() { _ = server.Close() })
}

// awaitScraped waits until Prometheus has a few samples of every pod, from which the analysis chooses
// the thresholds of the processing time.
func (g *Group) awaitScraped() {
	g.T.Helper()
	c, err := api.NewClient(api.Config{Address: g.PrometheusURL})
	g.Must(err)
	query := fmt.Sprintf("changes(spring_kafka_listener_seconds_count{namespace=%q}[1m]) >= 3", g.Namespace)
	g.Eventually("samples of every pod", func(ctx context.Context) error {
		value, _, _, err := prometheus.NewAPI(c).Query(ctx, query, time.Now())
		pods, _ := value.(model.Vector)
		return cmp.Or(err, framework.Expect(len(pods) == Partitions, "Prometheus has %v", pods))
	})
}

// AwaitPartitions waits until n pods of a version work on one partition each, and returns those partitions.
func (g *Group) AwaitPartitions(version string, n int) (partitions []int32) {
	g.T.Helper()
	seen := len(g.topic.collected())
	var latest [Partitions]kafka.Result
	g.Eventually(fmt.Sprintf("%d pods of %s to have a partition each", n, version), func(context.Context) error {
		for _, r := range g.topic.collected()[seen:] {
			latest[r.Partition] = r
			seen++
		}
		pods := map[string]bool{}
		partitions = nil
		for _, r := range latest {
			if r.Version == version {
				pods[r.Pod], partitions = true, append(partitions, r.Partition)
			}
		}
		return framework.Expect(len(pods) == n && len(partitions) == n, "the latest results are %+v", latest)
	})
	return partitions
}

// Poison sends a message that crashes whoever has the partition.
func (g *Group) Poison(partition int32) {
	g.T.Helper()
	g.Must(g.topic.client.ProduceSync(g.T.Context(), &kgo.Record{Partition: partition, Value: []byte(kafka.Poison)}).FirstErr())
}

// Drain stops the stream and checks that every message is processed and committed. It returns how many
// messages each version has handled, and how many of them failed.
func (g *Group) Drain() (handled, failed map[string]int) {
	g.T.Helper()
	g.stopProducing()
	g.Eventually("every message to be consumed", func(ctx context.Context) error {
		sent, committed, err := g.topic.offsets(ctx)
		if err != nil || sent == 0 || committed != sent {
			return cmp.Or(err, fmt.Errorf("%d of %d are committed", committed, sent))
		}
		handled, failed = map[string]int{}, map[string]int{}
		distinct := map[[2]int64]bool{}
		for _, r := range g.topic.collected() {
			distinct[[2]int64{int64(r.Partition), r.Offset}] = true
			handled[r.Version]++
			if !r.OK {
				failed[r.Version]++
			}
		}
		return framework.Expect(int64(len(distinct)) == sent, "%d of %d have a result", len(distinct), sent)
	})
	g.T.Logf("handled %v, of which failed %v", handled, failed)
	return handled, failed
}
