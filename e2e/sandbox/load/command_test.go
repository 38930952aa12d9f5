package load

import (
	"bytes"
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/e2e/sandbox/internal/shoptest"
	"github.com/weir-dev/weir/e2e/sandbox/shop"
)

// execute runs the command and returns its output.
func execute(ctx context.Context, args ...string) (string, error) {
	var out bytes.Buffer
	cmd := Command()
	cmd.SetArgs(args)
	cmd.SetOut(&out)
	cmd.SetErr(&out)
	err := cmd.ExecuteContext(ctx)
	return out.String(), err
}

func TestCommandCountsEveryResponse(t *testing.T) {
	server := httptest.NewServer(shop.New(shop.Config{Version: "v1", Pod: "p", ErrorRate: 0.5}))
	defer server.Close()
	path := filepath.Join(t.TempDir(), "log")
	out, err := execute(t.Context(), "--target", server.URL, "--rate", "400", "--duration", "500ms", "--out", path, "--json")
	if err != nil {
		t.Fatal(err)
	}
	var got snapshot
	if err := json.Unmarshal([]byte(out), &got); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	log, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(log.All(), got.Counts); diff != "" {
		t.Errorf("counts of the log and of the summary differ (-log +summary):\n%s", diff)
	}
	if log.Totals().Sent+log.Totals().Unsent != 200 || log.Totals().Sent != log.Totals().Responses {
		t.Errorf("totals %+v, want 200 arrivals and every request ended", log.Totals())
	}
	// The counts must match the server's own metrics.
	byCode := map[string]int{}
	for _, c := range got.Counts.byVersionAndCode() {
		byCode[strconv.Itoa(c.Code)] = c.N
	}
	if diff := cmp.Diff(shoptest.Served(t, server.Client(), server.URL), byCode); diff != "" {
		t.Errorf("counts (-server +load):\n%s", diff)
	}
	first, ok := log.FirstBad(time.Time{})
	if !ok || first.Code != http.StatusInternalServerError {
		t.Errorf("first bad response: %+v, %v", first, ok)
	}
}

func TestCommandControl(t *testing.T) {
	server := httptest.NewServer(shop.New(shop.Config{Version: "v1", Pod: "p"}))
	defer server.Close()
	socket := filepath.Join(t.TempDir(), "control")
	type result struct {
		out string
		err error
	}
	ended := make(chan result, 1)
	go func() {
		out, err := execute(t.Context(), "--target", server.URL, "--rate", "200", "--control", "unix://"+socket)
		ended <- result{out, err}
	}()
	control := &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", socket)
		},
	}}
	defer control.CloseIdleConnections()

	var got snapshot
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for tick := time.Tick(10 * time.Millisecond); got.Totals.Responses < 20; <-tick {
		if ctx.Err() != nil {
			t.Fatalf("20 responses did not come: %+v", got)
		}
		response, err := control.Get("http://load/snapshot")
		if err != nil {
			continue // not listening yet
		}
		if err := json.NewDecoder(response.Body).Decode(&got); err != nil {
			t.Fatal(err)
		}
		response.Body.Close() //nolint:errcheck // it has been read
	}
	if n := got.Counts.Of("v1").Total(); n != got.Totals.Responses {
		t.Errorf("%d of %d responses of v1 in the snapshot, want all", n, got.Totals.Responses)
	}
	response, err := control.Post("http://load/stop", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close() //nolint:errcheck // it has no body
	select {
	case r := <-ended:
		if r.err != nil || !strings.Contains(r.out, "0 bad") {
			t.Errorf("the command ended with %v and printed:\n%s", r.err, r.out)
		}
	case <-ctx.Done():
		t.Error("the load did not stop")
	}
}

func TestCommandRefusesBadFlags(t *testing.T) {
	cases := map[string]struct {
		reason string
		args   []string
		want   string
	}{
		"NoTarget":  {reason: "a target is needed", args: []string{"--rate=1"}, want: `invalid target ""`},
		"HTTPS":     {reason: "only http", args: []string{"--rate=1", "--target=https://x"}, want: "invalid target"},
		"NoRate":    {reason: "a rate is needed", args: []string{"--target=http://x"}, want: "invalid rate 0"},
		"NaN":       {reason: "NaN is no rate", args: []string{"--target=http://x", "--rate=NaN"}, want: "invalid rate NaN"},
		"RateLimit": {reason: "the rate is bounded", args: []string{"--target=http://x", "--rate=1e9"}, want: "invalid rate 1e+09"},
		"Duration":  {reason: "the time is bounded", args: []string{"--target=http://x", "--rate=1", "--duration=999h"}, want: "invalid duration"},
		"Timeout":   {reason: "a negative timeout is invalid", args: []string{"--target=http://x", "--rate=1", "--timeout=-1s"}, want: "invalid timeout"},
		"InFlight":  {reason: "a bound is positive", args: []string{"--target=http://x", "--rate=1", "--max-in-flight=-1"}, want: "invalid max-in-flight"},
		"Arrivals":  {reason: "two kinds of arrivals", args: []string{"--target=http://x", "--rate=1", "--arrivals=odd"}, want: `invalid arrivals "odd"`},
		"Protocol":  {reason: "two protocols", args: []string{"--target=http://x", "--rate=1", "--protocol=udp"}, want: `invalid protocol "udp"`},
		"Bind":      {reason: "an address", args: []string{"--target=http://x", "--rate=1", "--bind=eth0"}, want: `invalid bind "eth0"`},
		"Header":    {reason: "name and value", args: []string{"--target=http://x", "--rate=1", "--header=x"}, want: `invalid header "x"`},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			_, err := execute(t.Context(), tc.args...)
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("%s: error %v, want one with %q", tc.reason, err, tc.want)
			}
		})
	}
}
