package cassandra

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics/telemetry"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/sets"
	"github.com/weir-dev/weir/rollout/fence"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
	"github.com/weir-dev/weir/rollout/round"
	"github.com/weir-dev/weir/rollout/words"
)

// record writes d.Status, if set, and updates o.owner. It fails if the CassandraRollout has changed
// since it was read.
func (r *Reconciler) record(ctx context.Context, o *observation, d decide.Decision) error {
	if d.Status == nil {
		return nil
	}
	if err := round.CheckAge(o.input.Now, r.Now()); err != nil {
		return err
	}
	before := o.owner.Status.Release
	if err := r.update(ctx, o, *d.Status); err != nil {
		return err
	}
	after := o.owner.Status.Release
	log.FromContext(ctx).Info("Recorded", "seq", o.owner.Status.Record.Seq, "release", after.Number,
		"stage", after.Stage, "stageBefore", before.Stage, "datacenter", o.owner.Status.Datacenter,
		"updated", o.owner.Status.Updated, "waitingFor", o.owner.Status.WaitingFor)
	return nil
}

// update writes status and replaces o.owner with the result.
func (r *Reconciler) update(ctx context.Context, o *observation, status v1alpha1.CassandraRolloutStatus) error {
	recorded := o.owner.DeepCopy()
	recorded.Status = status
	err := r.owners.Record(ctx, r.Writer, recorded)
	r.Telemetry.Effect("Record", err)
	if warning := r.owners.Warning(recorded, err); warning != "" {
		r.Events.Eventf(o.owner, nil, string(decide.EventWarning), "WriteFailed", "Record", "%s", warning)
	}
	if err == nil {
		o.owner = recorded
	}
	return err
}

// showNodes updates status.nodes if a node has gone down or come up. Decisions write the status too
// rarely, so a restarting node would appear to be up.
func (r *Reconciler) showNodes(ctx context.Context, o *observation) error {
	if !o.input.Fresh || o.owner.DeletionTimestamp != nil {
		return nil
	}
	nodes := decide.NodeTable(o.input)
	if slices.EqualFunc(nodes, o.owner.Status.Nodes, func(a, b v1alpha1.CassandraNodeStatus) bool { return a.State == b.State }) {
		return nil
	}
	status := *o.owner.Status.DeepCopy()
	status.Nodes = nodes
	return r.update(ctx, o, status)
}

// act performs the effects in order. After a failure it skips the rest, except for holds: one unwritable
// StatefulSet must not leave the others unheld. A rollback does not depend on the finalizer.
func (r *Reconciler) act(ctx context.Context, o *observation, effects []decide.Effect) (failures []error) {
	isRollback, skip := o.owner.Status.Release.Stage == v1alpha1.StageRollingBack, false
	for _, effect := range effects {
		if skip && effect.Kind != decide.EffectHold {
			continue
		}
		if err := r.perform(ctx, o, effect); err != nil {
			failures = append(failures, err)
			skip = skip || !isRollback || effect.Kind != decide.EffectAddFinalizer
		}
	}
	return failures
}

func (r *Reconciler) perform(ctx context.Context, o *observation, effect decide.Effect) (err error) {
	switch effect.Kind {
	case decide.EffectAddFinalizer:
		o.owner, err = r.owners.SetFinalizer(ctx, r.Writer, o.owner, controllerutil.AddFinalizer, v1alpha1.Finalizer)
	case decide.EffectRemoveFinalizer:
		o.owner, err = r.owners.SetFinalizer(ctx, r.Writer, o.owner, controllerutil.RemoveFinalizer, v1alpha1.Finalizer)
	default:
		err = r.Sets.Apply(ctx, o.owner, effect)
	}
	r.Telemetry.Effect(string(effect.Kind), err)
	if err != nil {
		return fmt.Errorf("cannot perform %s on %s%s: %w", effect.Kind, effect.Set, effect.Pod, err)
	}
	log.FromContext(ctx).Info("Performed", "effect", effect.Kind, "datacenter", effect.Datacenter, "set", effect.Set, "pod", effect.Pod,
		"partition", effect.Partition, "revision", effect.Revision, "raise", effect.Raise, "why", effect.Why)
	r.warnAfter(o, effect)
	return nil
}

// remember updates the annotations that follow from the status. It is best effort, because no decision
// depends on them, and each reconcile tries again.
func (r *Reconciler) remember(ctx context.Context, o *observation) {
	if o.owner.DeletionTimestamp != nil {
		return
	}

	if err := r.Sets.Remember(ctx, o.owner, o.facts); err != nil && !round.IsRace(err) {
		r.Telemetry.Effect("Remember", err)
		log.FromContext(ctx).Error(err, "Cannot copy the status to the StatefulSets")
	}
}

// unhold lets Kubernetes update the StatefulSets that have the ring's label but are no part of it, and reports
// whether one has failed. That is only a warning, because the ring does not depend on them.
func (r *Reconciler) unhold(ctx context.Context, o *observation) (failed bool) {
	for _, effect := range o.facts.Unhold {
		err := round.Repeat(ctx, func(bool) error { return r.perform(ctx, o, effect) })
		if err != nil && !round.IsRace(err) {
			r.Events.Eventf(o.owner, nil, string(decide.EventWarning), "StillHeld", "Unhold",
				"StatefulSet %s is no part of the ring, but its label %s holds it. Weir keeps trying to lower its partition: %s",
				effect.Set, v1alpha1.RolloutLabel, words.Clip(err.Error(), 512))
		}
		failed = failed || err != nil
	}
	return failed
}

// warnAfter emits a warning if users have work to do after Weir starts or stops managing a StatefulSet.
func (r *Reconciler) warnAfter(o *observation, effect decide.Effect) {
	at := slices.IndexFunc(o.input.Sets, func(s decide.Set) bool { return s.Datacenter == effect.Datacenter && s.Name == effect.Set })
	if at < 0 {
		return
	}
	switch set := &o.input.Sets[at]; {
	case effect.Kind == decide.EffectHold && set.Label == "":
		r.Events.Eventf(o.owner, nil, string(decide.EventWarning), "LabelAdded", "Hold",
			"Weir has added the label %s=%s to StatefulSet %s (%s). Add it to the manifest too: otherwise nothing holds the StatefulSet if it is deleted and created again",
			v1alpha1.RolloutLabel, o.owner.Name, set.Name, set.Datacenter)
	case effect.Kind == decide.EffectFree && slices.ContainsFunc(set.Pods, func(p decide.Pod) bool { return p.Revision != set.UpdateRevision }):
		r.Events.Eventf(o.owner, nil, string(decide.EventWarning), "StillHeld", "Free",
			"StatefulSet %s (%s) keeps its partition, so that its nodes with an older template do not restart. To let Kubernetes restart them, set spec.updateStrategy.rollingUpdate.partition to 0, in one StatefulSet after the other",
			set.Name, set.Datacenter)
	}
}

// warnOrphans emits a warning on each StatefulSet that is held for a CassandraRollout that does not
// exist, for example because a manifest still has the label.
func (r *Reconciler) warnOrphans(ctx context.Context, name types.NamespacedName) error {
	list := &appsv1.StatefulSetList{}
	if err := r.Live.List(ctx, list, client.InNamespace(name.Namespace), client.MatchingLabels{v1alpha1.RolloutLabel: name.Name}); err != nil {
		return fmt.Errorf("cannot list the StatefulSets with the label %s: %w", v1alpha1.RolloutLabel, err)
	}
	for i := range list.Items {
		set := &list.Items[i]
		if rolling := set.Spec.UpdateStrategy.RollingUpdate; rolling == nil || ptr.Deref(rolling.Partition, 0) < decide.Held || sets.HasOtherOwnerKind(set) {
			continue
		}
		switch awaits, err := statefulset.AwaitsRollout(ctx, r.Live, set); {
		case err != nil:
			return err
		case awaits:
			continue
		}
		r.Events.Eventf(set, nil, string(decide.EventWarning), "HeldByNobody", "Hold",
			"The label %s=%s holds this StatefulSet, so its pods get no new template, but there is no CassandraRollout %s in this cluster. If it is in another cluster, ignore this. Otherwise create it, or set the label to off, also in the manifest, and then set spec.updateStrategy.rollingUpdate.partition to 0",
			v1alpha1.RolloutLabel, name.Name, name.Name)
	}
	return nil
}

// publish emits events and metrics, and updates the status of Approvals. It is best effort and runs
// after the effects.
func (r *Reconciler) publish(ctx context.Context, o *observation, k *ringState, d decide.Decision) {
	for _, e := range d.Events {
		r.Events.Eventf(o.owner, nil, string(e.Type), e.Reason, e.Action, "%s", e.Message)
	}
	if before, after := o.input.Rollout.Status.History, o.owner.Status.History; len(after) > 0 && (len(before) == 0 || before[0].Number != after[0].Number) {
		r.Telemetry.ReleaseEnded(o.owner.Namespace, after[0].Result)
	}
	r.Telemetry.Set(key(client.ObjectKeyFromObject(o.owner)), telemetry.StateOf(&o.owner.Status.Release.ReleaseStatus, o.owner.Status.Conditions, string(d.Waiting.Reason)).WithWait(&o.owner.Status.Wait))
	confirm := func(ctx context.Context) error {
		f := fence.Client{Live: r.Live, Writer: r.Writer}
		return f.Confirm(ctx, o.owner)
	}
	k.requests.answer = nil
	round.Answer(ctx, r.Writer, confirm, metav1.NewTime(r.Now()), o.input.Approvals, d.Answers, func(err error) {
		r.Telemetry.Effect("Answer", err)
		if err != nil && !round.IsRace(err) {
			k.requests.answer = err
		}
	})
}
