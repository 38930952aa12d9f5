package sets

import (
	"context"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/region"
)

// Regions connects to other clusters on behalf of a namespace.
type Regions interface {
	Connect(ctx context.Context, name, namespace string) (*region.Cluster, error)
}

// Client observes the StatefulSets of a ring and performs effects on them. It is safe for
// concurrent use.
type Client struct {
	// Regions is required for datacenters with a clusterRef.
	Regions Regions
	local   fence.Client
}

// New returns a Client. live and writer are for the cluster that has the CassandraRollouts.
func New(live client.Reader, writer client.Client) *Client {
	return &Client{local: fence.Client{Live: live, Writer: writer}}
}

// cluster is one of the Kubernetes clusters of a ring.
type cluster struct {
	// name and remote are unset for the cluster that Weir runs in.
	name   string
	remote *region.Cluster
	live   client.Reader
	// fence writes to this cluster. local confirms each write against the CassandraRollout in Weir's own
	// cluster.
	fence, local fence.Client
}

func (c *Client) cluster(ctx context.Context, owner *v1alpha1.CassandraRollout, name string) (*cluster, error) {
	if name == "" {
		return &cluster{live: c.local.Live, fence: c.local, local: c.local}, nil
	}
	remote, err := c.Regions.Connect(ctx, name, owner.Namespace)
	if err != nil {
		return nil, err //nolint:wrapcheck // it names the RemoteCluster and the remedy
	}
	return &cluster{name: name, remote: remote, live: remote, fence: fence.Client{Live: remote, Writer: remote}, local: c.local}, nil
}

// RemoteClusters returns the names of the RemoteClusters that a ring uses.
func RemoteClusters(spec *v1alpha1.CassandraRolloutSpec) []string {
	var names []string
	for i := range spec.Datacenters {
		if ref := spec.Datacenters[i].ClusterRef; ref != nil && !slices.Contains(names, ref.Name) {
			names = append(names, ref.Name)
		}
	}
	return names
}
