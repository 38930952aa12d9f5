// Command bench measures the controller at scale. It compares many concurrent releases with plain
// rolling updates of the same Deployments, and measures the cost of many idle Rollouts. docs/contributing/figures.md
// describes the figures.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/audit"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// Figures holds the benchmark results.
type Figures struct {
	Releases               int            `json:"releases"`
	Replicas               int32          `json:"replicas"`
	DeploymentsSeconds     float64        `json:"deployments_seconds"`
	ReleasesSeconds        float64        `json:"releases_seconds"`
	WallRatioToDeployments float64        `json:"wall_ratio_to_deployments"`
	DeploymentsCPU         cpuTimes       `json:"deployments_cpu_seconds"`
	ReleasesCPU            cpuTimes       `json:"releases_cpu_seconds"`
	WritesPerRelease       float64        `json:"writes_per_release"`
	RefusedPerRelease      float64        `json:"refused_writes_per_release"`
	WritesByResource       map[string]int `json:"writes_by_resource"`
	WritesWithRoute        float64        `json:"writes_per_release_with_route"`
	RouteWritesByResource  map[string]int `json:"writes_by_resource_with_route"`
	RequestsPerRelease     float64        `json:"requests_per_release"`
	RequestsByKind         map[string]int `json:"requests_by_kind"`
	RequestsWithRoute      float64        `json:"requests_per_release_with_route"`
	RouteRequestsByKind    map[string]int `json:"requests_by_kind_with_route"`
	CPUPerRelease          float64        `json:"cpu_ms_per_release"`
	PeakMemory             float64        `json:"peak_memory_mb"`
	ProgramMemory          float64        `json:"program_memory_mb"`
	IdleRollouts           int            `json:"idle_rollouts"`
	IdleMemory             float64        `json:"idle_memory_mb"`
	IdleWrites             int            `json:"idle_writes_per_minute"`
	IdleCPU                float64        `json:"idle_cpu_seconds_per_minute"`
}

type options struct {
	out            string
	releases, idle int
	parts          []string
	replicas       int
	profile        string
	// args are extra controller flags.
	args []string
}

// The parts of the benchmark. Each runs in its own sandbox.
const (
	partReleases = "releases"
	partRequests = "requests"
	partRoute    = "route"
	partIdle     = "idle"
)

func main() {
	var o options
	flag.StringVar(&o.out, "out", "", "file for the figures, as JSON")
	flag.IntVar(&o.releases, "releases", 200, "releases at once")
	flag.IntVar(&o.replicas, "replicas", 10, "replicas of each Deployment")
	flag.IntVar(&o.idle, "idle", 5000, "idle Rollouts")
	flag.StringVar(&o.profile, "profile", "", "folder for profiles taken during the releases at once: cpu.pprof and heap.pprof of the controller, and apiserver.pprof")
	flag.Func("controller-arg", "further flag of the controller during the releases at once, such as --concurrency=32; may be repeated", func(arg string) error {
		o.args = append(o.args, arg)
		return nil
	})
	flag.Func("parts", "what to measure, separated by commas: releases, requests, route, idle; absent: all", func(list string) error {
		o.parts = strings.Split(list, ",")
		for _, name := range o.parts {
			if !slices.Contains([]string{partReleases, partRequests, partRoute, partIdle}, name) {
				return fmt.Errorf("there is no part %q: use releases, requests, route or idle", name)
			}
		}
		return nil
	})
	flag.Parse()
	// The controller inherits this environment. A developer's Go runtime settings would distort its
	// memory and CPU figures.
	for _, name := range []string{"GOGC", "GOMEMLIMIT", "GOMAXPROCS"} {
		if err := os.Unsetenv(name); err != nil {
			panic(err) // Only an invalid name fails.
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	f := Figures{Releases: o.releases, Replicas: int32(o.replicas), IdleRollouts: o.idle}
	for _, part := range []struct {
		name    string
		flags   []string
		measure func(context.Context, *framework.Environment, *Figures) error
	}{
		{partReleases, []string{"--bulk-nodes=40", "--no-prometheus", "--no-gateway"}, o.measureReleases},
		{partRequests, []string{"--bulk-nodes=40", "--no-prometheus", "--no-gateway"}, countRequests},
		{partRoute, []string{"--no-prometheus"}, measureRoute},
		{partIdle, []string{"--bulk-nodes=60", "--no-prometheus", "--no-gateway"}, measureIdle},
	} {
		if len(o.parts) > 0 && !slices.Contains(o.parts, part.name) {
			continue
		}
		fmt.Fprintf(os.Stderr, "%s ...\n", part.name)
		if err := inSandbox(ctx, "bench-"+part.name, part.flags, &f, part.measure); err != nil {
			// Print the partial results, which took minutes to collect.
			return errors.Join(fmt.Errorf("%s: %w", part.name, err), f.write(os.Stderr))
		}
	}
	if err := f.write(os.Stdout); err != nil {
		return err
	}
	if o.out == "" {
		return nil
	}
	var text bytes.Buffer
	if err := f.write(&text); err != nil {
		return err
	}
	if err := os.WriteFile(o.out, text.Bytes(), 0o600); err != nil {
		return fmt.Errorf("cannot write the figures: %w", err)
	}
	return nil
}

// write writes the figures as JSON.
func (f *Figures) write(to io.Writer) error {
	encoder := json.NewEncoder(to)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(f); err != nil {
		return fmt.Errorf("cannot write the figures: %w", err)
	}
	return nil
}

// inSandbox runs measure in a new sandbox, so that earlier parts do not affect its load or memory.
func inSandbox(ctx context.Context, name string, flags []string, f *Figures, measure func(context.Context, *framework.Environment, *Figures) error) (err error) {
	sandbox, err := framework.Up(ctx, name, flags...)
	if err != nil {
		return err
	}
	defer func() {
		if downErr := sandbox.Down(context.WithoutCancel(ctx)); err == nil {
			err = downErr
		}
	}()
	environment, err := framework.NewEnvironment(ctx, sandbox, framework.Options{WithoutController: true})
	if err != nil {
		return err
	}
	return measure(ctx, environment, f)
}

// measureReleases times plain Deployments, then releases of the same pods.
func (o options) measureReleases(ctx context.Context, environment *framework.Environment, f *Figures) error {
	profiler := profiler{sandbox: environment.Sandbox, folder: o.profile}
	fl := &fleet{environment: environment, namespace: "bench", size: f.Releases, replicas: f.Replicas}
	if err := fl.create(ctx); err != nil {
		return err
	}
	cpuAtFirst, err := readCPUTimes(ctx, environment.Sandbox)
	if err != nil {
		return err
	}
	began := time.Now()
	if err := fl.setImage(ctx, "example.com/app:v2"); err != nil {
		return err
	}
	if err := fl.awaitDeployments(ctx); err != nil {
		return err
	}
	deployments := time.Since(began)
	f.DeploymentsSeconds = deployments.Seconds()
	cpuThen, err := readCPUTimes(ctx, environment.Sandbox)
	if err != nil {
		return err
	}
	f.DeploymentsCPU = cpuThen.since(cpuAtFirst)

	if err := environment.StartController(ctx, framework.ControllerName, append(profiler.args(), o.args...)...); err != nil {
		return err
	}
	if err := fl.addRollouts(ctx); err != nil {
		return err
	}
	controller, err := findProcess(ctx, environment.Sandbox, framework.ControllerName)
	if err != nil {
		return err
	}
	log := auditReader{path: environment.AuditLog}
	if _, err := log.next(fl.namespace); err != nil {
		return err
	}
	cpuBefore, err := readCPUTimes(ctx, environment.Sandbox)
	if err != nil {
		return err
	}
	profiled := profiler.start(ctx, deployments) // Releases take at least as long.
	began = time.Now()
	if err := fl.release(ctx, "example.com/app:v3"); err != nil {
		return err
	}
	f.ReleasesSeconds = time.Since(began).Seconds()
	f.WallRatioToDeployments = f.ReleasesSeconds / f.DeploymentsSeconds
	cpuAfter, err := readCPUTimes(ctx, environment.Sandbox)
	if err != nil {
		return err
	}
	f.ReleasesCPU = cpuAfter.since(cpuBefore)
	f.CPUPerRelease = 1000 * (cpuAfter[framework.ControllerName] - cpuBefore[framework.ControllerName]) / float64(f.Releases)
	return errors.Join(f.readController(ctx, controller, &log, fl), profiled())
}

// released reports whether the release was promoted and its finalizer removed, which is the last write.
func released(r *v1alpha1.Rollout) bool {
	return framework.Promoted(1)(r) && len(r.Finalizers) == 0
}

// readController stores the controller's memory use and write counts in f.
func (f *Figures) readController(ctx context.Context, controller process, log *auditReader, fl *fleet) (err error) {
	if f.PeakMemory, err = controller.memory(ctx, "VmHWM"); err != nil {
		return err
	}
	if f.ProgramMemory, err = controller.memory(ctx, "RssFile"); err != nil {
		return err
	}
	w, err := log.next(fl.namespace)
	if err != nil {
		return err
	}
	n := float64(f.Releases)
	f.WritesPerRelease, f.RefusedPerRelease, f.WritesByResource = float64(w.total())/n, float64(w.refused)/n, w.accepted
	return nil
}

// countedReleases is the sample size of countRequests.
const countedReleases = 20

// countRequests counts the controller's API requests per release. It is separate from measureReleases
// because auditing reads slows the API server down.
func countRequests(ctx context.Context, environment *framework.Environment, f *Figures) error {
	fl := &fleet{environment: environment, namespace: "bench", size: min(countedReleases, f.Releases), replicas: f.Replicas}
	if err := fl.create(ctx); err != nil {
		return err
	}
	if err := audit.Log(ctx, environment.Sandbox, chart.ControllerUsername); err != nil {
		return err
	}
	if err := environment.StartController(ctx, framework.ControllerName); err != nil {
		return err
	}
	if err := fl.addRollouts(ctx); err != nil {
		return err
	}
	log := auditReader{path: environment.AuditLog}
	if _, err := log.requests(fl.namespace); err != nil {
		return err
	}
	if err := fl.release(ctx, "example.com/app:v2"); err != nil {
		return err
	}
	counts, err := log.requests(fl.namespace)
	f.RequestsPerRelease, f.RequestsByKind = sum(counts)/float64(fl.size), counts
	return err
}

func sum(counts map[string]int) (n float64) {
	for _, count := range counts {
		n += float64(count)
	}
	return n
}

// measureRoute counts the requests of one release with a route, and the writes among them.
func measureRoute(ctx context.Context, environment *framework.Environment, f *Figures) error {
	if err := audit.Log(ctx, environment.Sandbox, chart.ControllerUsername); err != nil {
		return err
	}
	if err := environment.StartController(ctx, framework.ControllerName); err != nil {
		return err
	}
	shop, err := environment.NewShop(ctx, "bench", framework.ShopOptions{Replicas: f.Replicas})
	if err != nil {
		return err
	}
	err = shop.CreateRollout(ctx, v1alpha1.RolloutSpec{
		Traffic: framework.RouteRefs(),
		Steps:   []v1alpha1.Step{framework.Hold(10, "0s"), framework.Hold(50, "0s"), framework.Hold(100, "0s")},
	})
	if err != nil {
		return err
	}
	writes, requests := auditReader{path: environment.AuditLog}, auditReader{path: environment.AuditLog}
	if _, err := writes.next(shop.Namespace); err != nil {
		return err
	}
	if _, err := requests.requests(shop.Namespace); err != nil {
		return err
	}
	if err := shop.Release(ctx, "v2", nil); err != nil {
		return err
	}
	if _, err := shop.AwaitRollout(ctx, "the release to be promoted", 2*time.Minute, released); err != nil {
		return err
	}
	w, err := writes.next(shop.Namespace)
	if err != nil {
		return err
	}
	f.WritesWithRoute, f.RouteWritesByResource = float64(w.total()), w.accepted
	counts, err := requests.requests(shop.Namespace)
	f.RequestsWithRoute, f.RouteRequestsByKind = sum(counts), counts
	return err
}

// measureIdle measures the controller's writes, CPU and memory during one minute with many idle Rollouts.
func measureIdle(ctx context.Context, environment *framework.Environment, f *Figures) error {
	fl := &fleet{environment: environment, namespace: "bench", size: f.IdleRollouts, replicas: 1}
	if err := fl.create(ctx); err != nil {
		return err
	}
	if err := environment.StartController(ctx, framework.ControllerName); err != nil {
		return err
	}
	if err := fl.addRollouts(ctx); err != nil {
		return err
	}
	if err := pause(ctx, settleTime); err != nil {
		return err
	}
	controller, err := findProcess(ctx, environment.Sandbox, framework.ControllerName)
	if err != nil {
		return err
	}
	log := auditReader{path: environment.AuditLog}
	if _, err := log.next(fl.namespace); err != nil {
		return err
	}
	before, err := controller.cpu(ctx)
	if err != nil {
		return err
	}
	if err := pause(ctx, time.Minute); err != nil {
		return err
	}
	after, err := controller.cpu(ctx)
	if err != nil {
		return err
	}
	w, err := log.next(fl.namespace)
	if err != nil {
		return err
	}
	f.IdleWrites, f.IdleCPU = w.total()+w.refused, (after - before).Seconds()
	f.IdleMemory, err = controller.memory(ctx, "VmRSS")
	return err
}

// settleTime is how long to wait for activity to stop after the Rollouts are created.
const settleTime = 30 * time.Second

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
