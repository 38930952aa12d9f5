package dashboard

import (
	"net/url"
	"strings"

	"github.com/weir-dev/weir/rollout/words"
)

// link is text with an optional URL.
type link struct{ Text, URL string }

// linkOf returns a change reference as a link if it is a whole http or https URL. Anyone who can update the
// workload chooses it, so the text always shows the real host.
func linkOf(ref string) link {
	u, err := url.Parse(ref)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil ||
		strings.ContainsFunc(ref, func(r rune) bool { return r <= ' ' || r > '~' || r == '\\' }) {
		return link{Text: words.Plain(ref)}
	}
	const fullHash, shortHash = 40, 7
	path := u.EscapedPath()
	if at := len(strings.TrimRight(path, "0123456789abcdef")); len(path)-at == fullHash {
		path = path[:at+shortHash]
	}
	return link{Text: u.Host + path, URL: ref}
}
