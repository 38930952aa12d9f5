package httpjson_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/metrics/evaluate"
	"github.com/weir-dev/weir/metrics/httpjson"
)

// inMemory returns a source whose connections work with the clock of synctest.
func inMemory(t *testing.T, respond func() string) *httpjson.Source {
	t.Helper()
	s, err := httpjson.New(v1alpha1.HTTPSource{URL: "http://checks.test"}, nil, func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			if _, err := http.ReadRequest(bufio.NewReader(far)); err == nil {
				_, _ = io.WriteString(far, "HTTP/1.1 "+respond())
			}
			_ = far.Close()
		}()
		return near, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestHistory follows a Condition that fails with 2 of 3 measurements.
//
// In events, a lowercase letter is the response of one interval: good, bad, error, or the same as before.
// A capital letter is a Restart, the next Step, a New release, a long Gap, or the Watch after a promotion.
// For each response, want has the step's verdict: Pass, Fail, ? for NoData, or M for the reason Measuring.
func TestHistory(t *testing.T) {
	letters := map[v1alpha1.VerdictValue]string{v1alpha1.VerdictPass: "P", v1alpha1.VerdictFail: "F", v1alpha1.VerdictNoData: "?"}
	for name, tc := range map[string]struct{ events, want, time, param string }{
		"Good":          {events: "bggbg", want: "MMPPP"},
		"Bad":           {events: "gbb", want: "MMF"},
		"Outage":        {events: "gggeeeggg", want: "MMP?????P"},
		"BadWithGaps":   {events: "beb", want: "M?F"},
		"Restart":       {events: "ggRggg", want: "MM MMP"},
		"BadRestart":    {events: "bRbb", want: "M MF"},
		"Gap":           {events: "gggGggg", want: "MMP MMP"},
		"LateStart":     {events: "Gggg", want: " MMP"},
		"Step":          {events: "gggSggg", want: "MMP MMP"},
		"StepWithRange": {events: "gggSgggg", want: "MMP MMMP", param: "{{start}}"},
		"NewRelease":    {events: "gbNb", want: "MM M"},
		"Watch":         {events: "Wbb", want: " MF"},
		"Cached":        {events: "gssgg", want: "MMMMP"},
		"Stored":        {events: "bssssss", want: "MMMMMM?", time: "response.at"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var event rune
				var body, got string
				var made time.Time
				requests := 0
				respond := func() string {
					requests++
					switch {
					case event == 'e':
						return "500\r\n\r\n"
					case event != 's':
						made, body = time.Now(), fmt.Sprintf(`{"v": %d, "at": %d}`, map[rune]int{'b': 2}[event], time.Now().Unix())
					case tc.time == "":
						return fmt.Sprintf("200\r\nAge: %.0f\r\n\r\n%s", time.Since(made).Seconds(), body)
					}
					return "200\r\n\r\n" + body
				}
				s := inMemory(t, respond)
				r := release(v1alpha1.HTTPQuery{Value: "response.v", Time: tc.time, QueryParams: []v1alpha1.HTTPQueryParam{{Name: "p", Value: tc.param}}}, time.Now(), 2, 3)
				for _, event = range tc.events {
					letter := " "
					switch event {
					case 'R':
						time.Sleep(time.Second)
						s = inMemory(t, respond)
					case 'S':
						time.Sleep(time.Second)
						r.StepStart = time.Now()
					case 'N':
						r.Release, r.Start, r.StepStart = r.Release+1, time.Now(), time.Now()
					case 'G':
						time.Sleep(time.Hour)
					case 'W':
						r.StableUntil = r.Start
					default:
						time.Sleep(30 * time.Second)
						requests = 0
						first, again := verdict(t, s, r), verdict(t, s, r)
						if letter = letters[first.Step]; requests != 1 || again.Step != first.Step {
							t.Errorf("after %q: got %d requests, %s and then %s", got, requests, first.Step, again.Step)
						}
						if first.Reason == "Measuring" {
							letter += "M"
						}
					}
					got += letter
				}
				if got != tc.want {
					t.Errorf("\n     %s\n got %s\nwant %s", tc.events, got, tc.want)
				}
			})
		})
	}
}

// TestOtherCallers checks that only an evaluation sends requests.
func TestOtherCallers(t *testing.T) {
	s := serve(t, v1alpha1.HTTPSource{}, func(http.ResponseWriter, *http.Request) { t.Error("got a request") })
	r := release(v1alpha1.HTTPQuery{Value: "response"}, time.Now().Add(-time.Hour), 1, 1)
	r.Now = time.Now()
	if err := s.Check(t.Context()); err != nil {
		t.Errorf("Check: %v", err)
	}
	if empty, known, err := evaluate.Preflight(t.Context(), s, r.Templates[0], "shop", "web", r.Now); empty != nil || !known || err != nil {
		t.Errorf("Preflight: got %v, %t, %v", empty, known, err)
	}
	if _, ok, err := evaluate.MeasureRelease(t.Context(), s, r, r.Start); ok || err != nil {
		t.Errorf("MeasureRelease: got %t, %v", ok, err)
	}
	curves, err := evaluate.New(func(context.Context, string) (metrics.Source, error) { return s, nil }).Curves(t.Context(), r)
	if err != nil || len(curves) != 1 || !strings.Contains(curves[0].Missing, "only from Prometheus") {
		t.Errorf("Curves: got %+v, %v", curves, err)
	}
}
