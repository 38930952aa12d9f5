package prometheus

import (
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"strconv"

	jsoniter "github.com/json-iterator/go"
	"github.com/prometheus/client_golang/api"
	"github.com/prometheus/common/model"
)

// emptyMatrix is the response that the client library gets in place of one that is already decoded.
const emptyMatrix = `{"status":"success","data":{"resultType":"matrix","result":[]}}`

// matrixKey is the context key of the *model.Matrix in which matrixClient stores a result.
type matrixKey struct{}

// matrixClient decodes the usual response to a query in one pass. The client library takes five, which cost
// more CPU time than the rest of an analysis. It still gets all errors, warnings and other kinds of results.
type matrixClient struct{ api.Client }

// Do implements api.Client.
func (c matrixClient) Do(ctx context.Context, request *http.Request) (*http.Response, []byte, error) {
	response, body, err := c.Client.Do(ctx, request)
	if into, ok := ctx.Value(matrixKey{}).(*model.Matrix); ok && err == nil && response.StatusCode == http.StatusOK {
		if *into = decodeMatrix(body); *into != nil {
			body = []byte(emptyMatrix)
		}
	}
	return response, body, err //nolint:wrapcheck // The error is translated by do.
}

// decodeMatrix returns nil unless body has a successful matrix of floats, and no other field.
func decodeMatrix(body []byte) (matrix model.Matrix) {
	var status, kind string
	data := func(in *jsoniter.Iterator, field string) bool {
		if field == "resultType" {
			kind = in.ReadString()
			return true
		}
		return field == "result" && matrix == nil && in.ReadArrayCB(func(in *jsoniter.Iterator) bool {
			matrix = append(matrix, &model.SampleStream{Metric: model.Metric{}})
			return decodeStream(in, matrix[len(matrix)-1])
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
	if in.WhatIsNext(); !ok || !errors.Is(in.Error, io.EOF) || status != "success" || kind != "matrix" {
		return nil
	}
	return matrix
}

func decodeStream(in *jsoniter.Iterator, s *model.SampleStream) bool {
	return in.ReadObjectCB(func(in *jsoniter.Iterator, field string) bool {
		if field == "metric" {
			return in.ReadMapCB(func(in *jsoniter.Iterator, name string) bool {
				s.Metric[model.LabelName(name)] = model.LabelValue(in.ReadString())
				return model.UTF8Validation.IsValidLabelName(name)
			})
		}
		return field == "values" && in.ReadArrayCB(func(in *jsoniter.Iterator) bool {
			sample, ok := decodeSample(in)
			s.Values = append(s.Values, sample)
			return ok
		})
	}) && len(s.Values) > 0
}

// decodeSample decodes a pair such as [1700000000.123,"4"].
func decodeSample(in *jsoniter.Iterator) (sample model.SamplePair, ok bool) {
	if in.WhatIsNext() != jsoniter.ArrayValue || !in.ReadArray() {
		return sample, false
	}
	seconds := in.ReadFloat64()
	if sample.Timestamp = model.Time(math.Round(1000 * seconds)); float64(sample.Timestamp)/1000 != seconds || !in.ReadArray() {
		return sample, false
	}
	value, err := strconv.ParseFloat(in.ReadString(), 64)
	sample.Value = model.SampleValue(value)
	return sample, err == nil && !in.ReadArray() && in.Error == nil
}
