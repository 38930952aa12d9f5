package discovery_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
	"github.com/weir-dev/weir/metrics/prometheus"
)

// TestOpenDialsNoClusterAddress connects only to the fake API server, whose proxy fails for the namespace shop.
func TestOpenDialsNoClusterAddress(t *testing.T) {
	const stored, given, givenInPod = 0, 1, 2
	errDialed := errors.New("dialed")
	for host, dialsFrom := range map[string]int{
		"prometheus.example.com":       stored,
		"192.0.2.1":                    stored,
		"[2001:db8::1]":                stored,
		"10.9.8.7":                     given,
		"[::ffff:10.9.8.7]":            given,
		"240.9.8.7":                    given,
		"127.0.0.1":                    given,
		"localhost":                    given,
		"prometheus":                   given,
		"metrics.example":              given,
		"front.shop.svc.k8s.example":   givenInPod,
		"metrics.eu.svc.example.com":   given,
		"front.shop":                   givenInPod,
		"web-0.front.shop":             givenInPod,
		"other.shop.svc":               givenInPod,
		"web-0.other.shop.SVC.":        givenInPod,
		"192-0-2-1.shop.pod":           givenInPod,
		"other.shop.svc.cluster.local": givenInPod,
	} {
		c, address := fake.New(t, []string{fake.Service}, fake.Up), "http://"+host+":9090"
		c.Direct = func(v1alpha1.PrometheusSource) (*prometheus.Source, error) { return nil, errDialed }
		for origin, name := range []string{"in a MetricSource", "as --prometheus", "as --prometheus in a pod"} {
			t.Setenv("KUBERNETES_SERVICE_HOST", map[int]string{givenInPod: "set"}[origin])
			if origin != stored {
				c.Flags.URL = address
			}
			_, err := c.Open(t.Context(), c.Unsaved(address))
			if want := origin >= dialsFrom; err == nil || errors.Is(err, errDialed) != want || !want && !strings.Contains(err.Error(), "--prometheus URL") {
				t.Errorf("%s %s: got %v; want a direct connection (%t), or else advice", host, name, err, want)
			}
		}
	}
}

func TestMayDialWithForbiddenServices(t *testing.T) {
	c := fake.New(t, nil, fake.Up, "Service")
	for address, want := range map[string]bool{"http://web-0.front.shop": false, "https://metrics.example.com": true} {
		if got := c.MayDial(t.Context(), address); got != want {
			t.Errorf("%s: got %t, want %t", address, got, want)
		}
	}
}

// TestMayDialStoredIP opens no connection. The ranges for documentation stand for public addresses.
func TestMayDialStoredIP(t *testing.T) {
	objects := []string{
		`{apiVersion: v1, kind: Service, metadata: {name: a, namespace: other}, spec: {clusterIPs: [192.0.2.2, "2001:db8::2"]},
  status: {loadBalancer: {ingress: [{ip: 10.9.8.7}, {ip: 127.0.0.1}]}}}`,
		`{apiVersion: v1, kind: Pod, metadata: {name: a, namespace: other}, status: {podIP: 192.0.2.3}}`,
		`{apiVersion: v1, kind: Node, metadata: {name: a}, spec: {podCIDRs: [198.51.100.0/24]}}`,
		`{apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: a}, spec: {cidrs: [203.0.113.0/24]}}`,
	}
	for name, tc := range map[string]struct {
		host, forbidden string
		want            bool
	}{
		"Public":           {host: "192.0.2.1", want: true},
		"LoadBalancer":     {host: "10.9.8.7", forbidden: "Node", want: true},
		"Loopback":         {host: "127.0.0.1"},
		"Private":          {host: "10.9.8.6"},
		"Service":          {host: "192.0.2.2"},
		"DualStackService": {host: "[2001:DB8:0::2]"},
		"Pod":              {host: "192.0.2.3"},
		"PodRange":         {host: "198.51.100.1"},
		"ServiceRange":     {host: "203.0.113.1"},
		"UnreadServices":   {host: "192.0.2.1", forbidden: "Service"},
		"UnreadRanges":     {host: "192.0.2.1", forbidden: "ServiceCIDR"},
		"UnreadNodes":      {host: "192.0.2.1", forbidden: "Node"},
		"UnreadPods":       {host: "192.0.2.1", forbidden: "Pod"},
	} {
		if got := fake.New(t, objects, fake.Up, tc.forbidden).MayDial(t.Context(), "http://"+tc.host+":9090"); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
