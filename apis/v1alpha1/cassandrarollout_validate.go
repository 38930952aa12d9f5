package v1alpha1

import (
	"fmt"
	"reflect"

	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// ValidateCassandraSpec finds the errors in a spec that its schema cannot express.
func ValidateCassandraSpec(spec *CassandraRolloutSpec) field.ErrorList {
	errs := validateCassandraSteps(spec.Steps, field.NewPath("spec", "steps"))
	errs = append(errs, validateGates(spec.Between, field.NewPath("spec", "between"))...)
	return append(errs, ValidateDatacenters(spec)...)
}

// ValidateDatacenters is the part of ValidateCassandraSpec that covers spec.datacenters. As
// CEL rules, these checks would cost more than the API server allows.
func ValidateDatacenters(spec *CassandraRolloutSpec) field.ErrorList {
	var errs field.ErrorList
	for i := range spec.Datacenters {
		d, path := &spec.Datacenters[i], field.NewPath("spec", "datacenters").Index(i)
		for _, other := range spec.Datacenters[:i] {
			if spec.ClusterOf(other.Name) == spec.ClusterOf(d.Name) && reflect.DeepEqual(other.Selector, d.Selector) {
				errs = append(errs, field.Invalid(path.Child("selector"), d.Selector,
					"datacenter "+other.Name+" has the same selector in the same cluster: add a label that tells them apart, or set clusterRef"))
			}
		}
		errs = append(errs, validateCassandraSteps(d.Steps, path.Child("steps"))...)
		errs = append(errs, validateStepOverrides(spec, d.Steps, path.Child("steps"))...)
	}
	return errs
}

func validateCassandraSteps(steps []CassandraStep, path *field.Path) field.ErrorList {
	var errs field.ErrorList
	highest := map[intstr.Type]int{} // Numbers and percentages cannot be compared.
	for i := range steps {
		nodes, path := &steps[i].Nodes, path.Index(i)
		errs = append(errs, validateGates(steps[i].Gates, path.Child("gates"))...)
		switch n, err := intstr.GetScaledValueFromIntOrPercent(nodes, 100, true); {
		case err != nil:
			errs = append(errs, field.Invalid(path.Child("nodes"), nodes.String(), "write a number such as 3, or a share such as 50%"))
		case n < highest[nodes.Type]:
			unit := map[intstr.Type]string{intstr.String: "%"}[nodes.Type]
			errs = append(errs, field.Invalid(path.Child("nodes"), nodes.String(), fmt.Sprintf(
				"nodes may not go down, and a step before has %d%s: each step says how many nodes are new by then", highest[nodes.Type], unit)))
		default:
			highest[nodes.Type] = n
		}
	}
	return errs
}

// validateStepOverrides checks the gates of a datacenter's own steps as CEL checks spec.steps.
func validateStepOverrides(spec *CassandraRolloutSpec, steps []CassandraStep, path *field.Path) field.ErrorList {
	var errs field.ErrorList
	taken := map[string]bool{}
	if spec.Between != nil {
		for _, a := range spec.Between.Approvals {
			taken[a.Name] = true
		}
	}
	for i := range steps {
		gates, path := steps[i].Gates, path.Index(i).Child("gates")
		if gates == nil {
			continue
		}
		if gates.Analysis != nil && spec.Analysis == nil {
			errs = append(errs, field.Forbidden(path.Child("analysis"), "gates.analysis needs spec.analysis: add it, or use hold and approvals"))
		}
		for j, a := range gates.Approvals {
			if taken[a.Name] {
				errs = append(errs, field.Invalid(path.Child("approvals").Index(j).Child("name"), a.Name,
					"another step or spec.between has an approval with this name: rename one of them"))
			}
			taken[a.Name] = true
		}
	}
	return errs
}
