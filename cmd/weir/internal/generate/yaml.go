package generate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubeyaml "sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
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
	// isBrief asks for one line for each field.
	isBrief bool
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

// YAML returns the objects, after the messages as comments.
func (m *Manifests) YAML() ([]byte, error) { return encode(m.Messages(), m.objects()) }

// objects returns the objects in the order in which they need each other.
func (m *Manifests) objects() (all []manifest) {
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
	return append(all, manifestOf(v1alpha1.KindRollout, m.Rollout.ObjectMeta, m.Rollout.Spec))
}

// A Set holds the manifests of several workloads in one namespace.
type Set struct {
	objects []manifest
	Members []*Manifests
}

// Add adds the objects of m that s lacks, or none if one would replace another, or if no release could start.
func (s *Set) Add(m *Manifests) error {
	if ref := m.Rollout.Spec.WorkloadRef; len(m.problems) > 0 {
		return fmt.Errorf("no release of %s %s would start: %s: %s", ref.Kind, ref.Name, m.problems[0].Field, m.problems[0].Message)
	}
	if m.Template != nil && m.Template.ResourceVersion == "" {
		m.share()
	}
	all := s.objects
	for _, o := range m.objects() {
		o.isBrief = o.Kind == v1alpha1.KindRollout
		if i := slices.IndexFunc(all, func(old manifest) bool { return old.Kind == o.Kind && old.Metadata.Name == o.Metadata.Name }); i < 0 {
			all = append(all, o)
		} else if ref := m.Rollout.Spec.WorkloadRef; !reflect.DeepEqual(all[i], o) {
			return fmt.Errorf("%s %s needs another %s than the one named %s: apply this output, and run init again", ref.Kind, ref.Name, o.Kind, o.Metadata.Name)
		}
	}
	s.objects, s.Members = all, append(s.Members, m)
	return nil
}

// Messages returns each note and warning once.
func (s *Set) Messages() []string {
	all := map[string][]string{}
	for _, m := range s.Members {
		all[m.Rollout.Name] = m.Messages()
	}
	return render.Merge(all, func(names, text string) string { return names + ": " + text })
}

// YAML returns the objects, after the messages as comments.
func (s *Set) YAML() ([]byte, error) { return encode(s.Messages(), s.objects) }

// PodMonitor returns the missing PodMonitor as YAML.
func PodMonitor(e *discovery.MissingMonitorError) ([]byte, error) {
	return encode(nil, []manifest{{APIVersion: e.Monitor.APIVersion, Kind: e.Monitor.Kind, Metadata: e.Monitor.ObjectMeta, Spec: e.Spec}})
}

// encode returns the objects as YAML documents, after the comments.
func encode(comments []string, all []manifest) ([]byte, error) {
	const maxBrief = 1000 // Bytes of JSON. The lines of a larger object would be too long to read.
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
			unquote(&node)
			if fields := node.Content[0].Content; object.isBrief && len(text) <= maxBrief {
				spec := len(fields) - 1
				for _, n := range slices.Concat(fields[:spec], fields[spec].Content) {
					n.Style |= yaml.FlowStyle
				}
			}
			err = encoder.Encode(&node)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot print the %s: %w", object.Kind, err)
		}
	}
	err := encoder.Close()
	return out.Bytes(), err
}

// unquote removes the style of JSON. Strings that kubectl would misread, such as "no", keep their quotes.
func unquote(n *yaml.Node) {
	var read any
	if n.Kind != yaml.ScalarNode || kubeyaml.Unmarshal([]byte(n.Value), &read) == nil && read == n.Value {
		n.Style = 0
	}
	for _, child := range n.Content {
		unquote(child)
	}
}
