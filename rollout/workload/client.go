package workload

import (
	"context"
	"time"

	"golang.org/x/sync/singleflight"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// ErrPrecondition and ErrFenced say that nothing was written: see package fence.
var (
	ErrPrecondition = fence.ErrPrecondition
	ErrFenced       = fence.ErrFenced
)

// HashLabel is the label by which pods of one revision are told from those of another.
const HashLabel = template.HashLabel

var (
	deploymentKind = appsv1.SchemeGroupVersion.WithKind("Deployment")
	replicaSetKind = appsv1.SchemeGroupVersion.WithKind("ReplicaSet")
)

// Client observes workloads and performs effects on them. Its methods may be
// called from several goroutines, for different Rollouts at the same time.
type Client struct {
	// RunsJobs says that gates may run Jobs. Set it before the first call.
	RunsJobs bool
	// ReadLog reads the log of a Job's pod. Without it, no log is saved.
	ReadLog func(context.Context, *corev1.Pod, *corev1.PodLogOptions) ([]byte, error)

	cached client.Reader
	live   client.Reader
	fence  fence.Client
	// digests of templates.
	digests *template.Digests
	// known remembers the neighbours in a namespace.
	known *lru.Cache
	// resumed remembers since when a Deployment has been seen resumed, by UID and
	// generation.
	resumed *lru.Cache
	// looked remembers when the pods of a stable version were looked at, by the UID of the Rollout.
	looked *lru.Cache
	// missed remembers since when a Service beside the routes is gone, by the UID of its twin.
	missed *lru.Cache
	// written are workloads and sets as they were written last, by UID.
	written *lru.Cache
	// refused remembers why the API server has refused a Job, by its name.
	refused *lru.Cache
	// looking joins those who want the adopters of a namespace at the same time.
	looking singleflight.Group
	now     func() time.Time
}

// New makes a Client. cached reads from informers, which may be filtered, late
// and, for Deployments and ReplicaSets, stripped by package template; live asks the
// API server; writer writes.
func New(cached, live client.Reader, writer client.Client) *Client {
	return &Client{
		cached:  cached,
		live:    live,
		fence:   fence.Client{Live: live, Writer: writer},
		digests: template.NewDigests(live),
		known:   lru.New(maxNamespaces),
		resumed: lru.New(template.MaxDigests),
		looked:  lru.New(maxWritten),
		missed:  lru.New(maxWritten),
		written: lru.New(maxWritten),
		refused: lru.New(maxWritten),
		now:     time.Now,
	}
}

// unmet is an ErrPrecondition that says which.
func unmet(format string, args ...any) error {
	return fence.Unmet(format, args...)
}

// OwnerIndex is the name of the cache index of ReplicaSets by the UID of each
// owner. Register it with IndexOwners for ReplicaSets.
const OwnerIndex = "metadata.ownerReferences.uid"

// IndexOwners gives the UIDs of an object's owners.
func IndexOwners(obj client.Object) []string {
	owners := obj.GetOwnerReferences()
	uids := make([]string, 0, len(owners))
	for _, owner := range owners {
		uids = append(uids, string(owner.UID))
	}
	return uids
}
