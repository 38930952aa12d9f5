package main

import (
	"bytes"
	"debug/buildinfo"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/charts"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// chart packs the chart with the version, which is that of the image, too.
func (r *release) chart() error {
	version := semantic.FindStringSubmatch(r.version)[1]
	var files []file
	err := fs.WalkDir(charts.FS, "weir", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(charts.FS, path)
		if path == "weir/Chart.yaml" {
			data = regexp.MustCompile(`(?m)^version: .*$`).ReplaceAll(data, []byte("version: "+version))
			data = regexp.MustCompile(`(?m)^appVersion: .*$`).ReplaceAll(data, []byte("appVersion: "+r.version))
		}
		files = append(files, file{path, 0o644, data})
		return err
	})
	if err != nil {
		return err
	}
	return r.writeTar("weir-"+version+".tgz", files)
}

// manifests writes what the chart makes, for those who install by kubectl: for clusters with
// MutatingAdmissionPolicy, and for older ones.
func (r *release) manifests() error {
	for name, cluster := range map[string]struct {
		version  string
		policies bool
	}{"install.yaml": {"v1.36.0", true}, "install-before-1.36.yaml": {"v1.30.0", false}} {
		crds, err := chart.CRDs()
		if err != nil {
			return err
		}
		repository, tag := r.image, r.version
		objects, err := chart.RenderVersion(r.version, map[string]any{
			"image":                   map[string]any{"repository": repository, "tag": tag},
			"mutatingAdmissionPolicy": map[string]any{"enabled": cluster.policies},
		}, chart.Cluster{Version: cluster.version})
		if err != nil {
			return err
		}
		namespace := &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": chart.Namespace},
		}}
		var text bytes.Buffer
		for _, object := range append(append([]*unstructured.Unstructured{namespace}, crds...), objects...) {
			written, err := yaml.Marshal(object.Object)
			if err != nil {
				return err
			}
			fmt.Fprintf(&text, "---\n%s", written)
		}
		if err := r.write(name, text.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

// contents lists the modules that a program was built from, by what the compiler has noted in it.
func (r *release) contents(program string) error {
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		return err
	}
	component := func(kind cdx.ComponentType, path, version string) cdx.Component {
		url := "pkg:golang/" + path + "@" + version
		return cdx.Component{Type: kind, BOMRef: url, Name: path, Version: version, PackageURL: url}
	}
	main := component(cdx.ComponentTypeApplication, info.Main.Path, r.version)
	components := []cdx.Component{component(cdx.ComponentTypeLibrary, "std", strings.TrimPrefix(info.GoVersion, "go"))}
	for _, module := range info.Deps {
		if module.Replace != nil {
			module = module.Replace
		}
		components = append(components, component(cdx.ComponentTypeLibrary, module.Path, module.Version))
	}
	bom := cdx.NewBOM()
	bom.Metadata = &cdx.Metadata{Timestamp: r.time.Format("2006-01-02T15:04:05Z"), Component: &main}
	bom.Components = &components
	var text bytes.Buffer
	if err := cdx.NewBOMEncoder(&text, cdx.BOMFileFormatJSON).SetPretty(true).Encode(bom); err != nil {
		return err
	}
	return r.write("weir_"+r.version+".cdx.json", text.Bytes())
}
