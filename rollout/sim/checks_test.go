package sim

import (
	"strings"
	"testing"
)

// TestChecksAfterRecreate checks that the exemption for a recreated workload expires. It damages the
// cluster during a later release, and expects a violation.
func TestChecksAfterRecreate(t *testing.T) {
	const (
		recreated = "env routes=1 steps=10:hold=1m,100\nsync\nrecreate\nsettle\ndeploy B\n"
		atStep    = recreated + "sync\n"
	)
	stable, canary := hash{template: 1}, hash{template: 2, weir: true}
	resize := func(env *environment, h hash, size int32) {
		before := *env.sets.live().find(h)
		after := env.sets.next().find(h)
		after.size = size
		env.dc.current.d = *env.target.live()
		env.checkDeploymentWrite(&before, after)
	}
	for _, c := range []struct {
		want, transcript string
		damage           func(*environment)
	}{
		{"H5", atStep, func(env *environment) {
			resize(env, stable, 1)
			env.dc.sets, env.dc.seenSets = env.sets.Head(), env.sets.Head()
		}},
		{"H12", atStep, func(env *environment) { env.services.next().canary = service{} }},
		{"I13", recreated + "until Adopt\nstep 2\n", func(env *environment) { resize(env, canary, 1) }},
		{"I14", atStep, func(env *environment) { resize(env, canary, 4) }},
	} {
		t.Run(c.want, func(t *testing.T) {
			_, env, err := runTranscript(c.transcript, None)
			if err != nil || len(env.Violations) > 0 {
				t.Fatalf("before the damage: %v, %v", err, env.Violations)
			}
			c.damage(env)
			env.touched = true
			if env.CheckState(); len(env.Violations) == 0 || !strings.HasPrefix(env.Violations[0], c.want+":") {
				t.Errorf("violations are %q, want %s", env.Violations, c.want)
			}
		})
	}
}
