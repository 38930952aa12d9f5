package chart

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func valuesOf(t *testing.T, text string) (values map[string]any) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), &values); err != nil {
		t.Fatal(err)
	}
	return values
}

// podParts returns the names of a Deployment's containers, mounts and volumes.
func podParts(d appsv1.Deployment) string {
	var names []string
	for _, c := range d.Spec.Template.Spec.Containers {
		names = append(names, c.Name)
		for _, m := range c.VolumeMounts {
			names = append(names, m.Name+":"+m.MountPath)
		}
	}
	for _, v := range d.Spec.Template.Spec.Volumes {
		names = append(names, v.Name)
	}
	return strings.Join(names, " ")
}

// TestOutbound checks that both pods get the proxy and the CAs, and each only its own additions.
func TestOutbound(t *testing.T) {
	objects := mustRender(t, valuesOf(t, `
proxy: {url: "http://weir:$(PASSWORD)@proxy:3128", noProxy: [a.com, 192.0.2.0/24]}
caBundle: {configMapName: company}
istio: {istiod: "istiod:15012"}
extraEnv: [{name: PASSWORD, value: weir}]
extraVolumes: [{name: a, emptyDir: {}}]
extraVolumeMounts: [{name: a, mountPath: /a}]
extraContainers: [{name: one}]
server:
  enabled: true
  clusterName: prod
  extraEnv: [{name: PASSWORD, value: weir-server}]
  extraVolumes: [{name: b, emptyDir: {}}]
  extraVolumeMounts: [{name: b, mountPath: /b}]
  extraContainers: [{name: two}]
`), modern)
	for name, want := range map[string]string{
		"weir":        "controller weir-ca:/var/run/weir/ca a:/a istio:/var/run/weir/istio one weir-ca a istio",
		"weir-server": "server weir-ca:/var/run/weir/ca b:/b two weir-ca b",
	} {
		deployment := find[appsv1.Deployment](t, objects, "Deployment", name)
		if got := podParts(deployment); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
		c := deployment.Spec.Template.Spec.Containers[0]
		const args = "--proxy=http://weir:$(PASSWORD)@proxy:3128 --no-proxy=a.com,192.0.2.0/24 --ca-file=/var/run/weir/ca/ca.crt"
		if !strings.Contains(strings.Join(c.Args, " "), args) || c.Env[len(c.Env)-1].Value != name {
			t.Errorf("%s has the flags %q and the variables %v", name, c.Args, c.Env)
		}
		if !slices.Contains(addedPorts(t, objects, name), 3128) {
			t.Errorf("NetworkPolicy %s blocks the proxy", name)
		}
	}
}

func TestOutboundValues(t *testing.T) {
	for values, want := range map[string]string{
		"proxy: {url: 'proxy:3128'}":                `proxy.url: "proxy:3128" is not valid`,
		"proxy: {noProxy: ['https://a.com']}":       `proxy.noProxy: "https://a.com" is not valid`,
		"extraEnv: [{name: https_proxy, value: a}]": "set proxy.url instead",
	} {
		if _, err := Render(valuesOf(t, values), modern); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", values, err, want)
		}
	}
	// A null removes its key, as reusing the values of an older chart does.
	objects := mustRender(t, valuesOf(t, `{proxy: null, caBundle: null, extraEnv: null, extraVolumes: null,
server: {enabled: true, clusterName: prod, proxy: "http://old:3128", extraEnv: null}}`), modern)
	for name, want := range map[string]bool{"weir": false, "weir-server": true} {
		if args := find[appsv1.Deployment](t, objects, "Deployment", name).Spec.Template.Spec.Containers[0].Args; slices.Contains(args, "--proxy=http://old:3128") != want {
			t.Errorf("with server.proxy, %s has the flags %q", name, args)
		}
	}
}

func TestRecipes(t *testing.T) {
	page, err := os.ReadFile("../../../docs/analysis/connecting.md")
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, match := range regexp.MustCompile("# values.yaml for (.*)\n([^`]*)").FindAllStringSubmatch(string(page), -1) {
		objects := mustRender(t, valuesOf(t, match[2]), modern)
		got[match[1]] = podParts(find[appsv1.Deployment](t, objects, "Deployment", "weir"))
		if ref := find[v1alpha1.MetricSource](t, objects, "MetricSource", "default").Spec.Prometheus.HTTPConfigSecretRef; ref != nil {
			got[match[1]] += ", Secret " + ref.Name
		}
	}
	const plain = "controller, Secret metrics"
	if diff := cmp.Diff(map[string]string{
		"Amazon": plain, "Azure": plain, "Grafana Cloud": plain, "Google": "controller frontend",
		"OpenShift": "controller monitoring:/var/run/weir/credentials monitoring, Secret metrics",
	}, got); diff != "" {
		t.Errorf("-want, +got:\n%s", diff)
	}
}
