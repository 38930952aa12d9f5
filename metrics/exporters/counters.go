package exporters

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/promql"
)

var (
	// platformName matches what says nothing of an app's work: the metrics of runtimes, scrape handlers, Linkerd and Kubernetes.
	platformName = regexp.MustCompile(`^(go|jvm|nodejs|python_gc|dotnet|(process|system)_cpu|promhttp|(in|out)bound_(http|grpc|tcp)|kube|kubelet|container|prober)_`)
	logName      = regexp.MustCompile(`(^|_)((s|n|seri|zero)?log(s|back|4j2?|ging|ger|ged|rus)?|zap)_`)
)

// IsPlatform reports whether the named metric comes from a runtime or the like, and so says nothing of an app's work.
func IsPlatform(name string) bool { return platformName.MatchString(underscored(name)) }

func isAppCounter(name string) bool { return promql.IsCounter(name) && !IsPlatform(name) }

func appCounters(names []string) []string {
	return slices.DeleteFunc(slices.Sorted(slices.Values(names)), func(name string) bool { return !isAppCounter(name) })
}

// CounterNames returns the sorted names of the app's counters among series.
func CounterNames(series []metrics.Series) []string {
	return appCounters(Snapshot{Series: series}.names())
}

// ReadCounters returns the value for [Snapshot.Counters].
func ReadCounters(ctx context.Context, source metrics.Source, pods metrics.Owners, now time.Time) ([]string, error) {
	names, err := metrics.FindNames(ctx, source, pods, now, isAppCounter)
	if err != nil {
		return nil, fmt.Errorf("cannot list the pods' counters: %w", err)
	}
	if !slices.Contains(names, "tcp_open_total") { // Linkerd's proxy always has this one.
		return appCounters(names), nil
	}
	return slices.DeleteFunc(appCounters(names), func(name string) bool {
		own, err := source.Counters(ctx, text(named(name).WithoutProxy()), pods, now.Add(-counterRange), now)
		return err == nil && len(own) == 0
	}), nil
}

// ReadLogCounter returns the name of a counter of the pods' log messages by level, or "".
func ReadLogCounter(ctx context.Context, source metrics.Source, pods metrics.Owners, now time.Time) (string, error) {
	isAboutLogs := func(name string) bool { return isAppCounter(name) && logName.MatchString(underscored(name)) }
	names, err := metrics.FindNames(ctx, source, pods, now, isAboutLogs)
	if err != nil {
		return "", fmt.Errorf("cannot list the pods' counters: %w", err)
	}
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !isAboutLogs(name) })
	for _, name := range names[:min(len(names), maxMetrics)] {
		var s Snapshot
		if err := s.add(ctx, source, pods, now, []string{name}, nil); err != nil {
			return "", err
		}
		if labels := s.describe(name); labels["level"] != nil || labels["severity"] != nil {
			return name, nil
		}
	}
	return "", nil
}

// WithoutStatus returns the name of a counter that seems to count served requests but has no status, or "".
func (s Snapshot) WithoutStatus() string {
	for _, name := range s.names() {
		if isAppCounter(name) && isAboutRequests(name) && s.byStatus(name).status == "" {
			return name
		}
	}
	return ""
}
