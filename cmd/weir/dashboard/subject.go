package dashboard

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// subject is the view of a Rollout or CassandraRollout.
type subject struct{ *explain.View }

// subjectOf returns the subject for a stored object, with its class applied.
func (d *dashboard) subjectOf(o client.Object) *subject {
	cached, _, _ := d.classes.store.GetByKey(explain.ClassName(o)) // The store returns no errors.
	c, _ := cached.(*v1alpha1.RolloutClass)
	return &subject{explain.SubjectIn(o, c).View(d.now())}
}

// plannedSubjectOf is like subjectOf, with an estimate of the time left.
func (d *dashboard) plannedSubjectOf(ctx context.Context, o client.Object) *subject {
	s := d.subjectOf(o)
	if d.isLocal() { // The role of the in-cluster server does not include analysis templates.
		s.SetPlan(d.forecaster.Steps(ctx, s.Subject))
	}
	return s
}

// path returns the URL path of the subject's page.
func (s *subject) path() string {
	return "/" + explain.Resource(s.Kind) + "/" + s.Namespace + "/" + s.Name
}
