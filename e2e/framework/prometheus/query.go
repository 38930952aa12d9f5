// Package prometheus queries the Prometheus of a sandbox.
package prometheus

import (
	"time"

	"github.com/prometheus/client_golang/api"
	prometheusv1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/e2e/framework"
)

// Query runs an instant query against Prometheus.
func Query(f *framework.Fixture, text string) model.Vector {
	f.T.Helper()
	client, err := api.NewClient(api.Config{Address: f.PrometheusURL})
	f.Must(err)
	value, _, _, err := prometheusv1.NewAPI(client).Query(f.T.Context(), text, time.Now())
	f.Must(err)
	vector, ok := value.(model.Vector)
	if !ok {
		f.T.Fatalf("%s gives %s", text, value.Type())
	}
	return vector
}
