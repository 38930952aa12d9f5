package controller

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/analysis"
)

// labelsOnly is the cache transform for Namespaces.
func labelsOnly(obj any) (any, error) {
	full, ok := obj.(*corev1.Namespace)
	if !ok {
		return nil, fmt.Errorf("cannot strip a %T: the cache of Namespaces must be typed", obj)
	}
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: full.Name, UID: full.UID, ResourceVersion: full.ResourceVersion, Labels: full.Labels}}, nil
}

// sourceAuthorizer applies the namespaceSelector of a MetricSource to each query.
type sourceAuthorizer struct {
	reader client.Reader
	source *v1alpha1.MetricSource
}

// Authorize implements prometheus.Authorizer.
func (a sourceAuthorizer) Authorize(ctx context.Context, namespace string) error {
	wrong, err := analysis.NamespaceProblem(ctx, a.reader, a.source, namespace)
	if wrong != "" {
		return errors.New(wrong)
	}
	return err
}
