package sim

import "github.com/weir-dev/weir/apis/v1alpha1"

// recordedRules returns the ID of the recorded routing rules, or "" if no step defines them any longer.
func recordedRules(ro *v1alpha1.Rollout) string {
	id := ro.Status.Record.DesiredExtras
	if ro.Spec.Extras(id) == nil {
		return ""
	}
	return id
}

// sessionWeight returns the weight at which new sessions go to the canary, or 0 without session affinity.
func (env *environment) sessionWeight(weight int32) int32 {
	if !env.cfg.Sessions {
		return 0
	}
	return weight
}

// mirrored and cohort build routing rules.
func mirrored(weight int32) v1alpha1.Extras {
	return v1alpha1.Extras{Mirror: &v1alpha1.Mirror{Weight: weight}}
}

func cohort(value string) v1alpha1.Extras {
	return v1alpha1.Extras{Matches: []v1alpha1.Match{{Headers: []v1alpha1.ValueMatch{{Name: "x-cohort", Value: value}}}}}
}

// rulesNote describes routing rules for the log.
func rulesNote(id string) string {
	switch id {
	case "":
		return ""
	case ruleIDs[0]:
		return ", mirrored"
	case ruleIDs[1]:
		return ", cohort b"
	case ruleIDs[2]:
		return ", cohort c"
	default:
		return ", rules " + id
	}
}

var ruleIDs = func() (ids [3]string) {
	for i, e := range []v1alpha1.Extras{mirrored(20), cohort("b"), cohort("c")} {
		ids[i] = e.ID()
	}
	return ids
}()
