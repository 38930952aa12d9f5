package cluster

import (
	"context"
	"embed"
	"fmt"
	"os"
	"strings"

	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// istioCRDFS holds a copy of the CRDs in Istio's API module. A test checks that they match istiod's version.
//
//go:embed crds/istio/*.yaml
var istioCRDFS embed.FS

// check returns an error if opts needs an optional binary that is missing.
func (b Binaries) check(opts Options) error {
	if !opts.Istio {
		return nil
	}
	if _, err := os.Stat(b.Istiod); err != nil {
		return fmt.Errorf("cannot find istiod, which is not built by default; run `make istiod` in e2e/sandbox: %w", err)
	}
	return nil
}

// istiod returns the istiod process, without certificates or sidecar injection. Proxies connect in plain
// text, and pods must declare the proxy container.
func (c components) istiod() control.Process {
	p := c.process("istiod", c.binaries.Istiod, "discovery",
		"--kubeconfig="+Kubeconfig(c.layout.dir, "istiod", false),
		"--meshConfig="+c.layout.config("mesh.yaml"),
		"--registries=Kubernetes",
		"--domain="+clusterDomain,
		"--grpcAddr="+IstiodXDS,
		"--httpAddr="+strings.TrimPrefix(IstiodURL, "http://"),
		"--monitoringAddr="+istiodIP+":15014",
		"--httpsAddr=",
		"--secureGRPCAddr=",
		"--ctrlz_address="+istiodIP,
	)
	p.Env = append(p.Env,
		// A fixed name lets a restarted istiod reacquire its leases immediately.
		"POD_NAME=istiod",
		"POD_NAMESPACE=istio-system",
		"CLUSTER_ID=Kubernetes",
		"ENABLE_CA_SERVER=false",
		"XDS_AUTH=false",
		// This filter exists only in Istio's build of Envoy.
		"PILOT_ENABLE_METADATA_EXCHANGE=false",
		// Tests ask what a waypoint gets. Sidecars have no certificates for its tunnel.
		"PILOT_ENABLE_AMBIENT=true",
		"PILOT_ENABLE_SENDING_HBONE=false",
		"PILOT_ENABLE_SIDECAR_LISTENING_HBONE=false",
		// The sandbox's gateway, not Istio, serves Gateway API Gateways.
		"PILOT_ENABLE_GATEWAY_API_DEPLOYMENT_CONTROLLER=false",
		"PILOT_ENABLE_GATEWAY_API_GATEWAYCLASS_CONTROLLER=false",
	)
	return p
}

// installIstio installs Istio's CRDs and starts istiod.
func (b *bringUp) installIstio(ctx context.Context, creator *creator) error {
	if err := creator.files(ctx, istioCRDFS, "crds/istio/*.yaml"); err != nil {
		return err
	}
	if err := creator.files(ctx, manifestFS, "manifests/istio.yaml"); err != nil {
		return err
	}
	return b.start(ctx, b.components.istiod())
}
