package supervisor

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestParseStat(t *testing.T) {
	type result struct {
		CPU    time.Duration
		RSS    int64
		Failed bool
	}
	page := int64(os.Getpagesize())
	rest := strings.Repeat(" 0", 27) + "\n" // fields 26 to 52
	cases := map[string]struct {
		reason, stat string
		want         result
	}{
		"Plain": {
			reason: "times are in hundredths of a second, memory in pages",
			stat:   "7 (etcd) S 1 7 7 0 -1 4194560 1 0 0 0 150 50 0 0 20 0 9 0 100 1000000 250 18446744073709551615" + rest,
			want:   result{CPU: 2 * time.Second, RSS: 250 * page},
		},
		"StrangeName": {
			reason: "a name may hold spaces and parentheses",
			stat:   "7 (a) S (b) S 1 7 7 0 -1 4194560 1 0 0 0 1 0 0 0 20 0 9 0 100 1000000 1 18446744073709551615" + rest,
			want:   result{CPU: 10 * time.Millisecond, RSS: page},
		},
		"Short":  {reason: "a line without the fields is refused", stat: "7 (etcd) S 1", want: result{Failed: true}},
		"NoName": {reason: "a line without a name is refused", stat: "7 S 1", want: result{Failed: true}},
		"NotANumber": {
			reason: "fields are numbers",
			stat:   "7 (etcd) S 1 7 7 0 -1 4194560 1 0 0 0 x 50 0 0 20 0 9 0 100 1000000 250 1" + rest,
			want:   result{Failed: true},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			mount := t.TempDir()
			dir := filepath.Join(mount, "7")
			if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "stat"), []byte(tc.stat), 0o600)); err != nil {
				t.Fatal(err)
			}
			cpu, rss, err := usage(mount, 7)
			if diff := cmp.Diff(tc.want, result{cpu, rss, err != nil}); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
		})
	}
}

// TestUsage checks that usage can parse the real /proc.
func TestUsage(t *testing.T) {
	_, rss, err := usage("/proc", os.Getpid())
	if err != nil || rss < 1<<20 {
		t.Errorf("got %d bytes and error %v, want some megabytes", rss, err)
	}
}
