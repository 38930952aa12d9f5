package sources

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

const checksToken = "s3cr3t"

// checks is the endpoint of the example. It reports failed orders for pods that have FAILS_ORDERS set.
type checks struct {
	*framework.Fixture
	// fault responds instead, if it is set.
	fault atomic.Pointer[http.HandlerFunc]
	// served counts the results.
	served atomic.Int32
}

func (c *checks) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Authorization") != "Bearer "+checksToken || r.Header.Get("Weir-Namespace") != c.Namespace || r.URL.Path != "/results/"+c.Namespace+"/"+framework.Name {
		c.T.Errorf("unexpected request for %s with %v", r.URL, r.Header)
		return
	}
	if fault := c.fault.Load(); fault != nil {
		(*fault)(w, r)
		return
	}
	failed, total := 0, 0
	for name := range strings.SplitSeq(r.FormValue("pods"), "|") {
		var pod corev1.Pod
		if c.Admin.Get(r.Context(), c.Key(name), &pod) != nil {
			continue
		}
		total += 100
		if slices.Contains(pod.Spec.Containers[0].Env, corev1.EnvVar{Name: "FAILS_ORDERS", Value: "true"}) {
			failed += 10
		}
	}
	c.served.Add(1)
	_ = json.NewEncoder(w).Encode(map[string]any{"failed": failed, "total": total, "checkedAt": time.Now()})
}

// TestHTTPExample checks that faults of an endpoint hold a release, that a restart counts again, and that
// the endpoint then passes one version and fails another.
func TestHTTPExample(t *testing.T) {
	f := environment.NewFixture(t, "http")
	f.Deploy(framework.ShopOptions{Replicas: 2, Native: true})
	listener, err := control.NewClient(environment.Dir).Listen(t.Context(), "tcp", "127.0.0.1:0")
	f.Must(err)
	endpoint := &checks{Fixture: f}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: endpoint}}
	server.Start()
	defer server.Close()
	f.Create(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: chart.Namespace, Name: "checks"},
		StringData: map[string]string{"config.yaml": "authorization: {credentials: " + checksToken + "}"},
	})
	text, err := os.ReadFile("../../../docs/examples/35-http-check.yaml")
	f.Must(err)
	example := strings.NewReplacer("http://checks.monitoring:8080", server.URL, "interval: 30s", "interval: 1s").Replace(string(text))

	f.ApplyYAML(strings.Replace(example, "  metricSourceName: checks\n", "", 1))
	says(f, "needs a source of type HTTP, not Prometheus")
	f.ApplyYAML(example)
	f.Await("the Rollout to be stable", framework.InState(v1alpha1.ReasonStable))
	f.AwaitObserved()
	f.MustKubectl(framework.Admin, "", "wait", "--for=condition=Ready", "metricsource/checks", "analysistemplate/test-orders")

	respond := func(body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) }
	}
	// Consecutive faults have different reasons, because a new message alone may take a minute to show.
	for i, fault := range []struct {
		message string
		handler http.HandlerFunc
	}{
		{"no answer within 5s", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }},
		{"larger than 1 MiB", respond(strings.Repeat(" ", 2<<20))},
		{"the server redirects", http.RedirectHandler("/login", http.StatusFound).ServeHTTP},
		{`no field "failed"`, respond(`{"total": 100}`)},
		{"not valid JSON", respond("<html>" + checksToken)},
	} {
		if endpoint.fault.Store(&fault.handler); i == 0 {
			f.Push("v2", nil)
			f.Await("the first step", framework.ReleaseAtStep(1, 0))
		}
		says(f, fault.message)
		f.Consistently("the release to be held", 6*time.Second, func(r *v1alpha1.Rollout) bool {
			return framework.ReleaseAtStep(1, 0)(r) && r.Status.Analysis.Verdict == v1alpha1.VerdictNoData && !strings.Contains(fmt.Sprint(r.Status), checksToken)
		})
	}

	restart := f.KillLeader(framework.ControllerName)
	endpoint.fault.Store(nil)
	restart()
	f.Await("the verdict Pass", func(r *v1alpha1.Rollout) bool {
		return r.Status.Analysis.Verdict == v1alpha1.VerdictPass || framework.Promoted(1)(r)
	})
	if n := endpoint.served.Load(); n < 5 {
		t.Errorf("the release passed with %d of 5 measurements", n)
	}
	f.Await("the promotion", framework.Promoted(1))

	f.Push("v3", map[string]string{"FAILS_ORDERS": "true"})
	f.Await("the rollback", framework.RolledBack(2))
	says(f, "failed-orders 0.1 Fail")
}
