package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
)

// TestPublish checks that the artifacts carry the version, can be loaded, and are reproducible.
func TestPublish(t *testing.T) {
	gofmt, err := exec.LookPath("gofmt") // Any small Go binary can replace weir here.
	if err != nil {
		t.Fatal(err)
	}
	binaries, license := t.TempDir(), filepath.Join("..", "..", "..", "LICENSE")
	// The SBOM must describe the program for Linux, so that for the Mac has no build info.
	for platform, program := range map[string]string{"darwin_arm64": "/bin/sh", "linux_amd64": gofmt, "linux_arm64": gofmt, "windows_amd64": gofmt} {
		if err := os.MkdirAll(filepath.Join(binaries, platform), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(program, filepath.Join(binaries, platform, "weir")); err != nil {
			t.Fatal(err)
		}
	}
	var sums []string
	var out string
	for range 2 {
		out = t.TempDir()
		r := release{version: "v0.2.0", image: "registry.example.com/weir", repository: "https://example.com/weir", binaries: binaries, license: license, out: out, time: time.Unix(1e9, 0).UTC()}
		if err := r.make(); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(filepath.Join(out, "checksums.txt"))
		if err != nil {
			t.Fatal(err)
		}
		sums = append(sums, string(text))
	}
	if sums[0] != sums[1] {
		t.Errorf("the files differ from one time to the next:\n%s\n%s", sums[0], sums[1])
	}
	var names []string
	for line := range strings.Lines(sums[0]) {
		names = append(names, strings.Fields(line)[1])
	}
	want := []string{
		"install-before-1.36.yaml", "install.yaml",
		"kubectl-weir_v0.2.0_darwin_arm64.tar.gz", "kubectl-weir_v0.2.0_linux_amd64.tar.gz", "kubectl-weir_v0.2.0_linux_arm64.tar.gz",
		"kubectl-weir_v0.2.0_windows_amd64.zip", "weir-0.2.0.tgz", "weir-image_v0.2.0_amd64.tar", "weir-image_v0.2.0_arm64.tar", "weir.yaml", "weir_v0.2.0.cdx.json",
	}
	if !slices.Equal(names, want) {
		t.Errorf("got %q, want %q", names, want)
	}
	checkKrewManifest(t, out, sums[0])
	image, err := tarball.ImageFromPath(filepath.Join(out, "weir-image_v0.2.0_arm64.tar"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if config, err := image.ConfigFile(); err != nil || config.Architecture != "arm64" || config.Config.Entrypoint[0] != "/weir" {
		t.Errorf("the image has %+v, %v", config, err)
	}
	packed, err := loader.Load(filepath.Join(out, "weir-0.2.0.tgz"))
	if err != nil || packed.Metadata.Version != "0.2.0" || packed.Metadata.AppVersion != "v0.2.0" || len(packed.CRDObjects()) == 0 {
		t.Fatalf("the chart has %+v, %v", packed, err)
	}
	if image, _ := packed.Values["image"].(map[string]any); image["repository"] != "registry.example.com/weir" {
		t.Errorf("the chart does not run the release's image, but %v", image)
	}
	for name, policies := range map[string]bool{"install.yaml": true, "install-before-1.36.yaml": false} {
		text, err := os.ReadFile(filepath.Join(out, name))
		if err != nil {
			t.Fatal(err)
		}
		if has := strings.Contains(string(text), "kind: MutatingAdmissionPolicy\n"); has != policies {
			t.Errorf("%s has mutating policies: %t", name, has)
		}
		if !strings.Contains(string(text), "app.kubernetes.io/version: v0.2.0\n") {
			t.Errorf("%s is not labelled with its version", name)
		}
		if !strings.Contains(string(text), "image: registry.example.com/weir:v0.2.0\n") {
			t.Errorf("%s does not run the image of its version", name)
		}
	}
}

// TestVersion checks that a version that Helm would reject is an error.
func TestVersion(t *testing.T) {
	r := release{version: "dev", out: t.TempDir()}
	if err := r.make(); err == nil || !strings.Contains(err.Error(), "write one such as v0.2.0") {
		t.Errorf("got %v", err)
	}
}
