package cassandra

import (
	"cmp"
	"context"
	"errors"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/nodes"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
	"github.com/weir-dev/weir/rollout/internal/fleet"
	"github.com/weir-dev/weir/rollout/round"
	"github.com/weir-dev/weir/rollout/words"
)

// observation is the state that one reconcile has read.
type observation struct {
	// owner is the CassandraRollout. Each write replaces it with the stored version.
	owner *v1alpha1.CassandraRollout
	facts sets.Facts
	input decide.Input
	// templates holds the analysis templates by datacenter.
	templates map[string][]metrics.Template
}

// observe reads the input for a decision. It also polls the nodes if poll is true or a user has
// requested a restart. A failed read is a Problem, so that it does not stop a rollback that can do without it.
func (r *Reconciler) observe(ctx context.Context, owner *v1alpha1.CassandraRollout, k *ringState, poll bool) (*observation, error) {
	facts, err := r.Sets.Observe(ctx, owner)
	if err != nil {
		return nil, err //nolint:wrapcheck // it says what could not be read
	}
	poll = poll || slices.ContainsFunc(facts.Sets, func(s decide.Set) bool {
		return slices.ContainsFunc(s.Pods, func(p decide.Pod) bool { return p.RestartRequested })
	})
	o := &observation{owner: owner, facts: facts}
	o.input = decide.Input{Fresh: poll, Rollout: owner, Sets: facts.Sets, Ring: k.ring, Problems: facts.Problems, Waits: r.Waits, LastWait: k.wait}
	o.input.Memories = facts.Memories(&owner.Status)
	o.input.IsPruned = r.owners.IsPruned(client.ObjectKeyFromObject(owner))
	if o.input.Approvals, err = round.Approvals(ctx, r.Live, v1alpha1.KindCassandraRollout, owner); err != nil {
		o.unread(err)
	}
	for _, err := range v1alpha1.ValidateDatacenters(&owner.Spec) {
		o.add(decide.Problem{Reason: v1alpha1.ReasonInvalidSpec, Message: err.Error() + "."})
	}
	r.observeAnalysis(ctx, o)
	r.observeJob(ctx, o)
	port, access := r.access(ctx, o, k)
	if poll {
		r.poll(ctx, o, k, port, access)
	}
	if k.refused != nil && len(o.input.Problems) == 0 {
		o.input.Problems = append(o.input.Problems, *k.refused)
	}
	// Read the clock last, so that no observation is newer than Now.
	o.input.Now = r.Now()
	if r.Freezes != nil {
		// Freezes that cannot be read count as active.
		if o.input.Freezes, err = fleet.Freezes(ctx, r.Freezes, owner.Namespace, o.input.Now); err != nil {
			o.input.SideFailures = append(o.input.SideFailures, "Weir "+words.Clip(err.Error(), maxError))
		}
	}
	k.requests.addTo(o)
	k.incomplete = len(o.readErrors()) > 0 || slices.ContainsFunc(facts.Members, func(m sets.Member) bool { return m.Pod == nil || !sets.IsReady(m.Pod) })
	if k.failure != nil && o.input.Now.Sub(k.failingSince) >= failingFor {
		o.input.Failure = words.Clip(k.failure.Error(), 1024)
	}
	return o, nil
}

// observeJob reads the Job that a release waits for. A failure is no Problem, which would delay the recovery of a node.
func (r *Reconciler) observeJob(ctx context.Context, o *observation) {
	if o.owner.Status.RunningJob() == nil || o.owner.Status.Release.Stage != v1alpha1.StageProgressing {
		return
	}

	var err error
	if o.input.Job, err = r.Sets.ReadJob(ctx, o.owner); err != nil {
		o.input.SideFailures = append(o.input.SideFailures, "Weir "+words.Clip(err.Error(), maxError))
	}
}

// poll queries all nodes and updates k.ring.
func (r *Reconciler) poll(ctx context.Context, o *observation, k *ringState, port int32, access *nodes.Access) {
	var targets []nodes.Target
	for i := range o.facts.Members {
		m := &o.facts.Members[i]
		if m.Pod == nil || m.Pod.Status.PodIP == "" {
			continue
		}
		target := nodes.Target{
			Pod: m.Pod.UID, IP: m.Pod.Status.PodIP, Port: cmp.Or(o.owner.Spec.Datacenter(m.Datacenter).CQLPort, port),
			Access: access, Upgrading: o.owner.Status.Upgrade != nil, ManagementPort: m.ManagementPort(),
		}
		if m.Tunnel != nil {
			target.Dialer = m.Tunnel
		}
		targets = append(targets, target)
	}
	answers := r.Nodes.Ask(ctx, targets)
	poll := ring.Poll{At: r.Now()}
	k.refused = nil
	for i := range o.facts.Members {
		m := &o.facts.Members[i]
		n := ring.Node{Datacenter: m.Datacenter, Pod: m.Name, Cordoned: m.Cordoned}
		if restarting := o.owner.Status.RestartOf(m.Datacenter, m.Name); restarting != nil {
			n.RecordedHostID = restarting.HostID
		}
		if m.Pod != nil {
			answer := answers[m.Pod.UID]
			n.UID, n.Terminating = m.Pod.UID, m.Pod.DeletionTimestamp != nil
			n.Revision = m.Pod.Labels[appsv1.StatefulSetRevisionLabel]
			n.Ready, n.ChangedAt = sets.IsReady(m.Pod) && !n.Terminating, sets.ReadyChangedAt(m.Pod)
			n.Answer, n.AnsweredAt, n.Silence = answer.Answer, answer.At, nodes.Silence(answer.Err)
			if errors.Is(answer.Err, nodes.ErrRefused) && k.refused == nil {
				k.refused = refusal(m, access, answer.Err)
			}
			// Allow some time, because cass-operator labels a pod before it starts Cassandra.
			if answer.Stopped >= r.Answer && m.ManagementPort() > 0 {
				o.facts.MarkExited(m.Pod.UID)
			}
		}
		poll.Nodes = append(poll.Nodes, n)
	}
	k.ring.Update(poll)
}

// probe sends probes. If r.Nodes does not support them, they count as refused.
func (r *Reconciler) probe(ctx context.Context, k *ringState, probes []ring.Probe) {
	if p, ok := r.Nodes.(prober); ok && len(probes) > 0 {
		probes = p.Probe(ctx, probes)
	}
	k.ring.Probed(probes, r.Now())
}
