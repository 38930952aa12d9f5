package main

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus-operator/prometheus-operator/pkg/assets"
	"github.com/prometheus-operator/prometheus-operator/pkg/operator"
	"github.com/prometheus-operator/prometheus-operator/pkg/prometheus"
	metrics "github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/tools/cache"
)

// keepSelected removes the monitors that the Operator does not select for the server, or rejects.
func (m *monitors) keepSelected(ctx context.Context) error {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(m.services)), maps.Keys(m.pods))
	namespaces := cache.NewSharedIndexInformer(&cache.ListWatch{}, &corev1.Namespace{}, 0, nil)
	for _, key := range keys {
		name, _, _ := strings.Cut(key, "/")
		if err := namespaces.GetStore().Add(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}); err != nil {
			return err
		}
	}
	selector, err := prometheus.NewResourceSelector(slog.Default(), m.server, assets.NewTestStoreBuilder(), namespaces,
		operator.NewMetrics(metrics.NewRegistry()), operator.NewFakeRecorder(len(keys), m.server))
	if err != nil {
		return err
	}
	services, servicesErr := selector.SelectServiceMonitors(ctx, lister(m.services))
	pods, podsErr := selector.SelectPodMonitors(ctx, lister(m.pods))
	m.services, m.pods = services.ValidResources(), pods.ValidResources()
	return errors.Join(servicesErr, podsErr)
}

// lister stands for an informer of the objects.
func lister[T metav1.Object](objects map[string]T) prometheus.ListAllByNamespaceFn {
	return func(namespace string, selector labels.Selector, add cache.AppendFunc) error {
		for _, o := range objects {
			if o.GetNamespace() == namespace && selector.Matches(labels.Set(o.GetLabels())) {
				add(o)
			}
		}
		return nil
	}
}
