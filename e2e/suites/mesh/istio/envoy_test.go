package istio

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/weir-dev/weir/e2e/framework"
)

// routeDump is the part of Envoy's config dump that holds the routes from istiod.
type routeDump struct {
	Configs []struct {
		RouteConfig struct {
			VirtualHosts []struct {
				Name   string `json:"name"`
				Routes []struct {
					Action routeAction `json:"route"`
				} `json:"routes"`
			} `json:"virtual_hosts"`
		} `json:"route_config"`
	} `json:"configs"`
}

// routeAction names one cluster, or several with weights.
type routeAction struct {
	Cluster  string `json:"cluster"`
	Weighted struct {
		Clusters []struct {
			Name   string  `json:"name"`
			Weight float64 `json:"weight"`
		} `json:"clusters"`
	} `json:"weighted_clusters"`
}

// share returns the fraction of the route's requests that go to cluster.
func (a routeAction) share(cluster string) float64 {
	if a.Cluster == cluster {
		return 1
	}
	var part, sum float64
	for _, c := range a.Weighted.Clusters {
		sum += c.Weight
		if c.Name == cluster {
			part += c.Weight
		}
	}
	return part / max(sum, 1)
}

// shares returns the canary's nonzero shares at port, ignoring the canary Service's own virtual host.
func (d routeDump) shares(namespace string, port int) (shares []float64) {
	canary := framework.Name + "-canary." + namespace + ".svc.cluster.local"
	for _, config := range d.Configs {
		for _, host := range config.RouteConfig.VirtualHosts {
			if strings.HasPrefix(host.Name, canary) {
				continue
			}
			for _, route := range host.Routes {
				if share := route.Action.share(fmt.Sprintf("outbound|%d||%s", port, canary)); share > 0 {
					shares = append(shares, share)
				}
			}
		}
	}
	return shares
}

// awaitWeight waits for a step, and until the Envoy at an address gives the canary its weight at each
// port. Weir knows at most what istiod has sent, and Envoy may apply that seconds later.
func (m *mesh) awaitWeight(proxy string, step int32, weight float64, ports ...int) {
	m.T.Helper()
	m.Await("the step", framework.AtStep(step))
	m.Eventually(fmt.Sprintf("Envoy to have the weight %v", weight), func(ctx context.Context) error {
		dump, err := dumpRoutes(ctx, proxy)
		if err != nil {
			return err
		}
		for _, port := range ports {
			shares := dump.shares(m.Namespace, port)
			if !slices.ContainsFunc(shares, func(share float64) bool { return math.Abs(share-weight) < 1e-4 }) {
				return fmt.Errorf("at port %d it has %v", port, shares)
			}
		}
		return nil
	})
}

// dumpRoutes asks the Envoy at an address for its routes.
func dumpRoutes(ctx context.Context, proxy string) (dump routeDump, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+proxy+":15000/config_dump?resource=dynamic_route_configs", nil)
	if err != nil {
		return dump, err
	}
	inside := &http.Client{Transport: environment.Transport()}
	response, err := inside.Do(request)
	if err != nil {
		return dump, err
	}
	defer func() { _ = response.Body.Close() }()
	err = json.NewDecoder(response.Body).Decode(&dump)
	return dump, err
}
