package image

import (
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestNames(t *testing.T) {
	for _, c := range [][4]string{
		{"example.com:5000/web:v1", "example.com:5000/web:v2", "v1", "v2"},
		{"example.com:5000/web", "example.com:5000/web:v2", "latest", "v2"},
		{"example.com/web:v1", "example.com/shop:v1", "web:v1", "shop:v1"},
		{"example.com/web:v1", "example.org/web:v1", "example.com/web:v1", "example.org/web:v1"},
		{"web:v1@sha256:0123456789abcdef", "web:v1@sha256:fedcba9876543210", "sha256:0123456789ab", "sha256:fedcba987654"},
		{"web:v1", "web:v1@sha256:fedcba9876543210", "v1", "sha256:fedcba987654"},
		{"web", "web:latest", "", ""},
		{"", "", "", ""},
	} {
		if stable, canary := Names(v1alpha1.Images{Stable: c[0], Canary: c[1]}); stable != c[2] || canary != c[3] {
			t.Errorf("Names(%q, %q) = %q, %q, want %q, %q", c[0], c[1], stable, canary, c[2], c[3])
		}
	}
}
