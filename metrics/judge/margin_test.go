package judge

import (
	"math"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestTolerated(t *testing.T) {
	const high, normal, low = v1alpha1.SensitivityHigh, v1alpha1.SensitivityNormal, v1alpha1.SensitivityLow
	for _, tc := range []struct {
		kind        Kind
		sensitivity v1alpha1.Sensitivity
		want        Margin
	}{
		{Errors, high, Margin{1, 0.0002}},
		{Errors, normal, Margin{1.25, 0.0002}},
		{Errors, low, Margin{2, 0.0002}},
		{Errors, "", Margin{1.25, 0.0002}},
		{Durations, high, Margin{1, 0.0002}},
		{Durations, normal, Margin{1.05, 0.0002}},
		{Durations, low, Margin{1.25, 0.0002}},
		{Events, high, Margin{1, 1.0 / 36000}},
		{Events, normal, Margin{1.25, 1.0 / 36000}},
		{Events, low, Margin{2, 1.0 / 36000}},
		{Levels, high, Margin{1, 0}},
		{Levels, normal, Margin{1.2, 0}},
		{Levels, low, Margin{1.5, 0}},
	} {
		if got := Tolerated(tc.kind, tc.sensitivity); got != tc.want {
			t.Errorf("kind %d, sensitivity %q: got %+v, want %+v", tc.kind, tc.sensitivity, got, tc.want)
		}
	}
}

func TestPassing(t *testing.T) {
	for name, tc := range map[string]struct {
		reason     string
		rate, next float64
		want       Margin
	}{
		"Last":        {reason: "before full traffic, the margin equals the error budget", rate: 1000, next: 1, want: Margin{1.5, 0.002}},
		"Tenth":       {reason: "a tenth of the traffic may fail at ten times the rate", rate: 1000, next: 0.1, want: Margin{3, 0.02}},
		"Hundredth":   {reason: "the margin is at most a fifth, however small the next weight is", rate: 1000, next: 0.001, want: Margin{3, 0.2}},
		"Little":      {reason: "ten failures in two minutes are always allowed", rate: 10, next: 1, want: Margin{1.5, 10.0 / 1200}},
		"VeryLittle":  {reason: "the margin is at most a fifth, however low the traffic is", rate: 0.1, next: 1, want: Margin{1.5, 0.2}},
		"UnknownRate": {reason: "an unknown rate allows only the error budget", next: 0.5, want: Margin{2, 0.004}},
		"NoNext":      {reason: "there is no next weight", rate: 1000, want: Margin{3, 0.2}},
	} {
		t.Run(name, func(t *testing.T) {
			got := Passing(tc.rate, tc.next)
			if got.Relative != tc.want.Relative || math.Abs(got.Absolute-tc.want.Absolute) > 1e-12 {
				t.Errorf("%s: got %+v, want %+v", tc.reason, got, tc.want)
			}
		})
	}
}
