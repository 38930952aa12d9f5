package lint

import (
	"bytes"
	"fmt"

	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/objectmeta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// metadataFindings checks the metadata, which the schema of a CRD does not describe.
func metadataFindings(object *unstructured.Unstructured, name string) []Finding {
	_, _, unknown, err := objectmeta.GetObjectMetaWithOptions(object.Object, objectmeta.ObjectMetaOptions{ReturnUnknownFieldPaths: true})
	if err != nil {
		return []Finding{{Object: name, Field: "metadata", Message: fmt.Sprintf("a value has the wrong type (%v): write numbers, yes and no in quotes", err)}}
	}
	var findings []Finding
	for _, path := range unknown {
		findings = append(findings, Finding{Object: name, Field: path, Message: "there is no such field: metadata has name, namespace, labels and annotations"})
	}
	return findings
}

// ignored returns the valid fields that an API server drops when the object is applied.
func (k *kind) ignored(object *unstructured.Unstructured) field.ErrorList {
	var errs field.ErrorList
	if !k.namespaced && object.GetNamespace() != "" {
		errs = append(errs, field.Forbidden(field.NewPath("metadata", "namespace"), "a "+object.GetKind()+" belongs to the whole cluster, so its namespace is dropped: remove it"))
	}
	// An object with a UID was exported from a cluster, where Weir wrote the status.
	if status, _ := object.Object["status"].(map[string]any); len(status) > 0 && object.GetUID() == "" {
		errs = append(errs, field.Forbidden(field.NewPath("status"), "only Weir writes the status, so this one is dropped: remove it"))
	}
	return errs
}

// overwritten reports Weir objects that are redefined later in the same file. It does not compare files,
// which may be meant for different clusters.
func overwritten(objects []Object) []Finding {
	var findings []Finding
	last := map[[4]string]*Object{}
	for i := range objects {
		o := &objects[i]
		if !o.isOurs || o.Name == "" {
			continue
		}
		key := [4]string{o.File, o.Kind, o.Namespace, o.Name}
		if before := last[key]; before != nil && !bytes.Equal(before.text, o.text) {
			warnAbout(o, &findings)("metadata.name", "it replaces an earlier %s of this name in the file: rename or remove one", o.Kind)
		}
		last[key] = o
	}
	return findings
}
