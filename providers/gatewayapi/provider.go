package gatewayapi

import (
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/providers/split"
)

// Part returns the split.Part for HTTPRoutes and GRPCRoutes.
func Part(live client.Reader) split.Part {
	p, c := parents{live: live, silence: newSilence()}, &classes{live: live, known: lru.New(maxGateways)}
	return split.Part{
		Dialects: []split.Dialect{dialect{kind: "HTTPRoute", parents: p, classes: c}, dialect{kind: grpcRoute, parents: p, classes: c}},
		Attached: policies{live: live}.attached,
	}
}
