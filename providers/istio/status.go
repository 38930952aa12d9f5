package istio

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/providers/split"
)

// reconciled is the condition that reports how many proxies have an object. Istio writes it only before
// 1.23, and only with PILOT_ENABLE_STATUS.
const reconciled = "Reconciled"

// errorLevel marks the validation messages that mean an object does not work.
const errorLevel = "ERROR"

// reported is the status of a VirtualService. Protocol buffers encode 64-bit numbers as JSON strings.
type reported struct {
	ObservedGeneration intstr.IntOrString `json:"observedGeneration"`
	Conditions         []struct {
		Type               string             `json:"type"`
		Status             string             `json:"status"`
		Message            string             `json:"message"`
		ObservedGeneration intstr.IntOrString `json:"observedGeneration"`
	} `json:"conditions"`
	ValidationMessages []struct {
		Type struct {
			Name string `json:"name"`
			Code string `json:"code"`
		} `json:"type"`
		Level string `json:"level"`
	} `json:"validationMessages"`
}

// statusOf parses the object's status. Istio writes none by default, so an empty status counts as accepted.
func statusOf(object *unstructured.Unstructured) split.Status {
	status, _ := object.Object["status"].(map[string]any)
	var r reported
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(status, &r); err != nil {
		return split.Status{Message: fmt.Sprintf("VirtualService/%s: its status cannot be read: %v", object.GetName(), err)}
	}
	problem, processed := r.problem(object.GetGeneration())
	if problem == "" {
		return split.Status{Accepted: true, Processed: true}
	}
	return split.Status{Processed: processed, Rejected: processed, Message: fmt.Sprintf("VirtualService/%s: %s", object.GetName(), problem)}
}

// problem returns the problem that Istio reports, or "", and whether proxies have the object regardless.
func (r reported) problem(generation int64) (problem string, processed bool) {
	current := covers(r.ObservedGeneration, generation)
	for _, c := range r.Conditions {
		if c.Type != reconciled {
			continue
		}
		if !current || !covers(c.ObservedGeneration, generation) {
			return fmt.Sprintf("proxies have not got generation %d yet", generation), false
		}
		if c.Status != string(metav1.ConditionTrue) {
			return fmt.Sprintf("not all proxies have it: %s", c.Message), false
		}
	}
	for _, m := range r.ValidationMessages {
		if current && m.Level == errorLevel {
			return fmt.Sprintf("Istio found %s (%s): see istioctl analyze", m.Type.Name, m.Type.Code), true
		}
	}
	return "", true
}

// covers reports whether observed is unset or at least generation.
func covers(observed intstr.IntOrString, generation int64) bool {
	n := int64(observed.IntValue())
	return n == 0 || n >= generation
}
