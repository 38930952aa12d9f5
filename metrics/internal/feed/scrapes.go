package feed

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/tally"
)

// Targets describes the latest scrapes of one version's pods.
type Targets struct {
	// Successes is the highest number of successful scrapes of one target.
	Successes int
	// FailingJob names a job that finds a port of the pods, but can scrape it in none. HasFailingJob is true if there is one.
	FailingJob    string
	HasFailingJob bool
	// IsByService is true if the source finds the pods through a Service, as a ServiceMonitor does.
	IsByService bool
	// newest is the time of the latest successful scrape.
	newest time.Time
}

// RecentTargets returns the scrapes of a version's pods in the last tally.Grace.
func (e *Evidence) RecentTargets(of tally.Version) (Targets, error) {
	return get(e, [2]any{"targets", of}, func(ctx context.Context) (Targets, error) {
		r := &e.request
		last, entry := lock[Targets](e, fmt.Sprint(of))
		defer entry.mutex.Unlock()

		// Another query could only confirm that the canary has been scraped lately.
		isHealthy := last.Successes > 1 && !last.HasFailingJob
		if of == tally.Canary && isHealthy && r.Now.Sub(last.newest).Abs() < tally.Grace {
			return *last, nil
		}

		// Before the start, a pod of the same name may have run another version.
		from := tally.Later(r.Now.Add(-tally.Grace), r.Start)

		up, err := e.source.Counters(ctx, "up", ownersOf(r.pods(of), MaxPods), from, r.Now)
		*last = targetsOf(up)

		return *last, err
	})
}

func targetsOf(up []metrics.Series) Targets {
	var t Targets
	scraped := map[endpoint]bool{}
	for _, series := range up {
		successes := 0
		for _, sample := range series.Samples {
			if sample.Value == 1 {
				successes++
				t.newest = tally.Later(t.newest, sample.Time)
			}
		}

		t.Successes = max(t.Successes, successes)
		if successes > 0 {
			scraped[endpointOf(series)] = true
		}
	}

	failing := slices.IndexFunc(up, func(s metrics.Series) bool { return !scraped[endpointOf(s)] })
	if failing >= 0 {
		t.FailingJob = up[failing].Labels["job"]
		t.HasFailingJob = true
	}

	t.IsByService = slices.ContainsFunc(up, namesService)

	return t
}

// endpoint identifies the same target in all pods of a version. One job may scrape an app and its sidecar.
type endpoint struct{ job, port string }

func endpointOf(up metrics.Series) endpoint {
	_, port, _ := net.SplitHostPort(up.Labels["instance"]) // Without a port, the job has to do.

	return endpoint{job: up.Labels["job"], port: port}
}

// namesService reports whether a target has the label in which Prometheus Operator, or one of Prometheus' sample
// configurations, puts the name of the Service that led to it.
func namesService(up metrics.Series) bool {
	return up.Labels["service"] != "" || up.Labels["kubernetes_name"] != ""
}
