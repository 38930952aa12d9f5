// Package fakering runs the Cassandra reconciler against pods in which no Cassandra runs.
package fakering

import (
	"cmp"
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

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/metrics/telemetry"
	"github.com/weir-dev/weir/rollout/cassandra"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/nodes"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
)

// Nodes simulates the responses of a ring, whose pods have the label dc and optionally rack. Every version
// other than v1 writes data in a new format.
type Nodes struct {
	fixture *framework.Fixture
	name    string

	mu sync.Mutex
	// messages is the number of messages sent between each pair of nodes.
	messages int64
	// cuts holds, by sender and receiver, the number of messages that arrived before a cut.
	cuts map[[2]string]int64
}

// Cut breaks the connection from one pod to another. Further messages back up at the sender.
func (n *Nodes) Cut(from, to string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts[[2]string{from, to}] = n.messages
}

// delivered returns the number of messages from one pod that have reached another.
func (n *Nodes) delivered(from, to string) int64 {
	if count, isCut := n.cuts[[2]string{from, to}]; isCut {
		return count
	}
	return n.messages
}

// Ask returns the answers of all ready pods.
func (n *Nodes) Ask(ctx context.Context, _ []nodes.Target) map[types.UID]nodes.Answer {
	var list corev1.PodList
	if err := n.fixture.Admin.List(ctx, &list, client.InNamespace(n.fixture.Namespace), client.HasLabels{"dc"}); err != nil {
		return nil
	}
	pods := slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return !sets.IsReady(&p) || p.DeletionTimestamp != nil })
	n.mu.Lock()
	defer n.mu.Unlock()
	n.messages++
	common := ring.Answer{Schema: "one", MaxHintWindow: 3 * time.Hour}
	for i := range pods {
		p, format := &pods[i], "big-oa"
		if strings.HasSuffix(p.Spec.Containers[0].Image, ":v1") {
			format = "big-nb"
		}
		common.Gossip = append(common.Gossip, ring.Gossip{
			Address: p.Status.PodIP, HostID: p.Name, Generation: p.CreationTimestamp.Unix(), Status: "NORMAL", Formats: []string{format},
		})
	}
	answers := map[types.UID]nodes.Answer{}
	for i := range pods {
		p, own := &pods[i], common
		own.HostID, own.Generation, own.Datacenter = p.Name, p.CreationTimestamp.Unix(), p.Labels["dc"]
		own.Rack, own.Version = cmp.Or(p.Labels["rack"], "a"), "5.0.6"
		if _, tag, _ := strings.Cut(p.Spec.Containers[0].Image, ":"); strings.Contains(tag, ".") {
			own.Version = tag
		}
		for j := range pods {
			peer := &pods[j]
			sent := n.delivered(p.Name, peer.Name)
			own.Inbound = append(own.Inbound, ring.Inbound{Address: peer.Status.PodIP, Received: n.delivered(peer.Name, p.Name)})
			own.Outbound = append(own.Outbound, ring.Outbound{Address: peer.Status.PodIP, Sent: sent, Pending: n.messages - sent})
		}
		answers[p.UID] = nodes.Answer{Answer: &own, At: time.Now()}
	}
	return answers
}

// Reconcile runs the product's reconciler for one CassandraRollout until the test ends. Only
// the answers of the nodes are made up. The chart must have cassandra.enabled set to false.
func Reconcile(f *framework.Fixture, name string, interval time.Duration) *Nodes {
	t, key := f.T, f.Key(name)
	t.Helper()
	// Admission lets only the controller's user lower a partition.
	f.MustKubectl(framework.Admin, "", "create", "rolebinding", "rings", "--clusterrole=cluster-admin", "--user="+chart.ControllerUsername)
	weir, err := f.Client(framework.Weir, client.Options{Scheme: framework.Scheme()})
	f.Must(err)
	counts, err := telemetry.New(prometheus.NewRegistry(), time.Now)
	f.Must(err)
	intervals := cassandra.Normal
	intervals.Gap, intervals.Return, intervals.Waits.Settle = 100*time.Millisecond, time.Second, time.Second
	simulated := &Nodes{fixture: f, name: name, cuts: map[[2]string]int64{}}
	r := &cassandra.Reconciler{
		Decide: decide.Decide, Live: f.Admin, Writer: weir, Sets: sets.New(f.Admin, weir), Nodes: simulated,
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
		}, interval)
	})
	return simulated
}

// Await waits for a version of the CassandraRollout for which ok is true.
func (n *Nodes) Await(what string, ok func(*v1alpha1.CassandraRollout) bool) {
	f := n.fixture
	f.T.Helper()
	if _, err := framework.Await(f.T.Context(), f.Admin, &v1alpha1.CassandraRolloutList{}, f.Key(n.name), f.Timeout, ok); err != nil {
		f.Must(fmt.Errorf("cannot wait for %s: %w", what, err))
	}
}
