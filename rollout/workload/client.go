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

// These errors mean that nothing was written. See package fence.
var (
	ErrPrecondition = fence.ErrPrecondition
	ErrFenced       = fence.ErrFenced
)

// HashLabel is the pod label whose value is the revision.
const HashLabel = template.HashLabel

var (
	deploymentKind  = appsv1.SchemeGroupVersion.WithKind("Deployment")
	statefulSetKind = appsv1.SchemeGroupVersion.WithKind("StatefulSet")
	replicaSetKind  = appsv1.SchemeGroupVersion.WithKind("ReplicaSet")
)

// Client observes workloads and performs effects on them. It is safe for concurrent use with different Rollouts.
type Client struct {
	// RunsJobs is true if gates may run Jobs. Set it before the first call.
	RunsJobs bool
	// StatefulSets is true if Rollouts may release StatefulSets. Set it before the first call.
	StatefulSets bool
	// ReadLog reads the log of a Job's pod. Without it, no log is saved.
	ReadLog func(context.Context, *corev1.Pod, *corev1.PodLogOptions) ([]byte, error)

	cached  client.Reader
	live    client.Reader
	fence   fence.Client
	digests *template.Digests
	// known caches the neighbors of each namespace.
	known *lru.Cache
	// scalers stores the autoscalers of each Deployment, by UID.
	scalers *lru.Cache
	// resumed stores when a Deployment was first seen resumed, by UID and generation.
	resumed *lru.Cache
	// stableChecks stores the last check of the stable pods, by Rollout UID.
	stableChecks *lru.Cache
	// missed is the state for services.Observer.Missed.
	missed *lru.Cache
	// written stores the last written version of Deployments and ReplicaSets, by UID.
	written *lru.Cache
	// listings stores the last listing of each Deployment, by UID.
	listings *lru.Cache
	// refused stores why the API server rejected a Job, by Job name.
	refused *lru.Cache
	// observed stores the last observed template of each StatefulSet as a statefulRevision, by UID.
	observed *lru.Cache
	// missing stores the missingPod of each StatefulSet, by UID.
	missing *lru.Cache
	// attempts stores the startAttempts of updated StatefulSet pods, by attemptsKey.
	attempts *lru.Cache
	// neighborReads merges concurrent requests for the neighbors of a namespace.
	neighborReads singleflight.Group
	now           func() time.Time
}

// New returns a Client. cached reads from informers, which may be filtered, stale or stripped by package
// template. live reads from the API server.
func New(cached, live client.Reader, writer client.Client) *Client {
	return &Client{
		cached:       cached,
		live:         live,
		fence:        fence.Client{Live: live, Writer: writer},
		digests:      template.NewDigests(live),
		known:        lru.New(maxNamespaces),
		scalers:      lru.New(maxWritten),
		resumed:      lru.New(template.MaxDigests),
		stableChecks: lru.New(maxWritten),
		missed:       lru.New(maxWritten),
		written:      lru.New(maxWritten),
		listings:     lru.New(maxWritten),
		refused:      lru.New(maxWritten),
		observed:     lru.New(maxWritten),
		missing:      lru.New(maxWritten),
		attempts:     lru.New(maxWritten),
		now:          time.Now,
	}
}

func unmet(format string, args ...any) error {
	return fence.Unmet(format, args...)
}

// OwnerIndex is the name of the cache index of ReplicaSets by the UID of each
// owner. Register it with IndexOwners for ReplicaSets.
const OwnerIndex = "metadata.ownerReferences.uid"

// IndexOwners returns the UIDs of an object's owners.
func IndexOwners(obj client.Object) []string {
	owners := obj.GetOwnerReferences()
	uids := make([]string, 0, len(owners))
	for _, owner := range owners {
		uids = append(uids, string(owner.UID))
	}
	return uids
}
