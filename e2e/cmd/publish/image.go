package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// nonRootUser is the image's user and group. It matches the chart.
const nonRootUser = "65532:65532"

// imageOf returns an image that holds only a static binary, like .tools/Dockerfile.
func (r *release) imageOf(p platform, env ...string) (v1.Image, error) {
	program, err := os.ReadFile(p.program)
	if err != nil {
		return nil, err
	}
	base := filepath.Base(p.program)
	packed, err := tarred([]file{{base, 0o755, program}}, r.time)
	if err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(packed)), nil })
	if err != nil {
		return nil, err
	}
	image, err := mutate.AppendLayers(empty.Image, layer)
	if err != nil {
		return nil, err
	}
	config, err := image.ConfigFile()
	if err != nil {
		return nil, err
	}
	config = config.DeepCopy()
	config.OS, config.Architecture, config.Created = p.os, p.arch, v1.Time{Time: r.time}
	config.Config = v1.Config{Entrypoint: []string{"/" + base}, User: nonRootUser, Env: env}
	return mutate.ConfigFile(image, config)
}

// writeImage writes an image tarball. Docker, containerd, kind and minikube can load it.
func (r *release) writeImage(p platform) error {
	image, err := r.imageOf(p)
	if err != nil {
		return err
	}
	tag, err := name.NewTag(r.image + ":" + r.version)
	if err != nil {
		return err
	}
	return tarball.WriteToFile(filepath.Join(r.out, "weir-image_"+r.version+"_"+p.arch+".tar"), tag, image)
}
