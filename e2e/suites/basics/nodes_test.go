package basics

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/metrics/telemetry"
	"github.com/weir-dev/weir/rollout/cassandra"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/nodes"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
)

// datacenter returns a StatefulSet with one pod, in which no Cassandra runs.
func datacenter(name string) string {
	return fmt.Sprintf(`---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: %s, labels: {dc: %[1]s}}
spec:
  selector: {matchLabels: {dc: %[1]s}}
  template:
    metadata: {labels: {dc: %[1]s}}
    spec:
      containers: [{name: cassandra, image: "cassandra:v1", command: [sleep, "3600"]}]
`, name)
}

// healthyNodes simulates the responses of a healthy ring. Every version after the first writes data in a
// new format.
type healthyNodes struct {
	namespace string
	// messages is the number of messages exchanged between each pair of nodes.
	messages int64
}

func (h *healthyNodes) Ask(ctx context.Context, _ []nodes.Target) map[types.UID]nodes.Answer {
	var list corev1.PodList
	if err := environment.Admin.List(ctx, &list, client.InNamespace(h.namespace), client.HasLabels{"dc"}); err != nil {
		return nil
	}
	pods := slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return !sets.IsReady(&p) || p.DeletionTimestamp != nil })
	h.messages++
	common := ring.Answer{Rack: "a", Version: "5.0.6", Schema: "one", MaxHintWindow: 3 * time.Hour}
	for i := range pods {
		p, format := &pods[i], "big-oa"
		if strings.HasSuffix(p.Spec.Containers[0].Image, ":v1") {
			format = "big-nb"
		}
		common.Gossip = append(common.Gossip, ring.Gossip{
			Address: p.Status.PodIP, HostID: p.Name, Generation: p.CreationTimestamp.Unix(), Status: "NORMAL", Formats: []string{format},
		})
		common.Inbound = append(common.Inbound, ring.Inbound{Address: p.Status.PodIP, Received: h.messages})
		common.Outbound = append(common.Outbound, ring.Outbound{Address: p.Status.PodIP, Sent: h.messages})
	}
	answers := map[types.UID]nodes.Answer{}
	for i := range pods {
		p, own := &pods[i], common
		own.HostID, own.Generation, own.Datacenter = p.Name, p.CreationTimestamp.Unix(), p.Labels["dc"]
		answers[p.UID] = nodes.Answer{Answer: &own, At: time.Now()}
	}
	return answers
}

// reconcileRing runs the product's reconciler for one CassandraRollout until the test ends. Only
// the answers of the nodes are made up.
func reconcileRing(f *framework.Fixture, name string) {
	t, key := f.T, f.Key(name)
	t.Helper()
	// Admission lets only the controller's user lower a partition.
	f.MustKubectl(framework.Admin, "", "create", "rolebinding", "rings", "--clusterrole=cluster-admin", "--user="+chart.ControllerUsername)
	weir, err := environment.Client(framework.Weir, client.Options{Scheme: framework.Scheme()})
	f.Must(err)
	counts, err := telemetry.New(prometheus.NewRegistry(), time.Now)
	f.Must(err)
	intervals := cassandra.Normal
	intervals.Gap, intervals.Return, intervals.Waits.Settle = 100*time.Millisecond, time.Second, time.Second
	r := &cassandra.Reconciler{
		Decide: decide.Decide, Live: environment.Admin, Writer: weir, Sets: sets.New(environment.Admin, weir), Nodes: &healthyNodes{namespace: key.Namespace},
		Events: &events.FakeRecorder{}, Telemetry: counts, Now: time.Now, Pace: intervals,
	}
	var running sync.WaitGroup
	t.Cleanup(func() {
		running.Wait()
		if t.Failed() {
			status, _, err := f.Kubectl(context.WithoutCancel(t.Context()), framework.Admin, "", "get", "wcr/"+name, "-n", f.Namespace, "-o", "jsonpath={.status}")
			t.Logf("the status of the CassandraRollout (%v): %s", err, status)
		}
	})
	running.Go(func() {
		wait.UntilWithContext(t.Context(), func(ctx context.Context) {
			if _, err := r.Reconcile(ctx, reconcile.Request{NamespacedName: key}); err != nil && ctx.Err() == nil {
				t.Logf("the reconciler will try again: %v", err)
			}
		}, 250*time.Millisecond)
	})
}
