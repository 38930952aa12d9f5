package controller

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
	"github.com/weir-dev/weir/rollout"
)

// configMapRetryInterval is the pause after the watch of ConfigMaps has failed.
const configMapRetryInterval = 10 * time.Second

// enableConfigMaps lets the reconciler version ConfigMaps and reports their changes to it, if the options say so.
func enableConfigMaps(mgr manager.Manager, direct client.WithWatch, reconciler *rollout.Reconciler, call *trigger, options Options) error {
	if !options.VersionedConfigMaps {
		return nil
	}
	reconciler.VersionedConfigMaps = true
	changed := func(ctx context.Context, obj client.Object) error {
		names, err := reconciler.ConfigMapChanged(ctx, obj)
		for _, name := range names {
			call.add(normal, name)
		}
		return err
	}
	for _, namespace := range daemon.OrAll(options.Namespaces) {
		if err := mgr.Add(configMapWatch{client: direct, namespace: namespace, changed: changed}); err != nil {
			return fmt.Errorf("cannot watch ConfigMaps: %w", err)
		}
	}
	return nil
}

// configMapWatch reports the changes of ConfigMaps. It is no informer, because even their metadata is too large to
// list: kubectl apply repeats the data in an annotation.
type configMapWatch struct {
	client    client.WithWatch
	namespace string
	// changed gets an object without a name if changes may have been missed.
	changed func(context.Context, client.Object) error
}

// Start implements manager.Runnable.
func (w configMapWatch) Start(ctx context.Context) error {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if err := w.run(ctx); err != nil && ctx.Err() == nil && !apierrors.IsResourceExpired(err) {
			log.FromContext(ctx).Error(err, "Cannot watch ConfigMaps, trying again", "namespace", w.namespace)
		}
	}, configMapRetryInterval)
	return nil
}

// run watches from the current resourceVersion until the watch cannot be resumed.
func (w configMapWatch) run(ctx context.Context) error {
	kind := metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMapList"}
	list := &metav1.PartialObjectMetadataList{TypeMeta: kind}
	listErr := w.client.List(ctx, list, client.InNamespace(w.namespace), client.Limit(1))
	if err := errors.Join(listErr, w.changed(ctx, &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace}})); err != nil {
		return err
	}
	watcher, err := watchtools.NewRetryWatcherWithContext(ctx, list.ResourceVersion, &toolscache.ListWatch{
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			return w.client.Watch(ctx, &metav1.PartialObjectMetadataList{TypeMeta: kind}, &client.ListOptions{Namespace: w.namespace, Raw: &options})
		},
	})
	if err != nil {
		return err
	}
	defer watcher.Stop()
	for event := range watcher.ResultChan() {
		obj, ok := event.Object.(client.Object)
		if !ok {
			return apierrors.FromObject(event.Object)
		}
		if event.Type == watch.Added && rollout.IsKeptCopy(obj) {
			continue
		}
		if err := w.changed(ctx, obj); err != nil {
			return err
		}
	}
	return nil
}
