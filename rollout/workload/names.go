package workload

import (
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/weir-dev/weir/rollout/internal/services"
)

// replicaSetName returns the name of the canary ReplicaSet. The name is deterministic, so a retry cannot
// create a second ReplicaSet.
func replicaSetName(deployment, revision string) string {
	return services.BoundedName(deployment, "-"+revision, validation.DNS1123SubdomainMaxLength)
}

// lengthOfPodSuffix is how many random characters the API server appends to a generated name. It
// truncates the prefix so that the name fits in a DNS label.
const lengthOfPodSuffix = 5

// PodNamePrefix returns the common prefix of the names of a revision's pods.
func PodNamePrefix(deployment, revision string) string {
	prefix := replicaSetName(deployment, revision) + "-"
	return prefix[:min(len(prefix), validation.DNS1123LabelMaxLength-lengthOfPodSuffix)]
}
