package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

const (
	// maxLargePeak is the most memory that the controller may take in a largeCase, in megabytes.
	maxLargePeak = 400
	// largeTime is how long a largeCase runs before the small services are released, and again after their rollback.
	largeTime = 45 * time.Second
	// meshWait leaves a few minutes of a step that holds for an hour.
	meshWait = 55 * time.Minute
	// rollbackTimeout limits the wait for a rollback.
	rollbackTimeout = 5 * time.Minute
)

// A largeCase is a number of releases whose metrics could exhaust the controller's memory.
type largeCase struct {
	releases int
	// isMesh selects releases without an analysis, which have waited for meshWait when the controller starts.
	isMesh, isEndless bool
}

// largeFigures has the cost of a largeCase, and how soon bad versions were rolled back meanwhile.
type largeFigures struct {
	usage
	Peak   float64 `json:"peak_mb"`
	Memory memory  `json:"memory,omitzero"`
	// OwnSource and SameSource are the scrapes from the evidence to the rollback of a small service.
	OwnSource  float64 `json:"scrapes_on_own_source"`
	SameSource float64 `json:"scrapes_on_same_source"`
	// LargeSeconds is how long the release of a large bad version has lasted.
	LargeSeconds float64 `json:"large_rollback_seconds,omitempty"`
	// Verdicts counts the large releases by their last verdict and its reason.
	Verdicts map[string]int `json:"verdicts"`
	// Measured counts those that have a measured share.
	Measured int `json:"measured"`
}

func (l largeCase) measure(ctx context.Context, o *options) (any, error) {
	f := &largeFigures{Verdicts: map[string]int{}}
	return f, o.inCluster(ctx, setup{gateway: true}, func(ctx context.Context, c *cluster) error {
		small, large := c.newProbes(2), c.newProbesIn(largePrefix, l.releases)
		small.pods, large.pods = int32(o.replicas), largeReplicas
		own, same := small.keys[0].Namespace, small.keys[1].Namespace
		e := &exporter{Interval: scrapeInterval, Replicas: o.replicas, IsEndless: l.isEndless, Callers: 2, Faults: map[string]*fault{own: {}, same: {}}}
		var manifests string
		bad, begin := large.only(), []action{large.apply(&manifests), large.editRollouts(func(r *v1alpha1.Rollout) { r.Spec.Steps = heldRoute().Steps }), large.push(1)}
		if l.isMesh {
			e.Callers, begin = meshCallers, []action{large.addRollouts(heldRoute()), large.hold(1), c.stop(c.controllerName()), large.age(meshWait), c.startController}
		} else if !l.isEndless {
			bad = large.only(large.keys[l.releases/2])
			e.Faults[bad.keys[0].Namespace] = &fault{}
			begin = append(begin, large.await(func(r *v1alpha1.Rollout) bool {
				return r.Status.Release.VerifiedAt != nil || r.Status.Release.Cause != ""
			}))
		}
		err := do(ctx, small.createShops, large.createShops, c.startController, c.startMetrics(e),
			small.printInit(&manifests), small.apply(&manifests), c.useOwnSource(own), c.useSource("http://"+exporterAddress),
			c.measure(&f.usage, slices.Concat(begin, []action{pause(largeTime), small.push(1), small.awaitRollback, bad.awaitRollback, pause(largeTime)})...))
		err = errors.Join(err, do(ctx, c.readPeak(c.controllerName(), &f.Peak), c.readMemory(&f.Memory, "large"), c.readReport(e), large.refresh, large.await(f.count)))
		if f.OwnSource, f.SameSource = e.Faults[own].scrapes(), e.Faults[same].scrapes(); err != nil {
			return err
		}
		if promoted := f.Verdicts[string(v1alpha1.ResultPromoted)]; promoted > 0 || l.isMesh && f.Measured < l.releases {
			return fmt.Errorf("%d large releases have ended early, and %d have a measured share", promoted, f.Measured)
		}
		if f.Peak > maxLargePeak || f.OwnSource > maxScrapes || f.Verdicts[string(v1alpha1.ResultRolledBack)] != len(bad.keys) {
			return fmt.Errorf("want a peak of at most %d MB, a rollback within %d scrapes, and none of a good version", maxLargePeak, maxScrapes)
		}
		return nil
	})
}

// count adds the state of a large release to f, and returns true.
func (f *largeFigures) count(r *v1alpha1.Rollout) bool {
	st := &r.Status
	key := fmt.Sprint(st.Analysis.Verdict, " ", st.Analysis.Reason)
	if len(st.History) > 0 {
		key, f.LargeSeconds = string(st.History[0].Result), st.History[0].EndTime.Sub(st.History[0].StartTime.Time).Seconds()
	}
	if st.Exposure.Measured != "" {
		f.Measured++
	}
	if f.Verdicts[key]++; f.Verdicts[key] == 1 {
		log.Printf("%s: %s; measured share: %+v", key, st.Analysis.Message, st.Exposure.Measured)
	}
	return true
}

func (a apps) awaitRollback(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, rollbackTimeout)
	defer cancel()
	return do(ctx, a.await(func(r *v1alpha1.Rollout) bool { return r.Status.Release.Cause == v1alpha1.CauseFailed }))
}

// refresh makes the controller update each status, which a new measurement of the share alone does not.
func (a apps) refresh(ctx context.Context) error {
	return do(ctx, a.editRollouts(func(r *v1alpha1.Rollout) { r.Spec.OnNewVersion = v1alpha1.NewVersionQueue }), a.await(func(r *v1alpha1.Rollout) bool {
		return r.Spec.OnNewVersion == v1alpha1.NewVersionQueue && r.Status.ObservedGeneration == r.Generation
	}))
}

// age moves the start of each release and of its step into the past.
func (a apps) age(by time.Duration) action {
	return each(a.keys, func(ctx context.Context, _ int, key client.ObjectKey) error {
		r := &v1alpha1.Rollout{}
		if err := a.Admin.Get(ctx, key, r); err != nil {
			return err
		}
		then := time.Now().Add(-by)
		r.Status.Release.StartTime, r.Status.Release.VerifiedAt = &metav1.Time{Time: then}, &metav1.MicroTime{Time: then}
		return a.Admin.Status().Update(ctx, r)
	})
}

// useOwnSource makes the templates of a namespace read Prometheus through a MetricSource of their own.
func (c *cluster) useOwnSource(namespace string) action {
	return func(ctx context.Context) error {
		var templates v1alpha1.AnalysisTemplateList
		if err := c.Admin.List(ctx, &templates, client.InNamespace(namespace)); err != nil {
			return err
		}
		return do(ctx, c.add(metricSource(namespace, framework.PrometheusURL)), each(templates.Items, func(ctx context.Context, _ int, t v1alpha1.AnalysisTemplate) error {
			return framework.Edit(ctx, c.Admin, &t, func(t *v1alpha1.AnalysisTemplate) { t.Spec.MetricSourceName = namespace })
		}))
	}
}
