package main

import (
	"archive/zip"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// checkKrewManifest checks the manifest in out against krew's rules, the archives and their checksums.
func checkKrewManifest(t *testing.T, out, checksums string) {
	t.Helper()
	var manifest struct {
		APIVersion, Kind string
		Metadata         metav1.ObjectMeta
		Spec             struct {
			Version, Homepage, ShortDescription, Description, Caveats string

			Platforms []struct {
				Selector         metav1.LabelSelector
				URI, Sha256, Bin string
			}
		}
	}
	text, err := os.ReadFile(filepath.Join(out, "weir.yaml"))
	if err == nil {
		err = yaml.UnmarshalStrict(text, &manifest)
	}
	spec := manifest.Spec
	if err != nil || manifest.APIVersion != "krew.googlecontainertools.github.com/v1alpha2" || manifest.Kind != "Plugin" ||
		manifest.Metadata.Name != "weir" || spec.Version != "v0.2.0" || spec.ShortDescription == "" || len(spec.Platforms) != 4 {
		t.Fatalf("invalid manifest (%v):\n%s", err, text)
	}
	for _, p := range spec.Platforms {
		name, ok := strings.CutPrefix(p.URI, "https://example.com/weir/releases/download/v0.2.0/")
		if labels := p.Selector.MatchLabels; !ok || !strings.Contains(name, "_"+labels["os"]+"_"+labels["arch"]+".") {
			t.Fatalf("%v is installed from %s", labels, p.URI)
		}
		if !slices.Contains(strings.Split(checksums, "\n"), p.Sha256+"  "+name) {
			t.Errorf("%s does not have the checksum %s", name, p.Sha256)
		}
		dir := t.TempDir()
		files, script := os.DirFS(dir), "kubectl_complete-weir"
		isZip := strings.HasSuffix(name, ".zip")
		if isZip {
			archive, err := zip.OpenReader(filepath.Join(out, name))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = archive.Close() })
			files, script = archive, script+".cmd"
		} else if text, err := exec.Command("tar", "-xzf", filepath.Join(out, name), "-C", dir).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, text)
		}
		for _, file := range []string{p.Bin, script, "LICENSE"} {
			if info, err := fs.Lstat(files, file); err != nil || !info.Mode().IsRegular() {
				t.Errorf("%s has no regular file %s: %v", name, file, err)
			}
		}
		if isZip {
			continue
		}
		// The script must pass on the empty word, which stands for a new argument.
		if err := os.WriteFile(filepath.Join(dir, p.Bin), []byte("#!/bin/sh\nprintf '[%s]' \"$@\"; echo log >&2\n"), 0); err != nil {
			t.Fatal(err)
		}
		complete := exec.Command(filepath.Join(dir, script), "why", "")
		complete.Env = []string{"PATH=" + dir}
		if got, err := complete.CombinedOutput(); err != nil || string(got) != "[__complete][why][]" {
			t.Errorf("the completion in %s printed %q: %v", name, got, err)
		}
	}
}
