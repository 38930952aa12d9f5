package shop

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestOutageFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "outage")
	for content, want := range map[string]struct {
		failed  int
		elapsed time.Duration
	}{
		"":        {50, 100 * time.Second},
		"1":       {100, 100 * time.Second},
		"0.25 3s": {25, 150 * time.Second},
	} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		synctest.Test(t, func(t *testing.T) {
			app := New(Config{OutageFile: file, Latency: time.Second, Even: true})
			began, failed := time.Now(), 0
			for range 100 {
				if get(app, "/").StatusCode == http.StatusInternalServerError {
					failed++
				}
			}

			elapsed := time.Since(began)
			if max(failed-want.failed, want.failed-failed) > 2 || (elapsed-want.elapsed).Abs() > 4*time.Second {
				t.Errorf("%q: %d requests failed in %s, want about %+v", content, failed, elapsed, want)
			}
		})
	}
}
