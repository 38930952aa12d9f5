package release

import (
	"errors"
	"fmt"

	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// follow watches the Rollout from now on. The function that it gives is like await, but looks at
// every version in turn, so it finds a state that is over by the time the test asks for it.
func (s *scene) follow() (next func(what string, ok framework.Condition) *v1alpha1.Rollout) {
	s.t.Helper()
	return (&framework.Fixture{Shop: s.Shop, T: s.t, Timeout: timeout}).Follow()
}

// withBody is the body of a subresource's update.
func withBody(body client.Object) client.SubResourceUpdateOption {
	return client.WithSubResourceBody(body)
}

// key names an object of the shop's namespace.
func (s *scene) key(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: s.Namespace, Name: name}
}

// readiness is what the Ready condition says.
func readiness(r *v1alpha1.Rollout) (reason, message string) {
	if ready := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionReady); ready != nil {
		return ready.Reason, ready.Message
	}
	return "", ""
}

// errorUnless is nil when ok, else what was seen instead.
func errorUnless(ok bool, text string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(text, args...)
}

// errorOf joins what was seen and why it could not be.
func errorOf(seen string, err error) error {
	return errors.Join(errors.New(seen), err)
}

// notes are the texts of the shop's events with a reason.
func (s *scene) notes(reason string) (notes []string) {
	s.t.Helper()
	var events eventsv1.EventList
	must(s.t, s.Admin.List(s.t.Context(), &events, client.InNamespace(s.Namespace)))
	for i := range events.Items {
		if e := &events.Items[i]; e.Reason == reason {
			notes = append(notes, e.Note)
		}
	}
	return notes
}
