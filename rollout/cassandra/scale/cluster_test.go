package scale

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	k8stypes "k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/telemetry"
	"github.com/weir-dev/weir/rollout/cassandra"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/nodes"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
)

// restartTakes is the time from the deletion of a pod until the next one is ready.
const restartTakes = time.Minute

// cluster runs Weir, the StatefulSets and the kubelets of a network in turn. Each rack is a StatefulSet.
type cluster struct {
	*network
	t      *testing.T
	api    client.Client
	weir   *cassandra.Reconciler
	wakeAt time.Time
	owner  *v1alpha1.CassandraRollout
	sets   []*appsv1.StatefulSet
	// pods[i] is the pod of nodes[i].
	pods []*corev1.Pod
	// restarts are in the order in which they began.
	restarts []*restart
	// cuts holds one message for each poll that found a cut.
	cuts []string
}

type restart struct {
	*node
	downAt, readyAt time.Time
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// newCluster returns a cluster whose first checks have run. Its releases have no soak time.
func newCluster(t *testing.T, w *network, by v1alpha1.RestartUnit) *cluster {
	c, scheme := &cluster{network: w, t: t}, runtime.NewScheme()
	c.must(clientgoscheme.AddToScheme(scheme))
	c.must(v1alpha1.AddToScheme(scheme))
	c.owner = &v1alpha1.CassandraRollout{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "shop", UID: "owner"}}
	c.owner.Spec.RestartBy, c.owner.Spec.Steps = by, []v1alpha1.CassandraStep{{Nodes: intstr.FromString("100%"), Gates: &v1alpha1.Gates{Hold: "0s"}}}
	c.api = fake.NewClientBuilder().WithScheme(scheme).WithStatusSubresource(c.owner).WithInterceptorFuncs(c.podStore()).Build()
	for _, n := range w.nodes {
		if n.datacenter == len(c.owner.Spec.Datacenters) {
			name := datacenters[n.datacenter]
			c.owner.Spec.Between = &v1alpha1.Gates{Hold: "0s"}
			c.owner.Spec.Datacenters = append(c.owner.Spec.Datacenters, v1alpha1.CassandraDatacenter{Name: name, Selector: metav1.LabelSelector{MatchLabels: map[string]string{"dc": name}}})
		}
		c.addPod(n)
	}
	for _, set := range c.sets {
		c.must(c.api.Create(t.Context(), set))
	}
	c.must(c.api.Create(t.Context(), c.owner))
	counts, err := telemetry.New(prometheus.NewRegistry(), time.Now)
	c.must(err)
	c.weir = &cassandra.Reconciler{
		Decide: c.decide, Live: c.api, Writer: c.api, Sets: sets.New(c.api, c.api), Nodes: nodes.New(w),
		Events: &events.FakeRecorder{}, Telemetry: counts, Now: time.Now, Pace: cassandra.Normal,
	}
	t.Cleanup(func() { time.Sleep(time.Hour) }) // The client closes idle connections.
	c.run(5*time.Minute, func() bool { return c.owner.Status.CheckedAt != nil })
	return c
}

// addPod adds a ready pod to the StatefulSet of a node's rack.
func (c *cluster) addPod(n *node) {
	name := datacenters[n.datacenter] + "-" + n.rackName()
	selector := map[string]string{"dc": datacenters[n.datacenter], "rack": n.rackName()}
	if len(c.sets) == n.datacenter*racks+n.rack {
		c.sets = append(c.sets, &appsv1.StatefulSet{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: k8stypes.UID(name), Labels: selector},
			Spec: appsv1.StatefulSetSpec{
				Replicas: new(int32), Selector: &metav1.LabelSelector{MatchLabels: selector}, PodManagementPolicy: appsv1.ParallelPodManagement,
				UpdateStrategy: appsv1.StatefulSetUpdateStrategy{Type: appsv1.RollingUpdateStatefulSetStrategyType},
			},
			Status: appsv1.StatefulSetStatus{CurrentRevision: "old", UpdateRevision: "old"},
		})
	}
	set := c.setOf(n)
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: "shop", Name: fmt.Sprint(name, "-", *set.Spec.Replicas), UID: k8stypes.UID(n.hostID),
		Labels:          labels.Merge(selector, labels.Set{appsv1.StatefulSetRevisionLabel: "old"}),
		OwnerReferences: []metav1.OwnerReference{{UID: set.UID, Controller: new(true)}},
	}}
	*set.Spec.Replicas++
	pod.Status = podStatus(n, corev1.ConditionTrue, n.started)
	c.pods = append(c.pods, pod)
}

func (c *cluster) setOf(n *node) *appsv1.StatefulSet { return c.sets[n.datacenter*racks+n.rack] }

func podStatus(n *node, ready corev1.ConditionStatus, since time.Time) corev1.PodStatus {
	return corev1.PodStatus{PodIP: n.address.String(), Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready, LastTransitionTime: metav1.NewTime(since)}}}
}

// podStore serves the pods. The fake client would encode all of them for each list.
func (c *cluster) podStore() interceptor.Funcs {
	index := func(name string) int {
		return slices.IndexFunc(c.pods, func(p *corev1.Pod) bool { return p.Name == name })
	}
	return interceptor.Funcs{
		List: func(ctx context.Context, api client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			pods, ok := list.(*corev1.PodList)
			if !ok {
				return api.List(ctx, list, options...)
			}
			selector := (&client.ListOptions{}).ApplyOptions(options).LabelSelector
			for _, pod := range c.pods {
				if selector.Matches(labels.Set(pod.Labels)) {
					pods.Items = append(pods.Items, *pod.DeepCopy())
				}
			}
			return nil
		},
		Get: func(ctx context.Context, api client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
			if pod, ok := object.(*corev1.Pod); ok {
				c.pods[index(key.Name)].DeepCopyInto(pod)
				return nil
			}
			return api.Get(ctx, key, object, options...)
		},
		Delete: func(_ context.Context, _ client.WithWatch, pod client.Object, _ ...client.DeleteOption) error {
			c.replace(c.nodes[index(pod.GetName())])
			return nil
		},
	}
}

// decide wraps decide.Decide to record every cut, even if the status does not show it.
func (c *cluster) decide(in decide.Input) decide.Decision {
	if o := in.Ring.WhyUnhealthy(-1); o != nil && o.Kind == ring.NotConnected && !o.IsUnproven() {
		c.cuts = append(c.cuts, o.Message)
	}
	return decide.Decide(in)
}

// push gives all StatefulSets a new template.
func (c *cluster) push() {
	for _, set := range c.sets {
		set.Status.UpdateRevision = "new"
		c.must(c.api.Status().Update(c.t.Context(), set))
	}
	c.wakeAt = time.Now()
}

// replace gives a node a new pod, whose revision depends on the partition.
func (c *cluster) replace(n *node) {
	pod, set := c.pods[n.index], c.setOf(n)
	n.stop()
	c.restarts = append(c.restarts, &restart{node: n, downAt: time.Now()})
	pod.UID, pod.Status = k8stypes.UID(strconv.Itoa(len(c.restarts))), podStatus(n, corev1.ConditionFalse, time.Now())
	if pod.Labels[appsv1.StatefulSetRevisionLabel] = set.Status.CurrentRevision; c.isReleased(n) {
		pod.Labels[appsv1.StatefulSetRevisionLabel] = set.Status.UpdateRevision
	}
}

// isReleased reports whether a node is at or above the partition of its set.
func (c *cluster) isReleased(n *node) bool {
	set := c.setOf(n)
	ordinal, _ := strconv.Atoi(c.pods[n.index].Name[len(set.Name)+1:])
	return set.Spec.UpdateStrategy.RollingUpdate != nil && ordinal >= int(*set.Spec.UpdateStrategy.RollingUpdate.Partition)
}

// step lets the StatefulSet controller and the kubelets act.
func (c *cluster) step() {
	for _, r := range c.restarts {
		switch since := time.Since(r.downAt); {
		case !r.readyAt.IsZero():
		case !r.isUp && since >= restartTakes-gossipSettles:
			r.start()
		case r.isServing():
			r.readyAt = time.Now()
			c.pods[r.index].Status = podStatus(r.node, corev1.ConditionTrue, r.readyAt)
		}
	}
	waits := map[*appsv1.StatefulSet]bool{} // A set replaces one pod at a time, from the highest.
	for _, n := range slices.Backward(c.nodes) {
		set, pod := c.setOf(n), c.pods[n.index]
		if !waits[set] && c.isReleased(n) && pod.Labels[appsv1.StatefulSetRevisionLabel] != set.Status.UpdateRevision {
			c.replace(n)
		}
		waits[set] = waits[set] || !sets.IsReady(pod)
	}
}

// run advances the simulation until done returns true or the time is up. It returns the last result of done.
func (c *cluster) run(limit time.Duration, done func() bool) bool {
	ctx := c.t.Context()
	for end := time.Now().Add(limit); !done(); time.Sleep(time.Second) {
		if time.Now().After(end) {
			return false
		}
		if !time.Now().Before(c.wakeAt) {
			result, err := c.weir.Reconcile(ctx, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(c.owner)})
			c.must(err)
			c.wakeAt = time.Now().Add(result.RequeueAfter)
			c.must(c.api.Get(ctx, client.ObjectKeyFromObject(c.owner), c.owner))
			for _, set := range c.sets {
				c.must(c.api.Get(ctx, client.ObjectKeyFromObject(set), set))
			}
			if ready := c.ready(); ready.Status == metav1.ConditionFalse {
				c.t.Fatalf("Ready is False: %s", ready.Message)
			}
		}
		c.step()
	}
	return true
}

func (c *cluster) ready() *metav1.Condition {
	return meta.FindStatusCondition(c.owner.Status.Conditions, v1alpha1.ConditionReady)
}

// awaitRestarts runs until count restarts have begun.
func (c *cluster) awaitRestarts(count int) {
	c.t.Helper()
	if !c.run(time.Hour+time.Duration(count)*3*restartTakes, func() bool { return len(c.restarts) >= count }) {
		c.t.Fatalf("only %d restarts: %s", len(c.restarts), c.ready().Message)
	}
}
