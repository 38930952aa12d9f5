package envoy

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"text/template"
)

// Role is an Envoy's role in the mesh. It determines which routes istiod sends.
type Role string

const (
	// Sidecar routes a client's requests according to the mesh's rules.
	Sidecar Role = "sidecar"
	// Gateway routes requests from outside the mesh according to the Gateways that select its pod.
	Gateway Role = "gateway"
)

// Ports that Envoy listens on at the pod's address.
const (
	// AdminPort answers /ready, /stats and /config_dump.
	AdminPort = 15000
	// InboundPort takes the requests for the pod's own app.
	InboundPort = 15006
	// MetricsPort serves request metrics at MetricsPath.
	MetricsPort = 15020
	// SidecarPort is the sidecar's listener for requests to port 80 of any Service.
	SidecarPort = 15080
)

// MetricsPath is where Istio's agent serves metrics.
const MetricsPath = "/stats/prometheus"

// pod identifies the pod that Envoy runs in.
type pod struct {
	name, namespace, ip string
	labels              map[string]string
}

// podFromEnv reads the variables that the sandbox's kubelet sets in every container.
func podFromEnv(getenv func(string) string) (pod, error) {
	p := pod{name: getenv("POD_NAME"), namespace: getenv("POD_NAMESPACE"), ip: getenv("POD_IP")}
	if p.name == "" || p.namespace == "" {
		return p, fmt.Errorf("invalid POD_NAME %q or POD_NAMESPACE %q: want those of a pod", p.name, p.namespace)
	}
	if net.ParseIP(p.ip) == nil {
		return p, fmt.Errorf("invalid POD_IP %q: want an IP address", p.ip)
	}
	if labels := getenv("POD_LABELS"); labels != "" {
		if err := json.Unmarshal([]byte(labels), &p.labels); err != nil {
			return p, fmt.Errorf("invalid POD_LABELS %q: want a JSON object of strings: %w", labels, err)
		}
	}
	return p, nil
}

// route binds a port to one of istiod's route configurations.
type route struct {
	port   uint16
	routes string
}

// parseRoute reads PORT=ROUTES.
func parseRoute(s string) (route, error) {
	text, routes, ok := strings.Cut(s, "=")
	port, err := strconv.ParseUint(text, 10, 16)
	if !ok || err != nil || port == 0 || routes == "" {
		return route{}, fmt.Errorf("invalid --http %q: want PORT=ROUTES, such as 15080=80", s)
	}
	return route{port: uint16(port), routes: routes}, nil
}

// config is the input for Envoy's bootstrap configuration.
type config struct {
	role    Role
	pod     pod
	istiod  string // HOST:PORT
	http    []route
	tcp     bool
	appPort uint16 // 0 if the pod serves nothing
}

//go:embed bootstrap.yaml
var bootstrapText string

var bootstrapTemplate = template.Must(template.New("bootstrap").Funcs(template.FuncMap{"json": toJSON}).Parse(bootstrapText))

func toJSON(v any) (string, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return "", fmt.Errorf("cannot encode %v: %w", v, err)
	}
	return string(data), nil
}

// address and listener are used by the bootstrap template.
type address struct {
	Host string
	Port uint16
}

type listener struct {
	Name    string
	Address address
	Routes  string // empty for the inbound listener
}

// bootstrap returns the configuration that Envoy starts with.
func bootstrap(c config) ([]byte, error) {
	host, text, err := net.SplitHostPort(c.istiod)
	if err != nil {
		return nil, fmt.Errorf("invalid --istiod %q: want HOST:PORT: %w", c.istiod, err)
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("invalid --istiod %q: want a port number: %w", c.istiod, err)
	}
	data := struct {
		NodeID, Cluster    string
		Metadata           map[string]any
		Admin, Istiod, App address
		HTTP               []listener
		TCP                bool
		Requests           string
	}{
		NodeID:   c.nodeID(),
		Cluster:  c.pod.name + "." + c.pod.namespace,
		Metadata: c.metadata(),
		Admin:    c.at(AdminPort),
		Istiod:   address{host, uint16(port)},
		App:      c.at(c.appPort),
		TCP:      c.tcp,
		Requests: requestLog,
	}
	routes := c.http
	if c.appPort != 0 {
		routes = append(slices.Clip(routes), route{port: InboundPort})
	}
	for _, r := range routes {
		data.HTTP = append(data.HTTP, listener{Name: fmt.Sprintf("http-%d", r.port), Address: c.at(r.port), Routes: r.routes})
	}
	var out bytes.Buffer
	if err := bootstrapTemplate.Execute(&out, data); err != nil {
		return nil, fmt.Errorf("cannot make a bootstrap: %w", err)
	}
	return out.Bytes(), nil
}

func (c config) at(port uint16) address { return address{c.pod.ip, port} }

// nodeID returns TYPE~IP~POD.NAMESPACE~DOMAIN. Istiod uses it to identify the pod and to expand short
// host names.
func (c config) nodeID() string {
	kind := "sidecar"
	if c.role == Gateway {
		kind = "router"
	}
	return fmt.Sprintf("%s~%s~%s.%s~%s.svc.cluster.local", kind, c.pod.ip, c.pod.name, c.pod.namespace, c.pod.namespace)
}

func (c config) metadata() map[string]any {
	return map[string]any{
		"NAME":         c.pod.name,
		"NAMESPACE":    c.pod.namespace,
		"CLUSTER_ID":   "Kubernetes",
		"INSTANCE_IPS": c.pod.ip,
		// Istiod adapts its configuration to the proxy's version, so report istiod's own version.
		"ISTIO_VERSION": "1.31.0",
		// Gateway selectors and sourceLabels match these labels.
		"LABELS": c.pod.labels,
	}
}
