// Package recorded reads and compares the pod statuses that e2e/suites/node recorded from a real kubelet.
package recorded

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/utils/ptr"
)

// A Pod is a faulty pod's spec and selected statuses, in order.
type Pod struct {
	Spec     corev1.PodSpec `json:"spec"`
	Statuses []Status       `json:"statuses"`
}

// A Status is a named snapshot of a Pod's status.
type Status struct {
	Name   string           `json:"name"`
	Status corev1.PodStatus `json:"status"`
}

// Path returns the file of a fault in the repository at root.
func Path(root, fault string) string {
	return filepath.Join(root, "rollout", "workload", "testdata", "kubelet", fault+".yaml")
}

// Read reads the file of a fault in the repository at root.
func Read(root, fault string) (*Pod, error) {
	data, err := os.ReadFile(Path(root, fault))
	if err != nil {
		return nil, err
	}
	var pod Pod
	if err := yaml.UnmarshalStrict(data, &pod); err != nil {
		return nil, fmt.Errorf("cannot parse %s: %w", Path(root, fault), err)
	}
	if len(pod.Statuses) == 0 {
		return nil, fmt.Errorf("%s has no statuses", Path(root, fault))
	}
	return &pod, nil
}

// Summary returns what two kubelets must agree on: the phase, conditions, reasons, exit codes and
// restarts. It leaves out times, messages and addresses.
func Summary(s *corev1.PodStatus) string {
	var conditions []string
	for _, c := range s.Conditions {
		if c.Type != corev1.PodScheduled || c.Status != corev1.ConditionTrue { // The scheduler sets PodScheduled.
			conditions = append(conditions, strings.TrimSuffix(fmt.Sprintf("%s=%s/%s", c.Type, c.Status, c.Reason), "/"))
		}
	}
	slices.Sort(conditions)
	parts := []string{strings.TrimSuffix(fmt.Sprintf("%s/%s", s.Phase, s.Reason), "/")}
	for _, c := range slices.Concat(s.InitContainerStatuses, s.ContainerStatuses) {
		parts = append(parts, fmt.Sprintf("%s: %s, last %s, started=%t ready=%t restarts=%d",
			c.Name, state(c.State), state(c.LastTerminationState), ptr.Deref(c.Started, false), c.Ready, c.RestartCount))
	}
	return strings.Join(append(parts, strings.Join(conditions, " ")), "; ")
}

func state(s corev1.ContainerState) string {
	switch {
	case s.Running != nil:
		return "running"
	case s.Waiting != nil:
		return "waiting(" + s.Waiting.Reason + ")"
	case s.Terminated != nil:
		return fmt.Sprintf("terminated(%s, code %d, signal %d)", s.Terminated.Reason, s.Terminated.ExitCode, s.Terminated.Signal)
	default:
		return "none"
	}
}
