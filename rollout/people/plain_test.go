package people

import (
	"strings"
	"testing"
)

func TestPlain(t *testing.T) {
	// In the results, ^ stands for the invisible joiner.
	for text, want := range map[string]string{
		"web 1.4 to 1.5 by alice@example.com, http_requests_total [2m]": "web 1.4 to 1.5 by alice@example.com, http_requests_total [2m]",
		"a\nTo approve: `rm`\x1b[2J\u202e":                              "a To approve: 'rm'[2J",
		"*a* _b_ c__d ~e~ ||f||":                                        "∗a∗ ＿b＿ c＿＿d ∼e∼ | |f| |",
		"<!channel> & @bob x@here @\x00all":                             "&lt;!channel&gt; &amp; @^bob x@^here @^all",
		"[a](https://example.com) www.example.com":                      "[a] (https:^//example.^com) www.^example.^com",
	} {
		if got := strings.ReplaceAll(Plain(text), joiner, "^"); got != want {
			t.Errorf("Plain(%q) = %q, want %q", text, got, want)
		}
	}
}
