package prometheus

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/prometheus/common/model"
)

const usualResponse = `{"status":"success","data":{"resultType":"matrix","result":[
	{"metric":{"__name__":"up","path":"/\"a\u00e9"},"values":[[1700000000.007,"1"],[1700000015.1,"NaN"]]},
	{"metric":{},"values":[ [1700000030, "+Inf"], [1700000045.999, "1.5e+21"] ]}]}}`

func TestDecodeMatrix(t *testing.T) {
	var want struct{ Data struct{ Result model.Matrix } }
	if err := json.Unmarshal([]byte(usualResponse), &want); err != nil {
		t.Fatal(err)
	}
	if got := decodeMatrix([]byte(usualResponse + "\n")); got.String() != want.Data.Result.String() {
		t.Errorf("got %v, want %v", got, want.Data.Result)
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
