package workload

import (
	"cmp"
	"context"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/gate"
	"github.com/weir-dev/weir/rollout/internal/optional"
	"github.com/weir-dev/weir/rollout/internal/services"
)

// observeLive is Observe for a Deployment on live reads.
func (c *Client) observeLive(ctx context.Context, rollout *v1alpha1.Rollout, behind []string) (Facts, error) {
	var s *snapshot
	var listed map[string]*corev1.Service
	var jobs []gate.Job
	var serviceList, jobList safe.Group
	serviceList.Go(func() error {
		return optional.Read(ctx, func(ctx context.Context) (err error) {
			listed, err = services.List(ctx, c.live, rollout)
			return err
		})
	})
	jobList.Go(func() (err error) {
		jobs, err = c.observeLiveJobs(ctx, rollout)
		return err
	})
	podsErr := optional.Read(ctx, func(ctx context.Context) (err error) {
		s, err = c.readLive(ctx, rollout, c.scopeOf(ctx, rollout))
		return err
	})
	var err error
	if podsErr != nil {
		s, err = c.readLive(ctx, rollout, noPods)
	}
	servicesErr, jobsErr := serviceList.Wait(), jobList.Wait()
	if err != nil {
		return Facts{}, err
	}
	facts := c.factsOf(s)
	facts.snapshot, facts.Jobs = s, jobs
	var ofServices []decide.Problem
	if servicesErr == nil {
		servicesErr = optional.Read(ctx, func(ctx context.Context) (err error) {
			ofServices, err = c.addLiveServices(ctx, s, listed, behind, &facts)
			return err
		})
	}
	if servicesErr != nil && c.addCachedServices(ctx, s, behind, &facts) != nil {
		return Facts{}, servicesErr
	}
	if podsErr == nil {
		podsErr = optional.Read(ctx, func(ctx context.Context) error { return c.addPodFacts(ctx, s, &facts) })
	}
	problemsErr := optional.Read(ctx, func(ctx context.Context) (err error) {
		facts.Problems, err = c.problems(ctx, s, ofServices)
		return err
	})
	scalersErr := optional.Read(ctx, func(ctx context.Context) error {
		ofScalers, err := c.autoscalerProblems(ctx, s, facts.Backends)
		facts.Problems = append(facts.Problems, ofScalers...)
		return err
	})
	facts.ReadErr, facts.LacksPodFacts = cmp.Or(servicesErr, podsErr, jobsErr, problemsErr, scalersErr), podsErr != nil
	return facts, nil
}

// addLiveServices adds the listed Services to facts, and returns their problems.
func (c *Client) addLiveServices(ctx context.Context, s *snapshot, listed map[string]*corev1.Service, behind []string, facts *Facts) ([]decide.Problem, error) {
	observer := c.serviceObserver(s, c.live, listed)
	found, err := observer.Observe(ctx, behind)
	if err != nil {
		return nil, err
	}
	facts.Backends, facts.Preview, facts.LoadBalancer, s.services = found.Backends, found.Preview, found.LoadBalancer, found.Reads
	if s.target == nil {
		return nil, nil
	}
	return observer.Problems(found), nil
}

// addPodFacts adds the facts that need pods.
func (c *Client) addPodFacts(ctx context.Context, s *snapshot, facts *Facts) (err error) {
	if facts.Failures, err = c.inspectCanary(ctx, s, facts.Sets); err != nil {
		facts.Sets = s.setFacts() // The stable pods may have crashed as well.
		return err
	}
	if err := c.checkStablePods(ctx, s, facts.Sets); err != nil {
		return err
	}
	if err := c.observeHealth(ctx, s, facts); err != nil {
		return err
	}
	facts.Restart, err = c.observeRestart(ctx, s)
	return err
}

// observeLiveJobs reads the Jobs live. If that fails, it returns the cached ones with the error.
func (c *Client) observeLiveJobs(ctx context.Context, rollout *v1alpha1.Rollout) (jobs []gate.Job, err error) {
	err = optional.Read(ctx, func(ctx context.Context) (err error) {
		jobs, err = c.observeJobs(ctx, rollout, true)
		return err
	})
	if err != nil {
		jobs, _ = c.observeJobs(ctx, rollout, false) // The first error says more.
	}
	return jobs, err
}
