package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/audit"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// bulkNodes is the number of nodes that simulate pods, up to 1,000 each.
const bulkNodes = 40

// Names of the sandbox's processes.
const apiServer, scheduler = "kube-apiserver", "kube-scheduler"

// setup lists what a measurement needs. The rest is left out, because it would use the same cores.
type setup struct {
	audit, gateway, scheduler bool
	// previous selects the chart and the controller of the last release.
	previous bool
	// region names a second cluster.
	region string
}

// cluster is a sandbox with Weir's chart.
type cluster struct {
	*framework.Environment
	*options
	setup setup
	// cached follows the objects that the benchmark waits for.
	cached client.Reader
	log    auditReader
}

// inCluster runs measure in a new cluster, so that earlier parts do not affect its load or memory.
func (o *options) inCluster(ctx context.Context, s setup, measure func(context.Context, *cluster) error) (err error) {
	sandbox, err := framework.Up(ctx, "bench", "--no-prometheus", "--regions="+s.region, fmt.Sprint("--bulk-nodes=", bulkNodes),
		fmt.Sprint("--no-audit=", !s.audit), fmt.Sprint("--no-gateway=", !s.gateway))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		err = errors.Join(err, sandbox.Down(context.WithoutCancel(ctx)))
	}()
	for name, unused := range map[string]bool{"kube-proxy": sandbox.KubeProxy, scheduler: !s.scheduler} {
		if !unused {
			continue
		}
		if _, err := sandbox.Run(ctx, "stop", name); err != nil {
			return err
		}
	}
	if s.audit {
		if err := audit.Log(ctx, sandbox, chart.ControllerUsername); err != nil {
			return err
		}
	}
	c := &cluster{options: o, setup: s, log: auditReader{path: sandbox.AuditLog}}
	if s.previous {
		if c.Environment, err = framework.NewPreviousEnvironment(ctx, sandbox, framework.Options{}); err == nil {
			err = do(ctx, c.stop(c.controllerName()))
		}
	} else {
		c.Environment, err = framework.NewEnvironment(ctx, sandbox, framework.Options{WithoutController: true})
	}
	if err != nil {
		return err
	}
	config, err := c.Config(framework.Admin)
	if err != nil {
		return err
	}
	if c.cached, err = startCache(ctx, config); err != nil {
		return err
	}
	return measure(ctx, c)
}

// startCache returns a cache that runs until ctx is done. Its objects must not be modified.
func startCache(ctx context.Context, config *rest.Config) (client.Reader, error) {
	config.DisableCompression = true
	informers, err := cache.New(config, cache.Options{
		Scheme: framework.Scheme(), DefaultTransform: cache.TransformStripManagedFields(), DefaultUnsafeDisableDeepCopy: new(true),
	})
	if err != nil {
		return nil, fmt.Errorf("cannot make a cache: %w", err)
	}
	go informers.Start(ctx) //nolint:errcheck // It fails only if it is called twice.
	informers.WaitForCacheSync(ctx)
	return informers, ctx.Err()
}

// chartMemoryLimit returns the controller's default memory limit in bytes.
func chartMemoryLimit() (int64, error) {
	objects, err := chart.Render(nil, chart.Cluster{})
	i := slices.IndexFunc(objects, func(o *unstructured.Unstructured) bool { return o.GetKind() == "Deployment" })
	if i < 0 {
		return 0, errors.Join(errors.New("cannot find the chart's Deployment"), err)
	}
	var d appsv1.Deployment
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(objects[i].Object, &d); err != nil {
		return 0, err
	}
	return d.Spec.Template.Spec.Containers[0].Resources.Limits.Memory().Value(), nil
}

// controllerName returns the name of the controller's process.
func (c *cluster) controllerName() string {
	if c.setup.previous {
		return framework.PreviousControllerName
	}
	return framework.ControllerName
}

func (c *cluster) startController(ctx context.Context) error {
	if c.setup.previous {
		_, err := c.Run(ctx, "start", c.controllerName())
		return err
	}
	args := append([]string{"--pprof-bind-address=" + profilingAddress}, c.args...)
	return c.StartController(ctx, framework.ControllerName, args...)
}

// usage is the cost of some actions.
type usage struct {
	Seconds  float64  `json:"seconds"`
	CPU      cpuTimes `json:"cpu_seconds"`
	Requests *counts  `json:"requests,omitempty"`
	requests []request
}

// measure returns an action that runs the given ones and stores their cost in u.
func (c *cluster) measure(u *usage, actions ...action) action {
	return func(ctx context.Context) error {
		if err := c.log.skip(); err != nil {
			return err
		}
		before, err := c.cpuTimes(ctx)
		if err != nil {
			return err
		}
		began := time.Now()
		if err := do(ctx, actions...); err != nil {
			return err
		}
		u.Seconds = time.Since(began).Round(time.Millisecond).Seconds()
		after, err := c.cpuTimes(ctx)
		if err != nil {
			return err
		}
		u.CPU = after.since(before)
		log.Printf("measured for %.1f s, CPU seconds: %v", u.Seconds, u.CPU)
		if c.setup.audit {
			u.requests, err = c.log.next()
			u.Requests = count(u.requests, 1)
		}
		return err
	}
}
