package gateways

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/version"
	conformancev1 "sigs.k8s.io/gateway-api/conformance/apis/v1"
	"sigs.k8s.io/yaml"
)

// patterns stands for matches by regular expression, which have no feature name.
const patterns = "RegularExpression"

const (
	backendFilters = "HTTPRouteBackendRequestHeaderModification"
	mirror         = "HTTPRouteRequestMirror"
	percentage     = "HTTPRouteRequestPercentageMirror"
	query          = "HTTPRouteQueryParamMatching"
)

// A product is what reports do not say about an implementation. Without a controller, it gets a made-up one.
type product struct {
	name, controller string
	// tested says how Weir is tested with it, if by more than its report.
	tested string
	// since corrects the reports by the product's source or manual. It has the first version that serves a feature.
	since map[string]string
}

const always, never = "0.0", "999.0"

// products is keyed by a part of the name of the reports' folders.
var products = map[string]product{
	"agentgateway":      {name: "agentgateway"},
	"airlock":           {name: "Airlock Microgateway"},
	"alibaba":           {name: "Alibaba Cloud Service Mesh"},
	"aws-application":   {"AWS VPC Lattice", "application-networking.k8s.aws/gateway-api-controller", "Read", map[string]string{"GRPCRoute": always, patterns: never}},
	"aws-load-balancer": {"AWS ALB", "gateway.k8s.aws/alb", "Double", map[string]string{"GRPCRoute": always, query: always}},
	"azure":             {"Azure", "alb.networking.azure.io/alb-controller", "Read", nil},
	"cilium":            {"Cilium", "io.cilium/gateway-controller", "Read", map[string]string{percentage: "1.17"}},
	"provider-kind":     {name: "Cloud Provider KIND"},
	"contour":           {"Contour", "projectcontour.io/gateway-controller", "Read", map[string]string{backendFilters: always}},
	"envoy":             {"Envoy Gateway", "gateway.envoyproxy.io/gatewayclass-controller", "Read", nil},
	"gke":               {"GKE", "networking.gke.io/gateway", "Read", nil},
	"gloo":              {name: "Gloo Gateway"},
	"gravitee":          {name: "Gravitee"},
	"haproxy":           {name: "HAProxy Ingress"},
	"istio":             {"Istio", "istio.io/gateway-controller", "Run", map[string]string{backendFilters: always}},
	"kgateway":          {"kgateway", "kgateway.dev/kgateway", "Read", nil},
	"kong-kubernetes":   {"Kong Ingress Controller", "konghq.com/kic-gateway-controller", "Read", nil},
	"operator":          {name: "Kong Operator", controller: "konghq.com/gateway-operator"},
	"kubvernor":         {name: "Kubvernor"},
	"kuma":              {name: "Kuma"},
	"linkerd":           {"Linkerd", "linkerd.io/policy-controller", "Double", map[string]string{mirror: never}},
	"nginx":             {"NGINX Gateway Fabric", "gateway.nginx.org/nginx-gateway-controller", "Read", map[string]string{patterns: "2.6"}},
	"traefik":           {"Traefik", "traefik.io/gateway-controller", "Run", map[string]string{backendFilters: "3.7.6"}},
	"varnish":           {name: "Varnish Gateway"},
}

// A report is one conformance report.
type report struct {
	product
	file     string
	version  *version.Version // 0.0 for a branch or commit
	api      *version.Version
	features []string
	// unproven has the core tests that were skipped or have failed.
	unproven []string
	// hasGateways is false for a mesh alone.
	hasGateways bool
}

func (r report) serves(feature string) bool {
	declared := feature == patterns || slices.Contains(r.features, feature)
	if since, ok := r.since[feature]; ok && (r.version.String() != always || since == always || since == never) {
		return r.version.AtLeast(version.MustParseGeneric(since))
	}
	return declared
}

// isLegacy reports whether a class of that time lists its features as plain strings.
func (r report) isLegacy() bool { return r.api.LessThan(version.MajorMinor(1, 2)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// readReports returns all reports in Gateway API's module.
func readReports(t *testing.T) (out []report) {
	t.Helper()
	dir, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f={{.Dir}}", "sigs.k8s.io/gateway-api/conformance").Output()
	must(t, err)
	files, err := filepath.Glob(filepath.Join(strings.TrimSpace(string(dir)), "reports", "*", "*", "*.yaml"))
	must(t, err)
	for _, file := range files {
		out = append(out, readReport(t, file))
	}
	return out
}

func readReport(t *testing.T, file string) report {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	var raw struct {
		Implementation conformancev1.Implementation  `json:"implementation"`
		Profiles       []conformancev1.ProfileReport `json:"profiles"`
		Oldest         []conformancev1.ProfileReport `json:"profileReports"` // the field's first name
	}
	must(t, yaml.Unmarshal(text, &raw))
	folder, api := filepath.Base(filepath.Dir(file)), filepath.Base(filepath.Dir(filepath.Dir(file)))
	r := report{product: product{name: folder}, file: filepath.Join(api, folder, filepath.Base(file)), api: version.MustParseGeneric(api)}
	for part, p := range products {
		if strings.Contains(folder, part) {
			r.product = p
		}
	}
	if r.version, err = version.ParseGeneric(strings.TrimPrefix(raw.Implementation.Version, "version-")); err != nil {
		r.version = version.MajorMinor(0, 0)
	}
	for _, p := range slices.Concat(raw.Profiles, raw.Oldest) {
		r.hasGateways = r.hasGateways || !strings.HasPrefix(p.Name, "MESH")
		r.features = append(r.features, p.Name[strings.LastIndex(p.Name, "-")+1:]+"Route") // GATEWAY-HTTP implies HTTPRoute.
		r.unproven = slices.Concat(r.unproven, p.Core.SkippedTests, p.Core.FailedTests)
		if p.Extended != nil {
			r.features = append(r.features, p.Extended.SupportedFeatures...)
		}
	}
	return r
}
