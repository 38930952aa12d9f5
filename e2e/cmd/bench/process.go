package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// The controller's endpoints inside the sandbox.
const (
	metricsAddress   = "10.0.0.4:8080"
	profilingAddress = "10.0.0.4:8082"
)

// cpuTimes maps process names to CPU seconds used.
type cpuTimes map[string]float64

func (c *cluster) cpuTimes(ctx context.Context) (cpuTimes, error) {
	all, err := control.NewClient(c.Dir).Status(ctx)
	times := cpuTimes{}
	for _, p := range all {
		times[p.Name] = p.CPU.Seconds()
	}
	return times, err
}

// since returns the CPU time used since an earlier reading. It omits processes that used none.
func (c cpuTimes) since(before cpuTimes) cpuTimes {
	used := cpuTimes{}
	for name, seconds := range c {
		if d := seconds - before[name]; d > 0 {
			used[name] = math.Round(100*d) / 100
		}
	}
	return used
}

// get reads from an endpoint inside the sandbox.
func (c *cluster) get(ctx context.Context, address, path string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept-Encoding", "identity") // Compression would add to the controller's heap.
	response, err := (&http.Client{Transport: c.Transport()}).Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close() //nolint:errcheck // it was only read
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answers %s", request.URL, response.Status)
	}
	return io.ReadAll(response.Body)
}

// scrape reads metrics of the controller by name. Each value is the sum of all series, or for a histogram
// the number of observations.
func (c *cluster) scrape(ctx context.Context, into map[string]*float64) error {
	return c.scrapeAt(ctx, metricsAddress, into)
}

// scrapeAt is like scrape, for any process.
func (c *cluster) scrapeAt(ctx context.Context, address string, into map[string]*float64) error {
	text, err := c.get(ctx, address, "/metrics")
	if err != nil {
		return err
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return fmt.Errorf("cannot parse the metrics of %s: %w", address, err)
	}
	for name, sum := range into {
		if families[name] == nil {
			return fmt.Errorf("%s has no metric %s", address, name)
		}
		*sum = 0
		for _, m := range families[name].GetMetric() {
			*sum += m.GetGauge().GetValue() + m.GetCounter().GetValue() + float64(m.GetHistogram().GetSampleCount())
		}
	}
	return nil
}

// settle waits until the controller has had nothing to do twice in a row.
func (c *cluster) settle(ctx context.Context) error {
	for quiet := 0; quiet < 2; {
		if err := do(ctx, pause(500*time.Millisecond)); err != nil {
			return fmt.Errorf("the controller is still busy: %w", err)
		}
		var depth, workers float64
		if err := c.scrape(ctx, map[string]*float64{"workqueue_depth": &depth, "controller_runtime_active_workers": &workers}); err != nil {
			return err
		}
		if quiet++; depth+workers > 0 {
			quiet = 0
		}
	}
	return nil
}

// readReconciles returns an action that stores the number of reconciles of Rollouts so far.
func (c *cluster) readReconciles(n *float64) action {
	return func(ctx context.Context) error {
		return c.scrape(ctx, map[string]*float64{"weir_pass_duration_seconds": n})
	}
}

// memory is the memory use of the controller.
type memory struct {
	Resident   float64 `json:"resident_mb"`
	Heap       float64 `json:"live_heap_mb"`
	Goroutines float64 `json:"goroutines"`
}

// readMemory returns an action that fills m and saves a heap profile. It reads the resident size first,
// and then forces the garbage collections that the size of the live heap needs.
func (c *cluster) readMemory(m *memory, name string) action {
	return func(ctx context.Context) (err error) {
		if err := c.scrape(ctx, map[string]*float64{"process_resident_memory_bytes": &m.Resident, "go_goroutines": &m.Goroutines}); err != nil {
			return err
		}
		var profile []byte
		for range 2 { // Pooled buffers survive one collection.
			if profile, err = c.get(ctx, profilingAddress, "/debug/pprof/heap?gc=1"); err != nil {
				return err
			}
		}
		if err := c.scrape(ctx, map[string]*float64{"go_gc_heap_live_bytes": &m.Heap}); err != nil {
			return err
		}
		m.Resident, m.Heap = megabytes(m.Resident), megabytes(m.Heap)
		return c.saveProfile(name+"-heap", profile)
	}
}

func megabytes(n float64) float64 { return math.Round(10*n/(1<<20)) / 10 }

// readPeak returns an action that stores the largest resident size of a process so far, in megabytes.
func (c *cluster) readPeak(name string, peak *float64) action {
	return func(ctx context.Context) error {
		all, err := control.NewClient(c.Dir).Status(ctx)
		i := slices.IndexFunc(all, func(p control.Status) bool { return p.Name == name })
		if i < 0 {
			return errors.Join(fmt.Errorf("cannot find the process %s", name), err)
		}
		line, err := c.Run(ctx, "exec", "--", "grep", "VmHWM", fmt.Sprintf("/proc/%d/status", all[i].PID))
		if err != nil {
			return err
		}
		var kilobytes float64
		if _, err := fmt.Sscanf(line, "VmHWM: %f kB", &kilobytes); err != nil {
			return fmt.Errorf("cannot parse %q: %w", line, err)
		}
		*peak = megabytes(1024 * kilobytes)
		return nil
	}
}
