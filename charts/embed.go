// Package charts embeds the Helm chart, so that the binary and the tests use the CRDs and policies of
// the same build.
package charts

import "embed"

// FS holds the chart under the directory weir.
//
//go:embed all:weir
var FS embed.FS

// CRDDir is the directory in FS that has one file per CRD.
const CRDDir = "weir/crds"

// WarningsFile is the file in FS that lists the admission warnings for Rollouts.
const WarningsFile = "weir/files/warnings.yaml"
