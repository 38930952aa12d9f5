package sim

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
)

// checkEveryService checks EveryServiceCounts: if the state of a Service keeps Weir from shifting traffic or removing
// pods, it does so beside another Service too. The model has only one, so the check derives inputs with two.
func (env *environment) checkEveryService(in *decide.Input, d *decide.Decision) {
	i := slices.IndexFunc(d.Effects, func(e decide.Effect) bool {
		return e.Raise && e.Kind != decide.EffectPin || e.Kind == decide.EffectDeleteCanary || e.Kind == decide.EffectRestoreRoute
	})
	if i < 0 {
		return
	}
	write := d.Effects[i]
	writes := func(in decide.Input) bool { return slices.Contains(decide.Decide(in).Effects, write) }
	for j := range in.Backends {
		for _, lagging := range withLaggingService(in, j) {
			if !writes(lagging) && (writes(withCopies(lagging, in, true)) || writes(withCopies(lagging, in, false))) {
				env.violate("EveryServiceCounts", "%s waits for %+v only if that is the only Service", write.Kind, lagging.Backends[j])
			}
		}
	}
}

// withLaggingService returns copies of an input, in each of which Service i is behind in another way.
func withLaggingService(in *decide.Input, i int) (inputs []decide.Input) {
	next := func() *decide.Backend {
		inputs = append(inputs, *in)
		last := &inputs[len(inputs)-1]
		last.Backends = slices.Clone(in.Backends)
		return &last.Backends[i]
	}
	st := &in.Rollout.Status
	for _, revision := range []string{"", st.Stable.Revision, st.Canary.Revision} {
		next().Seen = revision
		b := next()
		b.Revision, b.Seen = revision, revision
	}
	next().ReadyCanary = 0
	next().Outdated = true
	if st.Record.Propagation != nil {
		name, rollout := next().Name, in.Rollout.DeepCopy()
		inputs[len(inputs)-1].Rollout = rollout
		observed := rollout.Status.Record.Propagation.Services
		if j := slices.IndexFunc(observed, func(s v1alpha1.ObservedSelector) bool { return s.Name == name }); j >= 0 {
			observed[j].Since = new(metav1.NewMicroTime(in.Now))
		}
	}
	return inputs
}

// withCopies adds the Services of from to an input, under other names, and either first or last.
func withCopies(in decide.Input, from *decide.Input, areFirst bool) decide.Input {
	prefix := "z"
	if areFirst {
		prefix = "a"
	}
	in.Rollout = in.Rollout.DeepCopy()
	st, source := &in.Rollout.Status, &from.Rollout.Status
	in.Backends = addCopies(in.Backends, from.Backends, areFirst, func(b *decide.Backend) { b.Name = prefix + b.Name })
	st.Traffic.Services = addCopies(st.Traffic.Services, source.Traffic.Services, areFirst, func(name *string) { *name = prefix + *name })
	if p := st.Record.Propagation; p != nil {
		p.Services = addCopies(p.Services, source.Record.Propagation.Services, areFirst, func(s *v1alpha1.ObservedSelector) { s.Name = prefix + s.Name })
	}
	return in
}

func addCopies[T any](list, from []T, areFirst bool, rename func(*T)) []T {
	copies := slices.Clone(from)
	for i := range copies {
		rename(&copies[i])
	}
	if areFirst {
		return slices.Concat(copies, list)
	}
	return slices.Concat(list, copies)
}
