package cluster

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
)

// crdFS holds a copy of the Gateway API CRDs. A test checks that they match the version in go.mod.
//
//go:embed crds/*.yaml
var crdFS embed.FS

//go:embed manifests/*.yaml
var manifestFS embed.FS

// pollInterval is the polling interval during startup. It is short because every suite waits for startup.
const pollInterval = 50 * time.Millisecond

// creator creates objects of any kind.
type creator struct {
	client dynamic.Interface
	mapper *restmapper.DeferredDiscoveryRESTMapper
}

func newCreator(config *rest.Config) (*creator, error) {
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("cannot make a client: %w", err)
	}
	d, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("cannot make a client: %w", err)
	}
	return &creator{client: client, mapper: restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(d))}, nil
}

// files creates the objects in the YAML files that match pattern.
func (c *creator) files(ctx context.Context, files fs.FS, pattern string) error {
	names, err := fs.Glob(files, pattern)
	if err != nil {
		return fmt.Errorf("cannot list %s: %w", pattern, err)
	}
	var crds []string
	for _, name := range names {
		f, err := files.Open(name)
		if err != nil {
			return fmt.Errorf("cannot read %s: %w", name, err)
		}
		objects, err := decode(f)
		_ = f.Close()
		if err != nil {
			return fmt.Errorf("cannot decode %s: %w", name, err)
		}
		for _, o := range objects {
			if err := c.create(ctx, o); err != nil {
				return fmt.Errorf("cannot create %s %s: %w", o.GetKind(), o.GetName(), err)
			}
			if o.GetKind() == "CustomResourceDefinition" {
				crds = append(crds, o.GetName())
			}
		}
	}
	for _, name := range crds {
		if err := c.awaitEstablished(ctx, name); err != nil {
			return fmt.Errorf("CRD %s is not established: %w", name, err)
		}
	}
	return nil
}

// awaitEstablished waits until a CRD is established. After a conflict, the API server retries only when
// the CRD changes, so a slow CRD is annotated to force a retry.
func (c *creator) awaitEstablished(ctx context.Context, name string) error {
	crds := c.client.Resource(schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"})
	changed := time.Now()
	return wait.PollUntilContextCancel(ctx, pollInterval, true, func(ctx context.Context) (bool, error) {
		crd, err := crds.Get(ctx, name, metav1.GetOptions{})
		if err != nil || isTrue(crd, "Established") {
			return err == nil, err
		}
		if time.Since(changed) > 3*time.Second {
			changed = time.Now()
			patch := fmt.Appendf(nil, `{"metadata": {"annotations": {"sandbox.weir.dev/changed": %q}}}`, changed)
			_, err = crds.Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{})
		}
		return false, err
	})
}

func decode(r io.Reader) ([]*unstructured.Unstructured, error) {
	var objects []*unstructured.Unstructured
	decoder := yaml.NewYAMLOrJSONDecoder(r, 4096)
	for {
		o := &unstructured.Unstructured{}
		err := decoder.Decode(&o.Object)
		if errors.Is(err, io.EOF) {
			return objects, nil
		}
		if err != nil {
			return nil, err
		}
		if len(o.Object) > 0 { // skip documents that contain only comments
			objects = append(objects, o)
		}
	}
}

// create creates an object, retrying while its CRD is not yet served.
func (c *creator) create(ctx context.Context, o *unstructured.Unstructured) error {
	kind := o.GroupVersionKind()
	return wait.PollUntilContextCancel(ctx, pollInterval, true, func(ctx context.Context) (bool, error) {
		mapping, err := c.mapper.RESTMapping(kind.GroupKind(), kind.Version)
		if meta.IsNoMatchError(err) {
			c.mapper.Reset()
			return false, nil
		}
		if err != nil {
			return false, err
		}
		_, err = c.client.Resource(mapping.Resource).Namespace(o.GetNamespace()).Create(ctx, o, metav1.CreateOptions{})
		if apierrors.IsNotFound(err) {
			return false, nil
		}
		return err == nil, err
	})
}

// programmed reports whether the gateway serves the sandbox's Gateway.
func (c *creator) programmed(ctx context.Context) (bool, error) {
	gateways := schema.GroupVersionResource{Group: "gateway.networking.k8s.io", Version: "v1", Resource: "gateways"}
	g, err := c.client.Resource(gateways).Namespace("default").Get(ctx, "sandbox", metav1.GetOptions{})
	if err != nil {
		return false, fmt.Errorf("cannot read the Gateway: %w", err)
	}
	return isTrue(g, "Programmed"), nil
}

// isTrue reports whether an object has a condition with the status True.
func isTrue(o *unstructured.Unstructured, condition string) bool {
	conditions, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
	for _, c := range conditions {
		if c, ok := c.(map[string]any); ok && c["type"] == condition {
			return c["status"] == "True"
		}
	}
	return false
}
