package controller

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/datadog"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/httpjson"
	"github.com/weir-dev/weir/metrics/prometheus"
	"github.com/weir-dev/weir/rollout/analysis"
)

const (
	// secretInterval is how often a Secret is reread. The controller may get Secrets by name, but not watch them.
	secretInterval = time.Minute
	// secretRetry is the delay after a failed read.
	secretRetry = 10 * time.Second
	// secretTimeout bounds one read.
	secretTimeout = 5 * time.Second
)

// sources caches a client for each MetricSource until the source changes. It is safe for concurrent use,
// and a slow read for one source does not block the others.
type sources struct {
	cached, live client.Reader
	// namespace contains the Secrets.
	namespace string
	dial      prometheus.Dial

	mutex sync.Mutex // guards known; never held during an API call
	known map[types.UID]*cachedClient
}

// newSources returns an empty cache whose clients connect with dial.
func newSources(cached, live client.Reader, namespace string, dial prometheus.Dial) *sources {
	return &sources{cached: cached, live: live, namespace: namespace, dial: dial, known: map[types.UID]*cachedClient{}}
}

// Source returns the client for the named MetricSource, or for the default source if name is empty.
func (s *sources) Source(ctx context.Context, name string) (metrics.Source, error) {
	found, wrong, err := analysis.FindSource(ctx, s.cached, name)
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot find the MetricSource: %w", err)
	case wrong != "":
		return nil, &metrics.Error{Failure: metrics.SourceUnavailable, Message: wrong}
	}
	return s.client(ctx, found)
}

// Probe checks that a MetricSource responds to a trivial query.
func (s *sources) Probe(ctx context.Context, source *v1alpha1.MetricSource) error {
	c, err := s.client(ctx, source)
	if err != nil {
		return err
	}
	if err := c.Check(ctx); err != nil {
		return fmt.Errorf("the source does not answer: %w", err)
	}
	return nil
}

// measure counts the requests that the Services of each version served.
func (e evidence) measure(ctx context.Context, source string, subject metrics.Request, start time.Time) (evaluate.Share, bool, error) {
	found, err := e.sources.Source(ctx, source)
	if err != nil {
		return evaluate.Share{}, false, err
	}
	share, ok, err := e.evaluator.MeasureRelease(ctx, found, subject, start)
	if err != nil {
		return evaluate.Share{}, ok, fmt.Errorf("the query of the share failed: %w", err)
	}
	return share, ok, nil
}

// client returns the client for a MetricSource, and recreates it if the source or its Secret has
// changed. While one caller rereads the Secret, other callers get the cached client.
func (s *sources) client(ctx context.Context, source *v1alpha1.MetricSource) (sourceClient, error) {
	known := s.entry(source.UID)
	found, fresh := known.get(source)
	if fresh {
		return found, nil
	}
	if !known.busy.TryAcquire(1) {
		if found != nil {
			return found, nil
		}
		if err := known.busy.Acquire(ctx, 1); err != nil {
			return nil, fmt.Errorf("MetricSource %q: cannot wait until its client is made: %w", source.Name, err)
		}
	}
	defer known.busy.Release(1)
	if found, fresh = known.get(source); fresh {
		return found, nil // Another caller has refreshed it.
	}
	return s.refresh(ctx, known, source, found)
}

// refresh rereads the Secret and recreates the client if needed. found is the cached client, or nil. A
// failed read keeps the cached client, but a deleted or invalid Secret discards it.
func (s *sources) refresh(ctx context.Context, known *cachedClient, source *v1alpha1.MetricSource, found sourceClient) (sourceClient, error) {
	secret, err := s.secret(ctx, source)
	unread := err != nil && !apierrors.IsNotFound(err)
	switch {
	case unread && found == nil:
		return nil, err
	case unread:
		log.FromContext(ctx).Error(err, "Cannot read a Secret again, going on with what it said last")
		known.checkAgain(secretRetry)
		return found, nil
	case err == nil && found != nil && known.madeFrom(secret):
		known.checkAgain(secretInterval)
		return found, nil
	}
	var made sourceClient
	if err == nil {
		made, err = s.make(source, secret)
	}
	known.replace(made, source.Generation, secret.ResourceVersion)
	return made, err
}

// entry returns the cache entry for uid, creating it if needed.
func (s *sources) entry(uid types.UID) *cachedClient {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.known[uid] == nil {
		s.known[uid] = &cachedClient{busy: semaphore.NewWeighted(1)}
	}
	return s.known[uid]
}

// prune drops the clients of MetricSources that are gone.
func (s *sources) prune(ctx context.Context) error {
	list := &v1alpha1.MetricSourceList{}
	if err := s.cached.List(ctx, list); err != nil {
		return fmt.Errorf("cannot list the MetricSources: %w", err)
	}
	s.drop(func(uid types.UID) bool {
		return !slices.ContainsFunc(list.Items, func(m v1alpha1.MetricSource) bool { return m.UID == uid })
	})
	return nil
}

// close drops all clients.
func (s *sources) close() { s.drop(func(types.UID) bool { return true }) }

// drop closes and removes the clients whose UID satisfies which.
func (s *sources) drop(which func(types.UID) bool) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for uid, known := range s.known {
		if which(uid) {
			known.replace(nil, 0, "")
			delete(s.known, uid)
		}
	}
}

// secret reads the Secret with a source's credentials. It returns an empty Secret if the
// source references none.
func (s *sources) secret(ctx context.Context, source *v1alpha1.MetricSource) (*corev1.Secret, error) {
	secret, ref := &corev1.Secret{}, secretRef(source)
	if ref == nil {
		return secret, nil
	}
	ctx, cancel := context.WithTimeout(ctx, secretTimeout)
	defer cancel()
	if err := s.live.Get(ctx, client.ObjectKey{Namespace: s.namespace, Name: ref.Name}, secret); err != nil {
		return secret, fmt.Errorf("MetricSource %q: cannot read Secret %q in namespace %q: %w", source.Name, ref.Name, s.namespace, err)
	}
	return secret, nil
}

// secretRef returns the reference to a source's Secret, or nil.
func secretRef(source *v1alpha1.MetricSource) *v1alpha1.SecretReference {
	switch spec := &source.Spec; {
	case spec.Prometheus != nil:
		return spec.Prometheus.HTTPConfigSecretRef
	case spec.HTTP != nil:
		return spec.HTTP.HTTPConfigSecretRef
	case spec.Datadog != nil:
		return &spec.Datadog.SecretRef
	}
	return nil
}

// make returns a new client for source, or nil and an error.
func (s *sources) make(source *v1alpha1.MetricSource, secret *corev1.Secret) (sourceClient, error) {
	made, err := s.newClient(source, secret)
	if err != nil {
		return nil, fmt.Errorf("MetricSource %q: %w", source.Name, err)
	}
	if conditions, ok := made.(conditionClient); ok {
		return &authorizedClient{conditions, sourceAuthorizer{s.cached, source}}, nil
	}
	return made, nil
}

// newClient returns a client of the source's type.
func (s *sources) newClient(source *v1alpha1.MetricSource, secret *corev1.Secret) (sourceClient, error) {
	config, hasConfig := secret.Data[prometheus.ConfigKey]
	switch spec, ref := &source.Spec, secretRef(source); {
	case spec.Datadog != nil:
		return datadog.New(*spec.Datadog, secret.Data, s.dial, &s.entry(source.UID).budget)
	case ref != nil && !hasConfig:
		return nil, fmt.Errorf("the Secret %q in namespace %q has no key %s", ref.Name, s.namespace, prometheus.ConfigKey)
	case spec.Prometheus != nil:
		return prometheus.New(*spec.Prometheus, config, prometheus.Options{Dial: s.dial, Authorizer: sourceAuthorizer{s.cached, source}})
	case spec.HTTP != nil:
		return httpjson.New(*spec.HTTP, config, s.dial)
	}
	return nil, fmt.Errorf("spec.%s is missing", strings.ToLower(source.Spec.Type))
}

// sourceClient is the client of a MetricSource of any type.
type sourceClient interface {
	metrics.Source
	Check(ctx context.Context) error
	Close()
}

type conditionClient interface {
	sourceClient
	metrics.ConditionSource
}

// authorizedClient applies the namespaceSelector of a MetricSource to each measurement.
type authorizedClient struct {
	conditionClient
	authorizer sourceAuthorizer
}

// Measure implements metrics.ConditionSource.
func (c *authorizedClient) Measure(ctx context.Context, query metrics.ConditionQuery) (metrics.Measurements, error) {
	if err := c.authorizer.Authorize(ctx, query.Request.Namespace); err != nil {
		return metrics.Measurements{}, &metrics.Error{Failure: metrics.SourceUnavailable, Message: err.Error()}
	}
	return c.conditionClient.Measure(ctx, query)
}

// cachedClient is a cached client and the versions of the objects that it was created from.
type cachedClient struct {
	// busy is held during a refresh.
	busy *semaphore.Weighted
	// budget is shared by the successive clients of a Datadog source.
	budget datadog.Budget

	mutex      sync.Mutex // guards the fields below; never held during an API call
	source     sourceClient
	generation int64
	secret     string // resourceVersion
	// next is when to reread the Secret.
	next time.Time
}

// get returns the cached client if it matches the source's generation. fresh is true if no Secret needs
// to be reread.
func (k *cachedClient) get(source *v1alpha1.MetricSource) (found sourceClient, fresh bool) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if k.source == nil || k.generation != source.Generation {
		return nil, false
	}
	return k.source, secretRef(source) == nil || time.Now().Before(k.next)
}

// madeFrom reports whether the client was created from this version of the Secret.
func (k *cachedClient) madeFrom(secret *corev1.Secret) bool {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return k.secret == secret.ResourceVersion
}

// checkAgain schedules the next read of the Secret.
func (k *cachedClient) checkAgain(after time.Duration) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	k.next = time.Now().Add(after)
}

// replace closes the cached client and stores made, which may be nil.
func (k *cachedClient) replace(made sourceClient, generation int64, secret string) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if k.source != nil {
		k.source.Close()
	}
	k.source, k.generation, k.secret, k.next = made, generation, secret, time.Now().Add(secretInterval)
}
