package main

import (
	"bytes"
	"debug/buildinfo"
	"regexp"
	"strings"

	cdx "github.com/CycloneDX/cyclonedx-go"

	"github.com/weir-dev/weir/e2e/framework/chart"
)

// imageRepository matches the start of the value image in values.yaml.
var imageRepository = regexp.MustCompile(`(?m)^image:\r?\n  repository: \S+`)

// chart packages the chart, with the release's version and image.
func (r *release) chart() error {
	published, err := chart.Files(r.version)
	if err != nil {
		return err
	}
	var files []file
	for _, f := range published {
		if f.Name == "values.yaml" {
			f.Data = imageRepository.ReplaceAllLiteral(f.Data, []byte("image:\n  repository: "+r.image))
		}
		files = append(files, file{"weir/" + f.Name, 0o644, f.Data})
	}
	return r.writeTar("weir-"+strings.TrimPrefix(r.version, "v")+".tgz", files)
}

// manifests writes the manifests for installing with kubectl.
func (r *release) manifests() error {
	manifests, err := chart.Manifests(r.version, r.image)
	if err != nil {
		return err
	}
	for name, text := range manifests {
		if err := r.write(name, text); err != nil {
			return err
		}
	}
	return nil
}

// writeSBOM writes a CycloneDX list of the modules in the program's build info.
func (r *release) writeSBOM(program string) error {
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
