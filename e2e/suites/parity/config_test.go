package parity

import (
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/parity"
)

const (
	checksumAnnotation = "checksum/config"
	// reportTicks is how long Weir may take to report that the stable version has lost its configuration.
	reportTicks = 15
)

// keptConfigs is what a play knows about the configuration of stable versions. The play's mutex guards it.
type keptConfigs struct {
	// intact has the stable versions that were seen with the content that their checksum names.
	intact map[stableVersion]bool
	// checksum is that of the Deployment that the team has last applied.
	checksum int
	// unreported counts the latest ticks in a row in which a stable pod had the content of a push.
	unreported int
	// isLost is true once Weir has reported a loss that it could not prevent.
	isLost bool
}

type stableVersion struct {
	rollout, workload types.UID
	revision          string
}

func (p *play) isConfigLost() bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	return p.kept.isLost
}

// checkConfig checks that no stable pod starts with the content of a push that nobody has approved.
func (p *play) checkConfig(pods []pod) {
	rollouts := p.rollouts()

	p.mu.Lock()
	defer p.mu.Unlock()

	p.kept.isLost = p.kept.isLost || slices.ContainsFunc(rollouts, reportsLostConfig)

	leaks := slices.ContainsFunc(rollouts, func(r *v1alpha1.Rollout) bool { return p.leaksConfig(r, pods) })
	if !leaks || p.kept.isLost {
		p.kept.unreported = 0
		return
	}

	p.kept.unreported++
	if !framework.PausedMode() || p.kept.unreported > reportTicks {
		p.fail(ruleConfig, "the pods are %s", describePods(pods))
	}
}

// leaksConfig reports whether a stable pod has the content of an unapproved push, although the version had its own.
func (p *play) leaksConfig(r *v1alpha1.Rollout, pods []pod) bool {
	stable := stableVersion{r.UID, r.Status.Workload.UID, r.Status.Stable.Revision}

	return !p.Versioned && slices.ContainsFunc(pods, func(q pod) bool {
		checksum, err := strconv.Atoi(q.Annotations[checksumAnnotation])
		if err != nil || q.Labels[appsv1.DefaultDeploymentUniqueLabelKey] != stable.revision {
			return false
		}

		if q.config == checksum {
			p.kept.intact[stable] = true
			return false
		}

		return p.kept.intact[stable] && q.config == p.kept.checksum && !p.configs[q.config]
	})
}

func reportsLostConfig(r *v1alpha1.Rollout) bool {
	degraded := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionDegraded)
	return cannotKeepConfig() && degraded != nil && degraded.Reason == v1alpha1.ReasonConfigLost
}

// noteChecksum records the checksum of a Deployment that the team is about to apply. The caller holds the mutex.
func (p *play) noteChecksum(w parity.Write) {
	if w.Kind == parity.Deployment && !w.Delete {
		p.kept.checksum = w.Content
	}
}
