package sets

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
)

// operatorLabel is where cass-operator puts the name of a StatefulSet's CassandraDatacenter.
const operatorLabel = "cassandra.datastax.com/datacenter"

// nodeStateLabel is in the template, and cass-operator changes it on each pod as it starts Cassandra.
const nodeStateLabel = "cassandra.datastax.com/node-state"

// ManagementPort returns the port of the management API in a pod of cass-operator, if the operator has
// told it to start Cassandra and the pod is not ready. Otherwise it returns zero.
func (m *Member) ManagementPort() int32 {
	state := m.Pod.Labels[nodeStateLabel]
	if IsReady(m.Pod) || m.Pod.DeletionTimestamp != nil || !slices.Contains([]string{"Starting", "Started", "Started-not-Ready"}, state) {
		return 0
	}
	for _, port := range cassandraOf(&m.Pod.Spec, "cassandra").Ports {
		if port.Name == "mgmt-api-http" {
			return port.ContainerPort
		}
	}
	return 8080
}

// MarkExited records that Cassandra has exited although its container is still running.
func (f *Facts) MarkExited(uid types.UID) {
	for i := range f.Sets {
		for j := range f.Sets[i].Pods {
			if p := &f.Sets[i].Pods[j]; p.UID == uid {
				p.CannotStart, p.Running = "Cassandra does not run (see the log of container server-system-logger)", false
			}
		}
	}
}

// observeTasks reports running cass-operator tasks that delete pods, which a partition cannot prevent.
func (c *cluster) observeTasks(ctx context.Context, owner *v1alpha1.CassandraRollout, facts *Facts) error {
	var operated []string
	for _, set := range facts.StatefulSets {
		if name := set.Labels[operatorLabel]; name != "" {
			operated = append(operated, name)
		}
	}
	if len(operated) == 0 {
		return nil
	}
	tasks := &unstructured.UnstructuredList{}
	tasks.SetGroupVersionKind(schema.GroupVersionKind{Group: "control.k8ssandra.io", Version: "v1alpha1", Kind: "CassandraTaskList"})
	if err := c.live.List(ctx, tasks, client.InNamespace(owner.Namespace)); client.IgnoreNotFound(err) != nil && !meta.IsNoMatchError(err) {
		return fmt.Errorf("cannot list CassandraTasks: %w", err)
	}
	for _, task := range tasks.Items {
		if datacenter := objects.Text(task.Object, "spec", "datacenter", "name"); slices.Contains(operated, datacenter) && isDeletingPods(task.Object) {
			facts.problem(v1alpha1.ReasonBlocked, "CassandraTask %s is replacing pods of %s. No other node restarts until the task completes or you delete it.", task.GetName(), datacenter)
		}
	}
	return nil
}

// isDeletingPods reports whether a running task deletes pods itself. A plain restart does not: it waits
// for Weir, so Weir must not wait for it.
func isDeletingPods(task map[string]any) bool {
	scheduled := objects.Text(task, "spec", "scheduledTime") != "" && objects.Text(task, "status", "startTime") == ""
	if scheduled || objects.Text(task, "status", "completionTime") != "" {
		return false
	}
	return slices.ContainsFunc(objects.Children(task, "spec", "jobs"), func(job map[string]any) bool {
		fast, _, _ := unstructured.NestedBool(job, "args", "fast")
		return fast || objects.Text(job, "command") == "replacenode"
	})
}
