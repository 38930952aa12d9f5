package workload

import (
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// revision returns the revision name for a template digest, by the rules in package decide. It never
// uses the hash of an old, empty ReplicaSet, because deleting that ReplicaSet would rename the revision.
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

// ownRevision returns Weir's name for a template. It keeps the hex name from earlier versions of Weir
// while a release, canary or rollback refers to it.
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

// revisionOf returns the revision of a ReplicaSet's template.
func (s *snapshot) revisionOf(set set) string {
	if set.digest == "" {
		return set.hash() // This old ReplicaSet does not have the Deployment's template.
	}
	return s.revision(set.digest)
}

// has reports whether a ReplicaSet with the given digest satisfies the predicate.
func (s *snapshot) has(digest string, is func(set) bool) bool {
	return slices.ContainsFunc(s.sets, func(set set) bool { return set.digest == digest && is(set) })
}

// recorded reports whether the status names the revision as stable, canary or failed.
func (s *snapshot) recorded(revision string) bool {
	status := &s.rollout.Status
	return revision != "" && (revision == status.Stable.Revision || revision == status.Canary.Revision ||
		revision == status.Release.FailedRevision)
}

// known reports whether a template is named in the status or already has replicas.
func (s *snapshot) known(digest string) bool {
	return s.recorded(s.revision(digest)) || s.has(digest, func(set set) bool { return set.size() > 0 })
}

// nextRevisionNumber returns the number that the Deployment controller would give its next ReplicaSet.
// The canary needs it to appear in the rollout history after adoption.
func (s *snapshot) nextRevisionNumber() string {
	highest := int64(0)
	for _, set := range s.sets {
		if n, err := strconv.ParseInt(set.Annotations[template.RevisionAnnotation], 10, 64); err == nil {
			highest = max(highest, n)
		}
	}
	return strconv.FormatInt(highest+1, 10)
}

// templateOf returns the template of a revision, or nil. The empty revision means the Deployment's template.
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
