package prometheus

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/model"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
)

const usualResponse = `{"status":"success","data":{"resultType":"matrix","result":[
	{"metric":{"__name__":"up","path":"/\"a\u00e9"},"values":[[1700000000.007,"1"],[1700000015.1,"NaN"]]},
	{"metric":{},"values":[ [1700000030, "+Inf"], [1700000045.999, "1.5e+21"] ]}]}}`

func TestDecodeMatrix(t *testing.T) {
	var want struct{ Data struct{ Result model.Matrix } }
	if err := json.Unmarshal([]byte(usualResponse), &want); err != nil {
		t.Fatal(err)
	}
	ofThanos := strings.Replace(usualResponse, "]}}", `],"analysis":{}}}`, 1)
	for _, body := range []string{usualResponse + "\n", ofThanos} {
		if got := decodeMatrix([]byte(body)); fmt.Sprint(got) != fmt.Sprint(seriesOf(want.Data.Result)) {
			t.Errorf("got %v, want %v", got, want.Data.Result)
		}
	}
}

func TestUnusualResponsesAreLeftToTheLibrary(t *testing.T) {
	bodies := []string{usualResponse + "x", usualResponse + "{}"}
	for length := range len(usualResponse) {
		bodies = append(bodies, usualResponse[:length])
	}
	for _, edit := range [][2]string{
		{"success", "error"}, {"matrix", "vector"}, {"values", "histograms"}, {"]}}", `]},"warnings":["partial"]}`},
		{"path", ""}, {`"up"`, "1"}, {".007", ".0079"}, {`"1"`, `"one"`}, {`"1"`, `"1","2"`}, {`,"1"`, ""}, {`"result":[`, `"result":[null,`},
	} {
		bodies = append(bodies, strings.Replace(usualResponse, edit[0], edit[1], 1))
	}
	for _, body := range bodies {
		if got := decodeMatrix([]byte(body)); got != nil {
			t.Errorf("got %v for %s", got, body)
		}
	}
}

// fixedResponse answers each request with its own text.
type fixedResponse string

func (r fixedResponse) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(string(r)))}, nil
}

// BenchmarkDecode reads two minutes of 200 series, with and without decodeMatrix.
func BenchmarkDecode(b *testing.B) {
	list := func(item string, n int) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }
	series := `{"metric":{"__name__":"http_request_duration_seconds_bucket","code":"200","instance":"10.1.0.7:8080","job":"shop",` +
		`"le":"0.25","namespace":"shop","path":"/cart","pod":"shop-6b7f9c8d5-x2x7q"},"values":` + list(`[1700000000.007,"180345"]`, 8) + "}"
	source, err := New(v1alpha1.PrometheusSource{URL: "http://prometheus"}, nil, Options{Transport: fixedResponse(strings.Replace(emptyMatrix, "[]", list(series, 200), 1))})
	if err != nil {
		b.Fatal(err)
	}
	for name, ctx := range map[string]context.Context{"library": b.Context(), "decodeMatrix": context.WithValue(b.Context(), matrixKey{}, new([]metrics.Series))} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, _, _, err := source.api.Query(ctx, "", time.Time{}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
