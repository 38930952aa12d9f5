package gatewayapi

import (
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers/split"
)

// Part returns the split.Part for HTTPRoutes and GRPCRoutes.
func Part(live client.Reader) split.Part {
	p := parents{live: live, silence: newSilence()}
	return split.Part{
		Dialects: []split.Dialect{dialect{kind: "HTTPRoute", parents: p}, dialect{kind: grpcRoute, parents: p}},
		Attached: policies{live: live}.attached,
	}
}
