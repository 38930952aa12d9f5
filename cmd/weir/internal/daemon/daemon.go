// Package daemon has what the controller and the server share to run a manager.
package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/go-logr/logr"
	"github.com/google/uuid"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// WithLogger makes the process log JSON to standard error, and returns a context with that logger.
func WithLogger(ctx context.Context, level slog.Leveler) context.Context {
	logger := logr.FromSlogHandler(slog.NewJSONHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
	log.SetLogger(logger)
	klog.SetLogger(logger)
	return log.IntoContext(ctx, logger)
}

// Config returns the client configuration for the API server. kubeconfig may be empty.
func Config(kubeconfig, userAgent string) (*rest.Config, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = kubeconfig
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, nil).ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("cannot find the cluster (set --kubeconfig, or run in one): %w", err)
	}
	config.UserAgent = userAgent
	return config, nil
}

// Identity returns a unique lease holder name. It begins with the host's name, or else with fallback.
func Identity(fallback string) string {
	host, _ := os.Hostname() // It is empty after an error.
	return cmp.Or(host, fallback) + "_" + uuid.NewString()
}

// NewScheme returns a scheme with the kinds that are used as typed objects.
func NewScheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	utilruntime.Must(errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)))
	return scheme
}

// NewManager returns a manager that can replace an earlier one in the same process.
func NewManager(ctx context.Context, config *rest.Config, options manager.Options) (manager.Manager, error) {
	options.Scheme = NewScheme()
	options.Logger = log.FromContext(ctx)
	options.BaseContext = func() context.Context { return ctx }
	options.LeaderElectionReleaseOnCancel = true      // The process ends right after.
	options.Controller.SkipNameValidation = new(true) // A restarted manager reuses the controller names.
	mgr, err := manager.New(config, options)
	if err != nil {
		return nil, fmt.Errorf("cannot make the manager: %w", err)
	}
	return mgr, nil
}

// CacheNamespaces returns the DefaultNamespaces of a cache for namespaces, or for all if there are none.
func CacheNamespaces(namespaces []string) map[string]cache.Config {
	if len(namespaces) == 0 {
		return nil
	}
	configs := map[string]cache.Config{}
	for _, namespace := range namespaces {
		configs[namespace] = cache.Config{}
	}
	return configs
}

// OrAll returns namespaces, or only [metav1.NamespaceAll] if there are none.
func OrAll(namespaces []string) []string {
	if len(namespaces) == 0 {
		return []string{metav1.NamespaceAll}
	}
	return namespaces
}

// TryList returns an error unless a kind can be listed in the namespaces, or in all if there are none.
func TryList(ctx context.Context, live client.Reader, list client.ObjectList, namespaces []string) error {
	for _, namespace := range OrAll(namespaces) {
		if err := live.List(ctx, list.DeepCopyObject().(client.ObjectList), client.InNamespace(namespace), client.Limit(1)); err != nil {
			return err
		}
	}
	return nil
}

// HasBinding reports whether the binding of an admission policy exists. Clusters serve it in one of two versions.
func HasBinding(ctx context.Context, live client.Reader, kind, name string) (bool, error) {
	for _, version := range []string{"v1", "v1beta1"} {
		binding := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "admissionregistration.k8s.io/" + version, Kind: kind}}
		if err := live.Get(ctx, client.ObjectKey{Name: name}, binding); !apierrors.IsNotFound(err) && !meta.IsNoMatchError(err) {
			return err == nil, err
		}
	}
	return false, nil
}

// IsMissing reports whether the error of a list means that a CRD or a permission is missing.
func IsMissing(err error) bool {
	return meta.IsNoMatchError(err) || apierrors.IsNotFound(err) || apierrors.IsForbidden(err)
}

// Poll makes the leader call condition after each interval until it returns true. An error stops the manager.
func Poll(mgr manager.Manager, interval time.Duration, condition wait.ConditionWithContextFunc) error {
	return mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
		if err := wait.PollUntilContextCancel(ctx, interval, false, condition); ctx.Err() == nil {
			return err
		}
		return nil
	}))
}
