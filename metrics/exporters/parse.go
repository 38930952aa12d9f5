package exporters

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/weir-dev/weir/metrics"
)

// maxBytes limits the text that Parse reads.
const maxBytes = 16 << 20

// ignored matches comments, exemplars and trailing space. Without them, the parser of the Prometheus
// format also reads OpenMetrics, and returns each line as a sample.
var ignored = regexp.MustCompile(`(?m)^[ \t]*#.*| # \{[^{}\n]*\} [-+.\w ]+\r?$|[ \t\r]+$`)

// Parse reads one scrape of a pod in the text format, as UTF-8 or as UTF-16 with a byte order mark.
func Parse(r io.Reader) (Snapshot, error) {
	var s Snapshot
	content, err := io.ReadAll(io.LimitReader(transform.NewReader(r, unicode.BOMOverride(transform.Nop)), maxBytes+1))
	if err != nil {
		return s, fmt.Errorf("cannot read the metrics: %w", err)
	}
	if len(content) > maxBytes {
		return s, fmt.Errorf("it has more than the limit of %d MiB: keep only the lines about requests", maxBytes>>20)
	}
	s.IsEmpty = len(bytes.TrimSpace(content)) == 0
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(ignored.ReplaceAllString(string(content), "") + "\n"))
	if err != nil {
		return s, fmt.Errorf("%w: save what a pod's metrics endpoint returns", err)
	}
	names := slices.Sorted(maps.Keys(families))
	s.Language, s.Counters = languageOf(names), appCounters(names)
	for _, name := range slices.Concat(worthReading(names)) {
		base := strings.TrimSuffix(name, "_count")
		var buckets []metrics.Series
		for family, into := range map[string]*[]metrics.Series{name: &s.Series, base + "_bucket": &buckets} {
			for _, m := range families[family].GetMetric() {
				labels := map[string]string{model.MetricNameLabel: family}
				for _, l := range m.GetLabel() {
					if l.GetValue() != "" { // Prometheus drops empty labels.
						labels[l.GetName()] = l.GetValue()
					}
				}
				*into = append(*into, metrics.Series{Labels: labels, Samples: []metrics.Sample{{Value: m.GetUntyped().GetValue()}}})
			}
		}
		s.Histograms = append(s.Histograms, histogramsOf(base, buckets)...)
	}
	return s, nil
}

// histogramsOf joins the series of cumulative buckets. It reuses their labels.
func histogramsOf(name string, series []metrics.Series) []metrics.Histogram {
	bound := func(s metrics.Series) float64 {
		upper, _ := strconv.ParseFloat(s.Labels[model.BucketLabel], 64) // A bucket without a bound counts as the first.
		return upper
	}
	slices.SortStableFunc(series, func(a, b metrics.Series) int { return cmp.Compare(bound(a), bound(b)) })
	var all []metrics.Histogram
	samples, lower := map[uint64]*metrics.Distribution{}, map[uint64]float64{}
	for _, s := range series {
		upper := bound(s)
		delete(s.Labels, model.BucketLabel)
		s.Labels[model.MetricNameLabel] = name
		key := model.LabelsToSignature(s.Labels)
		if samples[key] == nil {
			h := metrics.Histogram{Labels: s.Labels, Samples: make([]metrics.Distribution, 1)}
			all, samples[key] = append(all, h), &h.Samples[0]
		}
		if d, count := samples[key], s.Samples[0].Value; count > d.Count {
			d.Buckets, d.Count = append(d.Buckets, metrics.Bucket{Lower: lower[key], Upper: upper, Count: count - d.Count}), count
		}
		lower[key] = upper
	}
	return all
}
