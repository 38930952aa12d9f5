package decide

import (
	"strings"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// RestartRequest returns a value for the annotation weir.dev/restart-request. It names the Rollout's UID, so that a
// reinstall or a restore does not repeat the restart, and a time after that of the last request, so that
// 'kubectl rollout undo' does not by bringing back an old annotation.
func RestartRequest(rollout *v1alpha1.Rollout, now time.Time) string {
	if last := requestTime(rollout, rollout.Status.Record.RestartRequest); !now.After(last) {
		now = last.Add(time.Nanosecond)
	}
	return string(rollout.UID) + "/" + now.UTC().Format(time.RFC3339Nano)
}

// requestTime returns the time of a request, or zero if it is malformed or for another Rollout.
func requestTime(rollout *v1alpha1.Rollout, request string) time.Time {
	text, isOwn := strings.CutPrefix(request, string(rollout.UID)+"/")
	if !isOwn || len(request) > maxRestartRequest {
		return time.Time{}
	}
	at, _ := time.Parse(time.RFC3339Nano, text)
	return at
}

// hasNewRequest reports whether the workload has a request for a restart that Weir can act on, and has not yet.
func (o *observation) hasNewRequest() bool {
	request, last := o.in.Target.RestartRequest, o.st.Record.RestartRequest
	return request != last && requestTime(o.in.Rollout, request).After(requestTime(o.in.Rollout, last)) && o.mayRestart()
}
