package sets

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/apierror"
	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
	"github.com/weir-dev/weir/rollout/region"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// Facts is the observed Kubernetes state of a ring.
type Facts struct {
	// Sets are ordered by their datacenter's position in the spec, then by name.
	Sets []decide.Set
	// Members are the expected pods, in a stable order.
	Members []Member
	// Problems prevent restarts.
	Problems []decide.Problem
	// StatefulSets are the API objects behind Sets.
	StatefulSets []StatefulSet
	// Unhold has an [EffectUnhold] for each held StatefulSet that has the ring's label but is no part of it.
	Unhold []decide.Effect
}

// StatefulSet is an object with the name of its datacenter.
type StatefulSet struct {
	Datacenter string
	*appsv1.StatefulSet
}

// Member is a pod that a StatefulSet should have.
type Member struct {
	Datacenter, Name string
	// Pod is nil if the pod does not exist.
	Pod *corev1.Pod
	// Cordoned is true if its machine takes no new pods.
	Cordoned bool
	// Tunnel reaches the pod. It is nil if the pod is dialed directly.
	Tunnel region.DialFunc
}

// remoteTimeout limits the total time to read one remote cluster, so that a reconcile can still hold the
// StatefulSets in the others.
const remoteTimeout = 15 * time.Second

// Observe reads the StatefulSets and pods of all datacenters, from all clusters in parallel. Failed reads
// are reported as Problems. If the StatefulSets or pods of a cluster cannot be read, its datacenters have no sets.
func (c *Client) Observe(ctx context.Context, owner *v1alpha1.CassandraRollout) (Facts, error) {
	names := RemoteClusters(&owner.Spec)
	parts := make([]Facts, len(names))
	var reading safe.Group
	for i, name := range names {
		reading.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, remoteTimeout)
			defer cancel()
			var err error
			if parts[i], err = c.observeCluster(ctx, owner, name); err != nil {
				parts[i] = Facts{Problems: unreachable(&owner.Spec, name, err)}
			}
			return nil
		})
	}
	all, err := c.observeCluster(ctx, owner, "")
	if err != nil {
		all = Facts{Problems: unreachable(&owner.Spec, "", err)}
		if len(all.Problems) == 0 { // Weir's own cluster may have held StatefulSets but no datacenter.
			all.Problems = append(all.Problems, unread("", err))
		}
	}
	err = reading.Wait()
	for _, part := range parts {
		all.Sets, all.StatefulSets = append(all.Sets, part.Sets...), append(all.StatefulSets, part.StatefulSets...)
		all.Members, all.Problems = append(all.Members, part.Members...), append(all.Problems, part.Problems...)
		all.Unhold = append(all.Unhold, part.Unhold...)
	}
	all.limitMembers()
	place := map[string]int{}
	for i := range owner.Spec.Datacenters {
		place[owner.Spec.Datacenters[i].Name] = i
	}
	slices.SortStableFunc(all.Sets, func(a, b decide.Set) int { return place[a.Datacenter] - place[b.Datacenter] })
	return all, err
}

// observeCluster reads the datacenters of one cluster.
func (c *Client) observeCluster(ctx context.Context, owner *v1alpha1.CassandraRollout, name string) (Facts, error) {
	var facts Facts
	in, err := c.cluster(ctx, owner, name)
	if err != nil {
		return facts, err
	}
	neighbor := ""
	for i := range owner.Spec.Datacenters {
		if datacenter := &owner.Spec.Datacenters[i]; owner.Spec.ClusterOf(datacenter.Name) == name {
			neighbor = datacenter.Name
			if err := in.observe(ctx, owner, datacenter, &facts); err != nil {
				return facts, err
			}
		}
	}
	for _, err := range []error{in.locate(ctx, facts.Members), in.observeTasks(ctx, owner, &facts), in.observeDuplicate(ctx, owner, &facts)} {
		if err != nil {
			facts.Problems = append(facts.Problems, unread(name, err))
		}
	}
	err = in.observeUnselected(ctx, owner, neighbor, &facts)
	return facts, err
}

// observeDuplicate reports a CassandraRollout of the same name that another Weir installation runs in
// this cluster. The label on a StatefulSet has only the name, so both would claim it.
func (c *cluster) observeDuplicate(ctx context.Context, owner *v1alpha1.CassandraRollout, facts *Facts) error {
	if c.remote == nil {
		return nil
	}
	duplicate := &metav1.PartialObjectMetadata{}
	duplicate.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(v1alpha1.KindCassandraRollout))
	if err := c.live.Get(ctx, client.ObjectKeyFromObject(owner), duplicate); client.IgnoreNotFound(err) != nil && !meta.IsNoMatchError(err) {
		return fmt.Errorf("cannot look for a CassandraRollout of the same name: %w", err)
	}
	if duplicate.UID != owner.UID && slices.Contains(duplicate.Finalizers, v1alpha1.Finalizer) {
		facts.problem(v1alpha1.ReasonBlocked, "Cluster %s also has a CassandraRollout %s, and both could restart a node at once. Keep it in one cluster only.", c.name, owner.Name)
	}
	return nil
}

// locate sets Tunnel and Cordoned for each member.
func (c *cluster) locate(ctx context.Context, members []Member) error {
	var reading safe.Group
	reading.SetLimit(16) // One round trip after another would take too long across regions.
	for i := range members {
		m := &members[i]
		if m.Pod == nil || m.Pod.Spec.NodeName == "" {
			continue
		}
		if c.remote != nil {
			m.Tunnel = c.remote.Tunnel(m.Pod.Namespace, m.Name)
		}
		reading.Go(func() error {
			machine := &corev1.Node{}
			err := c.live.Get(ctx, client.ObjectKey{Name: m.Pod.Spec.NodeName}, machine)
			m.Cordoned = apierrors.IsNotFound(err) || machine.Spec.Unschedulable // A deleted machine takes no pods either.
			return client.IgnoreNotFound(err)
		})
	}
	if err := reading.Wait(); err != nil {
		return fmt.Errorf("cannot read the machines of the pods: %w", err)
	}
	return nil
}

// observe adds the StatefulSets of one datacenter to facts.
func (c *cluster) observe(ctx context.Context, owner *v1alpha1.CassandraRollout, datacenter *v1alpha1.CassandraDatacenter, facts *Facts) error {
	selector, err := metav1.LabelSelectorAsSelector(&datacenter.Selector)
	if err != nil {
		facts.problem(v1alpha1.ReasonInvalidSpec, "The selector of datacenter %s is not valid: %s. Correct it in spec.datacenters.", datacenter.Name, apierror.Message(err))
		return nil
	}
	list := &appsv1.StatefulSetList{}
	if err := c.live.List(ctx, list, client.InNamespace(owner.Namespace), client.MatchingLabelsSelector{Selector: selector}); err != nil {
		return fmt.Errorf("cannot list the StatefulSets of datacenter %s: %w", datacenter.Name, err)
	}
	if len(list.Items) == 0 {
		facts.problem(v1alpha1.ReasonWorkloadNotFound, "No StatefulSet in namespace %s has the labels of datacenter %s (%s). Create it, or correct the selector in spec.datacenters.",
			owner.Namespace, datacenter.Name, selector)
		return nil
	}
	if len(list.Items) > maxSets {
		facts.problem(v1alpha1.ReasonUnsupported, "The selector of datacenter %s (%s) finds %d StatefulSets, and Weir supports up to %d. Correct it in spec.datacenters.",
			datacenter.Name, selector, len(list.Items), maxSets)
		return nil
	}
	slices.SortFunc(list.Items, func(a, b appsv1.StatefulSet) int { return strings.Compare(a.Name, b.Name) })
	for i := range list.Items {
		set := &list.Items[i]
		if HasOtherOwnerKind(set) {
			facts.problem(v1alpha1.ReasonBlocked, "StatefulSet %s belongs to an owner of kind %.63q (annotation %s). Correct the selectors in spec.datacenters. If that owner is gone, set the label %s to off, remove the annotation, and then remove the label.",
				set.Name, set.Annotations[v1alpha1.OwnerKindAnnotation], v1alpha1.OwnerKindAnnotation, v1alpha1.RolloutLabel)
			continue
		}
		if slices.ContainsFunc(facts.Sets, func(s decide.Set) bool { return s.Name == set.Name }) {
			facts.problem(v1alpha1.ReasonInvalidSpec, "StatefulSet %s is selected by two datacenters, including %s. Correct the selectors in spec.datacenters.",
				set.Name, datacenter.Name)
			continue
		}
		pods, err := statefulset.Pods(ctx, c.live, set)
		if err != nil {
			return err
		}
		facts.add(owner, datacenter.Name, set, pods)
		added, known := &facts.Sets[len(facts.Sets)-1], owner.Status.StatefulSet(datacenter.Name, set.Name)
		added.Change = c.readChange(ctx, set, pods, isArriving(&owner.Status.Release, known, set))
		if from, to := c.readStable(ctx, set, known), &set.Spec.Template; from != nil { // Otherwise the change counts as one of its own.
			added.Diff, added.ChangedContainers = diffOf(from, to), changedContainers(&from.Spec, &to.Spec)
			added.ChangedFields = changedFields(from, to)
			added.EditedConfig = editedConfig(from, to)
		}
		if added.SameVersion, err = c.readSameVersion(ctx, set, known); err != nil {
			added.Observed = false // The template must not be recorded as new.
			facts.Problems = append(facts.Problems, unread(c.name, err))
		}
	}
	return nil
}

// add appends a StatefulSet, its pods and its problems.
func (f *Facts) add(owner *v1alpha1.CassandraRollout, datacenter string, set *appsv1.StatefulSet, pods []corev1.Pod) {
	f.StatefulSets = append(f.StatefulSets, StatefulSet{datacenter, set})
	container := cassandraOf(&set.Spec.Template.Spec, "cassandra")
	s := decide.Set{
		Datacenter: datacenter, Name: set.Name, UID: set.UID,
		First: statefulset.FirstOrdinal(set), Replicas: f.replicasOf(set, pods), Partition: statefulset.Partition(set),
		Parallel: set.Spec.PodManagementPolicy == appsv1.ParallelPodManagement,
		Observed: statefulset.IsObserved(set), K8ssandra: statefulset.IsOfK8ssandra(set),
		MinReady: time.Duration(set.Spec.MinReadySeconds) * time.Second, Operated: set.Labels[operatorLabel] != "",
		CurrentRevision: set.Status.CurrentRevision, UpdateRevision: set.Status.UpdateRevision,
		Stamp: fence.TokenOf(set), Label: set.Labels[v1alpha1.RolloutLabel],
		ChangedBy: set.Annotations[v1alpha1.ChangedByAnnotation], ChangeAuthor: set.Annotations[v1alpha1.ChangeAuthorAnnotation],
		Major: taggedMajor(container), Unheld: template.UnversionedConfig(&set.Spec.Template.Spec),
		ChangedAt: template.WrittenAt(set),
	}
	for i := range pods {
		pod := &pods[i]
		cassandra := cassandraOf(&pod.Spec, container.Name) // The first container of a pod may be an injected proxy.
		started, isRunning := startedAt(pod, cassandra.Name)
		s.Pods = append(s.Pods, decide.Pod{
			Name: pod.Name, UID: pod.UID, Ordinal: statefulset.Ordinal(pod), Revision: pod.Labels[appsv1.StatefulSetRevisionLabel],
			Ready: IsReady(pod), Terminating: pod.DeletionTimestamp != nil, Stamp: fence.TokenOf(pod),
			CannotStart: cannotStart(pod, time.Now()), Running: isRunning,
			RestartRequested: pod.Annotations[v1alpha1.RestartAnnotation] == string(pod.UID), Major: taggedMajor(cassandra),
			CreatedAt: pod.CreationTimestamp.Time, StartedAt: started, Restarts: restartsOf(pod, cassandra.Name),
			Exit:        lastExit(pod, func(name string) bool { return name == cassandra.Name || name == "" }),
			SidecarExit: lastExit(pod, func(name string) bool { return name != cassandra.Name && name != "" }),
		})
	}
	f.Sets = append(f.Sets, s)
	for ordinal := s.First; ordinal < s.First+s.Replicas; ordinal++ {
		member := Member{Datacenter: datacenter, Name: statefulset.PodName(set, ordinal)}
		if at := slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Name == member.Name }); at >= 0 {
			member.Pod = &pods[at]
		}
		f.Members = append(f.Members, member)
	}
	switch s.Label {
	case "", owner.Name:
	case v1alpha1.RolloutOff:
		f.problem(v1alpha1.ReasonBlocked, "StatefulSet %s is not managed by Weir, because its label %s is off. Set the label to %s to hand it back.", set.Name, v1alpha1.RolloutLabel, owner.Name)
	default:
		f.problem(v1alpha1.ReasonBlocked, "StatefulSet %s belongs to CassandraRollout %s (label %s). Select it in spec.datacenters of only one CassandraRollout, or correct the label.", set.Name, s.Label, v1alpha1.RolloutLabel)
	}
	if !statefulset.IsRolling(set) {
		f.problem(v1alpha1.ReasonUnsupported, "StatefulSet %s has spec.updateStrategy.type %s, so any pod that restarts gets the new template. Set it to RollingUpdate, and rollingUpdate.partition to %d in the same write, so that no node restarts before its turn.",
			set.Name, set.Spec.UpdateStrategy.Type, decide.Held)
	}
}

func (f *Facts) problem(reason, format string, args ...any) {
	f.Problems = append(f.Problems, decide.Problem{Reason: reason, Message: fmt.Sprintf(format, args...)})
}

// IsReady reports whether a pod is ready.
func IsReady(pod *corev1.Pod) bool { return objects.IsPodReady(pod) }

// ReadyChangedAt returns when the pod's readiness last changed, or zero if unknown.
func ReadyChangedAt(pod *corev1.Pod) time.Time {
	if end := pod.DeletionTimestamp; end != nil && IsReady(pod) {
		// A terminating pod counts as unready from its deletion, which the condition does not reflect yet.
		return end.Add(-time.Duration(ptr.Deref(pod.DeletionGracePeriodSeconds, 0)) * time.Second)
	}
	return objects.PodReadiness(pod).LastTransitionTime.Time
}
