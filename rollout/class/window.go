package class

import (
	"fmt"
	"slices"
	"sync"
	"time"
	_ "time/tzdata" // The image has no time zones.

	"github.com/weir-dev/weir/apis/v1alpha1"
)

const (
	day = 24 * time.Hour
	// horizon is how far to look for a change. Daylight saving can skip a weekly window once.
	horizon = 15 * day
)

// Open reports whether a window is open at now, and when that changes. until is zero if it does not change
// within 15 days. Without windows, it is always open. An invalid window never opens.
//
// Windows follow the local clock, also when daylight saving skips or repeats an hour.
func Open(windows []v1alpha1.ReleaseWindow, now time.Time) (open bool, until time.Time) {
	if len(windows) == 0 {
		return true, time.Time{}
	}
	s := scheduleOf(windows)
	return s.isOpen(now), s.nextChange(now)
}

// window is a parsed ReleaseWindow. from and to are readings of the local clock.
type window struct {
	days     []v1alpha1.Weekday
	from, to time.Duration
	zone     *time.Location
}

func parseWindow(spec *v1alpha1.ReleaseWindow) (w window, err error) {
	w.days = spec.Days
	if w.from, err = parseTimeOfDay(spec.From); err != nil {
		return w, err
	}
	if w.to, err = parseTimeOfDay(spec.To); err != nil {
		return w, err
	}
	w.zone, err = loadZone(spec.TimeZone)
	return w, err
}

func parseTimeOfDay(text string) (time.Duration, error) {
	if text == "24:00" {
		return day, nil
	}
	t, err := time.Parse("15:04", text)
	if err != nil {
		return 0, fmt.Errorf("time %q is not of the form HH:MM", text)
	}
	return timeOfDay(t), nil
}

func timeOfDay(t time.Time) time.Duration {
	hour, minute, second := t.Clock()
	return time.Duration(hour*3600+minute*60+second)*time.Second + time.Duration(t.Nanosecond())
}

// zones caches time zones by name, because time.LoadLocation parses one on every call.
var zones sync.Map //nolint:gochecknoglobals // It changes no result.

func loadZone(name string) (*time.Location, error) {
	cached, _ := zones.Load(name)
	if zone, ok := cached.(*time.Location); ok {
		return zone, nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil || name == "" || name == "Local" {
		return nil, fmt.Errorf("timeZone %q is not a name that Weir knows, such as Europe/Berlin", name)
	}
	zones.Store(name, zone)
	return zone, nil
}

func (w window) isOpen(t time.Time) bool {
	t = t.In(w.zone)
	clock, weekday := timeOfDay(t), t.Weekday()
	if w.from <= w.to {
		return w.from <= clock && clock < w.to && w.opensOn(weekday)
	}
	return w.from <= clock && w.opensOn(weekday) || clock < w.to && w.opensOn((weekday+6)%7)
}

func (w window) opensOn(weekday time.Weekday) bool {
	return len(w.days) == 0 || slices.Contains(w.days, v1alpha1.Weekday(weekday.String()[:3]))
}

// steadyFor returns a positive duration from t in which the window neither opens nor closes.
func (w window) steadyFor(t time.Time) time.Duration {
	t = t.In(w.zone)
	clock := timeOfDay(t)
	steady := day - max((day+clock-w.from)%day, (day+clock-w.to)%day)
	if _, end := t.ZoneBounds(); end.After(t) {
		return min(steady, end.Sub(t))
	}
	return steady
}

// schedule is the valid windows of a class.
type schedule []window

func scheduleOf(windows []v1alpha1.ReleaseWindow) schedule {
	s := make(schedule, 0, len(windows))
	for i := range windows {
		if w, err := parseWindow(&windows[i]); err == nil {
			s = append(s, w)
		}
	}
	return s
}

func (s schedule) isOpen(t time.Time) bool {
	return slices.ContainsFunc(s, func(w window) bool { return w.isOpen(t) })
}

// nextChange returns when isOpen next changes, or zero if it does not before the horizon.
func (s schedule) nextChange(now time.Time) time.Time {
	open := s.isOpen(now)
	for t := now.Round(0); t.Sub(now) < horizon; {
		if s.isOpen(t) != open {
			return t
		}
		steady := horizon
		for _, w := range s {
			steady = min(steady, w.steadyFor(t))
		}
		t = t.Add(steady)
	}
	return time.Time{}
}
