package linkerd

import (
	"context"

	"github.com/linkerd/linkerd2/controller/gen/apis/serviceprofile"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers"
	"github.com/weir-dev/weir/providers/split"
)

// Group is the API group of ServiceProfile.
const Group = serviceprofile.GroupName

func profileKind() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: Group, Version: "v1alpha2", Kind: "ServiceProfile"}
}

// Part returns the split.Part for ServiceProfiles. It also detects Gateway API routes that Linkerd would
// ignore. streams confirms that weights are applied, and may be nil.
func Part(live client.Reader, streams Streams) split.Part {
	return split.Part{
		Dialects: []split.Dialect{profile{streams: streams, live: live}},
		Attached: routes{live: live}.attached, Amend: amend, Counters: counters(),
	}
}

// amend implements split.Part.Amend.
func amend(ctx context.Context, target providers.Target, route *unstructured.Unstructured, live bool, status *split.Status) {
	warnOfImpliedBackends(ctx, target, route, live, status)
	if status.Rejected && lacksOnlyParent(route) {
		status.Rejected, status.Unannounced = false, true // As in any outage of the control plane.
	}
}
