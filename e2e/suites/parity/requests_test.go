package parity

import (
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework/parity"
)

// requestsPerTick is the number of requests to one side.
const requestsPerTick = 4

// traffic is what a play knows about its requests.
type traffic struct {
	// requests and lastError are those of Weir's side.
	requests  int
	lastError error
	// oldestSecret is the oldest secret that was not revoked. Answers with an older one count as failures.
	oldestSecret int
	// down is true while the script itself takes both sides away.
	down bool
	// alarmed counts the latest ticks in a row in which Weir has missed stable pods that serve.
	alarmed int
}

// sendRequests sends requests to a side until the play ends.
func (p *play) sendRequests(s *side) {
	for {
		time.Sleep(min(tickLength()/requestsPerTick, time.Second))
		tick := now() - p.start
		v, err := s.request(p.ctx)
		if err == nil && p.Calls && p.Chain {
			err = p.callAPI(s, v)
		}
		if p.ctx.Err() != nil {
			return
		}
		p.mu.Lock()
		if p.countBroken(s, tick, v, err) {
			err = nil
		}
		if err == nil && v.secret < p.oldestSecret {
			err = fmt.Errorf("a pod has %s, which is revoked", v)
		}
		if err != nil || p.down {
			s.failures[tick]++
		}
		first := err != nil && s.failures[tick] == 1 && s.failures[tick-1] == 0
		if s == p.weir {
			p.requests++
			p.checkAnswer(v, err == nil)
			if err != nil {
				p.lastError = err
			}
		}
		p.mu.Unlock()
		if first {
			p.logf("    requests to %s begin to fail: %v", s.namespace, err)
		}
	}
}

// callAPI makes the call that a page of the app makes from the browser.
func (p *play) callAPI(s *side, page version) error {
	v, err := get(p.ctx, gatewayURL, "api."+s.host())
	if err == nil && v.image < page.image {
		return fmt.Errorf("image %d of the app has called image %d of the API", page.image, v.image)
	}
	return err
}

// checkAlarm checks that Weir does not report the stable version as down while it has all its pods.
func (p *play) checkAlarm(pods []pod) {
	isWrong := slices.ContainsFunc(p.rollouts(), func(r *v1alpha1.Rollout) bool {
		stable := slices.DeleteFunc(slices.Clone(pods), func(q pod) bool {
			return q.Labels[appsv1.DefaultDeploymentUniqueLabelKey] != r.Status.Stable.Revision || !strings.HasPrefix(q.Name, r.Name)
		})
		return r.Status.Release.Stage.GoesUp() && r.Status.Release.StableDownSince != nil && len(stable) >= int(max(r.Status.Stable.Replicas, 1))
	})
	if p.alarmed++; !isWrong {
		p.alarmed = 0
	} else if p.alarmed > parity.InFlight {
		p.fail(ruleAlarm, "the pods are %s, but %s", describePods(pods), p.describeRollouts())
	}
}

// unmatched returns the ticks in which only Weir's side has failed, as far as that is certain by now.
func (p *play) unmatched() []int {
	return parity.Unmatched(p.weir.failures, p.plain.failures, 0, now()-p.start-parity.Skew-1)
}

func (p *play) checkOutage() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ticks := parity.Outage(p.unmatched()); ticks != nil {
		p.fail(ruleOutage, "requests fail only with Weir, in the ticks %v: %v", ticks, p.lastError)
	}
}

// summary says how much of the allowance the play has used.
func (p *play) summary() string {
	failed := 0
	for _, tick := range p.unmatched() {
		failed += p.weir.failures[tick]
	}
	text := fmt.Sprintf("%d of %d requests failed only with Weir", failed, p.requests)
	if p.revertedAt != 0 {
		text += "; " + p.incidentSummary()
	}
	return text
}

// revoke waits until the last restart has reached all pods, and revokes the older secrets. Meanwhile the team
// approves a release only if it brings nothing new but the restart.
func (p *play) revoke() {
	secret := p.team.Desired(parity.Secret).Content
	if secret == 1 || restartIsLost(p) || p.Hashed && p.isConfigLost() {
		return
	}
	err := p.retry(patience, func() error {
		p.approve(p.isApproved)
		if pods := p.weir.pods(p.ctx); slices.ContainsFunc(pods, func(q pod) bool { return q.secret < secret }) {
			return fmt.Errorf("the restart for secret %d has not reached the pods %s: %s", secret, describePods(pods), p.describeRollouts())
		}
		return nil
	})
	if err != nil {
		p.fail(ruleRevoked, "%v", err)
	}
	p.logf("revoke the old secrets")
	p.mu.Lock()
	defer p.mu.Unlock()
	p.oldestSecret = secret
}
