package main

import (
	"debug/buildinfo"
	"path/filepath"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// writeTutorialImages writes one tarball with three versions of the sample app, of which v2 is bad,
// and with Weir for the same processor.
func (r *release) writeTutorialImages(shop string) error {
	info, err := buildinfo.ReadFile(shop)
	if err != nil {
		return err
	}
	var arch string
	for _, setting := range info.Settings {
		if setting.Key == "GOARCH" {
			arch = setting.Value
		}
	}
	images := map[name.Tag]v1.Image{}
	for reference, content := range map[string]struct {
		program string
		env     []string
	}{
		r.image + ":" + r.version: {filepath.Join(r.binaries, "linux_"+arch, "weir"), nil},
		"weir-dev/shop:v1":        {shop, []string{"VERSION=v1"}},
		"weir-dev/shop:v2":        {shop, []string{"VERSION=v2", "ERROR_RATE=0.3"}},
		"weir-dev/shop:v3":        {shop, []string{"VERSION=v3"}},
	} {
		tag, err := name.NewTag(reference)
		if err != nil {
			return err
		}
		if images[tag], err = r.imageOf(platform{"linux", arch, content.program}, content.env...); err != nil {
			return err
		}
	}
	return tarball.MultiWriteToFile(filepath.Join(r.out, "images.tar"), images)
}
