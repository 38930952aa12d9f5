package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

// file is an archive entry.
type file struct {
	name string
	mode int64
	data []byte
}

// tarred returns a tar archive of files. Entries have a fixed time and no owner, for reproducibility.
func tarred(files []file, at time.Time) ([]byte, error) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, f := range files {
		header := &tar.Header{Name: f.name, Mode: f.mode, Size: int64(len(f.data)), ModTime: at, Format: tar.FormatPAX}
		if err := w.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := w.Close() // Close writes the trailer.
	return b.Bytes(), err
}

func gzipped(packed []byte) ([]byte, error) {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := w.Write(packed); err != nil {
		return nil, err
	}
	err := w.Close() // Close writes the trailer.
	return b.Bytes(), err
}

// zipped returns a zip archive of files.
func zipped(files []file, at time.Time) ([]byte, error) {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for _, f := range files {
		part, err := w.CreateHeader(&zip.FileHeader{Name: f.name, Method: zip.Deflate, Modified: at})
		if err != nil {
			return nil, err
		}
		if _, err := io.Copy(part, bytes.NewReader(f.data)); err != nil {
			return nil, err
		}
	}
	err := w.Close() // Close writes the central directory.
	return b.Bytes(), err
}

// pluginNames returns the names of the plugin's archive for p, and of the binary in it.
func (r *release) pluginNames(p platform) (archive, binary string) {
	archive = fmt.Sprintf("kubectl-weir_%s_%s_%s", r.version, p.os, p.arch)
	if p.os == "windows" {
		return archive + ".zip", "kubectl-weir.exe"
	}
	return archive + ".tar.gz", "kubectl-weir"
}

// completionScript returns the program that kubectl runs to complete the plugin's arguments. A link to the
// binary would do, but krew refuses archives with links.
func completionScript(p platform) file {
	if p.os == "windows" {
		return file{"kubectl_complete-weir.cmd", 0o755, []byte("@kubectl-weir __complete %* 2>nul\r\n")}
	}
	return file{"kubectl_complete-weir", 0o755, []byte("#!/bin/sh\nexec kubectl-weir __complete \"$@\" 2>/dev/null\n")}
}

// plugin archives the binary under the name kubectl-weir, together with its completion and the license.
func (r *release) plugin(p platform) error {
	program, err := os.ReadFile(p.program)
	if err != nil {
		return err
	}
	license, err := os.ReadFile(r.license)
	if err != nil {
		return err
	}
	name, binary := r.pluginNames(p)
	files := []file{{binary, 0o755, program}, completionScript(p), {"LICENSE", 0o644, license}}
	if p.os == "windows" {
		packed, err := zipped(files, r.time)
		if err != nil {
			return err
		}
		return r.write(name, packed)
	}
	return r.writeTar(name, files)
}

// writeTar writes a gzipped tar archive.
func (r *release) writeTar(name string, files []file) error {
	packed, err := tarred(files, r.time)
	if err == nil {
		packed, err = gzipped(packed)
	}
	if err != nil {
		return err
	}
	return r.write(name, packed)
}

func (r *release) write(name string, data []byte) error {
	return os.WriteFile(filepath.Join(r.out, name), data, 0o644) //nolint:gosec // Release artifacts are public.
}
