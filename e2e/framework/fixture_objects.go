package framework

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Meta returns the metadata of an object in the shop's namespace.
func (s *Shop) Meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: s.Namespace, Name: name}
}

// Get reads an object of the shop's namespace.
func (f *Fixture) Get(name string, into client.Object) {
	f.T.Helper()
	f.Must(f.Admin.Get(f.T.Context(), f.Key(name), into))
}

// Create creates an object as the administrator.
func (f *Fixture) Create(object client.Object) {
	f.T.Helper()
	f.Must(f.Admin.Create(f.T.Context(), object))
}

// Delete deletes an object as the administrator, and does not wait until it is gone.
func (f *Fixture) Delete(object client.Object) {
	f.T.Helper()
	f.Must(f.Admin.Delete(f.T.Context(), object))
}

// MustKubectl runs kubectl as a user in the shop's namespace, and returns its output.
func (f *Fixture) MustKubectl(user User, stdin string, args ...string) string {
	f.T.Helper()
	out, _, err := f.Kubectl(f.T.Context(), user, stdin, append([]string{"--namespace", f.Namespace}, args...)...)
	f.Must(err)
	return out
}

// Scale sets the replicas of the Deployment.
func (f *Fixture) Scale(replicas int32) {
	f.T.Helper()
	f.Must(f.EditDeployment(f.T.Context(), func(d *appsv1.Deployment) { d.Spec.Replicas = &replicas }))
}

// ErrorAnalysis creates the template of ErrorsTemplate, and returns the analysis that uses it.
func (f *Fixture) ErrorAnalysis() *v1alpha1.Analysis {
	f.T.Helper()
	analysis, err := f.ErrorsTemplate(f.T.Context())
	f.Must(err)
	return analysis
}

// Eventually calls [Eventually] with the fixture's test and timeout.
func (f *Fixture) Eventually(what string, check func(context.Context) error) {
	f.T.Helper()
	Eventually(f.T, f.Timeout, what, check)
}

// AwaitGone waits until the API server no longer has an object.
func (f *Fixture) AwaitGone(object client.Object) {
	f.T.Helper()
	f.Eventually(fmt.Sprintf("%T %s to be gone", object, object.GetName()), func(ctx context.Context) error {
		if err := f.Admin.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil {
			return client.IgnoreNotFound(err)
		}
		return errors.New("it exists")
	})
}

// Events returns the notes of the events with a reason in the shop's namespace.
func (f *Fixture) Events(reason string) (notes []string) {
	f.T.Helper()
	var events eventsv1.EventList
	f.Must(f.Admin.List(f.T.Context(), &events, client.InNamespace(f.Namespace)))
	for i := range events.Items {
		if e := &events.Items[i]; e.Reason == reason {
			notes = append(notes, e.Note)
		}
	}
	return notes
}

// NoWarningsFromNow returns a function that checks that no object in the namespace has got a Warning event in
// the meantime, except with the given reasons.
func (f *Fixture) NoWarningsFromNow(except ...string) (check func()) {
	list := func() []eventsv1.Event {
		var events eventsv1.EventList
		f.Must(f.Admin.List(f.T.Context(), &events, client.InNamespace(f.Namespace), client.MatchingFields{"type": "Warning"}))
		return events.Items
	}
	before := list()
	except = append(except, "Unhealthy") // The kubelet also probes pods that start or terminate.
	return func() {
		f.T.Helper()
		for _, e := range list() {
			if !slices.Contains(except, e.Reason) && !slices.ContainsFunc(before, func(b eventsv1.Event) bool { return b.UID == e.UID }) {
				f.T.Errorf("%s %s has the Warning %s: %s", e.Regarding.Kind, e.Regarding.Name, e.Reason, e.Note)
			}
		}
	}
}

// AwaitEvent waits for an event with a reason, whose note contains a text.
func (f *Fixture) AwaitEvent(reason, text string) {
	f.T.Helper()
	f.Eventually(fmt.Sprintf("an event %s with %q", reason, text), func(context.Context) error {
		notes := f.Events(reason)
		return Expect(slices.ContainsFunc(notes, func(note string) bool { return strings.Contains(note, text) }), "the notes are %q", notes)
	})
}
