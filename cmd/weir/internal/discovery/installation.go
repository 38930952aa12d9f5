package discovery

import (
	"context"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// An Installation is Weir's chart in one cluster.
type Installation struct {
	// Name is that of the controller's Deployment, with which the chart's other names begin.
	Namespace, Name, ServiceAccount string
	PodLabels                       map[string]string
	// Release is empty unless Helm has installed it.
	Release string
	// IsFound is false if the other fields are only the defaults.
	IsFound bool
}

// FindInstallation returns the installation in a namespace, or else the only one in the cluster.
func FindInstallation(ctx context.Context, c client.Reader, namespace string) Installation {
	for _, scope := range []string{namespace, ""} {
		var list appsv1.DeploymentList
		_ = c.List(ctx, &list, ofWeir, client.InNamespace(scope)) // Most users may not.
		var found []Installation
		for i := range list.Items {
			// The server's pods have another name.
			if d := &list.Items[i]; d.Spec.Selector != nil && labels.ValidatedSetSelector(ofWeir).Matches(labels.Set(d.Spec.Selector.MatchLabels)) {
				found = append(found, Installation{
					Namespace: d.Namespace, Name: d.Name, ServiceAccount: d.Spec.Template.Spec.ServiceAccountName,
					PodLabels: d.Spec.Selector.MatchLabels, Release: d.Annotations["meta.helm.sh/release-name"], IsFound: true,
				})
			}
		}
		if len(found) == 1 {
			return found[0]
		}
	}
	return Installation{Namespace: namespace, Name: "weir", ServiceAccount: "weir", PodLabels: ofWeir}
}
