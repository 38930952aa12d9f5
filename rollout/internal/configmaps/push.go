package configmaps

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// A source is early if the objects show that a new pod template may follow its edit. Nothing shows whether the rest of
// its push is still to come, has failed, or changes nothing. So its new content goes only into a new template.

// PushedAnnotation declares on an early source that a push is complete. Its value names the content and the
// template, so that it says nothing about later ones.
const PushedAnnotation = "weir.dev/pushed"

func pushedValue(now template.Seen) string { return now.Sources + "." + now.Template }

// isDeclaredComplete reports whether a user has declared that the sources and the template belong together.
func (s *syncer) isDeclaredComplete(now template.Seen) bool {
	for _, source := range s.content {
		if source != nil && source.Annotations[PushedAnnotation] == pushedValue(now) {
			return true
		}
	}
	return false
}

// earlySources returns the names of the early sources.
func (s *syncer) earlySources() []string {
	return slices.DeleteFunc(s.content.Names(), func(name string) bool { return s.whyEarly(name) == "" })
}

// whyEarly returns why a source is early, or "".
func (s *syncer) whyEarly(name string) string {
	w, source := s.workload, s.content[name]
	if source == nil {
		return ""
	}
	switch phase, checksum := template.AppliedEarlierBy(source, w.meta), template.ConfigChecksum(w.template, name); {
	case phase != "":
		return fmt.Sprintf("because of %s, it is applied before %s %s", phase, w.kind, w.meta.Name)
	case checksum != "" && s.isChecksumCurrent(checksum):
		return fmt.Sprintf("the annotation %s in the pod template of %s %s has not changed with it", checksum, w.kind, w.meta.Name)
	case s.isHalfReverted():
		return fmt.Sprintf("it is the stable content, but %s %s still has the version that has failed", w.kind, w.meta.Name)
	default:
		return ""
	}
}

// isHalfReverted reports whether the sources have the stable content again, while the template has not been reverted.
func (s *syncer) isHalfReverted() bool {
	return s.hasFailed && s.sources == template.StampOf(s.stable()).Hash
}

// isChecksumCurrent reports whether an annotation is known to belong to the template's copies. Otherwise the
// template may have overtaken its content.
func (s *syncer) isChecksumCurrent(key string) bool {
	t, stable, pushes := s.workload.template, s.stable(), s.rollout.Status.Pushes
	if stable == nil {
		return false
	}
	hasStableContent := template.StampOf(t).Hash == template.StampOf(stable).Hash
	if t.Annotations[key] == stable.Annotations[key] {
		return hasStableContent
	}
	return !hasStableContent && len(pushes) > 0 && s.since.Sub(pushes[0].Time.Time) > longestPush
}

// longestPush is how long after a template the content of the same push may arrive.
const longestPush = time.Minute

// boundSources returns the names of the sources whose content belongs to the template that has run with it: hooks that
// a rollback skips, and those of which the template has a checksum.
func (s *syncer) boundSources() []string {
	return slices.DeleteFunc(s.content.Names(), func(name string) bool {
		source := s.content[name]
		isSkipped := s.whyEarly(name) != "" && template.IsSkippedByRollback(source)
		return source == nil || !isSkipped && template.ConfigChecksum(s.workload.template, name) == ""
	})
}

// differing returns those of the named sources that differ from the copies of a stamp.
func (s *syncer) differing(ctx context.Context, names []string, stamp template.Stamp) ([]string, error) {
	if len(names) == 0 || stamp.Hash == s.sources {
		return nil, nil
	}
	copies, err := template.ReadCopies(ctx, s.Fence.Live, s.rollout.Namespace, stamp)
	return slices.DeleteFunc(names, func(name string) bool {
		copied, isVersioned := copies[name]
		return !isVersioned || len(template.ChangedKeys(copied, s.content[name])) == 0
	}), err
}

// formerStamp returns the stamp with which the template has run before. It returns the zero value if the template
// is new, or has also run with the current sources.
func (s *syncer) formerStamp() template.Stamp {
	status := &s.rollout.Status
	revisions := []string{status.Stable.Revision}
	if status.Release.Stage.GoesUp() {
		revisions = append(revisions, status.Canary.Revision)
	}
	for i := range status.History {
		if h := &status.History[i]; h.Result == v1alpha1.ResultPromoted {
			revisions = append(revisions, h.Revision)
		}
	}
	var former template.Stamp
	for _, revision := range revisions {
		switch stamp := template.StampOf(s.revisions[revision]); {
		case !differOnlyInStamp(s.workload.template, s.revisions[revision]):
		case stamp.Hash == s.sources:
			return template.Stamp{}
		case former.Hash == "":
			former = stamp
		}
	}
	return former
}

// observePush sets the fields of in that concern early sources. It returns the names of those that may have to wait.
func (s *syncer) observePush(ctx context.Context, in *input) (early []string, err error) {
	now := template.NewSeen(in.template, in.sources)
	switch stamp := template.StampOf(in.template); {
	case now == in.seen, in.seen == template.Seen{}, s.isDeclaredComplete(now):
	case !isSeen(in.template, in.seen):
		former := s.formerStamp()
		if early, err = s.differing(ctx, s.boundSources(), former); len(early) > 0 {
			in.former = former
		}
		return nil, err
	case stamp.Hash != "":
		early, err = s.differing(ctx, s.earlySources(), stamp)
	case now.Names == in.seen.Names: // There are no copies to tell which source has changed.
		early = s.earlySources()
	}
	in.hasEarlyEdit = len(early) > 0
	return early, err
}

// describeWaiting tells users that the named sources wait for the rest of their push.
func (s *syncer) describeWaiting(names []string, now template.Seen) decide.WaitingContent {
	w, first := s.workload, names[0]
	command := fmt.Sprintf("annotate configmap/%s %s=%s --overwrite", first, PushedAnnotation, pushedValue(now))
	remedy := "If its push has failed or was rolled back, restore the content or push a fix. If the push changes nothing else, run "
	if s.isHalfReverted() {
		remedy = "Revert the pod template too. To try that version with this content instead, run "
	}
	return decide.WaitingContent{
		Summary: fmt.Sprintf("New content of ConfigMap %s waits for a new pod template", words.List(names, 3)),
		Cause:   s.whyEarly(first),
		Remedy:  remedy + words.Kubectl(command, w.meta.Namespace),
	}
}
