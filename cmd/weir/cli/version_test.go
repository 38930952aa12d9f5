package cli

import (
	"runtime/debug"
	"testing"
)

func TestBuildVersion(t *testing.T) {
	module := func(version string) *debug.BuildInfo { return &debug.BuildInfo{Main: debug.Module{Version: version}} }
	for name, tc := range map[string]struct {
		linked string
		info   *debug.BuildInfo
		want   string
	}{
		"make release":         {"v0.2.0", module("v0.1.1-0.20260101000000-0123456789ab"), "v0.2.0"},
		"go install":           {version, module("v0.1.0"), "v0.1.0"},
		"go build without Git": {version, module("(devel)"), "dev"},
		"no module":            {version, module(""), "dev"},
		"no build information": {version, nil, "dev"},
	} {
		if got := buildVersion(tc.linked, tc.info); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
