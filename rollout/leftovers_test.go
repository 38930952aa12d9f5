package rollout

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TestCanaryOfDeletedDeployment checks that a canary does not keep a later Deployment of the same name paused.
func TestCanaryOfDeletedDeployment(t *testing.T) {
	left := leftovers{sets: make([]appsv1.ReplicaSet, 1)}
	left.sets[0].OwnerReferences = []metav1.OwnerReference{{Kind: "Deployment", UID: "old", Controller: new(true)}}
	if own, later := left.hasCanaryOf("old"), left.hasCanaryOf("new"); !own || later {
		t.Errorf("the canary counts for its Deployment: %t, for a later one: %t", own, later)
	}
}
