package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"sigs.k8s.io/yaml"
)

const (
	krewDescription = `Weir releases new versions of workloads step by step, and rolls back those
that fail. This plugin shows and explains its releases, in the terminal and
on a local web page, and lets you approve, promote or abort them.
`
	// Krew links only one program of a plugin into the PATH.
	krewCaveats = `The cluster needs Weir's controller.

To complete names with the Tab key, run this once:
  ln -s kubectl-weir "${KREW_ROOT:-$HOME/.krew}/bin/kubectl_complete-weir"
On Windows, run this in krew's bin folder:
  mklink kubectl_complete-weir.exe kubectl-weir.exe
`
)

// krewManifest writes the manifest from which krew installs the plugin's archives. Krew requires the file
// to have the plugin's name.
func (r *release) krewManifest(platforms []platform) error {
	type object = map[string]any
	var entries []object
	for _, p := range platforms {
		archive, binary := r.pluginNames(p)
		data, err := os.ReadFile(filepath.Join(r.out, archive))
		if err != nil {
			return err
		}
		entries = append(entries, object{
			"selector": object{"matchLabels": object{"os": p.os, "arch": p.arch}},
			"uri":      fmt.Sprintf("%s/releases/download/%s/%s", strings.TrimSuffix(r.repository, "/"), r.version, archive),
			"sha256":   fmt.Sprintf("%x", sha256.Sum256(data)),
			"bin":      binary,
		})
	}
	text, err := yaml.Marshal(object{
		"apiVersion": "krew.googlecontainertools.github.com/v1alpha2",
		"kind":       "Plugin",
		"metadata":   object{"name": "weir"},
		"spec": object{
			"version":          "v" + strings.TrimPrefix(r.version, "v"),
			"homepage":         r.repository,
			"shortDescription": "Watch and control progressive releases",
			"description":      krewDescription,
			"caveats":          krewCaveats,
			"platforms":        entries,
		},
	})
	if err != nil {
		return err
	}
	return r.write("weir.yaml", text)
}
