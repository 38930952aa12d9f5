package parity

import (
	"math/rand/v2"
	"slices"
)

// actions lists what the generator draws, the more common ones several times.
var actions = []Action{
	Push, Push, Push, Push, Push, Push, Push, Revert, Revert, Sync, Reinstall, Reinstall, Replace, Replace, Delete, Delete,
	Scale, Autoscale, Rotate, Rotate, Restore, Approve, Approve, Abort, Abort, Abort, Reapply, Drain, Drain,
}

// Of kindsOfScript consecutive seeds, one gives an incident, and one a disturbed release.
const kindsOfScript = 5

// Draw returns the script of a seed. It is an incident or a disturbed release, or has two to five actions, most of them
// followed by a wait.
func Draw(seed uint64) Script {
	d := dice{rand.New(rand.NewPCG(seed, 0))} //nolint:gosec // The same seed must give the same script.
	switch seed % kindsOfScript {
	case 0:
		return d.incident()
	case 1:
		return d.disturbedRelease()
	}

	s := Script{Setup: d.setup()}
	if s.Calls {
		s.Steps = d.stepsWithCalls()
		return s
	}
	for i := range 2 + d.IntN(4) {
		step := d.step(s.Setup, pick(d, actions...))
		if i == 0 && !d.oneIn(5) { // Weir does little between releases.
			step = d.writes(Step{Action: Push, Parts: pick(d, []Part{Image}, []Part{Image}, []Part{Image, ConfigMap})})
		}
		s.Steps = append(s.Steps, step)
		switch d.IntN(6) {
		case 0:
		case 1, 2:
			s.Steps = append(s.Steps, Step{Action: Wait, N: pick(d, 1, 2, 3, 5, 8, 13)})
		default:
			s.Steps = append(s.Steps, Step{Action: Settle})
		}
	}
	return s
}

type dice struct{ *rand.Rand }

func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

func pick[T any](d dice, from ...T) T { return from[d.IntN(len(from))] }

func (d dice) setup() Setup {
	s := Setup{Traffic: pick(d, NoTraffic, ByService, ByRoute, ByRoute, ByALB), Delay: d.oneIn(2), Versioned: d.oneIn(3)}
	s.Replace = s.Traffic != ByService && d.oneIn(3) // The API refuses Replace with a Service alone.
	s.Hook = s.Versioned && d.oneIn(3)
	s.Chain, s.Slow, s.Budget, s.Labeled, s.Checksum = d.oneIn(4), d.oneIn(2), d.oneIn(2), d.oneIn(2), d.oneIn(2)
	s.Single, s.Queue = (!s.Replace || s.Traffic != NoTraffic) && d.oneIn(2), !s.Replace && d.oneIn(2)
	s.Hashed, s.Spare = !s.Versioned && d.oneIn(3), !s.Budget && !d.oneIn(4)
	if s.Calls = s.Chain && d.oneIn(3); s.Calls {
		s.Delay, s.Slow = false, false // The API does not wait for the app's pods or its load balancer.
	}
	return s
}

// incident draws a promoted version that begins to fail, and the way in which the team goes back.
func (d dice) incident() Script {
	s := Script{Setup: Setup{Traffic: ByRoute, Init: true}}
	s.Single, s.Slow, s.Budget, s.Labeled, s.Checksum = d.oneIn(2), d.oneIn(2), d.oneIn(2), d.oneIn(2), d.oneIn(2)

	s.Steps = []Step{{Action: Push, Parts: pick(d, []Part{Image}, []Part{Image, ConfigMap})}, {Action: Promote}, {Action: Settle}}
	if d.oneIn(4) {
		s.Steps = append(s.Steps, Step{Action: Scale, N: 3})
	}

	// The team may be faster than Weir's own report, or slower.
	s.Steps = append(s.Steps,
		Step{Action: pick(d, FailFast, FailSlow), N: pick(d, 20, 50, 100, 100)},
		Step{Action: Wait, N: pick(d, 3, 20, 60, 90)},
		Step{Action: pick(d, Revert, Undo, Rollback)})
	return s
}

// disturbedRelease draws a push of new configuration, and what happens to the stable version until the release ends.
func (d dice) disturbedRelease() Script {
	s := Script{Setup: d.setup()}
	s.Versioned, s.Hook, s.Chain, s.Calls, s.Single, s.Budget = false, false, false, false, false, false
	s.Spare, s.Hashed = true, d.oneIn(2)
	s.Checksum = !s.Hashed

	s.Steps = []Step{{Action: Push, Parts: []Part{Image, ConfigMap}, Gap: pick(d, 0, 1, 2)}, {Action: Settle}}
	if d.oneIn(2) {
		s.Steps = append(s.Steps, d.step(s.Setup, Reapply))
	}
	if d.oneIn(2) {
		s.Steps = append(s.Steps, Step{Action: Abort}, pick(d, Step{Action: Settle}, Step{Action: Wait, N: 1}))
	}
	s.Steps = append(s.Steps, pick(d, Step{Action: Drain}, Step{Action: Drain}, Step{Action: Scale, N: 4}))

	return s
}

// stepsWithCalls draws only what keeps the API in step with the app that calls it.
func (d dice) stepsWithCalls() []Step {
	steps := []Step{{Action: Push, Parts: []Part{Image}}, {Action: Approve}}
	for range 1 + d.IntN(2) {
		step := pick(d, Step{Action: Revert}, Step{Action: Revert}, Step{Action: Rotate}, Step{Action: Push, Parts: []Part{pick(d, Image, API)}})
		steps = append(steps, Step{Action: Settle}, step)
	}
	return steps
}

func (d dice) step(setup Setup, action Action) Step {
	s := Step{Action: action}
	switch action {
	case Push:
		for _, i := range d.Perm(len(partsOf[Push]))[:pick(d, 1, 1, 2)] {
			s.Parts = append(s.Parts, partsOf[Push][i])
		}
		return d.writes(s)
	case Reinstall:
		s.N = pick(d, 0, 0, 1, 3)
		return d.writes(s)
	case Revert, Sync:
		return d.writes(s)
	case Reapply:
		s.N = pick(d, 4, 6)
	case Drain:
		if !setup.Spare { // Both sides would lose all pods, or none.
			s.Action = Sync
		}
	case Replace:
		s.Parts, s.N = []Part{pick(d, partsOf[action]...)}, pick(d, 0, 0, 1, 3)
	case Delete:
		s.Parts = []Part{pick(d, partsOf[action]...)}
	case Scale:
		if s.N = pick(d, 1, 3, 4); setup.Replace && setup.Traffic == NoTraffic {
			s.N = max(s.N, 2) // With one pod, there is none to replace, and no release.
		}
	default:
	}
	return s
}

// writes draws how the writes of a sync arrive.
func (d dice) writes(s Step) Step {
	if d.oneIn(2) {
		s.Order = slices.Clone(helmOrder)
		d.Shuffle(len(s.Order), func(i, j int) { s.Order[i], s.Order[j] = s.Order[j], s.Order[i] })
	}
	s.Gap = pick(d, 0, 1, 2, 2, 3, 4)
	switch d.IntN(10) {
	case 0: // One write fails.
		s.Lose = []Part{pick(d, helmOrder...)}
	case 1: // The tool gives up.
		order := s.order()
		s.Lose = order[1+d.IntN(len(order)-1):]
	}
	return s
}
