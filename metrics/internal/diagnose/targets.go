package diagnose

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/tally"
)

// Targets describes the scrapes of one version's pods in the last tally.Grace.
type Targets struct {
	// Successes is the highest number of successful scrapes of one target, and Newest the time of the latest one.
	Successes int
	Newest    time.Time
	// IsByService is true if the source finds the pods through a Service, as a ServiceMonitor does.
	IsByService bool

	// Of all pods, absent are no target, and down have failed the latest scrape of each of their targets.
	pods, absent, down int
	// downTarget names a target of a pod that is down.
	downTarget string
	// failing has one target, without samples, for each job and port that could be scraped in no pod.
	failing []metrics.Series
}

// Targets reads the scrapes of the pods, which s must name. It ignores those before start, when a pod of the same name
// may have run another version.
func (s Lookup) Targets(ctx context.Context, start time.Time) (Targets, error) {
	up, err := s.source.Counters(ctx, "up", s.owners, tally.Later(s.to.Add(-tally.Grace), start), s.to)
	if err != nil {
		return Targets{}, err //nolint:wrapcheck // Source errors already describe the query.
	}

	t := Targets{IsByService: slices.ContainsFunc(up, namesService)}
	t.countScrapes(up)
	for _, pod := range s.owners.Names {
		t.countPod(pod, up)
	}

	return t, nil
}

// countScrapes finds the successful scrapes, and the jobs and ports that have none.
func (t *Targets) countScrapes(up []metrics.Series) {
	scraped := map[endpoint]bool{}
	for _, series := range up {
		successes := 0
		for _, sample := range series.Samples {
			if sample.Value == 1 {
				successes++
				t.Newest = tally.Later(t.Newest, sample.Time)
			}
		}

		t.Successes = max(t.Successes, successes)
		if successes > 0 {
			scraped[endpointOf(series)] = true
		}
	}

	for _, series := range up {
		if !scraped[endpointOf(series)] && !t.fails(endpointOf(series)) {
			t.failing = append(t.failing, metrics.Series{Owner: series.Owner, Labels: series.Labels})
		}
	}
}

func (t Targets) fails(e endpoint) bool {
	return slices.ContainsFunc(t.failing, func(up metrics.Series) bool { return endpointOf(up) == e })
}

// countPod adds a pod. It may be a target on several ports, of which only one has metrics.
func (t *Targets) countPod(pod string, up []metrics.Series) {
	own := slices.DeleteFunc(slices.Clone(up), func(s metrics.Series) bool { return s.Owner != pod })

	t.pods++
	switch {
	case len(own) == 0:
		t.absent++
	case !slices.ContainsFunc(own, isUp):
		t.down++
		t.downTarget = cmp.Or(t.downTarget, targetText(own[0]))
	}
}

// HasFailingJob reports whether a job finds a port of the pods, but can scrape it in none.
func (t Targets) HasFailingJob() bool { return len(t.failing) > 0 }

// FailsUnlike reports whether a job fails for a port of these pods, but not for that of the other version.
func (t Targets) FailsUnlike(other Targets) bool {
	return slices.ContainsFunc(t.failing, func(up metrics.Series) bool { return !other.fails(endpointOf(up)) })
}

// MissesPods reports whether at least half of the pods are not scraped at present.
func (t Targets) MissesPods() bool { return t.pods > 0 && 2*(t.absent+t.down) >= t.pods }

// Explain says what is wrong with the targets of a canary. It returns "" unless MissesPods or HasFailingJob is true.
func (t Targets) Explain() string {
	const failure = "Prometheus finds the canary's pods, but cannot scrape %s (up is 0 for %s): its page Targets shows why; " +
		"check the new version's metrics port and path"

	switch {
	case t.MissesPods() && t.down > 0:
		return fmt.Sprintf(failure, fmt.Sprintf("%d of %d", t.down, t.pods), t.downTarget)
	case t.MissesPods():
		return fmt.Sprintf("Prometheus has no target for %d of %d pods of the canary: "+
			"check that the new version's annotations, labels and ports still fit the monitor or scrape configuration", t.absent, t.pods)
	case t.HasFailingJob():
		return fmt.Sprintf(failure, "one of their ports", targetText(t.failing[0]))
	default:
		return ""
	}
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

// isUp reports whether the newest scrape of a target has succeeded.
func isUp(up metrics.Series) bool {
	return len(up.Samples) > 0 && up.Samples[len(up.Samples)-1].Value == 1
}

// targetText names a target as the page Targets of Prometheus does. It is never empty.
func targetText(up metrics.Series) string {
	text := cmp.Or(up.Labels["instance"], up.Owner, "a pod")
	if up.Labels["job"] == "" {
		return text
	}

	return text + " in job " + up.Labels["job"]
}
