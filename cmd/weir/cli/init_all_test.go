package cli

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	fake "github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
	"github.com/weir-dev/weir/metrics/exporters"
	"github.com/weir-dev/weir/metrics/prometheus"
	"github.com/weir-dev/weir/metrics/promql/promqltest"
)

// renamed returns the fake's objects or series for each of the named services.
func renamed(names string, texts ...string) (all []string) {
	for name := range strings.FieldsSeq(names) {
		for _, text := range texts {
			all = append(all, strings.NewReplacer("web", name, "front", name, "public", name).Replace(text))
		}
	}
	return all
}

// scrapedShop returns a cluster with a Deployment and a Service for each name, and more objects.
func scrapedShop(t *testing.T, names, series string, more ...string) *discovery.Cluster {
	t.Helper()
	return fake.New(t, append(renamed(names, fake.Deployment, fake.Service), more...), series)
}

func fastAPISeries(names string) string { return strings.Join(renamed(names, fake.FastAPI), "") }

// initSeveral returns the standard output of init, and its standard error with the error.
func initSeveral(t *testing.T, c *discovery.Cluster, names string, saved *exporters.Snapshot) (stdout, stderr string, code int) {
	t.Helper()
	var refs []reference
	for name := range strings.FieldsSeq(names) {
		ref, err := parseReference(name)
		if err != nil {
			t.Fatal(err)
		}
		if ref.name == name {
			ref.kind = ""
		}
		refs = append(refs, ref)
	}
	var out, messages strings.Builder
	err := (&session{out: &out, errOut: &messages}).initWorkloads(t.Context(), c, "shop", refs, saved, len(refs) == 1)
	return out.String(), fmt.Sprint(&messages, err), ExitCode(err)
}

// documents returns the objects in the output of init, without its comments.
func documents(out string) []string {
	return strings.Split(regexp.MustCompile(`(?m)^#.*\n`).ReplaceAllString(out, ""), "---\n")
}

func expectCounts(t *testing.T, text string, want map[string]int) {
	t.Helper()
	for part, n := range want {
		if got := strings.Count(text, part); got != n {
			t.Errorf("got %q %d times, want %d, in:\n%s", part, got, n, text)
		}
	}
}

func TestInitPrintsEqualThingsOnce(t *testing.T) {
	const server = `{apiVersion: v1, kind: Service, metadata: {name: prometheus, namespace: monitoring}, spec: {ports: [{port: 9090}]}}`
	worker := strings.ReplaceAll(fake.Up+strings.Replace(fake.Up, "up{", "jobs_total{", 1), "web", "mail")
	out, messages, code := initSeveral(t, scrapedShop(t, "cart mail pay", fastAPISeries("cart pay")+worker, server), "cart mail pay deploy/pay", nil)
	if code != 0 {
		t.Fatalf("exit code %d: %s", code, messages)
	}
	expectCounts(t, out, map[string]int{"kind: Rollout": 3, "kind: AnalysisTemplate": 2, "kind: MetricSource": 1, "total: http_requests_total": 1})
	for _, text := range []string{out, messages} {
		expectCounts(t, text, map[string]int{"requests hang is not": 1, "cart, pay: Warning: a version whose requests hang": 1, "The new MetricSource": 1, ": The new MetricSource": 0})
	}
	all, err := readFiles(t.Context(), []string{"-"}, strings.NewReader(out))
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range all.rollouts {
		templates := all.named[r.Spec.Analysis.TemplateRefs[0].Name]
		if len(templates) != 1 || (templates[0].Spec.Metrics[0].Type == v1alpha1.MetricCounters) != (r.Name == "mail") {
			t.Errorf("Rollout %s has not got its template:\n%s", r.Name, out)
		}
	}
}

func TestInitGoesOnAfterFailure(t *testing.T) {
	set := func(name, image string) string {
		return strings.NewReplacer("Deployment", "StatefulSet", "weir.dev/rollout", "app", "web", name, "readinessProbe", "image: "+image+", readinessProbe").Replace(fake.Deployment)
	}
	setSeries := strings.ReplaceAll(fastAPISeries("db pay"), "5d8f-abcde", "0")
	const refused = `{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: odd, namespace: shop},
  spec: {workloadRef: {kind: Deployment, name: odd}, traffic: {serviceRefs: [{name: odd}]}, steps: [{weight: 10, replicas: 2}]}}`
	c := scrapedShop(t, "dark odd pay", fastAPISeries("odd pay")+setSeries, fake.Source(""), set("db", "cassandra"), set("pay", "pay"), refused)
	for names, remedy := range map[string]string{
		"dark pay":    "give the pods prometheus.io/scrape",
		"typo pay":    `workload "typo" does not exist`,
		"odd pay":     "no release of Deployment odd would start: spec.steps[0]",
		"db pay":      "kubectl weir init wcr/db",
		"pay sts/pay": "StatefulSet pay needs another Rollout than the one named pay: apply this output, and run init again",
	} {
		out, messages, code := initSeveral(t, c, names, nil)
		if code != ExitError {
			t.Errorf("%s: got exit code %d, want %d", names, code, ExitError)
		}
		expectCounts(t, out, map[string]int{"kind: Rollout": 1, "workloadRef: {kind: Deployment, name: pay}": 1, "kind: AnalysisTemplate": 1})
		fake.Expect(t, messages, remedy)
	}
}

func TestInitWithoutMetrics(t *testing.T) {
	const operator = `{apiVersion: monitoring.coreos.com/v1, kind: Prometheus, metadata: {name: main, namespace: monitoring}, spec: {podMonitorSelector: {}, podMonitorNamespaceSelector: {}}}`
	workloads := renamed("cart pay", strings.Replace(fake.Deployment, "readinessProbe", "ports: [{name: http, containerPort: 80}], readinessProbe", 1))
	for name, tc := range map[string]struct {
		objects  []string
		names    string
		monitors int
	}{
		"One":          {[]string{fake.Source("")}, "pay", 0},
		"NoPrometheus": {nil, "cart pay", 0},
		"NoMonitors":   {[]string{fake.Source(""), operator}, "cart pay", 2},
	} {
		t.Run(name, func(t *testing.T) {
			out, messages, code := initSeveral(t, fake.New(t, append(tc.objects, workloads...), fake.Gateway), tc.names, nil)
			if out != "" || code != ExitError {
				t.Errorf("got exit code %d and %q, want a failure and nothing to apply", code, out)
			}
			expectCounts(t, messages, map[string]int{
				"an analysis for Deployment": 1, "an analysis for pay, as for cart": strings.Count(tc.names, "cart"),
				"To go on without metrics": 1, "reaches all users": 1, "kind: PodMonitor": tc.monitors, "- port: http\n---\n": tc.monitors,
			})
		})
	}
}

func TestInitAgain(t *testing.T) {
	first, _, _ := initSeveral(t, scrapedShop(t, "cart pay", fastAPISeries("cart pay"), fake.Source("")), "cart pay", nil)
	shared := regexp.MustCompile(`shared-metrics-\w+`).FindString(first)
	// The user sets a limit, and the API server the default role.
	applied := documents(strings.Replace(first, "      ratio:\n", "      role: Required\n      ratio:\n        maxRatio: 2%\n", 1))
	again := func(names, series string) string {
		t.Helper()
		out, messages, code := initSeveral(t, scrapedShop(t, "cart new pay", series, append(applied, fake.Source(""))...), names, nil)
		if code != 0 {
			t.Fatalf("%s: exit code %d: %s", names, code, messages)
		}
		return out
	}
	same := fastAPISeries("cart new pay")
	second := again("cart pay", same)
	if diff := cmp.Diff(applied[1:], documents(second)[1:]); diff != "" {
		t.Errorf("a second run changes the Rollouts (-want +got):\n%s", diff)
	}
	expectCounts(t, second, map[string]int{shared: 3, "maxRatio: 2%": 1, "changes the metrics": 0})
	expectCounts(t, again("pay", same), map[string]int{shared: 2, "maxRatio: 2%": 1})
	expectCounts(t, again("new pay", same), map[string]int{shared: 3, "maxRatio: 2%": 1})

	changed := strings.ReplaceAll(same, "highr_seconds", "seconds")
	expectCounts(t, again("pay", changed), map[string]int{shared: 0, "shared-metrics-": 2, "maxRatio: 2%": 1, "highr_seconds": 0, "changes the metrics": 1})
	expectCounts(t, again("cart pay", changed), map[string]int{shared: 0, "shared-metrics-": 3, "maxRatio: 2%": 1, "changes the metrics": 1})
}

// TestInitElevenServices gives each service a route and a rate of its own, which makes the output longest.
func TestInitElevenServices(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	const names = "s10 s11 s12 s13 s14 s15 s16 s17 s18 s19 s20"
	others, service := promqltest.Handler(t, fake.Up), regexp.MustCompile(`s(\d\d)-`)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := service.FindStringSubmatch(r.FormValue("query"))
		if name == nil || !strings.Contains(r.FormValue("query"), "http_requests_total") {
			others(w, r)
			return
		}
		at, _ := strconv.ParseFloat(r.FormValue("time"), 64)
		tens, _ := strconv.Atoi(name[1])
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"status": "success", "data": {"resultType": "matrix", "result": [{
			"metric": {"__name__": "http_requests_total", "namespace": "shop", "pod": "%s5d8f-abcde", "status": "2xx", "handler": "/items"},
			"values": [[%.0f, "0"], [%.0f, "%d"]]}]}}`, name[0], at-20, at-5, 15*10*tens)
	}))
	defer server.Close()
	c := fake.New(t, append(renamed(names, strings.Replace(fake.Deployment, "spec: {", "spec: {replicas: 4, ", 1), fake.Service, fake.Route), fake.Source("")), "")
	c.Flags.URL = server.URL
	c.Direct = func(spec v1alpha1.PrometheusSource) (*prometheus.Source, error) {
		return prometheus.New(spec, nil, prometheus.Options{Dial: new(net.Dialer).DialContext})
	}
	saved, err := exporters.Parse(strings.NewReader(fake.FastAPI))
	if err != nil {
		t.Fatal(err)
	}
	out, _, _ := initSeveral(t, c, names, &saved)
	expectCounts(t, out, map[string]int{"kind: Rollout": 11, "kind: HTTPRoute": 11, "{weight: 25}": 11, "a good release takes": 11, "kind: AnalysisTemplate": 1})
	if lines := strings.Count(out, "\n"); lines > 220 {
		t.Errorf("got %d lines, want at most 220:\n%s", lines, out)
	}
}

func TestInitAllFindsWorkloads(t *testing.T) {
	t.Setenv("KUBECONFIG", "testdata/fleet/kubeconfig")
	answers := map[string]any{"/api": metav1.APIVersions{}, "/apis": metav1.APIGroupList{}}
	for version, kinds := range map[string]map[string]string{
		"apps/v1": {
			"Deployment": `{"metadata": {"name": "web"}}, {"metadata": {"name": "pay"}}, {"metadata": {"name": "left", "labels": {"weir.dev/rollout": "off"}}},
				{"metadata": {"name": "pay-primary", "ownerReferences": [{"kind": "Canary", "name": "canary", "controller": true}]}}`,
			"StatefulSet": `{"metadata": {"name": "db"}}`,
		},
		"argoproj.io/v1alpha1": {"Rollout": `{"metadata": {"name": "cart"}}`},
		"flagger.app/v1beta1":  {"Canary": `{"metadata": {"name": "canary"}, "spec": {"targetRef": {"kind": "Deployment", "name": "pay"}}}`},
	} {
		var resources metav1.APIResourceList
		for kind, items := range kinds {
			resource := strings.ToLower(kind) + "s"
			resources.APIResources = append(resources.APIResources, metav1.APIResource{Name: resource, Kind: kind, Namespaced: true})
			answers["/apis/"+version+"/namespaces/shop/"+resource] = json.RawMessage(fmt.Sprintf(`{"apiVersion": %q, "kind": "%sList", "items": [%s]}`, version, kind, items))
		}
		answers["/apis/"+version] = resources
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answers[r.URL.Path] == nil {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answers[r.URL.Path])
	}))
	defer server.Close()
	s := &session{}
	s.overrides.ClusterInfo.Server, s.overrides.Context.Namespace = server.URL, "shop"
	names, err := s.workloadNames(t.Context())
	if diff := cmp.Diff([]string{"deploy/cart", "deploy/pay", "deploy/web", "sts/db"}, names); diff != "" || err != nil {
		t.Errorf("got the error %v, and the names (-want +got):\n%s", err, diff)
	}
	for args, want := range map[string][]string{
		"init --all":           {"Rollout cart manages cart", "Canary canary manages pay: run init for that workload alone", `Deployment "web"`, `StatefulSet "db"`},
		"init sts db other":    {`StatefulSet "db"`, `StatefulSet "other"`},
		"init a b --metrics f": {"name one workload"},
		"init --all -n empty":  {"--all finds no workload in this namespace"},
	} {
		_, err := run(t, append(strings.Fields(args), "--server", server.URL)...)
		fake.Expect(t, fmt.Sprint(err), want...)
	}
	for typed, want := range map[string]string{"": "cart\ndb\npay\nweb\n", "sts ": "db\n", "web deploy/p": "deploy/pay\n"} {
		if out, err := run(t, append([]string{"__complete", "init", "--server", server.URL}, strings.Split(typed, " ")...)...); err != nil || !strings.HasPrefix(out, want+":4") {
			t.Errorf("completion of %q: got %q and %v, want %q", typed, out, err, want)
		}
	}
}

func TestInitNamesEqualCausesOnce(t *testing.T) {
	_, messages, _ := initSeveral(t, scrapedShop(t, "cart mail pay", fastAPISeries("pay"), fake.Source("")), "cart mail pay", nil)
	expectCounts(t, messages, map[string]int{"give the pods prometheus.io/scrape": 1, "for mail, as for cart": 1})
}
