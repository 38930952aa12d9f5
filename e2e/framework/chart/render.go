// Package chart renders Weir's Helm chart with Helm's engine and installs it, without the helm command or a Helm
// release. The suites, the demo and the benchmarks all use it, so they test the manifests that users get.
package chart

import (
	"context"
	"fmt"
	"path"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	chartv2 "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	releaseutil "helm.sh/helm/v4/pkg/release/v1/util"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

const (
	// Namespace is where the chart is installed.
	Namespace = "weir-system"
	// ReleaseName is the Helm release name used for rendering.
	ReleaseName = "weir"
	// ControllerUsername is the default user that the policies recognize as Weir.
	ControllerUsername = "system:serviceaccount:" + Namespace + ":weir"

	// notes is the template of the text that helm prints. It renders no object.
	notes = "NOTES.txt"
)

// Cluster describes the cluster that the chart is rendered for.
type Cluster struct {
	// Version is the Kubernetes version, such as "v1.37.2". It defaults to 1.37.
	Version string
	// APIVersions lists the APIs served in addition to Helm's defaults, as group/version or group/version/Kind.
	APIVersions []string
}

// Built-in kinds that affect how the chart renders.
const (
	MutatingAdmissionPolicyV1    = "admissionregistration.k8s.io/v1/MutatingAdmissionPolicy"
	MutatingAdmissionPolicyBeta1 = "admissionregistration.k8s.io/v1beta1/MutatingAdmissionPolicy"
)

// Render returns the chart's objects, except the CRDs, in Helm's install order. Values are merged over
// the chart's defaults and validated against its schema.
func Render(values map[string]any, cluster Cluster) ([]*unstructured.Unstructured, error) {
	return renderObjects(source{}, values, cluster)
}

// A source selects a version of the chart. The zero value is the chart of this checkout.
type source struct {
	// published is the version of Weir to publish it with, such as v0.2.0.
	published string
	// dir holds another chart, such as that of an earlier release.
	dir string
}

func renderObjects(from source, values map[string]any, cluster Cluster) ([]*unstructured.Unstructured, error) {
	files, err := render(from, values, cluster)
	if err != nil {
		return nil, err
	}
	for name := range files {
		if path.Base(name) == notes {
			delete(files, name)
		}
	}
	_, manifests, err := releaseutil.SortManifests(files, nil, releaseutil.InstallOrder)
	if err != nil {
		return nil, fmt.Errorf("cannot sort the rendered manifests: %w", err)
	}
	var objects []*unstructured.Unstructured
	for _, m := range manifests {
		object, err := parse([]byte(m.Content))
		if err != nil {
			return nil, fmt.Errorf("cannot parse what %s renders: %w", m.Name, err)
		}
		if object != nil {
			objects = append(objects, object)
		}
	}
	return objects, nil
}

// Notes returns the text that helm prints after an installation.
func Notes(values map[string]any, cluster Cluster) (string, error) {
	files, err := render(source{}, values, cluster)
	if err != nil {
		return "", err
	}
	for name, text := range files {
		if path.Base(name) == notes {
			return text, nil
		}
	}
	return "", fmt.Errorf("the chart has no %s", notes)
}

// CRDs returns the chart's CustomResourceDefinitions.
func CRDs() ([]*unstructured.Unstructured, error) { return crdsOf(source{}) }

func crdsOf(from source) ([]*unstructured.Unstructured, error) {
	loaded, err := load(from)
	if err != nil {
		return nil, err
	}
	var crds []*unstructured.Unstructured
	for _, crd := range loaded.CRDObjects() {
		object, err := parse(crd.File.Data)
		if err != nil {
			return nil, fmt.Errorf("cannot parse %s: %w", crd.Name, err)
		}
		crds = append(crds, object)
	}
	return crds, nil
}

// render returns the text of every template by its path.
func render(from source, values map[string]any, cluster Cluster) (map[string]string, error) {
	loaded, err := load(from)
	if err != nil {
		return nil, err
	}
	capabilities := common.DefaultCapabilities.Copy()
	if cluster.Version == "" {
		cluster.Version = "v1.37.0"
	}
	version, err := common.ParseKubeVersion(cluster.Version)
	if err != nil {
		return nil, fmt.Errorf("cannot parse Kubernetes version %q: %w", cluster.Version, err)
	}
	capabilities.KubeVersion = *version
	capabilities.APIVersions = append(append(common.VersionSet{}, capabilities.APIVersions...), cluster.APIVersions...)

	// Convert the caller's Go types to the plain YAML types that Helm expects.
	plain, err := normalize(values)
	if err != nil {
		return nil, err
	}
	options := common.ReleaseOptions{Name: ReleaseName, Namespace: Namespace, Revision: 1, IsInstall: true}
	merged, err := util.ToRenderValues(loaded, plain, options, capabilities)
	if err != nil {
		return nil, fmt.Errorf("cannot use the values: %w", err)
	}
	// Strict mode fails a template that reads a missing value. The engine has no cluster client, so
	// there are no requests to cancel.
	files, err := engine.Engine{Strict: true}.RenderWithContext(context.Background(), loaded, merged)
	if err != nil {
		return nil, fmt.Errorf("cannot render the chart: %w", err)
	}
	return files, nil
}

func load(from source) (*chartv2.Chart, error) {
	if from.dir != "" {
		return loader.Load(from.dir)
	}
	files, err := Files(from.published)
	if err != nil {
		return nil, err
	}
	loaded, err := loader.LoadFiles(files)
	if err != nil {
		return nil, fmt.Errorf("cannot load the embedded chart: %w", err)
	}
	return loaded, nil
}

// parse decodes one object. It returns nil if text contains only comments.
func parse(text []byte) (*unstructured.Unstructured, error) {
	var object unstructured.Unstructured
	if err := yaml.UnmarshalStrict(text, &object.Object); err != nil {
		return nil, err
	}
	if len(object.Object) == 0 {
		return nil, nil
	}
	return &object, nil
}

func normalize(values map[string]any) (map[string]any, error) {
	text, err := yaml.Marshal(values)
	if err != nil {
		return nil, fmt.Errorf("cannot write the values as YAML: %w", err)
	}
	plain := map[string]any{}
	if err := yaml.Unmarshal(text, &plain); err != nil {
		return nil, fmt.Errorf("cannot read the values back: %w", err)
	}
	return plain, nil
}
