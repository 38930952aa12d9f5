package explain

import (
	"slices"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestShareNotMeasured(t *testing.T) {
	e := Explanation{Exposure: v1alpha1.ExposureStatus{Desired: "5%", NotMeasured: "the query failed"}}
	if got, want := e.Shares(), (Share{"not measured", "the query failed"}); !slices.Contains(got, want) {
		t.Errorf("got %v, want %v among them", got, want)
	}
}
