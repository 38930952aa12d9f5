package template

import (
	"slices"
	"strings"
	"testing"
)

// TestUsage checks which ConfigMaps of Deployment shop-api may belong to a version, and which are known to.
func TestUsage(t *testing.T) {
	for _, tc := range []struct{ checksum, configMaps, may, owns string }{
		{"", "shop-api", "", ""},
		{"", "shop-api env-7h2k5m9b4t", "env-7h2k5m9b4t", "env-7h2k5m9b4t"},
		{"", "ca-bundle-20260101 ca-bundle-7h2k5m9b4t", "ca-bundle-7h2k5m9b4t", "ca-bundle-7h2k5m9b4t"},
		{"checksum/config", "shop-settings", "shop-settings", "shop-settings"},
		{"checksum/config", "shop-settings ca-bundle kube-root-ca.crt shop-trust", "shop-settings", "shop-settings"},
		{"checksum/config", "shop-api shop-flags", "shop-api shop-flags", "shop-api"},
		{"checksum/config", "cluster-config shop-config", "cluster-config shop-config", "shop-config"},
		{"checksum/env", "shop-env shop-files", "shop-env shop-files", "shop-env"},
		{"checksum/config", "feature-flags", "feature-flags", ""},
		{"checksum/secret", "shop-api", "shop-api", ""},
		{"checksum/config", "shop-cache", "shop-cache", "shop-cache"},
	} {
		var u Usage
		if tc.checksum != "" {
			u.Checksums = map[string]string{tc.checksum: "a1"}
		}
		for name := range strings.FieldsSeq(tc.configMaps) {
			u.Refs = append(u.Refs, ConfigRef{Kind: KindConfigMap, Name: name})
		}

		may := strings.Join(u.VersionConfigMaps(), " ")
		owns := strings.Join(slices.DeleteFunc(u.VersionConfigMaps(), func(name string) bool { return !u.Owns("shop-api", name) }), " ")
		if may != tc.may || owns != tc.owns {
			t.Errorf("%q with %q: got %q and %q, want %q and %q", tc.configMaps, tc.checksum, may, owns, tc.may, tc.owns)
		}
	}
}
