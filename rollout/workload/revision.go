package workload

import (
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// revision names a template, by the rules in the documentation of package
// decide. A set that history left behind, empty, never lends its name: it may
// be deleted at any moment, and the name of the template would change with it.
func (s *snapshot) revision(digest string) string {
	status := &s.rollout.Status
	for _, recorded := range []string{status.Stable.Revision, status.Canary.Revision} {
		if recorded != "" && s.has(digest, func(set set) bool { return set.hash() == recorded }) {
			return recorded
		}
	}
	own := s.ownRevision(digest)
	if own == status.Canary.Revision || own == status.Release.FailedRevision {
		return own
	}
	for _, set := range s.sets {
		if set.digest == digest && set.owner == decide.OwnerTarget && set.size() > 0 && set.hash() != "" {
			return set.hash()
		}
	}
	return own
}

// ownRevision is Weir's name for a template. A name in hex digits from an earlier version
// of Weir stays for as long as a release, a canary or a rollback goes by it.
func (s *snapshot) ownRevision(digest string) string {
	status, hex := &s.rollout.Status, template.HexRevision(digest)
	if hex == status.Canary.Revision || hex == status.Release.FailedRevision ||
		s.has(digest, func(set set) bool { return set.owner != decide.OwnerTarget && set.hash() == hex }) ||
		slices.ContainsFunc(status.History, func(h v1alpha1.HistoryEntry) bool {
			return h.Revision == hex && h.Result != v1alpha1.ResultPromoted
		}) {
		return hex
	}
	return template.Revision(digest)
}

// revisionOf names the template of a set.
func (s *snapshot) revisionOf(set set) string {
	if set.digest == "" {
		return set.hash() // of history, and not the workload's template
	}
	return s.revision(set.digest)
}

// has is true if a set with the template is as asked.
func (s *snapshot) has(digest string, is func(set) bool) bool {
	return slices.ContainsFunc(s.sets, func(set set) bool { return set.digest == digest && is(set) })
}

// recorded is true for a revision that the status names.
func (s *snapshot) recorded(revision string) bool {
	status := &s.rollout.Status
	return revision != "" && (revision == status.Stable.Revision || revision == status.Canary.Revision ||
		revision == status.Release.FailedRevision)
}

// known is true for a template that the status names or that already runs.
func (s *snapshot) known(digest string) bool {
	return s.recorded(s.revision(digest)) || s.has(digest, func(set set) bool { return set.size() > 0 })
}

// nextRevisionNumber is one more than that of any set of the workload, as its
// controller counts. The canary gets it at its creation: adopted without one, it
// would be missing from the history.
func (s *snapshot) nextRevisionNumber() string {
	highest := int64(0)
	for _, set := range s.sets {
		highest = max(highest, revisionNumber(set.Annotations))
	}
	return strconv.FormatInt(highest+1, 10)
}

// revisionNumber reads an object's revision number; 0 when it has none.
func revisionNumber(annotations map[string]string) int64 {
	n, err := strconv.ParseInt(annotations[template.RevisionAnnotation], 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// templateOf is the template of a revision, or the workload's if that is empty or of it; nil
// when there is none.
func (s *snapshot) templateOf(revision string) *corev1.PodTemplateSpec {
	if s.target == nil {
		return nil
	}
	if revision == "" || revision == s.revision(s.digest) {
		return &s.target.Spec.Template
	}
	for _, set := range s.sets {
		if set.hash() == revision {
			return &set.Spec.Template
		}
	}
	return nil
}
