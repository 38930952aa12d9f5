package workload

import "github.com/weir-dev/weir/rollout/workload/template"

// usages returns the usage of the Deployment's template and of the revisions that matter, by revision.
func (s *snapshot) usages() map[string]template.Usage {
	if s.target == nil {
		return nil
	}

	usages := map[string]template.Usage{s.revision(s.digest): template.UsageIn(s.target, &s.target.Spec.Template)}
	for _, set := range s.sets {
		if !set.empty() || set.hash() == s.rollout.Status.Stable.Revision {
			usages[set.hash()] = template.UsageIn(set.ReplicaSet, &set.Spec.Template)
		}
	}

	return usages
}

// usages is the same for a StatefulSet.
func (s *statefulSnapshot) usages() map[string]template.Usage {
	usages := map[string]template.Usage{s.revision: template.UsageOf(&s.set.Spec.Template)}
	for _, r := range s.revisions {
		if r.template != nil {
			usages[r.name] = template.UsageOf(r.template)
		}
	}

	return usages
}
