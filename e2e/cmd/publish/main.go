// Command publish packages binaries into release artifacts: kubectl plugins and their krew manifest,
// container images, the chart, install manifests, an SBOM and checksums. It needs no container engine,
// and its output is reproducible.
package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("publish: ")
	var r release
	var seconds int64
	flag.StringVar(&r.version, "version", "", "the version, such as v0.2.0")
	flag.StringVar(&r.image, "image", "weir-dev/weir", "the name of the image")
	flag.StringVar(&r.repository, "repository", "https://github.com/weir-dev/weir", "the GitHub repository whose releases have the files")
	flag.StringVar(&r.binaries, "binaries", "", "a folder with a program weir in a folder OS_ARCH for each platform")
	flag.StringVar(&r.license, "licence", "", "the file with the licence")
	flag.StringVar(&r.out, "out", "", "the folder for what is made")
	shop := flag.String("shop", "", "the sample app for Linux, to also pack the tutorial's images")
	flag.Int64Var(&seconds, "time", 0, "the time of all files, in seconds since 1970")
	flag.Parse()
	r.time = time.Unix(seconds, 0).UTC()
	if err := r.make(); err != nil {
		log.Fatal(err)
	}
	if *shop != "" {
		if err := r.writeTutorialImages(*shop); err != nil {
			log.Fatalf("cannot pack the tutorial's images: %v", err)
		}
	}
}

// release holds the inputs for publishing one version.
type release struct {
	version, image, repository, binaries, license, out string
	time                                               time.Time
}

// semver matches the versions that Helm accepts.
var semver = regexp.MustCompile(`^v?([0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?)$`)

// platform describes the binary in one OS_ARCH folder.
type platform struct{ os, arch, program string }

// make writes all artifacts.
func (r *release) make() error {
	if !semver.MatchString(r.version) {
		return fmt.Errorf("--version %q is none: write one such as v0.2.0", r.version)
	}
	platforms, err := r.platforms()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(r.out, 0o750); err != nil {
		return fmt.Errorf("cannot make the folder: %w", err)
	}
	for _, p := range platforms {
		if err := r.plugin(p); err != nil {
			return fmt.Errorf("cannot pack the plugin for %s on %s: %w", p.os, p.arch, err)
		}
		if p.os != "linux" {
			continue
		}
		if err := r.writeImage(p); err != nil {
			return fmt.Errorf("cannot make the image for %s: %w", p.arch, err)
		}
	}
	// The SBOM is attached to the image, and other systems link other modules.
	described := platforms[max(0, slices.IndexFunc(platforms, func(p platform) bool { return p.os == "linux" }))]
	for what, write := range map[string]func() error{
		"pack the chart":          r.chart,
		"write the manifests":     r.manifests,
		"write the krew manifest": func() error { return r.krewManifest(platforms) },
		"list what is inside":     func() error { return r.writeSBOM(described.program) },
	} {
		if err := write(); err != nil {
			return fmt.Errorf("cannot %s: %w", what, err)
		}
	}
	return r.checksums()
}

// platforms returns a platform for each folder in r.binaries.
func (r *release) platforms() ([]platform, error) {
	entries, err := os.ReadDir(r.binaries)
	if err != nil {
		return nil, fmt.Errorf("cannot find the programs: %w", err)
	}
	var found []platform
	for _, entry := range entries {
		system, arch, ok := strings.Cut(entry.Name(), "_")
		if !ok {
			return nil, fmt.Errorf("folder %s in --binaries has no name such as linux_amd64", entry.Name())
		}
		found = append(found, platform{system, arch, filepath.Join(r.binaries, entry.Name(), "weir")})
	}
	if len(found) == 0 {
		return nil, errors.New("there is no program in --binaries")
	}
	return found, nil
}

// checksums writes the checksums of all artifacts in sha256sum format.
func (r *release) checksums() error {
	const name = "checksums.txt"
	var lines []string
	err := fs.WalkDir(os.DirFS(r.out), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || path == name {
			return err
		}
		data, err := os.ReadFile(filepath.Join(r.out, path))
		lines = append(lines, fmt.Sprintf("%x  %s\n", sha256.Sum256(data), path))
		return err
	})
	if err != nil {
		return fmt.Errorf("cannot read what was made: %w", err)
	}
	slices.SortFunc(lines, func(a, b string) int { return strings.Compare(a[64:], b[64:]) })
	return r.write(name, []byte(strings.Join(lines, "")))
}
