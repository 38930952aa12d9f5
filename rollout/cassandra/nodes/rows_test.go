package nodes

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

var (
	// capture records test data from a real node, for example -capture 5.0-restarted=127.0.0.1.
	capture = flag.String("capture", "", "NAME=IP of a real node whose rows testdata/NAME.rows.json is to have")
	update  = flag.Bool("update", false, "rewrite the golden files")
)

func TestMain(m *testing.M) {
	flag.Parse()
	if *capture != "" {
		if err := captureRows(*capture); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	os.Exit(m.Run())
}

func captureRows(from string) error {
	name, ip, _ := strings.Cut(from, "=")
	open, err := connect(&net.Dialer{}, Target{IP: ip, Port: 9042})
	if err != nil {
		return err
	}
	defer open.close()
	r, err := readRows(context.Background(), open.(*cqlConnection).session)
	if err != nil {
		return err
	}
	return write(name+".rows.json", r)
}

func write(name string, v any) error {
	text, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join("testdata", name), append(text, '\n'), 0o600)
}

func readGolden[T any](t *testing.T, name string) T {
	t.Helper()
	var v T
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &v); err != nil {
		t.Fatal(err)
	}
	return v
}

// TestRealRows checks answerOf against rows captured from real nodes. Each file is named after the
// Cassandra version and the state of the ring.
func TestRealRows(t *testing.T) {
	for _, name := range []string{"4.1", "5.0-down", "5.0-moved"} {
		t.Run(name, func(t *testing.T) {
			r := readGolden[rows](t, name+".rows.json")
			got := answerOf(&r)
			if *update {
				if err := write(name+".json", got); err != nil {
					t.Fatal(err)
				}
			}
			if diff := cmp.Diff(readGolden[*ring.Answer](t, name+".json"), got); diff != "" {
				t.Errorf("what the node says differs (-want +got):\n%s", diff)
			}
		})
	}
}

func TestDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{"3h": 3 * time.Hour, "10800000ms": 3 * time.Hour, "2d": 48 * time.Hour, "10800000": 3 * time.Hour} {
		if got, ok := duration(text); !ok || got != want {
			t.Errorf("%q is %s, %t; want %s", text, got, ok, want)
		}
	}
	if got, ok := duration(""); ok {
		t.Errorf("nothing is %s", got)
	}
}
