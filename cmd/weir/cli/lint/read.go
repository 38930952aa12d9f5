package lint

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "sigs.k8s.io/json"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
)

// Object is one object of a file. It is kept as JSON, which needs a fraction of the memory of maps.
type Object struct {
	// File is the file name, or "-" for standard input.
	File string
	schema.GroupKind
	Namespace, Name string

	text []byte
	// isOurs is true if the object is of Weir's group, or is evidently meant to be.
	isOurs bool
	// isInvalid is true if [Linter.Check] has found that an API server would refuse it.
	isInvalid bool
	// losses are the parts of the object's document that kubectl drops.
	losses []Finding
}

// Decode stores the object in the value that into points to.
func (o *Object) Decode(into any) error {
	if err := kjson.UnmarshalCaseSensitivePreserveInts(o.text, into); err != nil {
		return fmt.Errorf("cannot read %s %s: %w", o.Kind, o.Name, err)
	}
	return nil
}

// Input collects the objects of several files, within limits for all of them together.
type Input struct {
	Objects []Object
	size    int
}

// Read returns the objects of a single stream. See [Input.Add].
func Read(file string, r io.Reader) ([]Object, error) {
	var in Input
	err := in.Add(file, r)
	return in.Objects, err
}

// Exceeded returns an error if the input has passed its limits, so that no other file can be added.
func (in *Input) Exceeded() error {
	const remedy = "check fewer files at a time"
	switch {
	case in.size > maxInput:
		return fmt.Errorf("the input has more than the limit of %s, with aliases expanded: %s", mebibytes(maxInput), remedy)
	case len(in.Objects) > maxObjects:
		return fmt.Errorf("the input has more than the limit of %d objects: %s", maxObjects, remedy)
	}
	return nil
}

// Add adds all objects of a stream of YAML or JSON documents, including those in lists. It stops
// at the first document that cannot be read.
func (in *Input) Add(file string, r io.Reader) error {
	text, err := io.ReadAll(io.LimitReader(r, int64(maxInput-in.size+1)))
	if err != nil {
		return fmt.Errorf("cannot read it: %w", err)
	}
	in.size += len(text)
	if err := in.Exceeded(); err != nil {
		return err
	}
	if text, err = toUTF8(text); err != nil {
		return err
	}
	number := 0
	for d, err := range documents(text) {
		if number++; err == nil {
			err = in.addDocument(file, d)
		}
		if err != nil {
			return fmt.Errorf("cannot read document %d: %w", number, err)
		}
	}
	return nil
}

func (in *Input) addDocument(file string, d *document) error {
	content, err := d.decode()
	if err != nil || content == nil {
		return err
	}
	in.size += max(0, d.expanded-len(d.text))
	first, object := len(in.Objects), &unstructured.Unstructured{Object: content}
	if err := in.addObject(file, d, object, ""); err != nil {
		return err
	}
	if len(d.losses) > 0 && len(in.Objects) == first {
		in.Objects = append(in.Objects, Object{File: file})
	}
	name := strings.Trim(object.GetKind()+"/"+object.GetName(), "/")
	for _, f := range d.losses {
		f.File, f.Object = file, name
		in.Objects[first].losses = append(in.Objects[first].losses, f)
	}
	return in.Exceeded()
}

// addObject adds an object, or the items of a list. prefix is the object's field path in the document.
func (in *Input) addObject(file string, d *document, object *unstructured.Unstructured, prefix string) error {
	isOurs, kind := meantForWeir(object), object.GetKind()
	_, hasItems := object.Object["items"].([]any)
	switch {
	case kind == "List" || isOurs && strings.HasSuffix(kind, "List"):
		for _, key := range slices.Sorted(maps.Keys(object.Object)) {
			if !slices.Contains([]string{"apiVersion", "kind", "metadata", "items"}, key) {
				d.lose(prefix+key, "a List has no such field, so it is dropped: put the objects under items")
			}
		}
		return in.addItems(file, d, object, prefix)
	case hasItems && !isOurs:
		return in.addItems(file, d, object, prefix)
	case !isOurs && kind == "":
		if last := len(in.Objects) - 1; last >= 0 && in.Objects[last].isOurs && in.Objects[last].File == file && prefix == "" && len(object.Object) > 0 {
			return fmt.Errorf("it has no kind: if it is part of %s %s, remove the --- before it", in.Objects[last].Kind, in.Objects[last].Name)
		}
		if !slices.Contains([]string{"kustomization.yaml", "kustomization.yml", kindKustomization}, filepath.Base(file)) {
			return nil // This is not a manifest. It may be a chart's values.
		}
		kind = kindKustomization // Kustomize's own file needs no kind.
		object.SetAPIVersion(kustomizeGroup + "/v1beta1")
	}
	text, err := json.Marshal(object.Object)
	if err != nil {
		return fmt.Errorf("cannot convert it to JSON: %w", err)
	}
	if len(text) > maxObject {
		return tooLarge("has an object of", len(text))
	}
	if values, _ := shape(object.Object); isOurs && values > maxOwnValues {
		return fmt.Errorf("%s %s has %d values, but the limit for an object of Weir is %d: shorten its lists", kind, object.GetName(), values, maxOwnValues)
	}
	in.Objects = append(in.Objects, Object{
		File: file, GroupKind: schema.GroupKind{Group: object.GroupVersionKind().Group, Kind: kind},
		Namespace: object.GetNamespace(), Name: object.GetName(), text: text, isOurs: isOurs,
	})
	return in.Exceeded()
}

func (in *Input) addItems(file string, d *document, list *unstructured.Unstructured, prefix string) error {
	items, ok := list.Object["items"].([]any)
	if !ok && list.Object["items"] != nil {
		d.lose(prefix+"items", "this is a list: write each of its items after a dash")
	}
	for i, item := range items {
		at := fmt.Sprintf("%sitems[%d]", prefix, i)
		content, ok := item.(map[string]any)
		if !ok {
			if item != nil {
				d.lose(at, "this item is not an object: write one with apiVersion and kind, or remove it")
			}
			continue
		}
		object := &unstructured.Unstructured{Object: content}
		if object.GetKind() == "" && object.GetAPIVersion() == "" && !meantForWeir(object) {
			// As in kubectl, the items of a RolloutList are Rollouts.
			object.SetKind(strings.TrimSuffix(list.GetKind(), "List"))
			object.SetAPIVersion(list.GetAPIVersion())
		}
		if object.GetKind() == "" && list.GetKind() == "List" && !meantForWeir(object) {
			d.lose(at, "this item has no kind: write apiVersion and kind, or remove the dash before it")
		}
		if err := in.addObject(file, d, object, at+"."); err != nil {
			return err
		}
	}
	return nil
}

// meantForWeir reports whether an object is of Weir's group, or would be without a mistake in apiVersion.
func meantForWeir(object *unstructured.Unstructured) bool {
	for key, value := range object.Object {
		if text, ok := value.(string); ok && strings.EqualFold(strings.Trim(key, "\ufeff"), "apiVersion") {
			if group, _, _ := strings.Cut(strings.TrimSpace(text), "/"); strings.EqualFold(group, v1alpha1.GroupVersion.Group) {
				return true
			}
		}
	}
	// The core group has none of Weir's kinds, so an empty group is a mistake. Chart values have no metadata.
	group := object.GroupVersionKind().Group
	return object.Object["metadata"] != nil && ownKinds().Recognizes(v1alpha1.GroupVersion.WithKind(object.GetKind())) &&
		(group == "" || strings.HasPrefix(group, "weir") || mostSimilar(group, []string{v1alpha1.GroupVersion.Group}) != "")
}

// ownKinds returns a scheme with the kinds of Weir and Kubernetes.
var ownKinds = sync.OnceValue(daemon.NewScheme)
