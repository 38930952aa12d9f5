package cassandra

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/nodes"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
	"github.com/weir-dev/weir/rollout/round"
)

// observation is everything that one pass read.
type observation struct {
	// owner as it was read, and then as it was recorded.
	owner *v1alpha1.CassandraRollout
	facts sets.Facts
	input decide.Input
}

// observe reads everything that a decision may rest on. With poll it asks the nodes, too. An
// error is never an observation: an object that cannot be read is not one that is not there.
func (r *Reconciler) observe(ctx context.Context, owner *v1alpha1.CassandraRollout, k *known, poll bool) (*observation, error) {
	facts, err := r.Sets.Observe(ctx, owner)
	if err != nil {
		return nil, err //nolint:wrapcheck // it says what could not be read
	}
	k.incomplete = slices.ContainsFunc(facts.Members, func(m sets.Member) bool { return m.Pod == nil || !sets.IsReady(m.Pod) })
	o := &observation{owner: owner, facts: facts}
	o.input = decide.Input{Fresh: poll, Rollout: owner, Sets: facts.Sets, Ring: k.ring, Problems: facts.Problems, Waits: r.Waits}
	if o.input.Approvals, err = round.Approvals(ctx, r.Live, v1alpha1.KindCassandraRollout, owner); err != nil {
		return nil, err
	}
	port, access, err := r.access(ctx, o)
	if err != nil {
		return nil, err
	}
	if poll {
		if err := r.poll(ctx, o, k, port, access); err != nil {
			return nil, err
		}
	}
	if k.refused != nil && len(o.input.Problems) == 0 {
		o.input.Problems = append(o.input.Problems, *k.refused)
	}
	// The time is read last: nothing above is younger than it.
	o.input.Now = r.Now()
	return o, nil
}

// poll asks all nodes, and lets the ring take note of what they say.
func (r *Reconciler) poll(ctx context.Context, o *observation, k *known, port int32, access *nodes.Access) error {
	cordoned, err := r.cordoned(ctx, o.facts.Members)
	if err != nil {
		return err
	}
	var targets []nodes.Target
	for i := range o.facts.Members {
		if pod := o.facts.Members[i].Pod; pod != nil && pod.Status.PodIP != "" {
			targets = append(targets, nodes.Target{Pod: pod.UID, IP: pod.Status.PodIP, Port: port, Access: access})
		}
	}
	answers := r.Nodes.Ask(ctx, targets)
	poll := ring.Poll{At: r.Now()}
	k.refused = nil
	for i := range o.facts.Members {
		m := &o.facts.Members[i]
		n := ring.Node{Datacenter: m.Datacenter, Pod: m.Name}
		if m.Pod != nil {
			answer := answers[m.Pod.UID]
			n.UID, n.Ready, n.ChangedAt = m.Pod.UID, sets.IsReady(m.Pod) && m.Pod.DeletionTimestamp == nil, sets.ReadyChangedAt(m.Pod)
			n.Cordoned = cordoned[m.Pod.Spec.NodeName]
			n.Answer, n.AnsweredAt, n.Silence = answer.Answer, answer.At, nodes.Silence(answer.Err)
			if errors.Is(answer.Err, nodes.ErrRefused) && k.refused == nil {
				k.refused = refusal(o.owner, m, answer.Err)
			}
		}
		poll.Nodes = append(poll.Nodes, n)
	}
	k.ring.Hear(poll)
	return nil
}

// cordoned are the machines of pods that take no new ones.
func (r *Reconciler) cordoned(ctx context.Context, members []sets.Member) (map[string]bool, error) {
	out := map[string]bool{}
	for i := range members {
		if members[i].Pod == nil || members[i].Pod.Spec.NodeName == "" {
			continue
		}
		name := members[i].Pod.Spec.NodeName
		if _, ok := out[name]; ok {
			continue
		}
		machine := &corev1.Node{}
		if err := r.Live.Get(ctx, client.ObjectKey{Name: name}, machine); client.IgnoreNotFound(err) != nil {
			return nil, fmt.Errorf("cannot read node %q: %w", name, err)
		}
		// One that does not exist any more takes no pod either.
		out[name] = machine.Name == "" || machine.Spec.Unschedulable
	}
	return out, nil
}
