package outage

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Explain adds the likely cause to the error of a query to address that has timed out. It returns other
// errors as they are.
func Explain(err error, address string) error {
	code := status.Code(err)
	// gRPC keeps only the text of a dialer's error, and of a sidecar's HTTP status.
	timedOut := code == codes.Unavailable && (strings.Contains(strings.ToLower(err.Error()), "timeout") ||
		strings.Contains(err.Error(), "timed out") || strings.Contains(err.Error(), context.DeadlineExceeded.Error()))
	if !timedOut && code != codes.DeadlineExceeded && !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return fmt.Errorf(`%s timed out (check that Weir's NetworkPolicy, "weir" by default, allows the port of its pods in the chart value networkPolicy.egress): %w`, address, err)
}
