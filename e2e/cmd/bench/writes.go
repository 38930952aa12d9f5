package main

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/e2e/framework"
)

// clusterUsage is a usage with the writes of all clients, by verb, resource and status code.
type clusterUsage struct {
	usage
	Writes map[string]float64 `json:"writes"`
}

// measureWrites is like measure. It takes the writes from the API server's metrics, which cost less than an audit log.
func (c *cluster) measureWrites(u *clusterUsage, actions ...action) action {
	return func(ctx context.Context) error {
		u.Writes = map[string]float64{}
		err := do(ctx, c.addWrites(u.Writes, -1), c.measure(&u.usage, actions...), c.addWrites(u.Writes, 1))
		maps.DeleteFunc(u.Writes, func(_ string, n float64) bool { return n <= 0 })
		return err
	}
}

// addWrites returns an action that adds the writes so far to a sum, or subtracts them.
func (c *cluster) addWrites(sum map[string]float64, sign float64) action {
	return func(ctx context.Context) error {
		text, _, err := c.Kubectl(ctx, framework.Admin, "", "get", "--raw", "/metrics")
		if err != nil {
			return err
		}
		parser := expfmt.NewTextParser(model.UTF8Validation)
		families, err := parser.TextToMetricFamilies(strings.NewReader(text))
		for _, m := range families["apiserver_request_total"].GetMetric() {
			l := map[string]string{}
			for _, pair := range m.GetLabel() {
				l[pair.GetName()] = pair.GetValue()
			}
			if !slices.Contains([]string{"GET", "LIST", "WATCH"}, l["verb"]) {
				sum[fmt.Sprintf("%s %s %s", l["verb"], path.Join(l["resource"], l["subresource"]), l["code"])] += sign * m.GetCounter().GetValue()
			}
		}
		return err
	}
}
