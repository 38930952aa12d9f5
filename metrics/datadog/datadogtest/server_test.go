package datadogtest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, start := New(), time.Now()
		s.Limit, s.Lag = 5, 20*time.Second
		for i := range 6 {
			s.Count("hits", start.Add(time.Duration(i)*10*time.Second), 1, "env:prod")
		}
		time.Sleep(55 * time.Second)
		for _, tc := range []struct{ key, query, want string }{
			{AppKey, "sum:hits{env:prod,!zone:a}.rollup(30)", `[[946684800000,3],[946684830000,1]]`},
			{AppKey, "sum:hits{env NOT IN (prod,test)}", `"series":[],"status":"ok"`},
			{AppKey, "sum:hits{*},sum:hits{env:prod AND !zone:a}", `200 {"error"`},
			{AppKey, strings.Repeat("sum:hits{*},", 35) + "sum:hits{*}", `200 {"error"`},
			{AppKey, "", "400 "},
			{AppKey, "sum:hits{*}", "3545 429 "},
			{APIKey, "sum:hits{*}", "403 "},
			{AppKey, strings.Repeat("a", maxURL), "414 "},
		} {
			r := httptest.NewRequest(http.MethodGet, fmt.Sprintf("/api/v1/query?from=%d&to=%d&query=%s", start.Unix(), time.Now().Unix(), url.QueryEscape(tc.query)), nil)
			r.Header.Set("DD-API-KEY", APIKey)
			r.Header.Set("DD-APPLICATION-KEY", tc.key)
			w := httptest.NewRecorder()
			s.ServeHTTP(w, r)
			if got := fmt.Sprintln(w.Header().Get("X-RateLimit-Reset"), w.Code, w.Body); !strings.Contains(got, tc.want) {
				t.Errorf("%.60s: got %s, want %s", tc.query, got, tc.want)
			}
		}
	})
}
