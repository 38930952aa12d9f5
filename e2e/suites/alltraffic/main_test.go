// Package alltraffic tests the analysis and rollback of a version that has all traffic, before and after
// its promotion. The pods spread their errors evenly, so the results are not random.
package alltraffic

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

var environment *framework.Environment

const (
	// scrape is the shortest interval at which each scrape is a window of the analysis.
	scrape = 5 * time.Second
	// rate is the total requests per second, and replicas is the number of pods.
	rate, replicas = 60, 3
)

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &environment, "alltraffic", framework.Options{}, "--scrape-interval="+scrape.String()))
}

// shop is a fixture that can make the pods of all versions fail.
type shop struct {
	*framework.Fixture
	// load is the name of its load, and outage the file that makes pods fail while it exists.
	load, outage string
}

// open deploys v1 and waits until Prometheus has seen it serve. It adds an analysis to spec that
// compares error rates.
func open(t *testing.T, namespace string, spec v1alpha1.RolloutSpec) shop {
	t.Helper()
	s := shop{Fixture: environment.NewFixture(t, namespace), load: framework.ViaGateway, outage: filepath.Join(t.TempDir(), "outage")}
	s.Timeout = 5 * time.Minute
	isRouted := len(spec.Traffic.RouteRefs) > 0
	s.Deploy(framework.ShopOptions{Replicas: replicas, Native: !isRouted, Template: func(pods *corev1.PodTemplateSpec) {
		env := &pods.Spec.Containers[0].Env
		*env = append(*env, corev1.EnvVar{Name: "EVEN", Value: "true"}, corev1.EnvVar{Name: "OUTAGE_FILE", Value: s.outage})
	}})
	if isRouted {
		s.LoadGateway(rate)
	} else {
		s.load = framework.ViaService
		s.LoadService(rate)
	}
	s.Create(&v1alpha1.AnalysisTemplate{
		ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: "errors"},
		Spec: v1alpha1.AnalysisTemplateSpec{Metrics: []v1alpha1.Metric{{
			Name: "errors", Type: v1alpha1.MetricRatio,
			Ratio: &v1alpha1.RatioMetric{Bad: `http_requests_total{code=~"5.."}`, Total: "http_requests_total"},
		}}},
	})
	spec.Analysis = &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{{Name: "errors"}}, WarmUp: "5s"}
	s.Manage(spec)
	s.Sample(8 * scrape)
	return s
}

// push pushes a version. The settings are alternating names and values of environment variables.
func (s shop) push(version string, settings ...string) {
	s.T.Helper()
	env := map[string]string{"EVEN": "true", "OUTAGE_FILE": s.outage}
	for i := 0; i < len(settings); i += 2 {
		env[settings[i]] = settings[i+1]
	}
	s.Push(version, env)
}

// startOutage begins an outage, and returns the function that ends it.
func (s shop) startOutage() (endOutage func()) {
	s.T.Helper()
	s.Must(os.WriteFile(s.outage, nil, 0o600))
	return func() { s.Must(os.Remove(s.outage)) }
}
