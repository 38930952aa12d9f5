package curves

import (
	"context"
	"errors"
	"fmt"
	"sync"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/cmd/weir/internal/serviceproxy"
	"github.com/weir-dev/weir/rollout/analysis"
)

// sources caches clients that reach MetricSources with the user's credentials.
type sources struct {
	Options

	mu sync.Mutex
	// known is keyed by MetricSource name.
	known map[string]*known
}

// known is a client and the version of the MetricSource that it was created from.
type known struct {
	uid        types.UID
	generation int64
	made       Prometheus
}

// find returns the client for the named MetricSource, or for the default source if name is empty. A
// Prometheus that the user specified overrides all sources.
func (s *sources) find(ctx context.Context, name string) (Prometheus, error) {
	if s.Prometheus != nil {
		return *s.Prometheus, nil
	}
	found, wrong, err := analysis.FindSource(ctx, s.Client, name)
	switch {
	case err != nil:
		return Prometheus{}, s.advise(err)
	case wrong != "":
		return Prometheus{}, s.advise(errors.New(wrong))
	case found.Spec.Prometheus == nil:
		return Prometheus{}, s.advise(fmt.Errorf("MetricSource %q names no Prometheus", found.Name))
	}
	service, err := serviceproxy.Parse(found.Spec.Prometheus.URL)
	if err == nil {
		err = s.may(ctx, service)
	}
	if err != nil {
		return Prometheus{}, s.advise(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// Reuse the client, because the evaluator caches its reads per client.
	if k, ok := s.known[name]; ok && k.uid == found.UID && k.generation == found.Generation {
		return k.made, nil
	}
	spec := *found.Spec.Prometheus
	source, err := service.Open(s.API, spec)
	if err != nil {
		return Prometheus{}, s.advise(err)
	}
	made := Prometheus{Source: source, PodLabel: spec.PodLabel, NamespaceLabel: spec.NamespaceLabel}
	s.known[name] = &known{uid: found.UID, generation: found.Generation, made: made}
	return made, nil
}

// advise adds a hint about --prometheus to err, unless that flag is in use.
func (s *sources) advise(err error) error {
	if err == nil || s.Prometheus != nil {
		return err
	}
	return fmt.Errorf("%w. If you can reach Prometheus directly, start the page with --prometheus URL", err)
}

// may returns an error unless the user may reach the Service through the API server's proxy.
func (s *sources) may(ctx context.Context, to serviceproxy.Service) error {
	may, err := s.May(ctx, authorizationv1.ResourceAttributes{
		Namespace: to.Namespace, Verb: "get", Version: "v1", Resource: "services", Subresource: "proxy", Name: to.Name,
	})
	if err == nil && !may {
		err = fmt.Errorf("you may not get services/proxy of %s in namespace %s, which the page needs to query Prometheus", to.Name, to.Namespace)
	}
	return err
}
