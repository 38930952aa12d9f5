package generate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	"go.yaml.in/yaml/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubeyaml "sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/rollout/words"
)

// A manifest is an object without the fields that the cluster writes.
type manifest struct {
	APIVersion string            `json:"apiVersion"`
	Kind       string            `json:"kind"`
	Metadata   metav1.ObjectMeta `json:"metadata"`
	Spec       any               `json:"spec,omitempty"`
	// A Role and a RoleBinding have no spec.
	Rules    []rbacv1.PolicyRule `json:"rules,omitempty"`
	RoleRef  rbacv1.RoleRef      `json:"roleRef,omitzero"`
	Subjects []rbacv1.Subject    `json:"subjects,omitempty"`
}

func manifestOf(kind string, m metav1.ObjectMeta, spec any) manifest {
	m = metav1.ObjectMeta{Name: m.Name, Namespace: m.Namespace, Labels: m.Labels, Annotations: maps.Clone(m.Annotations)}
	delete(m.Annotations, corev1.LastAppliedConfigAnnotation)
	return manifest{APIVersion: v1alpha1.GroupVersion.String(), Kind: kind, Metadata: m, Spec: spec}
}

// Messages returns the notes and the warnings, each on one line.
func (f *findings) Messages() (lines []string) {
	for _, note := range f.Notes {
		lines = append(lines, words.Line(note)+".")
	}
	for _, warning := range f.Warnings {
		lines = append(lines, "Warning: "+strings.TrimSuffix(words.Line(warning), ".")+".")
	}
	return lines
}

// YAML returns the objects in the order in which they need each other, after the messages as comments.
func (m *Manifests) YAML() ([]byte, error) {
	var all []manifest
	if m.Source != nil {
		all = append(all, manifestOf("MetricSource", m.Source.ObjectMeta, m.Source.Spec))
	}
	if d := m.Deployment; d != nil {
		deployment := manifestOf(v1alpha1.KindDeployment, d.ObjectMeta, d.Spec)
		deployment.APIVersion = appsv1.SchemeGroupVersion.String()
		all = append(all, deployment)
	}
	if m.Template != nil {
		all = append(all, manifestOf(kindTemplate, m.Template.ObjectMeta, m.Template.Spec))
	}
	all = append(all, manifestOf(v1alpha1.KindRollout, m.Rollout.ObjectMeta, m.Rollout.Spec))
	return encode(m.Messages(), all)
}

// PodMonitor returns the missing PodMonitor as YAML.
func PodMonitor(e *discovery.MissingMonitorError) ([]byte, error) {
	return encode(nil, []manifest{{APIVersion: e.Monitor.APIVersion, Kind: e.Monitor.Kind, Metadata: e.Monitor.ObjectMeta, Spec: e.Spec}})
}

// encode returns the objects as YAML documents, after the comments.
func encode(comments []string, all []manifest) ([]byte, error) {
	var out bytes.Buffer
	for _, line := range comments {
		out.WriteString("# " + line + "\n")
	}
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	for _, object := range all {
		var node yaml.Node // Unlike a map, it keeps the order of the fields.
		text, err := json.Marshal(object)
		if err == nil {
			err = yaml.Unmarshal(text, &node)
		}
		if err == nil {
			err = encoder.Encode(unquoted(&node))
		}
		if err != nil {
			return nil, fmt.Errorf("cannot print the %s: %w", object.Kind, err)
		}
	}
	err := encoder.Close()
	return out.Bytes(), err
}

// unquoted removes the style of JSON. Strings that kubectl would misread, such as "no", keep their quotes.
func unquoted(n *yaml.Node) *yaml.Node {
	var read any
	if n.Kind != yaml.ScalarNode || kubeyaml.Unmarshal([]byte(n.Value), &read) == nil && read == n.Value {
		n.Style = 0
	}
	for _, child := range n.Content {
		unquoted(child)
	}
	return n
}
