package generate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/plaintext"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/exporters"
)

// countersText formats the first few names for a message.
func countersText(names []string) string {
	const shown = 8
	return plaintext.Line(plaintext.List(names, shown))
}

// isForWorker reports whether no step would wait for one of the metrics to pass.
func isForWorker(all []v1alpha1.Metric) bool { return !slices.ContainsFunc(all, metrics.NeedsPass) }

// addCounters adds a metric of type Counters, unless the template has one. It must follow all other metrics.
func (g *generator) addCounters(schema discovery.Schema) error {
	if schema.Lacks("spec", "metrics", "counters") {
		g.countersErr = errors.New("the cluster's CRDs lack the metric type Counters: upgrade Weir, and run init again")
	}
	all := g.Template.Spec.Metrics
	isAlone := isForWorker(all)
	m := v1alpha1.Metric{Name: "counters", Type: v1alpha1.MetricCounters}
	switch i := slices.IndexFunc(all, func(old v1alpha1.Metric) bool { return old.Type == m.Type }); {
	case isAlone && g.workload.RunsOneVersion():
		return errors.New(discovery.OneVersion)
	case isAlone && g.countersErr != nil:
		return fmt.Errorf("the pods count no users' requests by status, and Weir cannot compare their counters: %w", g.countersErr)
	case g.countersErr != nil:
		g.warn("the analysis misses faults that no status code shows, because Weir cannot compare the pods' counters: %v", g.countersErr)
	case i >= 0:
		m = all[i]
		g.written = append(g.written, m)
	case g.workload.RunsOneVersion():
		g.set(m)
		g.note("For now, %s", discovery.OneVersion)
	default:
		g.set(m)
	}
	if isAlone && (m.Counters == nil || len(m.Counters.Work) == 0) {
		g.warn("a version that stops working is not held: name the counter of finished jobs in counters.work")
	}
	return nil
}

// withoutRequests describes pods that count no users' requests by status, and warns if they may have users. It fails
// if they have no other counter. hasStatus is true if only the users are missing.
func (g *generator) withoutRequests(ctx context.Context, s exporters.Snapshot, hasStatus bool) error {
	const orSignals = "or use a gateway's signals (docs/analysis/metric-sources.md), and run init again"
	remedy := "if the pods have had no request yet, send some and wait for a scrape; otherwise add a library of docs/reference/analysis.md, " + orSignals
	if name := s.WithoutStatus(); name != "" {
		remedy = "add one to " + plaintext.Line(name) + " if you can change the program, " + orSignals
	}
	services, err := g.cluster.Services(ctx, g.workload)
	if err != nil {
		return err
	}
	traffic := g.Rollout.Spec.Traffic
	mayHaveUsers := traffic != nil && len(traffic.RouteRefs) > 0 || slices.ContainsFunc(services, mayServeUsers)
	if len(s.Counters) == 0 {
		if !mayHaveUsers {
			remedy = "count their finished and failed work, and run init again when they have done some (docs/workloads/consumers.md)"
		}
		return fmt.Errorf("the pods export no counter of their own: %s", remedy)
	}
	found := "the pods count " + countersText(s.Counters)
	if mayHaveUsers {
		g.note("The analysis compares counters, as for a worker (docs/workloads/consumers.md): %s", found)
		g.warn("a version whose requests fail, hang or slow down is not rolled back, because no counter has an HTTP or gRPC status: %s", remedy)
		return nil
	}
	why := "No HTTP or gRPC server counts users' requests by status"
	if hasStatus {
		why = "The pods count requests by status, but have had none from users and have no Service"
		found += ". If they do serve users, add a Service or send some requests, and run init again"
	}
	g.note("%s, so this is an analysis for a worker (docs/workloads/consumers.md): %s", why, found)
	g.note("A held worker loses its new pods until you accept the finding or abort the release")
	return nil
}

func mayServeUsers(s corev1.Service) bool {
	return slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool {
		return !discovery.IsMetricsPort(p.Name) && !discovery.IsMetricsPort(p.TargetPort.StrVal)
	})
}
