package chart

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
)

// TestMeshes checks the flags, volumes and egress ports that the chart renders for each mesh.
func TestMeshes(t *testing.T) {
	type result struct {
		Flags   []string
		Volumes []string
		Ports   []int
	}
	cases := map[string]struct {
		reason, linkerd, istiod string
		want                    result
	}{
		"Nobody":  {reason: "the defaults need no flag"},
		"Linkerd": {"Linkerd is asked in plain text", "linkerd-dst.linkerd.svc:8086", "", result{[]string{"--linkerd-destination=linkerd-dst.linkerd.svc:8086"}, nil, []int{8086}}},
		"Plain":   {"the plain port of istiod needs no files", "", "istiod.istio-system.svc:15010", result{[]string{"--istiod=istiod.istio-system.svc:15010"}, nil, []int{15010}}},
		"TLS": {"the other one needs the CA and a token", "", "istiod.istio-system.svc:15012", result{
			[]string{"--istiod=istiod.istio-system.svc:15012", "--istiod-ca=/var/run/weir/istio/root-cert.pem", "--istiod-token=/var/run/weir/istio/token"},
			[]string{"token for istio-ca, root-cert.pem of istio-ca-root-cert"}, []int{15012},
		}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			objects := mustRender(t, map[string]any{"linkerd": map[string]any{"destination": tc.linkerd}, "istio": map[string]any{"istiod": tc.istiod}}, modern)
			pod := find[appsv1.Deployment](t, objects, "Deployment", "weir").Spec.Template.Spec
			got := result{}
			for _, arg := range pod.Containers[0].Args {
				if strings.HasPrefix(arg, "--istiod") || strings.HasPrefix(arg, "--linkerd") {
					got.Flags = append(got.Flags, arg)
				}
			}
			for _, v := range pod.Volumes {
				sources := v.Projected.Sources
				got.Volumes = append(got.Volumes, sources[0].ServiceAccountToken.Path+" for "+sources[0].ServiceAccountToken.Audience+
					", "+sources[1].ConfigMap.Items[0].Path+" of "+sources[1].ConfigMap.Name)
			}
			got.Ports = addedPorts(t, objects, "weir")
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
	for _, value := range []string{"istiod", "https://istiod:15012", "istiod:port"} {
		if _, err := Render(map[string]any{"istio": map[string]any{"istiod": value}}, modern); err == nil {
			t.Errorf("istio.istiod %q is taken", value)
		}
	}
}

// TestLinkerdPolicy checks that the address of Linkerd's policy controller can be changed or unset.
func TestLinkerdPolicy(t *testing.T) {
	for address, want := range map[string][]int{"linkerd-policy.mesh.svc:8091": {8091}, "": nil} {
		objects := mustRender(t, map[string]any{"linkerd": map[string]any{"policy": address}}, modern)
		args := find[appsv1.Deployment](t, objects, "Deployment", "weir").Spec.Template.Spec.Containers[0].Args
		if !slices.Contains(args, "--linkerd-policy="+address) {
			t.Errorf("linkerd.policy %q: the arguments are %q", address, args)
		}
		var got []int
		for _, rule := range egress(t, objects, "weir") {
			for _, p := range rule.Ports {
				if port := p.Port.IntValue(); len(rule.To) == 0 && (port == 8090 || port == 8091) {
					got = append(got, port)
				}
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("linkerd.policy %q: the open ports are %v, want %v", address, got, want)
		}
	}
}
