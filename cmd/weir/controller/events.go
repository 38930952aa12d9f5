package controller

import (
	"context"
	"fmt"
	"os"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/record/util"
	"k8s.io/client-go/tools/reference"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/metrics/safe"
	"github.com/weir-dev/weir/rollout"
)

// eventRecorder writes Events without keeping them. The recorder of client-go keeps every Event for
// up to twelve minutes in case it repeats, so its memory grows with the rate of releases. It also drops
// the notes of Events that differ in nothing else, such as the LessSafe warnings of one release.
type eventRecorder struct {
	ctx      context.Context
	client   client.Client
	instance string
	// fallback is the recorder of client-go. It gets the Events that may repeat or need a retry.
	fallback rollout.Recorder
}

func newEventRecorder(ctx context.Context, c client.Client, fallback rollout.Recorder) eventRecorder {
	host, _ := os.Hostname() // The instance is valid without it.
	return eventRecorder{ctx: ctx, client: c, instance: name + "-" + host, fallback: fallback}
}

// Eventf implements rollout.Recorder. It does not wait for the API server.
func (r eventRecorder) Eventf(regarding, related runtime.Object, eventtype, reason, action, note string, args ...any) {
	ref, err := reference.GetReference(r.client.Scheme(), regarding)
	mayRepeat := eventtype == corev1.EventTypeWarning
	if err != nil || related != nil || mayRepeat {
		r.fallback.Eventf(regarding, related, eventtype, reason, action, note, args...)
		return
	}
	now, message := metav1.NowMicro(), fmt.Sprintf(note, args...)
	safe.Go(func() {
		ctx, cancel := context.WithTimeout(r.ctx, reconcileTimeout)
		defer cancel()
		err := r.client.Create(ctx, &eventsv1.Event{
			ObjectMeta: metav1.ObjectMeta{Namespace: ref.Namespace, Name: util.GenerateEventName(ref.Name, now.UnixNano())},
			EventTime:  now, ReportingController: name, ReportingInstance: r.instance,
			Regarding: *ref, Type: eventtype, Reason: reason, Action: action, Note: message,
		})
		if err != nil && r.ctx.Err() == nil {
			r.fallback.Eventf(ref, nil, eventtype, reason, action, "%s", message)
		}
	})
}
