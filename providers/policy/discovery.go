package policy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/openapi"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/metrics/safe"
)

// A cluster can have hundreds of OpenAPI documents, some of several megabytes.
const maxDocumentReads, documentTimeout = 4, 10 * time.Second

// Discovery finds the kinds of policy that a cluster serves. It needs only what every client may read, so it also
// finds kinds that it may not list. It is not safe for concurrent use.
type Discovery struct {
	API *discovery.DiscoveryClient
	// Reader lists the names of CRDs, if it may.
	Reader client.Reader

	// documents is keyed by API version.
	documents map[string]document
}

// A document is the part of an OpenAPI document that is kept. Its URL changes with its content.
type document struct {
	url    string
	shapes map[string]shape
	// isStale is true if the current version could not be read.
	isStale bool
}

// shapeOf returns the shape of a kind. A kind whose schema could not be read may have any targets.
func (d document) shapeOf(kind string) shape {
	if s, ok := d.shapes[kind]; ok || !d.isStale {
		return s
	}
	return shapeSections
}

// Kinds returns the kinds of policy in their preferred versions, sorted by name.
func (d *Discovery) Kinds(ctx context.Context) ([]Kind, error) {
	served, err := d.API.ServerPreferredResourcesWithContext(ctx)
	if err != nil && !discovery.IsGroupDiscoveryFailedError(err) { // An extension API server may be down for good.
		return nil, fmt.Errorf("cannot discover the kinds of policy: %w", err)
	}
	paths, err := d.API.OpenAPIV3WithContext(ctx).PathsWithContext(ctx)
	if err != nil && !isRefused(err) {
		return nil, fmt.Errorf("cannot read the schemas of the kinds of policy: %w", err)
	}
	labeled := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "apiextensions.k8s.io/v1", Kind: "CustomResourceDefinitionList"}}
	fromCache := &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}} // CRDs are too large to filter in etcd.
	if err := d.Reader.List(ctx, labeled, fromCache, client.HasLabels{gatewayv1.PolicyLabelKey}); err != nil && !isRefused(err) {
		return nil, fmt.Errorf("cannot list the CRDs of policies: %w", err)
	}
	served = discovery.FilteredBy(discovery.ResourcePredicateFunc(func(apiVersion string, r *metav1.APIResource) bool {
		// A gateway watches its policies. Metrics APIs, whose schemas are often broken, cannot be watched.
		return slices.Contains(r.Verbs, "watch") && !isExemptGroup(schema.FromAPIVersionAndKind(apiVersion, r.Kind).Group)
	}), served)
	if err := d.readDocuments(ctx, served, paths); err != nil {
		return nil, fmt.Errorf("cannot read the schemas of the kinds of policy: %w", err)
	}
	var kinds []Kind
	for _, list := range served {
		for _, r := range list.APIResources {
			kind := Kind{GroupVersionKind: schema.FromAPIVersionAndKind(list.GroupVersion, r.Kind), Resource: r.Name, Namespaced: r.Namespaced}
			isLabeled := slices.ContainsFunc(labeled.Items, func(crd metav1.PartialObjectMetadata) bool { return crd.Name == kind.String() })
			var isPolicy bool
			if isPolicy, kind.NamesRules = classify(kind.GroupKind(), d.documents[list.GroupVersion].shapeOf(r.Kind), isLabeled); isPolicy {
				kinds = append(kinds, kind)
			}
		}
	}
	slices.SortFunc(kinds, func(a, b Kind) int { return cmp.Compare(a.String(), b.String()) })
	return kinds, nil
}

func isRefused(err error) bool { return apierrors.IsForbidden(err) || apierrors.IsNotFound(err) }

// readDocuments updates the documents of the served API versions. If ctx ends, it keeps what it has read so far.
func (d *Discovery) readDocuments(ctx context.Context, served []*metav1.APIResourceList, paths map[string]openapi.GroupVersionWithContext) error {
	documents := make([]document, len(served))
	var reads safe.Group
	reads.SetLimit(maxDocumentReads)
	for i, list := range served {
		reads.Go(func() error {
			documents[i] = d.documents[list.GroupVersion].updated(ctx, paths["apis/"+list.GroupVersion])
			return ctx.Err()
		})
	}
	err := reads.Wait()
	d.documents = make(map[string]document, len(served))
	for i, list := range served {
		d.documents[list.GroupVersion] = documents[i]
	}
	return err
}

// updated returns the document at path. If that is missing or broken, as an extension API server's may be, it
// keeps the shapes of d.
func (d document) updated(ctx context.Context, path openapi.GroupVersionWithContext) document {
	if path == nil || path.ServerRelativeURL() == d.url {
		return document{url: d.url, shapes: d.shapes}
	}
	ctx, cancel := context.WithTimeout(ctx, documentTimeout)
	defer cancel()
	content, err := path.SchemaWithContext(ctx, runtime.ContentTypeJSON)
	if err != nil {
		return document{url: d.url, shapes: d.shapes, isStale: !isRefused(err)}
	}
	shapes, err := parseShapes(content)
	if err != nil {
		return document{url: d.url, shapes: d.shapes, isStale: true}
	}
	return document{url: path.ServerRelativeURL(), shapes: shapes}
}
