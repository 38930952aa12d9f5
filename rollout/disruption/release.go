package disruption

import (
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// replacementTime is how long a drain waits for a pod of a version that users can do without. It is the default
// progress deadline. A canary that cannot start must not stop the maintenance of nodes.
const replacementTime = 10 * time.Minute

// A Release is a Deployment that runs more than one version, as far as one budget selects it.
type Release struct {
	// Replicas is the Deployment's spec.replicas.
	Replicas int32
	Sets     []Set
}

// A Set is a ReplicaSet of a release.
type Set struct {
	Name string
	// Size and Pods are spec.replicas and status.replicas.
	Size, Pods int32
	// IsMain is true for the version that users depend on. See [MainRevision].
	IsMain bool
	// IsUntried is true for a canary that has yet to serve. No drain waits for its pods.
	IsUntried bool
	// HasOwnScale is true unless the Deployment controls the ReplicaSet. A budget then expects its pods on top.
	HasOwnScale bool
	// IsRefused is true if the API server refuses its pods.
	IsRefused bool
}

// A Pod is a pod that a budget selects, and that is neither terminating nor finished.
type Pod struct {
	Name string
	// Set is the name of its ReplicaSet, if it has one.
	Set     string
	IsReady bool
	Created time.Time
}

// MainRevision returns the version that users depend on: the stable one, until another has all the traffic.
func MainRevision(status *v1alpha1.RolloutStatus) string {
	record, release := &status.Record, &status.Release
	hasFullWeight := record.DesiredWeight == v1alpha1.FullWeight && !record.Lowered && release.VerifiedAt != nil

	switch {
	case record.StandIn != "":
		return record.StandIn
	case release.Stage == v1alpha1.StageAdopting, release.Stage.GoesUp() && hasFullWeight:
		return status.Canary.Revision
	default:
		return status.Stable.Revision
	}
}

// UntriedRevision returns the canary's revision until its first step has its pods and its traffic, and else "".
func UntriedRevision(status *v1alpha1.RolloutStatus) string {
	release := &status.Release
	isAtFirstStep := release.Stage == v1alpha1.StageProgressing && release.StepIndex == 0
	if !isAtFirstStep || release.VerifiedAt != nil || status.Record.Lowered {
		return ""
	}

	return status.Canary.Revision
}

// keepsOnePod reports whether a drain must leave the set a pod, even if the budget spares as many as it has.
func (s *Set) keepsOnePod() bool { return !s.IsMain && !s.IsUntried && s.Size > 1 }

// extraPods returns how many pods the release adds once all are running.
func (r *Release) extraPods() int32 {
	var pods int32
	for _, set := range r.Sets {
		pods += max(set.Size, set.Pods)
	}

	return pods - r.Replicas
}

// extraScale returns how many pods the release adds to those that a budget expects.
func (r *Release) extraScale() int32 {
	var scale int32
	for _, set := range r.Sets {
		if set.HasOwnScale {
			scale += set.Size
		}
	}

	return scale
}

// extraReady returns by how much the ready pods exceed the count between releases, if as many pods were down then.
func (r *Release) extraReady(now time.Time, pods []Pod) int32 {
	var ready, down int32
	for _, set := range r.Sets {
		setReady, setDown := set.count(now, pods)
		ready += setReady
		down += setDown
	}

	return ready - (r.Replicas - down)
}

// count returns the ready pods of the set, and the missing ones that a drain has to wait for.
func (s *Set) count(now time.Time, pods []Pod) (ready, down int32) {
	var existing, overdue int32
	for _, pod := range pods {
		if pod.Set != s.Name {
			continue
		}

		existing++
		if pod.IsReady {
			ready++
		} else if now.Sub(pod.Created) >= replacementTime {
			overdue++
		}
	}

	if s.IsMain {
		return ready, max(0, s.Size-ready)
	}

	if s.IsUntried {
		return ready, 0
	}

	expected := s.Size
	if s.IsRefused {
		expected = min(expected, existing)
	}

	return ready, max(0, expected-ready-overdue)
}

// podsWhere returns the pods of the release that match.
func (r *Release) podsWhere(pods []Pod, matches func(Set, Pod) bool) (found []Pod) {
	for _, set := range r.Sets {
		for _, pod := range pods {
			if pod.Set == set.Name && matches(set, pod) {
				found = append(found, pod)
			}
		}
	}

	return found
}
