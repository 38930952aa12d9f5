// Package propagation releases behind a gateway that accepts routes at once, applies them after 5 seconds,
// and uses new endpoints after 15. The stories mostly wait, so all of them run at the same time.
package propagation

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

const (
	// routeDelay and endpointDelay are those of "sandbox up --slow-gateway".
	routeDelay, endpointDelay = 5 * time.Second, 15 * time.Second
	// delay is the propagationDelay that a user would set for that gateway.
	delay v1alpha1.Duration = "20s"
	// rate is the requests per second of each load.
	rate = 5
)

var env *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &env, "propagation", framework.Options{ALB: true, WithoutController: true}, "--slow-gateway"))
}

func TestPropagation(t *testing.T) {
	var shared []string
	for _, s := range stories {
		for _, front := range s.fronts {
			name := s.name + "-" + string(front)
			namespace := strings.ToLower(name)
			if !s.ownController {
				shared = append(shared, namespace)
			}
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				r := &run{Fixture: env.NewFixture(t, namespace), front: front}
				r.Timeout = 4 * time.Minute
				if s.ownController {
					startController(t, namespace, namespace)
				}
				defer r.report()
				s.tell(r)
			})
		}
	}
	startController(t, framework.ControllerName, shared...)
}

// startController runs a controller for some namespaces until the test ends.
func startController(t *testing.T, name string, namespaces ...string) {
	args := []string{"--alb", "--leader-elect=false", "--metrics-bind-address=0", "--health-probe-bind-address=0"}
	for _, namespace := range namespaces {
		args = append(args, "--namespace="+namespace)
	}
	framework.Must(t, env.StartController(t.Context(), name, args...))
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		if t.Failed() && name != framework.ControllerName { // The fixtures print the shared log.
			t.Log(env.Run(ctx, "logs", name))
		}
		_, err := env.Run(ctx, "stop", name)
		framework.Must(t, err)
	})
}
