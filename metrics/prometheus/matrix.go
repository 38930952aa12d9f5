package prometheus

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	jsoniter "github.com/json-iterator/go"
	"github.com/prometheus/client_golang/api"
	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/internal/allowance"
)

// emptyMatrix is the response that the client library gets in place of one that is already decoded.
const emptyMatrix = `{"status":"success","data":{"resultType":"matrix","result":[]}}`

// matrixKey is the context key of the *[]metrics.Series in which matrixClient stores a result.
type matrixKey struct{}

// bodies holds the buffers that responses are read into.
var bodies = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// labelMaps holds empty maps. Most series are buckets, whose labels are needed only once for each histogram.
var labelMaps sync.Pool

// maxPooled is the size of the largest buffer in bodies.
const maxPooled = 1 << 20

// matrixClient decodes the usual response to a query in one pass. The client library takes five, which cost
// more CPU time than the rest of an analysis. It still gets all errors, warnings and other kinds of results.
type matrixClient struct {
	api.Client
	http *http.Client
}

// Do implements api.Client.
//
//nolint:wrapcheck // The errors are translated by do.
func (c matrixClient) Do(ctx context.Context, request *http.Request) (*http.Response, []byte, error) {
	response, err := c.http.Do(request.WithContext(ctx)) //nolint:gosec // The URL is the MetricSource's, and the client is the guarded one.
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, _ := bodies.Get().(*bytes.Buffer)
	body.Reset()
	if _, err = body.ReadFrom(allowance.Meter(ctx, response.Body)); err != nil {
		return response, nil, err
	}
	if body.Cap() <= maxPooled {
		defer bodies.Put(body)
	}
	if into, ok := ctx.Value(matrixKey{}).(*[]metrics.Series); ok && response.StatusCode == http.StatusOK {
		if *into = decodeMatrix(body.Bytes()); *into != nil {
			return response, []byte(emptyMatrix), nil
		}
	}
	return response, bytes.Clone(body.Bytes()), nil
}

// decodeMatrix returns nil unless body has a successful matrix of floats, and no other field that matters.
func decodeMatrix(body []byte) (matrix []metrics.Series) {
	var status, kind string
	var d seriesDecoder
	data := func(in *jsoniter.Iterator, field string) bool {
		if field == "resultType" {
			kind = in.ReadString()
			return true
		}
		if field == "analysis" { // Thanos always adds it.
			in.Skip()
			return true
		}
		if field != "result" || matrix != nil {
			return false
		}
		matrix = make([]metrics.Series, 0, bytes.Count(body, []byte(`"values"`)))
		return in.ReadArrayCB(func(in *jsoniter.Iterator) bool {
			series, ok := d.decode(in)
			matrix = append(matrix, series)
			return ok
		})
	}
	in := jsoniter.ParseBytes(jsoniter.ConfigDefault, body)
	ok := in.ReadObjectCB(func(in *jsoniter.Iterator, field string) bool {
		if field == "status" {
			status = in.ReadString()
			return true
		}
		return field == "data" && in.ReadObjectCB(data)
	})
	if in.WhatIsNext(); !ok || !errors.Is(in.Error, io.EOF) || status != "success" || kind != "matrix" || len(matrix) == 0 {
		return nil
	}
	return matrix
}

// seriesDecoder decodes the series of one response. It expects each to be as large as the last.
type seriesDecoder struct {
	labels  int
	samples []metrics.Sample
}

func (d *seriesDecoder) decode(in *jsoniter.Iterator) (s metrics.Series, ok bool) {
	d.samples = d.samples[:0]
	if s.Labels, ok = labelMaps.Get().(map[string]string); !ok {
		s.Labels = make(map[string]string, d.labels)
	}
	ok = in.ReadObjectCB(func(in *jsoniter.Iterator, field string) bool {
		if field == "metric" {
			return in.ReadMapCB(func(in *jsoniter.Iterator, name string) bool {
				s.Labels[name] = in.ReadString()
				return model.UTF8Validation.IsValidLabelName(name)
			})
		}
		return field == "values" && in.ReadArrayCB(func(in *jsoniter.Iterator) bool {
			sample, ok := decodeSample(in)
			d.samples = append(d.samples, sample)
			return ok
		})
	})
	s.Samples, d.labels = slices.Clone(d.samples), len(s.Labels)
	return s, ok && len(s.Samples) > 0
}

// decodeSample decodes a pair such as [1700000000.123,"4"].
func decodeSample(in *jsoniter.Iterator) (sample metrics.Sample, ok bool) {
	if in.WhatIsNext() != jsoniter.ArrayValue || !in.ReadArray() {
		return sample, false
	}
	seconds := in.ReadFloat64()
	milliseconds := int64(math.Round(1000 * seconds))
	if float64(milliseconds)/1000 != seconds || !in.ReadArray() {
		return sample, false
	}
	value, err := strconv.ParseFloat(string(in.ReadStringAsSlice()), 64) // A number with an escape is left to the library.
	return metrics.Sample{Time: time.UnixMilli(milliseconds), Value: value}, err == nil && !in.ReadArray() && in.Error == nil
}
