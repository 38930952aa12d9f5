package class

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// at returns a time of 2026 in UTC, or zero for "".
func at(t *testing.T, text string) time.Time {
	t.Helper()
	parsed, err := time.Parse("2006-01-02 15:04", "2026-"+text)
	if err != nil && text != "" {
		t.Fatal(err)
	}
	return parsed
}

const office = `{days: [Mon, Tue, Wed, Thu, Fri], from: "08:00", to: "17:00", timeZone: Europe/Berlin}`

func TestOpen(t *testing.T) {
	const night, early = `{days: [Sat], from: "22:00", to: "02:00", timeZone: UTC}`, `{days: [Sun], from: "02:15", to: "02:45", timeZone: Europe/Berlin}`
	for name, tc := range map[string]struct {
		windows, now string
		open         bool
		until        string
	}{
		"None":         {"", "12-18 07:00", true, ""},
		"Opens":        {office, "12-18 07:00", true, "12-18 16:00"},
		"Weekend":      {office, "12-18 16:00", false, "12-21 07:00"},
		"BeforeNight":  {night, "12-19 01:00", false, "12-19 22:00"},
		"NextDay":      {night, "12-20 01:00", true, "12-20 02:00"},
		"Adjoining":    {office + `, {from: "16:00", to: "24:00", timeZone: UTC}`, "12-18 08:00", true, "12-19 00:00"},
		"Always":       {`{from: "00:00", to: "24:00", timeZone: Europe/Berlin}`, "10-24 08:00", true, ""},
		"SkippedHour":  {early, "03-22 01:45", false, "04-05 00:15"},
		"RepeatedHour": {early, "10-25 00:45", false, "10-25 01:15"},
		"UnknownZone":  {`{from: "00:00", to: "24:00", timeZone: Local}`, "12-18 08:00", false, ""},
	} {
		open, until := Open(*parse[[]v1alpha1.ReleaseWindow](t, "["+tc.windows+"]"), at(t, tc.now))
		if open != tc.open || !until.Equal(at(t, tc.until)) {
			t.Errorf("%s: open is %t until %s, want %t until %q", name, open, until, tc.open, tc.until)
		}
	}
}

// TestUntilIsTheFirstChange compares Open with trying every minute. Half of the cases are near a clock change.
func TestUntilIsTheFirstChange(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	names := []string{"Europe/Berlin", "America/New_York", "America/Santiago", "Australia/Lord_Howe", "Pacific/Chatham", "Asia/Kathmandu", "UTC"}
	clock := func(minute int) string { return fmt.Sprintf("%02d:%02d", minute/60, minute%60) }
	for i := range 6000 {
		windows := make([]v1alpha1.ReleaseWindow, 1+random.IntN(3))
		for j := range windows {
			span := []int{4 * 60, 24 * 60}[random.IntN(2)] // Clocks change at night.
			w := &windows[j]
			w.From, w.To, w.TimeZone = clock(random.IntN(span)), clock(random.IntN(span/15+1)*15), names[random.IntN(len(names))]
			for _, weekday := range random.Perm(7)[:random.IntN(7)] {
				w.Days = append(w.Days, v1alpha1.Weekday(time.Weekday(weekday).String()[:3]))
			}
		}
		s := scheduleOf(windows)
		now := at(t, "01-01 00:00").Add(time.Duration(random.Int64N(int64(10 * 365 * day))))
		if _, change := now.In(s[0].zone).ZoneBounds(); i%2 == 0 && !change.IsZero() {
			now = change.Add(time.Hour - time.Duration(random.Int64N(int64(6*time.Hour))))
		}
		open, until := Open(windows, now)
		var want time.Time
		for m := now.Truncate(time.Minute); want.IsZero() && m.Sub(now) < horizon; m = m.Add(time.Minute) {
			if s.isOpen(m) != open {
				want = m
			}
		}
		if !until.Equal(want) {
			t.Fatalf("%+v at %s: open is %t until %s, want %s", windows, now, open, until, want)
		}
	}
}
