package sets

import (
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/words"
)

// maxError is the length to which an error is clipped in a Problem.
const maxError = 512

// unread returns the Problem for a failed read in a cluster. The name of Weir's own cluster is "".
func unread(cluster string, err error) decide.Problem {
	why := words.Clip(err.Error(), maxError)
	if cluster != "" {
		why += " (cluster " + cluster + ")"
	}
	return decide.ReadFailed(why+".", remedy(cluster, err))
}

// unreachable reports every datacenter of a cluster whose StatefulSets or pods cannot be read.
func unreachable(spec *v1alpha1.CassandraRolloutSpec, cluster string, err error) []decide.Problem {
	var problems []decide.Problem
	for i := range spec.Datacenters {
		if name := spec.Datacenters[i].Name; spec.ClusterOf(name) == cluster {
			p := decide.Unreachable(name, words.Clip(err.Error(), maxError)+".").WithRemedy(remedy(cluster, err))
			p.Answered, p.Unread = errors.As(err, new(apierrors.APIStatus)), cluster == ""
			problems = append(problems, p)
		}
	}
	return problems
}

func remedy(cluster string, err error) string {
	switch {
	case cluster == "":
		return decide.CheckAccess
	case apierrors.IsForbidden(err):
		return grantAccess
	default:
		return "See 'kubectl get remoteclusters' and docs/cassandra/regions.md."
	}
}
