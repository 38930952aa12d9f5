package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/progress"
	"github.com/weir-dev/weir/rollout/class"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/queue"
	"github.com/weir-dev/weir/rollout/words"
)

// resolvedRollout is a Rollout with its class applied.
type resolvedRollout struct {
	// object has the effective spec. Write it only with a patch of the fields that you change.
	object  *v1alpha1.Rollout
	subject *explain.Subject
	// classErr is why the class could not be read. Commands go on without it if they can, so that it never
	// prevents an abort.
	classErr error
}

// withClass applies the class that the status of a stored Rollout names.
func withClass(ctx context.Context, c client.Reader, stored *v1alpha1.Rollout) resolvedRollout {
	var r resolvedRollout
	var named *v1alpha1.RolloutClass
	if name := stored.Status.Class.Name; name != "" {
		named = &v1alpha1.RolloutClass{}
		if err := c.Get(ctx, client.ObjectKey{Name: name}, named); err != nil {
			named, r.classErr = nil, cannotInCluster("read RolloutClass "+name, err)
		}
	}
	r.subject = explain.SubjectIn(stored, named)
	r.object, _ = r.subject.Object.(*v1alpha1.Rollout)
	return r
}

// cannotInCluster is like explain.Cannot for RolloutClasses and Freezes, which have no namespace and which
// older versions of Weir lack.
func cannotInCluster(what string, err error) error {
	switch {
	case meta.IsNoMatchError(err):
		return fmt.Errorf("cannot %s: this cluster has no such CRD: install or upgrade Weir's chart", what)
	case apierrors.IsForbidden(err):
		return fmt.Errorf("cannot %s: %w: ask an administrator of the cluster for this permission", what, err)
	}
	return explain.Cannot(what, err)
}

// listOptional lists a kind. If its CRD is missing, the list stays empty.
func listOptional(ctx context.Context, c client.Reader, what string, list client.ObjectList) error {
	if err := c.List(ctx, list); err != nil && !meta.IsNoMatchError(err) && !apierrors.IsNotFound(err) {
		return cannotInCluster("list "+what, err)
	}
	return nil
}

// namespaceLabels returns the labels of a Namespace, and reports whether they could be read. If not, it
// returns the one label that every Namespace has.
func namespaceLabels(ctx context.Context, c client.Reader, name string) (map[string]string, bool) {
	var namespace corev1.Namespace
	if c.Get(ctx, client.ObjectKey{Name: name}, &namespace) != nil {
		return map[string]string{corev1.LabelMetadataName: name}, false
	}
	return namespace.Labels, true
}

// frozenText says what a release that began now would wait for. It returns "" if the user can see no such
// Freeze or window.
func frozenText(ctx context.Context, c client.Reader, s *explain.Subject) string {
	var freezes v1alpha1.FreezeList
	var own map[string]string
	if c.List(ctx, &freezes) == nil && len(freezes.Items) > 0 {
		var complete bool
		own, complete = namespaceLabels(ctx, c, s.Namespace)
		freezes.Items = slices.DeleteFunc(freezes.Items, func(f v1alpha1.Freeze) bool { return !complete && progress.NeedsLabels(f.Spec.NamespaceSelector) })
	}
	f := class.Frozen(freezes.Items, own, s.Class, time.Now()).NoStart
	if f == nil {
		return ""
	}
	return "A new release waits for " + f.WaitingFor + words.Because(strings.TrimSuffix(words.Plain(f.Reason), ".")) + "."
}

// observeFleet adds the source of the class, the Freezes, and the position in the queue.
func (e *explanation) observeFleet(ctx context.Context, c client.Reader, r resolvedRollout) {
	s := r.subject
	if r.classErr != nil && !apierrors.IsNotFound(r.classErr) { // The status reports a missing class.
		e.Unseen = append(e.Unseen, r.classErr.Error())
	}
	if e.Class != nil && e.Class.Source == "" {
		if own, ok := namespaceLabels(ctx, c, s.Namespace); own[v1alpha1.RolloutClassLabel] == e.Class.Name {
			e.Class.Source = class.FromNamespace
		} else if ok {
			e.Class.Source = class.FromDefault
		}
	}
	if s.State != v1alpha1.ReasonFrozen && !s.HasWaitingVersion() {
		if text := frozenText(ctx, c, s); text != "" {
			e.Waiting = append(e.Waiting, text)
		}
	}
	if s.Next.Reason == v1alpha1.ReasonFrozen || len(e.Waiting) > 0 {
		e.Next = append(e.Next, undoHint(r.object)...)
	}
	if s.Class != nil && (s.Next.Reason == v1alpha1.ReasonQueued || s.State == v1alpha1.ReasonQueued) {
		e.observeQueue(ctx, c, s)
	}
}

// observeQueue adds the position in the queue, and the releases that have the slots.
func (e *explanation) observeQueue(ctx context.Context, c client.Reader, s *explain.Subject) {
	var all v1alpha1.RolloutList
	err := c.List(ctx, &all)
	if err != nil {
		e.Unseen = append(e.Unseen, "cannot tell the position in the queue, or the releases of other namespaces: "+err.Error())
		if c.List(ctx, &all, client.InNamespace(s.Namespace)) != nil {
			return
		}
	}
	summary := queue.Summarize(byClass(all.Items)[s.Class.Name], s.Class.Spec.Policy.MaxConcurrentReleases, time.Now())
	key := client.ObjectKeyFromObject(s.Object)
	holders := summary.Holders
	if slices.Contains(summary.RevertOrder, key) {
		holders = summary.RevertHolders
	}
	if e.Waiting = append(e.Waiting, slotLines(holders, all.Items)...); err != nil {
		return
	}
	if i := slices.Index(summary.RevertOrder, key); i >= 0 {
		e.Waiting = append(e.Waiting, fmt.Sprintf("It is number %d of %d in the queue of reverts, which have slots of their own.", i+1, len(summary.RevertOrder)))
	}
	if i := slices.Index(summary.Order, key); i >= 0 {
		e.Waiting = append(e.Waiting, fmt.Sprintf("It is about number %d of %d in the queue. Slots in use: %d of %d. Free slots go in turn to the oldest and the newest version.",
			i+1, len(summary.Order), summary.Used, summary.Slots))
		if summary.Throttled {
			e.Waiting = append(e.Waiting, "The class releases "+progress.ThrottledText(summary.Usage)+". Reverting or fixing them ends this.")
		}
	}
}

// slotLines describes the releases that have a slot.
func slotLines(holders []client.ObjectKey, all []v1alpha1.Rollout) []string {
	const shown = 10
	var lines []string
	for i := range all {
		key := client.ObjectKeyFromObject(&all[i])
		if !slices.Contains(holders, key) {
			continue
		}
		if len(lines) == shown {
			return append(lines, fmt.Sprintf("Releases with a slot that are not shown: %d.", len(holders)-shown))
		}
		summary, _ := explain.SubjectOf(&all[i]).Summary(time.Now())
		lines = append(lines, fmt.Sprintf("%s has a slot. It is at step %s, and %s.", key, all[i].Status.Release.Position, summary))
	}
	return lines
}

// byClass groups Rollouts by the class in their status. Those without one have the key "".
func byClass(rollouts []v1alpha1.Rollout) map[string][]*v1alpha1.Rollout {
	groups := map[string][]*v1alpha1.Rollout{}
	for i := range rollouts {
		name := rollouts[i].Status.Class.Name
		groups[name] = append(groups[name], &rollouts[i])
	}
	return groups
}
