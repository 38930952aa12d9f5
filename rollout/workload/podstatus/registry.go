package podstatus

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// registryFaults lists substrings of pull errors that affect a whole registry or repository. Messages
// use the phrase instead of the error, which can contain signed URLs.
var registryFaults = []struct {
	phrase string
	parts  []string
}{
	{"limits the rate of pulls", []string{"toomanyrequests", "too many requests", "pull qps exceeded"}},
	{"refuses the credentials", []string{"401 unauthorized", "403 forbidden", "unauthorized:", "no basic auth credentials"}},
	{"is not available", []string{
		"registry is unavailable", "dial tcp", "i/o timeout", "tls handshake timeout", "connection reset", "x509:",
		"500 internal server error", "502 bad gateway", "503 service unavailable", "504 gateway time",
	}},
}

// registryFault returns the registry problem behind a failed image pull, or "". During a backoff, older
// kubelets report the error only in an event.
func registryFault(waiting *corev1.ContainerStateWaiting, image string, events []corev1.Event) string {
	message := waiting.Message
	if e := newest(events, func(e *corev1.Event) bool { return strings.HasPrefix(e.Message, `Failed to pull image "`+image+`"`) }); e != nil {
		message += " " + e.Message
	}
	message = strings.ToLower(message)
	for _, fault := range registryFaults {
		for _, part := range fault.parts {
			if strings.Contains(message, part) {
				return fault.phrase
			}
		}
	}
	return ""
}
