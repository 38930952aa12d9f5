package progress

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
	"github.com/weir-dev/weir/rollout/words"
)

// Versions names the stable version, and the one that is being released, has failed or waits, if any.
// A name is the tag of the first image that differs. If the status has none, it is the revision.
func Versions(s *explain.Subject) (stable, canary string) {
	from, to := tags(s.Release.Change)
	canary = s.Next.Revision
	if HasRelease(s) {
		stable, canary = from, cmp.Or(to, s.Revision)
	}
	switch r := s.Object.(type) {
	case *v1alpha1.Rollout:
		switch end := s.Ending(); {
		case end == nil, end.Bypassed, r.Status.Stable.FailedBefore:
		case end.Result != v1alpha1.ResultPromoted:
			stable = from
		case end.Revision == r.Status.Stable.Revision:
			stable = to
		}
		stable = cmp.Or(stable, r.Status.Stable.Revision)
	case *v1alpha1.CassandraRollout:
		stable = cmp.Or(stable, nodeVersions(r))
	}
	return words.Line(stable), words.Line(canary)
}

// tags returns the versions of the first replaced image in status.release.change.
func tags(change string) (from, to string) {
	for image := range strings.SplitSeq(change, ", ") {
		switch f := strings.Fields(image); {
		case len(f) == 4 && f[2] == "to": // CONTAINER TAG to TAG
			return f[1], f[3]
		case len(f) == 6 && f[3] == "to": // CONTAINER REPOSITORY TAG to REPOSITORY TAG
			if from, to = f[1]+":"+f[2], f[4]+":"+f[5]; path.Base(from) == path.Base(to) {
				return from, to
			}
			return path.Base(from), path.Base(to)
		}
	}
	return "", ""
}

// nodeVersions lists the versions of Cassandra in a ring.
func nodeVersions(r *v1alpha1.CassandraRollout) string {
	var all []string
	for i := range r.Status.Nodes {
		if v := r.Status.Nodes[i].Version; v != "" && !slices.Contains(all, v) {
			all = append(all, v)
		}
	}
	return strings.Join(all, ", ")
}
