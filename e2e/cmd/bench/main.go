// Command bench measures the controller at scale. docs/reference/benchmarks.md describes the method, and
// docs/contributing/figures.md the output.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

type options struct {
	out, profile string
	parts        []string
	// args are extra controller flags.
	args            []string
	previous, watch bool
	rest, timeout   time.Duration
	// memoryLimit is that of the chart, in bytes.
	memoryLimit int64

	releases, replicas, runs int
	idle, bumped, slots      int
	active, aborts, pairs    int
	total, unrelated         int
	waiting                  int
}

// A part is a measurement that can run alone. It returns the figures that it has, even if it fails.
type part struct {
	name    string
	measure func(context.Context, *options) (figures any, err error)
}

var parts = []part{
	{"requests", measureRequests},
	{"releases", measureReleases},
	{"analysis", measureAnalysis},
	{"large", largeCase{releases: 20}.measure},
	{"many-large", largeCase{releases: 200}.measure},
	{"mesh", largeCase{releases: 20, isMesh: true}.measure},
	{"endless", largeCase{releases: 20, isEndless: true}.measure},
	{"aborts", measureAborts},
	{"fleet", measureFleet},
	{"waves", measureWaves},
	{"memory", measureMemory},
	{"configmaps", measureConfigMaps},
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	log.SetFlags(log.Ltime)
	o, err := parseFlags()
	if flag.Arg(0) == exporterName {
		err = runExporter(ctx, flag.Arg(1))
	} else if err == nil {
		err = run(ctx, o)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func parseFlags() (*options, error) {
	o := &options{}
	var names []string
	for _, p := range parts {
		names = append(names, p.name)
	}
	selected := flag.String("parts", strings.Join(names, ","), "what to measure, separated by commas")
	flag.StringVar(&o.out, "out", "", "JSON file for the figures; each part replaces its own when it ends")
	flag.StringVar(&o.profile, "profile", "", "folder for profiles of the controller and the API server")
	flag.DurationVar(&o.timeout, "timeout", 70*time.Minute, "time limit of each part")
	flag.DurationVar(&o.rest, "rest", 15*time.Second, "fleet: how long the idle controller is observed")
	flag.BoolVar(&o.previous, "previous", true, "releases, analysis: also measure the last release of Weir (make previous)")
	flag.BoolVar(&o.watch, "watch", true, "analysis: also measure the half hour after the promotions")
	flag.Func("controller-arg", "further flag of the controller, such as --concurrency=32; may be repeated", func(arg string) error {
		o.args = append(o.args, arg)
		return nil
	})
	sizes := map[string]*int{}
	size := func(to *int, name string, value int, usage string) {
		flag.IntVar(to, name, value, usage)
		sizes[name] = to
	}
	size(&o.releases, "releases", 200, "releases, analysis: releases at once")
	size(&o.runs, "runs", 3, "releases: comparisons with plain Deployments, in alternating order")
	size(&o.replicas, "replicas", 10, "releases, analysis, requests: pods of each Deployment")
	size(&o.active, "active", 500, "aborts: other releases in progress")
	size(&o.aborts, "aborts", 100, "aborts: aborts under each kind of load")
	size(&o.idle, "idle", 10000, "fleet: Rollouts, ten in each namespace")
	size(&o.bumped, "bumped", 3000, "fleet: Rollouts that get a new template")
	size(&o.slots, "slots", 20, "fleet: maxConcurrentReleases of the class")
	size(&o.pairs, "pairs", 30, "fleet: aborts with and without waiting releases")
	size(&o.waiting, "waiting", 500, "waves: Rollouts that wait for one in another cluster")
	size(&o.total, "total", 5000, "memory: releases in all")
	size(&o.unrelated, "unrelated", 10000, "configmaps: ConfigMaps that no Rollout lists; each takes 200 KB of etcd's 4 GiB")
	flag.Parse()
	for name, value := range sizes {
		if *value < 1 {
			return nil, fmt.Errorf("--%s %d: use at least 1", name, *value)
		}
	}
	if o.bumped > o.idle || min(o.bumped, namespacesFor(o.idle)) <= 2*o.slots {
		return nil, fmt.Errorf("--idle %d, --bumped %d, --slots %d: use more than 20 Rollouts for each slot, and bump more than 2 of them", o.idle, o.bumped, o.slots)
	}
	o.parts = strings.Split(*selected, ",")
	for _, name := range o.parts {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("--parts %q: use %s", name, strings.Join(names, ", "))
		}
	}
	return o, nil
}

// run measures the selected parts. A part that fails does not stop the others.
func run(ctx context.Context, o *options) (failures error) {
	var err error
	if o.memoryLimit, err = chartMemoryLimit(); err != nil {
		return err
	}
	// The controller inherits this environment, and must get the Go runtime settings of the chart.
	if err := errors.Join(os.Unsetenv("GOGC"), os.Setenv("GOMEMLIMIT", fmt.Sprint(o.memoryLimit)), os.Unsetenv("GOMAXPROCS")); err != nil {
		return err
	}
	for _, p := range parts {
		if !slices.Contains(o.parts, p.name) || ctx.Err() != nil {
			continue
		}
		log.SetPrefix(p.name + " ")
		began := time.Now()
		limited, cancel := context.WithTimeout(ctx, o.timeout)
		figures, err := p.measure(limited, o)
		cancel()
		r := result{Began: began.Truncate(time.Second), Seconds: time.Since(began).Round(time.Second).Seconds(), Figures: figures}
		if err != nil {
			r.Error, err = err.Error(), fmt.Errorf("%s: %w", p.name, err)
		}
		failures = errors.Join(failures, err, r.save(o.out, p.name))
	}
	return errors.Join(failures, ctx.Err())
}

// result is the outcome of a part.
type result struct {
	Began   time.Time `json:"began"`
	Seconds float64   `json:"seconds"`
	Error   string    `json:"error,omitempty"`
	Figures any       `json:"figures"`
}

// save prints the result. Unless path is empty, it also replaces the entry of the part in that file.
func (r result) save(path, part string) error {
	own, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("cannot encode the figures %+v: %w", r.Figures, err)
	}
	if fmt.Printf("%s: %s\n", part, own); path == "" {
		return nil
	}
	all := map[string]json.RawMessage{}
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot read the earlier figures in %s: %w", path, err)
	}
	all[part] = own
	if text, err = json.MarshalIndent(all, "", "  "); err != nil {
		return fmt.Errorf("cannot encode the figures: %w", err)
	}
	return os.WriteFile(path, append(text, '\n'), 0o600)
}

// An action changes the cluster or waits for it.
type action func(context.Context) error

// do runs actions in order until one fails.
func do(ctx context.Context, actions ...action) error {
	for _, a := range actions {
		if err := a(ctx); err != nil {
			return err
		}
	}
	return nil
}

func pause(d time.Duration) action {
	return func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(d):
			return nil
		}
	}
}
