package people

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// URLKey is the key of a Secret that holds the URL to which a Channel's messages go.
const URLKey = "url"

// ParseURL reads that URL. For many servers it is a password, so no error names more of it
// than the host.
func ParseURL(address string) (*url.URL, error) {
	parsed, err := url.Parse(strings.TrimSpace(address))
	switch {
	case err != nil || parsed.Host == "":
		return nil, &Refusal{Reason: "InvalidURL", Message: "key " + URLKey + " of the Secret is not a URL: set it to the webhook's URL, https://..."}
	case parsed.Scheme != "https" && (parsed.Scheme != "http" || !InCluster(parsed.Hostname())):
		return nil, &Refusal{Reason: "InvalidURL", Message: fmt.Sprintf("the URL to %s must begin with https: http is allowed only for Services in the cluster, such as chat.tools.svc", parsed.Hostname())}
	}
	return parsed, nil
}

// InCluster says whether a host is a Service by its full name.
func InCluster(host string) bool {
	return strings.HasSuffix(host, ".svc") || strings.HasSuffix(host, ".svc.cluster.local")
}

// WithoutURL is an error of the HTTP client without the URL, which it quotes.
func WithoutURL(err error) error {
	if quoting, ok := errors.AsType[*url.Error](err); ok {
		return quoting.Err
	}
	return err
}
