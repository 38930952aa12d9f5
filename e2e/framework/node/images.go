package node

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/weir-dev/weir/e2e/framework"
)

// Load imports the images of an archive into the node, as `kind load image-archive` does.
func (n *Node) Load(ctx context.Context, archive string) error {
	return n.ctr(ctx, "images", "import", archive)
}

// LoadAs imports the only image of an archive under another name.
func (n *Node) LoadAs(ctx context.Context, archive, reference string) error {
	image, err := tarball.ImageFromPath(archive, nil)
	if err != nil {
		return fmt.Errorf("cannot read %s: %w", archive, err)
	}
	return n.load(ctx, map[string]v1.Image{reference: image})
}

// LoadProgram imports an image that only runs a static program, in place of one that the node cannot pull.
func (n *Node) LoadProgram(ctx context.Context, program, reference string) error {
	image, err := extend(empty.Image, program, nil, filepath.Base(program))
	if err != nil {
		return err
	}
	return n.load(ctx, map[string]v1.Image{reference: image})
}

// load imports images by their references.
func (n *Node) load(ctx context.Context, images map[string]v1.Image) error {
	tagged := map[name.Tag]v1.Image{}
	for reference, image := range images {
		tag, err := name.NewTag(reference)
		if err != nil {
			return err
		}
		tagged[tag] = image
	}
	archive := n.path("images.tar")
	if err := tarball.MultiWriteToFile(archive, tagged); err != nil {
		return fmt.Errorf("cannot pack images: %w", err)
	}
	return errors.Join(n.Load(ctx, archive), os.Remove(archive))
}

// loadOwnImages packs and imports the images of the pause container, CoreDNS and the shop.
func (n *Node) loadOwnImages(ctx context.Context) error {
	sandbox, err := framework.Binary("sandbox")
	if err != nil {
		return err
	}
	applets, err := exec.CommandContext(ctx, n.Program("busybox"), "--list").Output() //nolint:gosec // The program is the node's own.
	if err != nil {
		return fmt.Errorf("cannot list the commands of BusyBox: %w", err)
	}
	pause, err := extend(empty.Image, n.Program("busybox"), strings.Fields(string(applets)), "sleep", "inf")
	if err != nil {
		return err
	}
	coreDNS, err := extend(empty.Image, n.Program("coredns"), nil, "coredns")
	if err != nil {
		return err
	}
	shop, err := extend(pause, sandbox, nil, "sandbox", "shop")
	if err != nil {
		return err
	}
	return n.load(ctx, map[string]v1.Image{
		"weir.dev/pause:v1": pause, "weir.dev/coredns:v1": coreDNS,
		"weir.dev/shop:v1": shop, "weir.dev/shop:v2": shop, "weir.dev/shop:v3": shop,
	})
}

// extend returns an image with one more static program in /bin, links to it, and a new entrypoint.
func extend(base v1.Image, program string, links []string, entrypoint ...string) (v1.Image, error) {
	content, err := os.ReadFile(program)
	if err != nil {
		return nil, err
	}
	var layer bytes.Buffer
	w, file := tar.NewWriter(&layer), filepath.Base(program)
	err = errors.Join(
		w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: "bin/", Mode: 0o755}),
		w.WriteHeader(&tar.Header{Name: "bin/" + file, Mode: 0o755, Size: int64(len(content))}),
	)
	_, writeErr := w.Write(content)
	for _, link := range links {
		if link != file {
			err = errors.Join(err, w.WriteHeader(&tar.Header{Typeflag: tar.TypeSymlink, Name: "bin/" + link, Linkname: file}))
		}
	}
	if err := errors.Join(err, writeErr, w.Close()); err != nil {
		return nil, fmt.Errorf("cannot pack %s: %w", program, err)
	}
	// Compression would take longer than all the rest.
	image, err := mutate.AppendLayers(base, static.NewLayer(layer.Bytes(), types.DockerUncompressedLayer))
	if err != nil {
		return nil, err
	}
	config, err := image.ConfigFile()
	if err != nil {
		return nil, err
	}
	config.OS, config.Architecture = "linux", runtime.GOARCH
	// The shop listens on POD_IP, which only the sandbox's kubelet sets.
	config.Config = v1.Config{Entrypoint: entrypoint, User: "65532:65532", Env: []string{"PATH=/bin", "POD_IP=0.0.0.0"}}
	return mutate.ConfigFile(image, config)
}
