package controller

import (
	"cmp"
	"context"
	"errors"
	"testing"
	"testing/synctest"

	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
)

func TestEventRecorder(t *testing.T) {
	scheme := daemon.NewScheme()
	for name, tc := range map[string]struct {
		eventtype, reason string
		err               error
		written, passedOn string
	}{
		"Normal":   {eventtype: "Normal", written: "shop Rollout web Step 10%"},
		"Warning":  {eventtype: "Warning", passedOn: "Warning Step 10%"},
		"LessSafe": {eventtype: "Normal", reason: "LessSafe", written: "shop Rollout web LessSafe 10%"},
		"Retry":    {eventtype: "Normal", err: errors.New("refused"), passedOn: "Normal Step 10%"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var written string
			c := fake.NewClientBuilder().WithScheme(scheme).WithInterceptorFuncs(interceptor.Funcs{
				Create: func(_ context.Context, _ client.WithWatch, obj client.Object, _ ...client.CreateOption) error {
					if e := obj.(*eventsv1.Event); tc.err == nil {
						written = e.Namespace + " " + e.Regarding.Kind + " " + e.Regarding.Name + " " + e.Reason + " " + e.Note
					}
					return tc.err
				},
			}).Build()
			fallback := events.NewFakeRecorder(1)
			newEventRecorder(t.Context(), c, fallback).Eventf(newRollout("web"), nil, tc.eventtype, cmp.Or(tc.reason, "Step"), "Release", "%s", "10%")
			synctest.Wait()
			close(fallback.Events)
			if passedOn := <-fallback.Events; written != tc.written || passedOn != tc.passedOn {
				t.Errorf("%s: wrote %q and passed on %q, want %q and %q", name, written, passedOn, tc.written, tc.passedOn)
			}
		})
	}
}
