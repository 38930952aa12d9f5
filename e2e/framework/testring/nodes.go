package testring

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
)

const (
	// startTimeout bounds the start of a whole ring.
	startTimeout = 10 * time.Minute
	// ControllerGroup is the Unix group for a controller that is to be cut off. The StatefulSets
	// run as the groups after it.
	ControllerGroup = 20000
	// All nodes have the label appLabel=app.
	appLabel, app = "app", "cassandra"
)

// Labels select the StatefulSets and pods of a datacenter.
func Labels(datacenter string) map[string]string {
	return map[string]string{appLabel: app, "datacenter": datacenter}
}

// Data returns the directory that holds the nodes' files, by their IDs.
func (r *Ring) Data() string { return filepath.Join(r.Dir, "ring") }

// Start creates the StatefulSets of the layout and waits until the ring serves.
func (r *Ring) Start(ctx context.Context) error {
	for _, dc := range r.Layout.Datacenters {
		var sets []*appsv1.StatefulSet
		for i := range r.Layout.Nodes {
			sets = append(sets, r.NewRack(dc.Name, fmt.Sprint("r", i+1)))
		}
		if r.Layout.OneSet {
			sets = sets[:1]
			sets[0].Name, sets[0].Spec.Replicas = "cassandra", new(int32(r.Layout.Nodes))
		}
		for _, set := range sets {
			if err := r.Clusters[dc.Name].Admin.Create(ctx, set); err != nil {
				return fmt.Errorf("cannot create StatefulSet %s: %w", set.Name, err)
			}
		}
	}
	return r.Prepare(ctx)
}

// NewRack returns the StatefulSet of a rack.
func (r *Ring) NewRack(datacenter, rack string) *appsv1.StatefulSet {
	labels := Labels(datacenter)
	labels["rack"] = rack
	r.sets++
	number := strconv.Itoa(ControllerGroup + r.sets)
	node := corev1.Container{
		Name: "cassandra", Image: Image + ":" + r.Layout.Version,
		EnvFrom: []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: ConfigMap}}}},
		Env: append([]corev1.EnvVar{
			{Name: "DATA", Value: r.Data()}, {Name: "DATACENTER", Value: datacenter}, {Name: "RACK", Value: rack}, {Name: "GROUP", Value: number},
		}, r.Layout.Env...),
		ReadinessProbe: &corev1.Probe{PeriodSeconds: 2, ProbeHandler: corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{Port: intstr.FromInt32(9042)}}},
	}
	if r.Layout.JMX {
		node.Env = append(node.Env, corev1.EnvVar{Name: "JMX_PORT", Value: number})
	}
	pod := metav1.ObjectMeta{Labels: labels}
	if port := r.Layout.MetricsPort; port != "" {
		pod.Annotations = map[string]string{"prometheus.io/scrape": "true", "prometheus.io/port": port}
	}
	return &appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: "cassandra-" + datacenter + "-" + rack, Labels: labels},
		Spec: appsv1.StatefulSetSpec{
			ServiceName: "cassandra", Replicas: new(int32(max(1, r.Layout.RackSize))), PodManagementPolicy: appsv1.ParallelPodManagement,
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: pod,
				Spec:       corev1.PodSpec{TerminationGracePeriodSeconds: new(int64(300)), Containers: []corev1.Container{node}},
			},
		},
	}
}

// Prepare waits until all nodes are ready, and creates the table for the load.
func (r *Ring) Prepare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := r.awaitNodes(ctx); err != nil {
		return fmt.Errorf("the ring did not start: %w", err)
	}
	// A node serves clients before it knows all others, and nothing announces when it does.
	var last error
	err := wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (bool, error) {
		var nodes []Node
		if nodes, last = r.Nodes(ctx); last == nil {
			last = r.createTable(ctx, nodes)
		}
		return last == nil, nil
	})
	if err != nil {
		return fmt.Errorf("cannot create the table: %w (%w)", err, last)
	}
	return nil
}

// awaitNodes waits until all nodes are ready, or one keeps crashing.
func (r *Ring) awaitNodes(ctx context.Context) error {
	recorder, err := r.Record(ctx)
	if err != nil {
		return err
	}
	var state error
	err = recorder.Await(ctx, startTimeout, func(nodes map[string]Node) bool {
		ready := 0
		for id, n := range nodes {
			if n.Crashes() > 2 {
				state = fmt.Errorf("%s keeps crashing", id)
				return true
			}
			if n.IsReady() {
				ready++
			}
		}
		state = framework.Expect(ready == r.Layout.Nodes*max(1, r.Layout.RackSize)*len(r.Layout.Datacenters), "%d nodes are ready", ready)
		return state == nil
	})
	return errors.Join(err, state)
}

// Node is the pod of a Cassandra node.
type Node struct{ *corev1.Pod }

// Datacenter returns the name of the node's datacenter.
func (n Node) Datacenter() string { return n.Labels["datacenter"] }

// ID returns DATACENTER/POD. Pods in different clusters may have the same name.
func (n Node) ID() string { return n.Datacenter() + "/" + n.Name }

// IsReady reports whether the node has a pod that is ready and not terminating.
func (n Node) IsReady() bool {
	return n.Pod != nil && n.DeletionTimestamp == nil && slices.ContainsFunc(n.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// Crashes returns how often the kubelet has restarted a container of the pod.
func (n Node) Crashes() (count int32) {
	if n.Pod == nil {
		return 0
	}
	for _, c := range n.Status.ContainerStatuses {
		count += c.RestartCount
	}
	return count
}

// Env returns a variable of the node's container.
func (n Node) Env(name string) string {
	for _, e := range n.Spec.Containers[0].Env {
		if e.Name == name {
			return e.Value
		}
	}
	return ""
}

// Nodes lists the pods, by datacenter and then by name.
func (r *Ring) Nodes(ctx context.Context) ([]Node, error) {
	var nodes []Node
	for _, dc := range r.Layout.Datacenters {
		list := &corev1.PodList{}
		if err := r.Clusters[dc.Name].Admin.List(ctx, list, client.InNamespace(Namespace), client.MatchingLabels(Labels(dc.Name))); err != nil {
			return nil, fmt.Errorf("cannot list the nodes of %s: %w", dc.Name, err)
		}
		for i := range list.Items {
			nodes = append(nodes, Node{&list.Items[i]})
		}
	}
	return nodes, nil
}
