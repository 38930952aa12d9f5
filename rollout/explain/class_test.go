package explain

import (
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestWindows(t *testing.T) {
	office := []v1alpha1.ReleaseWindow{{Days: []v1alpha1.Weekday{"Fri"}, From: "08:00", To: "17:00", TimeZone: "Europe/Berlin"}}
	for hour, want := range map[int]string{15: "open until Fri Mar 6 17:00 Europe/Berlin", 16: "closed until Fri Mar 13 08:00 Europe/Berlin"} {
		if got := Windows(office, time.Date(2026, 3, 6, hour, 0, 0, 0, time.UTC)); got != want {
			t.Errorf("at %d:00 UTC: got %q, want %q", hour, got, want)
		}
	}
}
