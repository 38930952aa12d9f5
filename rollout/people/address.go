package people

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// URLKey is the Secret key for a Channel's URL.
const URLKey = "url"

// ParseURL parses and validates a Channel's URL. The URL is often a credential, so errors include only its host.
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

// InCluster reports whether host is the qualified name of a Service.
func InCluster(host string) bool {
	return strings.HasSuffix(host, ".svc") || strings.HasSuffix(host, ".svc.cluster.local")
}

// WithoutURL strips the URL from an HTTP client error.
func WithoutURL(err error) error {
	if quoting, ok := errors.AsType[*url.Error](err); ok {
		return quoting.Err
	}
	return err
}
