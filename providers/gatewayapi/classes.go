package gatewayapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/gateway-api/pkg/features"

	"github.com/weir-dev/weir/apis/objects"
)

// maxGateways bounds the number of Gateways whose class is cached.
const maxGateways = 16384

// class is what a GatewayClass says about its implementation.
type class struct {
	name       string
	controller gatewayv1.GatewayController
	features   []features.FeatureName
	// legacy is true if the features are plain strings, as they were before Gateway API 1.2.
	legacy bool
	// err says why the class is unknown.
	err    error
	readAt time.Time
}

func (c class) declares(feature features.FeatureName) bool {
	return slices.Contains(c.features, feature)
}

// readClass reads the class of a parent.
func readClass(ctx context.Context, live client.Reader, k parentKey) class {
	if !k.isGateway() {
		return class{err: fmt.Errorf("a %s names no class", k.kind)}
	}
	gateway, object := &unstructured.Unstructured{}, &unstructured.Unstructured{}
	gateway.SetGroupVersionKind(gatewayKind(gatewayKindName))
	object.SetGroupVersionKind(gatewayKind(gatewayClassName))
	if err := live.Get(ctx, client.ObjectKey{Namespace: k.namespace, Name: k.name}, gateway); err != nil {
		return class{err: err}
	}
	name := objects.Text(gateway.Object, "spec", "gatewayClassName")
	if err := live.Get(ctx, client.ObjectKey{Name: name}, object); err != nil {
		return class{err: err}
	}
	c := class{name: name, controller: gatewayv1.GatewayController(objects.Text(object.Object, "spec", "controllerName"))}
	list, _, _ := unstructured.NestedSlice(object.Object, "status", "supportedFeatures")
	for _, item := range list {
		var feature string
		if entry, ok := item.(map[string]any); ok {
			feature, _ = entry["name"].(string)
		} else {
			feature, c.legacy = item.(string)
		}
		c.features = append(c.features, features.FeatureName(feature))
	}
	return c
}

// isTransient reports whether a read has failed because the API server is slow or overloaded.
func isTransient(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || apierrors.IsTimeout(err) || apierrors.IsTooManyRequests(err) ||
		apierrors.IsInternalError(err) || apierrors.IsServiceUnavailable(err)
}

// classes caches the class of each Gateway. Weir may get these kinds, but not watch them.
type classes struct {
	live  client.Reader
	known *lru.Cache
}

// get returns the class of a parent, and reads it unless the last attempt is younger than maxAge. If that
// fails, the last answer remains valid unless the Gateway or its class is gone.
func (cs *classes) get(ctx context.Context, k parentKey, maxAge time.Duration) class {
	stored, found := cs.known.Get(k)
	last, _ := stored.(class)
	if found && time.Since(last.readAt) < maxAge {
		return last
	}
	c := readClass(ctx, cs.live, k)
	if found && last.err == nil && c.err != nil && !apierrors.IsNotFound(c.err) {
		c = last
	}
	c.readAt = time.Now()
	cs.known.Add(k, c)
	return c
}
