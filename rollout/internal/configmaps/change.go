package configmaps

import (
	"cmp"
	"context"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// Change describes how the content of a template differs from the stable content.
type Change struct {
	text string
	// isAlone is true if nothing came with it. The workload's annotations are then about an earlier push, and
	// author and ref replace them.
	isAlone     bool
	author, ref string
}

// AddTo adds the change to the facts of the workload.
func (c Change) AddTo(t *decide.Target) {
	if c.text != "" {
		t.Change.OtherChanges = strings.TrimSuffix(c.text+"; "+t.Change.OtherChanges, "; ")
	}
	if c.isAlone {
		t.ChangeAuthor, t.Change.ChangeRef = cmp.Or(c.author, t.ChangedBy), c.ref
	}
}

func (s *syncer) change() Change {
	from, to := template.StampOf(s.stable()), template.StampOf(s.workload.template)
	if from.Hash == to.Hash {
		return Change{}
	}
	before := s.contentOf(from)
	c := Change{text: template.ContentChanges(before, s.contentOf(to))}
	c.isAlone = s.edited == template.SeenOf(s.workload.meta) || differOnlyInStamp(s.workload.template, s.stable())
	if to.Hash == s.sources {
		edit := lastEdit(before, s.content)
		c.author, c.ref = edit[v1alpha1.ChangeAuthorAnnotation], edit[v1alpha1.ChangeRefAnnotation]
	}
	return c
}

// contentOf returns the copies of a stamp. Those that are not verified count as missing.
func (s *syncer) contentOf(stamp template.Stamp) template.Content {
	content := template.Content{}
	for _, name := range stamp.Names {
		content[name] = s.copies[stamp.Hash][name]
	}
	return content
}

// setChangedBy names the user who has edited the sources, unless the new stamp is for a push of the template.
func (s *syncer) setChangedBy(ctx context.Context, w workload) (err error) {
	seen := template.SeenOf(w.meta)
	if seen != (template.Seen{}) && !isSeen(w.template, seen) {
		return nil
	}
	var before template.Content
	if s.Enabled {
		if before, err = template.ReadCopies(ctx, s.Fence.Live, w.meta.Namespace, template.StampOf(w.template)); err != nil {
			return err
		}
	}
	isAlone := differOnlyInStamp(w.template, s.stable())
	if user := lastEdit(before, s.content)[v1alpha1.ChangedByAnnotation]; user != "" && (len(before) > 0 || isAlone) {
		metav1.SetMetaDataAnnotation(w.meta, v1alpha1.ChangedByAnnotation, user)
	} else if isAlone {
		delete(w.meta.Annotations, v1alpha1.ChangedByAnnotation)
	}
	return nil
}

// lastEdit returns the annotations of the last written source that differs from its copy, or nil.
func lastEdit(copies, sources template.Content) map[string]string {
	var last *corev1.ConfigMap
	for _, name := range sources.Names() {
		if source := sources[name]; source != nil && len(template.ChangedKeys(copies[name], source)) > 0 && (last == nil || objects.IsOlder(last, source)) {
			last = source
		}
	}
	if last == nil {
		return nil
	}
	return last.Annotations
}
