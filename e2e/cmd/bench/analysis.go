package main

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

const (
	prometheusName = "prometheus"
	queryLog       = "bench-queries.log"
	scrapeInterval = 15 * time.Second
	// One in badEvery versions is bad, and may keep its traffic for maxScrapes after the evidence.
	badEvery, maxScrapes = 17, 3
	// maxFalsePercent bounds the rollbacks of good versions, which would also lower the cost.
	maxFalsePercent = 3
)

var (
	//go:embed prometheus.yaml
	prometheusConfig  string
	prometheusAddress = strings.TrimPrefix(framework.PrometheusURL, "http://")
	// faultWeights are the default steps at which the bad versions begin to fail, in turn.
	faultWeights = [...]int32{1, 5, 25, 50}
)

// analysisFigures has the cost of many releases at once, each with the manifests that init prints.
type analysisFigures struct {
	Releases  int          `json:"releases"`
	Manifests string       `json:"manifests"`
	Limit     float64      `json:"limit_mb"`
	Rest      analysisCost `json:"rest,omitzero"`
	Releasing analysisCost `json:"releasing,omitzero"`
	Watching  analysisCost `json:"watching,omitzero"`
	Memory    memory       `json:"memory,omitzero"`
	Promoted  int          `json:"promoted"`
	Rollbacks []rollback   `json:"rollbacks"`
	// Previous has the same releases with the last release of Weir.
	Previous *analysisFigures `json:"previous,omitempty"`
}

// analysisCost is a usage with the work of Prometheus. The peaks count from the start of each process.
type analysisCost struct {
	usage
	Queries        float64 `json:"queries"`
	ShareQueries   float64 `json:"share_queries"`
	Samples        float64 `json:"samples"`
	Peak           float64 `json:"peak_mb"`
	PrometheusPeak float64 `json:"prometheus_peak_mb"`
}

// rollback has the time from the evidence against a bad version until its route has weight 0.
type rollback struct {
	Weight  int32   `json:"weight"`
	Scrapes float64 `json:"scrapes"`
}

func measureAnalysis(ctx context.Context, o *options) (any, error) {
	f := &analysisFigures{Releases: o.releases, Limit: megabytes(float64(o.memoryLimit))}
	err := f.measure(ctx, o, setup{gateway: true})
	if o.previous && f.Manifests != "" {
		f.Previous = &analysisFigures{Releases: f.Releases, Limit: f.Limit, Manifests: f.Manifests}
		err = errors.Join(err, f.Previous.measure(ctx, o, setup{gateway: true, previous: true}))
	}
	return f, err
}

func (f *analysisFigures) measure(ctx context.Context, o *options, s setup) error {
	return o.inCluster(ctx, s, func(ctx context.Context, c *cluster) error {
		p := c.newProbes(o.releases)
		p.pods = int32(o.replicas)
		e := &exporter{Interval: scrapeInterval, Replicas: o.replicas, Faults: map[string]*fault{}}
		for i := 0; i < len(p.keys); i += badEvery {
			e.Faults[p.keys[i].Namespace] = &fault{Weight: faultWeights[len(e.Faults)%len(faultWeights)]}
		}
		ended := p.await(func(r *v1alpha1.Rollout) bool { return len(r.Status.History) > 0 })
		watched := p.await(func(r *v1alpha1.Rollout) bool { return r.Status.Release.Watch.StartTime == nil })
		releases := c.measureQueries(&f.Releasing, p.push(1), ended)
		measurements := []action{releases}
		if !s.previous { // That serves neither metrics nor profiles.
			measurements = []action{c.settle, c.measureQueries(&f.Rest, pause(scrapeInterval)), c.profiled("analysis", releases)}
		}
		if !s.previous && o.watch {
			measurements = append(measurements, c.measureQueries(&f.Watching, pause(time.Minute), c.readMemory(&f.Memory, "analysis"), watched))
		}
		setUp := []action{p.createShops, c.startController, c.startMetrics(e), p.printInit(&f.Manifests), c.useSource(framework.PrometheusURL), p.apply(&f.Manifests)}
		err := do(ctx, slices.Concat(setUp, measurements, []action{c.readReport(e)})...)
		if err != nil {
			return err
		}
		return f.check(ctx, p.apps, e.Faults)
	})
}

// check records how the releases have ended, and returns an error for each goal that was missed.
func (f *analysisFigures) check(ctx context.Context, a apps, faults map[string]*fault) error {
	var missed []error
	if peak := max(f.Releasing.Peak, f.Watching.Peak); peak > f.Limit {
		missed = append(missed, fmt.Errorf("the controller took %.0f MB, want at most the chart's %.0f", peak, f.Limit))
	}
	for _, key := range a.keys {
		var r v1alpha1.Rollout
		if err := a.cached.Get(ctx, key, &r); err != nil {
			return err
		}
		switch bad, end := faults[key.Namespace], r.Status.History[0]; {
		case bad == nil && end.Result == v1alpha1.ResultPromoted:
			f.Promoted++
		case bad == nil: // The falseRollbackRate allows for some.
			log.Printf("the good version of %s was not promoted: %s", key, end.Message)
		case end.Result != v1alpha1.ResultRolledBack || bad.Evidence.IsZero():
			missed = append(missed, fmt.Errorf("the bad version of %s was not rolled back by the evidence: %s: %s", key, end.Result, end.Message))
		default:
			scrapes := bad.scrapes()
			if f.Rollbacks = append(f.Rollbacks, rollback{bad.Weight, scrapes}); scrapes > maxScrapes {
				missed = append(missed, fmt.Errorf("the bad version of %s kept its traffic for %.2f scrapes, want at most %d", key, scrapes, maxScrapes))
			}
		}
	}
	if good := len(a.keys) - len(faults); good-f.Promoted > max(1, good*maxFalsePercent/100) {
		missed = append(missed, fmt.Errorf("only %d of %d good versions were promoted", f.Promoted, good))
	}
	return errors.Join(missed...)
}

// startMetrics starts the exporter and Prometheus, and waits until that has the pods' history.
func (c *cluster) startMetrics(e *exporter) action {
	return func(ctx context.Context) error {
		log.Print("filling Prometheus")
		self, selfErr := os.Executable()
		server, serverErr := framework.Binary("sandbox-prometheus")
		settings, err := json.Marshal(e)
		file := filepath.Join(c.Dir, "bench-prometheus.yaml")
		config := strings.NewReplacer("$INTERVAL", e.Interval.String(), "$EXPORTER", exporterAddress, "$LOG", filepath.Join(c.Dir, queryLog),
			"$KUBECONFIG", filepath.Join(c.Dir, "kubeconfigs", "admin.yaml")).Replace(prometheusConfig)
		if err := errors.Join(selfErr, serverErr, err, os.WriteFile(file, []byte(config), 0o600)); err != nil {
			return err
		}
		for name, command := range map[string][]string{
			exporterName: {self, exporterName, string(settings)},
			prometheusName: {
				server, "--config.file=" + file, "--storage.tsdb.path=" + filepath.Join(c.Dir, prometheusName), "--web.listen-address=" + prometheusAddress,
				"--storage.tsdb.min-block-duration=4h", // It accepts samples of up to half this age.
			},
		} {
			if _, err := c.Run(ctx, append([]string{"start", name, "--env=GOMEMLIMIT=off", "--"}, command...)...); err != nil {
				return err
			}
		}
		return wait.PollUntilContextCancel(ctx, time.Second, false, func(ctx context.Context) (bool, error) {
			return do(ctx, c.readReport(e)) == nil && e.Behind == 0, nil
		})
	}
}

// readReport returns an action that updates e from the exporter's process.
func (c *cluster) readReport(e *exporter) action {
	return func(ctx context.Context) error {
		text, err := c.get(ctx, exporterAddress, "/report")
		if err != nil {
			return err
		}
		return json.Unmarshal(text, e)
	}
}

// metricSource returns a source that also counts the gateway's requests.
func metricSource(name, url string) *v1alpha1.MetricSource {
	requests := framework.GatewayRequests()
	requests.Failed, requests.Refused, requests.Duration = "", "", ""
	return &v1alpha1.MetricSource{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.MetricSourceSpec{
		Type: v1alpha1.SourcePrometheus, Prometheus: &v1alpha1.PrometheusSource{URL: url, RequestsByService: requests},
	}}
}

// useSource creates or replaces the default MetricSource.
func (c *cluster) useSource(url string) action {
	return func(ctx context.Context) error {
		source := metricSource("default", url)
		source.Annotations = map[string]string{v1alpha1.DefaultMetricSourceAnnotation: "true"}
		return errors.Join(client.IgnoreNotFound(c.Admin.Delete(ctx, source.DeepCopy())), c.Admin.Create(ctx, source))
	}
}

// printInit runs init for the first probe, unless there are manifests already.
func (p probes) printInit(manifests *string) action {
	return func(ctx context.Context) error {
		weir, err := framework.Binary("weir")
		if err == nil && *manifests == "" {
			*manifests, err = p.Run(ctx, "exec", "--", weir, "init", p.keys[0].Name, "--namespace", p.keys[0].Namespace, "--prometheus", framework.PrometheusURL)
		}
		return err
	}
}

// apply creates the manifests for all probes, which differ only in their namespace.
func (p probes) apply(manifests *string) action {
	return func(ctx context.Context) error {
		log.Printf("creating %d Rollouts", len(p.keys))
		return do(ctx, each(p.keys, func(ctx context.Context, _ int, key client.ObjectKey) error {
			for document := range strings.SplitSeq(*manifests, "\n---\n") {
				var object unstructured.Unstructured
				if err := yaml.Unmarshal([]byte(document), &object.Object); err != nil {
					return err
				}
				if object.Object == nil {
					continue
				}
				object.SetNamespace(key.Namespace)
				if err := p.Admin.Create(ctx, &object); err != nil {
					return err
				}
			}
			return nil
		}), p.await(framework.InState(v1alpha1.ReasonStable)))
	}
}

// measureQueries is like measure, for a cluster with Prometheus.
func (c *cluster) measureQueries(cost *analysisCost, actions ...action) action {
	read := func(into *analysisCost) action {
		return func(ctx context.Context) error {
			queries, err := os.ReadFile(filepath.Join(c.Dir, queryLog))
			if err != nil {
				return err
			}
			into.ShareQueries = float64(bytes.Count(queries, []byte(framework.GatewayRequests().Total)))
			// All but a few requests are the controller's queries.
			return c.scrapeAt(ctx, prometheusAddress, map[string]*float64{
				"prometheus_http_requests_total": &into.Queries, "prometheus_engine_query_samples_total": &into.Samples,
			})
		}
	}
	return func(ctx context.Context) error {
		var before analysisCost
		err := do(ctx, read(&before), c.measure(&cost.usage, actions...), read(cost),
			c.readPeak(c.controllerName(), &cost.Peak), c.readPeak(prometheusName, &cost.PrometheusPeak))
		if err == nil {
			cost.ShareQueries -= before.ShareQueries
			cost.Queries, cost.Samples = cost.Queries-before.Queries-cost.ShareQueries, cost.Samples-before.Samples
		}
		return err
	}
}
