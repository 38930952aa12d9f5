package linkerd

import (
	"github.com/linkerd/linkerd2/controller/gen/apis/serviceprofile"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers/split"
)

// Group of Linkerd's ServiceProfile.
const Group = serviceprofile.GroupName

// profileKind is ServiceProfile in the version that Linkerd serves.
func profileKind() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: Group, Version: "v1alpha2", Kind: "ServiceProfile"}
}

// Part of a splitter that splits ServiceProfiles beside others, and
// that says where Linkerd would pass over those. What the destination controller
// streams is evidence that weights are in force; streams may be nil.
func Part(live client.Reader, streams Streams) split.Part {
	return split.Part{
		Dialects: []split.Dialect{profile{streams: streams, live: live}},
		Attached: routes{live: live}.attached, Amend: warnOfImpliedBackends, Counters: counters(),
	}
}
