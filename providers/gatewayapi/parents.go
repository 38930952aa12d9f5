package gatewayapi

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
)

const gatewayKindName, gatewayClassName = "Gateway", "GatewayClass"

// parents looks up the Gateways of routes, using live reads.
type parents struct {
	live    client.Reader
	silence *silence
}

// findMissing adds the pending Gateways that do not exist to r.gone. They serve no traffic and will
// never report. A Gateway that cannot be read stays pending.
func (p parents) findMissing(ctx context.Context, r *report) {
	for _, parent := range r.spec.ParentRefs {
		k := r.parentKey(parent)
		if !k.isGateway() || r.parentProcessed(parent) {
			continue
		}
		gateway := &metav1.PartialObjectMetadata{}
		gateway.SetGroupVersionKind(gatewayKind(gatewayKindName))
		err := p.live.Get(ctx, client.ObjectKey{Namespace: k.namespace, Name: k.name}, gateway)
		if apierrors.IsNotFound(err) {
			r.gone = append(r.gone, k)
		}
	}
}

func (k parentKey) isGateway() bool {
	return k.group == gatewayv1.GroupName && k.kind == gatewayKindName
}

// isMesh reports whether a mesh serves the parent, which then has no class.
func (k parentKey) isMesh() bool { return k.kind == "Service" || k.kind == "ServiceEntry" }

// findControllers looks up the responsible controller of each Gateway that has reports from several.
// Moving a Gateway to another implementation leaves the old controller's entries in the status of its
// routes forever. That controller no longer sees changes, so waiting for it is pointless. If the Gateway
// or its class cannot be read, the controller stays unknown.
func (p parents) findControllers(ctx context.Context, r *report) {
	for _, parent := range r.spec.ParentRefs {
		k := r.parentKey(parent)
		if !k.isGateway() || !severalControllers(r.answersOf(parent)) {
			continue
		}
		if name := readClass(ctx, p.live, k).controller; name != "" {
			r.inCharge[k] = name
		}
	}
}
