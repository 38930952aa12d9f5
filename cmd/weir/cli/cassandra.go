package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// cassandraName returns the NAME in wcr/NAME, and reports whether arg has that form.
func cassandraName(arg string) (name string, ok bool) {
	return strings.CutPrefix(arg, "wcr/")
}

// cassandra reads the CassandraRollout that a command names.
func (s *session) cassandra(ctx context.Context, name string) (client.Client, *v1alpha1.CassandraRollout, error) {
	c, namespace, err := s.connect()
	if err != nil {
		return nil, nil, err
	}
	r := &v1alpha1.CassandraRollout{}
	err = c.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, r)
	switch {
	case apierrors.IsNotFound(err):
		return nil, nil, fmt.Errorf("CassandraRollout %q does not exist in namespace %q: 'kubectl get wcr -A' lists all", name, namespace)
	case meta.IsNoMatchError(err):
		return nil, nil, errors.New("this cluster has no CassandraRollouts: install the CRDs of Weir's chart, or choose another cluster by --context or --kubeconfig")
	case err != nil:
		return nil, nil, explain.Cannot(fmt.Sprintf("read CassandraRollout %s/%s", namespace, name), err)
	}
	return c, r, nil
}

// cassandraOnly is like cassandraName, but returns a usage error for other arguments.
func cassandraOnly(cmd *cobra.Command, arg string) (string, error) {
	if name, ok := cassandraName(arg); ok {
		return name, nil
	}
	return "", usageError(cmd, fmt.Errorf("%q is not a CassandraRollout: write wcr/%s", arg, arg))
}

func (s ringOperations) setPaused(ctx context.Context, _ string, paused bool) error {
	before := s.object.DeepCopy()
	s.object.Spec.Paused = paused
	if err := s.api.Patch(ctx, s.object, client.MergeFrom(before)); err != nil {
		return explain.Cannot("change CassandraRollout "+s.object.Name, err)
	}
	return nil
}

// cassandraTable is like rolloutTable, for CassandraRollouts.
func cassandraTable(items []v1alpha1.CassandraRollout, namespaces, wide bool, now time.Time) (header []string, rows [][]string) {
	header = []string{"NAME", "STATUS", "DATACENTER", "UPDATED", "WAITING FOR", "AGE"}
	if namespaces {
		header = append([]string{"NAMESPACE"}, header...)
	}
	if wide {
		header = append(header, "MESSAGE")
	}
	for i := range items {
		r := &items[i]
		state, message := explain.RingState(r)
		row := []string{r.Name, state, r.Status.Datacenter, r.Status.Updated, r.Status.WaitingFor, age(now, r.CreationTimestamp.Time)}
		if namespaces {
			row = append([]string{r.Namespace}, row...)
		}
		if wide {
			row = append(row, message)
		}
		rows = append(rows, row)
	}
	return header, rows
}

// cassandraState returns the outcome of the latest release, and a note if the status may be stale. It
// reads the StatefulSets, because a release that the controller has not seen yet has not ended.
func cassandraState(ctx context.Context, clusters ringClusters, r *v1alpha1.CassandraRollout) (releaseState, error) {
	answer := releaseState{outcome: cassandraOutcome(r)}
	if answer.outcome == outcomeWaiting {
		return answer, nil
	}
	answer.staleNote = staleRefusalNote(r.Status.Conditions, len(v1alpha1.ValidateCassandraSpec(&r.Spec)) > 0)
	for i := range r.Status.Datacenters {
		datacenter := r.Status.Datacenters[i].Name
		c := clusters.of(r, datacenter)
		if c == nil || r.Spec.Datacenter(datacenter) == nil {
			continue
		}
		for _, recorded := range r.Status.Datacenters[i].StatefulSets {
			set := &appsv1.StatefulSet{}
			err := c.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: recorded.Name}, set)
			switch {
			case apierrors.IsNotFound(err): // Rely on the status alone.
			case apierrors.IsForbidden(err):
				answer.setUnverified(v1alpha1.KindStatefulSet, recorded.Name, err)
			case err != nil && answer.outcome == outcomeFailed: // The status already reports an unreachable region.
				return answer, nil
			case err != nil:
				return answer, fmt.Errorf("cannot read StatefulSet %s: %w", recorded.Name, err)
			case set.Status.ObservedGeneration != set.Generation || set.Status.UpdateRevision != recorded.Revision:
				answer.staleNote = "the controller has not looked at the newest template of StatefulSet " + recorded.Name + " yet: if that lasts, see whether it runs"
				if answer.outcome == outcomeDone {
					answer.outcome = outcomeWaiting
				}
				return answer, nil
			}
		}
	}
	return answer, nil
}

// cassandraOutcome returns the outcome according to the status alone.
func cassandraOutcome(r *v1alpha1.CassandraRollout) outcome {
	if r.Status.ObservedGeneration != r.Generation {
		return outcomeWaiting
	}
	if r.Status.Release.Stage == v1alpha1.StageAborted {
		return outcomeFailed // This includes the state Held, in which some nodes stay updated.
	}
	switch state, _ := explain.RingState(r); {
	case state == v1alpha1.ReasonStable:
		return outcomeDone
	case state == v1alpha1.ReasonRolledBack, state == v1alpha1.ReasonBlocked, explain.IsRefusal(state):
		return outcomeFailed
	default:
		return outcomeWaiting
	}
}
