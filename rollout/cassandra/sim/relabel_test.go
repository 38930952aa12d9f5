package sim

import (
	"cmp"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/internal/simtest"
)

// TestRelabelSchedules is TestSchedules with templates that differ only in an informational label.
func TestRelabelSchedules(t *testing.T) {
	first, n := simtest.Seeds(t, 1000)
	total := simtest.Search(t, first, n, func(seed uint64) faults.Result {
		r, _ := runWith(seed, None, false, true)
		return r
	})
	if len(total.Violations) > 0 {
		_, env := runWith(total.Seed, None, true, true)
		t.Fatalf("%s\nseed %d: %s", env.Logged(), total.Seed, total.Violations[0])
	}
}

// TestFailedRelabelSeeds runs schedules that have failed before.
func TestFailedRelabelSeeds(t *testing.T) {
	for _, seed := range []uint64{2550008851, 2849204523, 270501095, 15395, 22127} {
		if result, env := runWith(seed, None, true, true); len(result.Violations) > 0 {
			t.Errorf("%s\nseed %d: %s", env.Logged(), seed, result.Violations[0])
		}
	}
}

// version returns the first template that differs from t only in informational labels.
func (env *environment) version(t template) template {
	if env.cfg.Relabels && (t == 3 || t == 4) {
		return 2
	}
	return t
}

// sameVersion returns the other revisions of StatefulSet i that have the version of t.
func (env *environment) sameVersion(i int, t template) (revisions []string) {
	for other := template(1); env.cfg.Relabels && other <= maxTemplates; other++ {
		if other != t && env.version(other) == env.version(t) {
			revisions = append(revisions, revisionNames[env.names[i]][other])
		}
	}
	return revisions
}

// repeats reports whether t is the template failed, or has its version while the stable template has another.
func (env *environment) repeats(k *v1alpha1.StatefulSetStatus, t, failed template) bool {
	return t == failed || k != nil && env.version(t) == env.version(failed) && env.version(t) != env.version(templateNamed(cmp.Or(k.From, k.Revision)))
}

// isRecordedFailure reports whether t repeats a template that k lists as failed.
func (env *environment) isRecordedFailure(k *v1alpha1.StatefulSetStatus, t template) bool {
	return k != nil && (env.repeats(k, t, templateNamed(k.FailedRevision)) || env.repeats(k, t, templateNamed(k.OtherFailedRevision)))
}
