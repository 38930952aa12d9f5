package decide

import (
	"fmt"
	"time"

	"github.com/weir-dev/weir/rollout/words"
)

// Injected describes the containers that admission has added to the canary's pods, as far as the version
// cannot have configured them. Only live reads set it.
type Injected struct {
	// Container is broken, or empty if none is. Set.Obstacle then says how.
	Container string
	// Pod is the oldest unready pod with a broken container, if any, and Created its creation time.
	// MayBeSlow is true if that container only has not become ready.
	Pod       string
	Created   time.Time
	MayBeSlow bool
	// ProvenAt is when pods that are ready now count as available, because their containers have stayed up.
	ProvenAt time.Time
}

func (i *Injected) whyReplaced() string { return "only a new pod gets another " + i.Container }

// A pod keeps its containers when the injector is repaired, and nothing announces the repair. So Weir
// replaces such pods, ever more rarely within these limits.
const minReplaceAge, maxReplaceAge = 30 * time.Second, 5 * time.Minute

// awaitInjector waits for new pods whose injected containers work. It returns false.
func (d *decider) awaitInjector() bool {
	c := d.canary
	name := c.Injected.Container
	if d.st.Record.InjectedContainer != name {
		d.edit().Record.InjectedContainer = name
	}
	if c.Injected.Pod != "" && d.awaitTime(c.Injected.Created.Add(d.replaceAge())) {
		d.strategy.replaceBrokenPod()
	}
	cause := fmt.Sprintf("%s. Admission has added %s, which is not in the pod template, so a new stable pod would get it too", c.Obstacle, name)
	return d.awaitAs(Waiting{
		Reason: WaitObstacle, Message: "the injected container " + name + " to work: " + cause,
		Summary: "The injected container " + name + ", which is not in the pod template, does not work", Cause: c.Obstacle,
		Remedy: "Repair the webhook or policy that injects it, because a new stable pod would get it too. Weir replaces the broken pods from time to time, and then goes on. To go on at once, delete them with " +
			words.Kubectl("delete pod NAME", d.in.Rollout.Namespace),
	})
}

// replaceAge returns the age at which a pod with a broken injected container is replaced. If the container
// may be slow, each pod gets as long as all before it, up to the progress deadline.
func (o *observation) replaceAge() time.Duration {
	injected, waited := &o.canary.Injected, time.Duration(0)
	if start := o.st.Release.StartTime; start != nil {
		waited = injected.Created.Sub(start.Time)
	}
	if injected.MayBeSlow {
		return max(minReplaceAge, min(max(StartTime, waited), o.timeout))
	}
	return min(max(minReplaceAge, waited/10), maxReplaceAge)
}

// followInjected waits for injected containers to prove themselves, and forgets a broken one once all pods work.
func (d *draft) followInjected() {
	c := d.canary.orEmpty()
	d.wake(c.Injected.ProvenAt)
	isOver := !d.stage.UnderWay() || d.in.Fresh && c.Injected == Injected{} && c.Available >= max(c.Size, 1)
	if isOver && d.st.Record.InjectedContainer != "" {
		d.edit().Record.InjectedContainer = ""
	}
}
