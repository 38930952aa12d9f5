package served

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestMissingCA(t *testing.T) {
	_, err := Options{CA: filepath.Join(t.TempDir(), "root-cert.pem"), Namespace: "weir-system"}.connect()
	for _, want := range []string{"istio-ca-root-cert", "discoverySelectors", "namespace weir-system"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
