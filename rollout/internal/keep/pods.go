package keep

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// A pod that started before its version was kept refers to the source. It gets another version's content in its
// mounted files, and in its variables when a container restarts. Only replacing it helps.

// policyLag is how long after a change of the index a pod may still miss it. Its times come from other clocks.
const policyLag = 5 * time.Second

func revisionLabel(workloadID string) string {
	if strings.HasPrefix(workloadID, v1alpha1.KindStatefulSet+"/") {
		return appsv1.StatefulSetRevisionLabel
	}

	return template.HashLabel
}

// listPods returns the pods of some revisions that are not ending.
func (c Client) listPods(ctx context.Context, namespace, workloadID string, revisions []string) ([]corev1.Pod, error) {
	if len(revisions) == 0 {
		return nil, nil
	}

	of, err := labels.NewRequirement(revisionLabel(workloadID), selection.In, revisions)
	if err != nil {
		return nil, fmt.Errorf("cannot select the pods of %s: %w", workloadID, err)
	}

	var list corev1.PodList
	if err := c.Fence.Live.List(ctx, &list, client.InNamespace(namespace), client.MatchingLabelsSelector{Selector: labels.NewSelector().Add(*of)}); err != nil {
		return nil, fmt.Errorf("cannot list the pods of %s: %w", workloadID, err)
	}

	return slices.DeleteFunc(list.Items, func(pod corev1.Pod) bool { return podstatus.IsEnding(&pod) }), nil
}

func configMapsOf(pod *corev1.Pod) []string {
	return template.Usage{Refs: template.ConfigRefs(&pod.Spec)}.Names(template.KindConfigMap)
}

// exposure describes the stable pods that refer to other content than their version's.
type exposure struct {
	// newest is when the newest of them was created, or zero if there are none.
	newest time.Time
	// hasStopped is true if a container of one of them is down or has yet to start, and so reads that content next.
	hasStopped bool
	// missed names a pod that the policy should have given a copy, or is empty. Its replacement would fare no better.
	missed string
}

// exposureOf returns the exposure of the stable revision, whose entry is stable. copies are those that exist.
func exposureOf(w *Workload, stable v1alpha1.KeptRevision, copies []string, pods []corev1.Pod) exposure {
	var e exposure
	for i := range pods {
		pod := &pods[i]
		if pod.Labels[revisionLabel(w.id())] != w.Stable || !hasOtherContent(pod, stable, copies) {
			continue
		}

		created := pod.CreationTimestamp.Time
		if stable.Since != nil && created.After(stable.Since.Add(policyLag)) {
			e.missed = pod.Name
			continue
		}

		if created.After(e.newest) {
			e.newest = created
		}
		e.hasStopped = e.hasStopped || pod.Status.Phase == corev1.PodPending || slices.ContainsFunc(pod.Status.ContainerStatuses, hasStopped)
	}

	return e
}

func hasStopped(c corev1.ContainerStatus) bool { //nolint:gocritic // slices.ContainsFunc passes values.
	return !c.Ready && (c.State.Terminated != nil || c.LastTerminationState.Terminated != nil)
}

// hasOtherContent reports whether a new pod of a revision would get other content than this one refers to.
func hasOtherContent(pod *corev1.Pod, revision v1alpha1.KeptRevision, copies []string) bool {
	return slices.ContainsFunc(configMapsOf(pod), func(name string) bool {
		if kept, isSource := revision.ConfigMaps[name]; isSource {
			return kept.UseCopy && kept.ReplacedBy != ""
		}
		if !slices.Contains(copies, name) {
			return false
		}

		source, hash := splitCopyName(name)
		kept := revision.ConfigMaps[source]

		return kept.Hash != "" && kept.Hash != hash
	})
}
