package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

// clockTick is the unit of CPU times in /proc (USER_HZ), which is fixed on Linux.
const clockTick = 10 * time.Millisecond

// process is a supervised sandbox process. Its PID is valid only inside the sandbox.
type process struct {
	sandbox *framework.Sandbox
	pid     int
}

// processes returns the sandbox's running processes by name.
func processes(ctx context.Context, s *framework.Sandbox) (map[string]process, error) {
	out, err := s.Run(ctx, "status", "--json")
	if err != nil {
		return nil, err
	}
	var all []control.Status
	if err := json.Unmarshal([]byte(out), &all); err != nil {
		return nil, fmt.Errorf("cannot read the sandbox's status: %w", err)
	}
	running := map[string]process{}
	for _, p := range all {
		if p.PID > 0 {
			running[p.Name] = process{sandbox: s, pid: p.PID}
		}
	}
	return running, nil
}

func findProcess(ctx context.Context, s *framework.Sandbox, name string) (process, error) {
	all, err := processes(ctx, s)
	if err != nil {
		return process{}, err
	}
	found, ok := all[name]
	if !ok {
		return process{}, fmt.Errorf("no process %q runs in the sandbox", name)
	}
	return found, nil
}

// cpuTimes maps process names to CPU seconds used.
type cpuTimes map[string]float64

func readCPUTimes(ctx context.Context, s *framework.Sandbox) (cpuTimes, error) {
	all, err := processes(ctx, s)
	if err != nil {
		return nil, err
	}
	times := cpuTimes{}
	for name, p := range all {
		used, err := p.cpu(ctx)
		if err != nil {
			return nil, err
		}
		times[name] = used.Seconds()
	}
	return times, nil
}

// since returns the CPU time used since an earlier reading. It omits processes that used under 0.1 s.
func (c cpuTimes) since(before cpuTimes) cpuTimes {
	used := cpuTimes{}
	for name, seconds := range c {
		if d := seconds - before[name]; d >= 0.1 {
			used[name] = math.Round(10*d) / 10
		}
	}
	return used
}

// cpu returns the user and system time that the process has used.
func (p process) cpu(ctx context.Context) (time.Duration, error) {
	text, err := p.read(ctx, "stat")
	if err != nil {
		return 0, err
	}
	// Skip the parenthesized command name, which may contain spaces.
	fields := strings.Fields(text[strings.LastIndexByte(text, ')')+1:])
	const user, system = 11, 12
	var ticks int64
	for _, i := range []int{user, system} {
		n, err := strconv.ParseInt(fields[i], 10, 64)
		if err != nil {
			return 0, fmt.Errorf("cannot read the CPU time of process %d: %w", p.pid, err)
		}
		ticks += n
	}
	return time.Duration(ticks) * clockTick, nil
}

// memory returns a field of /proc/PID/status, such as VmHWM or VmRSS, in megabytes.
func (p process) memory(ctx context.Context, field string) (float64, error) {
	text, err := p.read(ctx, "status")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, field+":"); ok {
			kb, err := strconv.ParseFloat(strings.Fields(rest)[0], 64)
			if err != nil {
				return 0, fmt.Errorf("cannot read %s of process %d: %w", field, p.pid, err)
			}
			return kb / 1024, nil
		}
	}
	return 0, fmt.Errorf("process %d has no %s", p.pid, field)
}

func (p process) read(ctx context.Context, file string) (string, error) {
	text, err := p.sandbox.Run(ctx, "exec", "--", "cat", "/proc/"+strconv.Itoa(p.pid)+"/"+file)
	if err != nil {
		return "", fmt.Errorf("cannot read the state of process %d: %w", p.pid, err)
	}
	return strings.TrimSpace(text), nil
}
