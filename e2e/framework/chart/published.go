package chart

import (
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/loader/archive"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/charts"
)

// Files returns the files of the chart as it is published with a version of Weir, such as v0.2.0.
// An empty version leaves Chart.yaml as it is.
func Files(version string) ([]*archive.BufferedFile, error) {
	const root = "weir"
	var files []*archive.BufferedFile
	err := fs.WalkDir(charts.FS, root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		name := strings.TrimPrefix(path, root+"/")
		data, err := fs.ReadFile(charts.FS, path)
		if name == "Chart.yaml" && version != "" {
			data = regexp.MustCompile(`(?m)^version: .*$`).ReplaceAll(data, []byte("version: "+strings.TrimPrefix(version, "v")))
			data = regexp.MustCompile(`(?m)^appVersion: .*$`).ReplaceAll(data, []byte("appVersion: "+version))
		}
		files = append(files, &archive.BufferedFile{Name: name, Data: data})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read the embedded chart: %w", err)
	}
	return files, nil
}

// Manifests returns, by name, the files with which kubectl installs a version of Weir from an image
// repository: one for clusters with MutatingAdmissionPolicy, and one for older clusters.
func Manifests(version, repository string) (map[string][]byte, error) {
	crds, err := CRDs()
	if err != nil {
		return nil, err
	}
	ns := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": Namespace},
	}}
	manifests := map[string][]byte{}
	for name, cluster := range map[string]struct {
		version  string
		policies bool
	}{"install.yaml": {"v1.36.0", true}, "install-before-1.36.yaml": {"v1.30.0", false}} {
		objects, err := renderObjects(source{published: version}, map[string]any{
			"image":                   map[string]any{"repository": repository, "tag": version},
			"mutatingAdmissionPolicy": map[string]any{"enabled": cluster.policies},
		}, Cluster{Version: cluster.version})
		if err != nil {
			return nil, err
		}
		for _, object := range slices.Concat([]*unstructured.Unstructured{ns}, crds, objects) {
			text, err := yaml.Marshal(object.Object)
			if err != nil {
				return nil, fmt.Errorf("cannot write %s %s: %w", object.GetKind(), object.GetName(), err)
			}
			manifests[name] = fmt.Appendf(manifests[name], "---\n%s", text)
		}
	}
	return manifests, nil
}
