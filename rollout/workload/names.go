package workload

import (
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/weir-dev/weir/rollout/internal/services"
)

// replicaSetName is the name of the canary's ReplicaSet. It follows from the
// Deployment and the revision alone, so that a second attempt to create it
// finds the first.
func replicaSetName(deployment, revision string) string {
	return services.BoundedName(deployment, "-"+revision, validation.DNS1123SubdomainMaxLength)
}

// lengthOfPodSuffix is how many characters the API server appends to a generated name, which is
// cut so that the whole fits into a label.
const lengthOfPodSuffix = 5

// PodNamePrefix is what the names of a version's pods have in common.
func PodNamePrefix(deployment, revision string) string {
	prefix := replicaSetName(deployment, revision) + "-"
	return prefix[:min(len(prefix), validation.DNS1123LabelMaxLength-lengthOfPodSuffix)]
}
