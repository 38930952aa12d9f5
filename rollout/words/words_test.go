package words

import (
	"testing"
	"time"
)

func TestWords(t *testing.T) {
	cases := map[string]struct{ reason, got, want string }{
		"Short":     {"what fits stays", Clip("é", 2), "é"},
		"Clipped":   {"no character is cut in two", Clip("ééé", 5), "é…"},
		"Minutes":   {"0s is omitted", Span(30 * time.Minute), "30m"},
		"Hours":     {"nor 0m", Span(2 * time.Hour), "2h"},
		"Seconds":   {"nonzero units are kept", Span(90 * time.Second), "1m30s"},
		"One":       {"one thing is no plural", Count(1, "pod"), "1 pod"},
		"None":      {"none are", Count(0, "pod"), "0 pods"},
		"Headline":  {"one sentence", Headline("3 of 5 failed. That is a lot."), "3 of 5 failed"},
		"NoSince":   {"an unknown time is omitted", Since(time.Time{}), ""},
		"Line":      {"text from outside cannot move the cursor", Line("a\nb\x1b[0m\u202e é"), "a b[0m é"},
		"Because":   {"nor can a reason", Because("a\nb"), ": a b"},
		"NoBecause": {"nor an unknown reason", Because(""), ""},
	}
	for name, c := range cases {
		if c.got != c.want {
			t.Errorf("%s: %s: got %q, want %q", name, c.reason, c.got, c.want)
		}
	}
}

func TestSanitize(t *testing.T) {
	cases := map[string]struct{ reason, text, want string }{
		"Short":     {reason: "short text is unchanged", text: "abc", want: "abc"},
		"Exact":     {reason: "text of exactly the maximum length is unchanged", text: "abcdefghij", want: "abcdefghij"},
		"Long":      {reason: "long text is truncated", text: "abcdefghijk", want: "abcdefg…"},
		"Character": {reason: "text is truncated at a character boundary", text: "abcdef\u20acghij", want: "abcdef…"},
		"Control":   {reason: "the result has no control characters", text: "a\x1b[1m\nb", want: "a [1m b"},
		"Broken":    {reason: "the result has no invalid UTF-8", text: "a\xff\xfeb", want: "a b"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if got := Sanitize(tc.text, 10); got != tc.want {
				t.Errorf("%s: got %q, want %q", tc.reason, got, tc.want)
			}
		})
	}
}

func TestBytes(t *testing.T) {
	for n, want := range map[int64]string{0: "0 B", 1023: "1023 B", 1024: "1.0 KiB", 10_700_000: "10.2 MiB", 1 << 62: "4.0 EiB"} {
		if got := Bytes(n); got != want {
			t.Errorf("%d: got %q, want %q", n, got, want)
		}
	}
}
