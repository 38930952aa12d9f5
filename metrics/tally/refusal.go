package tally

import "strings"

// IsRefusal reports whether a series has an HTTP status of 4xx other than a timeout. Such requests are fast and
// come in floods, so their durations say nothing about a version.
func IsRefusal(labels map[string]string) bool {
	for name, value := range labels {
		if len(value) == 3 && value[0] == '4' && value != "408" && value != "499" && (strings.HasSuffix(name, "status") || strings.HasSuffix(name, "code")) {
			return true
		}
	}
	return false
}
