package cli

import (
	"context"
	"errors"
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
)

// TestRestartRequest checks what the restart command makes of the controller's answers. It never changes the template.
func TestRestartRequest(t *testing.T) {
	// controller records the request at the first read of the Rollout. At the second, it may have replaced a pod.
	controller := func(isStuck bool) interceptor.Funcs {
		reads := 0
		return interceptor.Funcs{Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, _ ...client.GetOption) error {
			r, ok := obj.(*v1alpha1.Rollout)
			if !ok {
				return c.Get(ctx, key, obj)
			}
			var set appsv1.StatefulSet
			err := errors.Join(c.Get(ctx, key, r), c.Get(ctx, key, &set))
			r.Status.Record.RestartRequest, r.Status.Release.RestartAt = set.Annotations[v1alpha1.RestartRequestAnnotation], new(metav1.Now())
			if isStuck {
				r.Status.Stable.Trouble = "the quota is full"
			}
			if reads++; reads > 1 && !isStuck {
				r.Status.Release.RestartAt = nil
				return c.Delete(ctx, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace, Name: "web-1"}})
			}
			return err
		}}
	}
	forbidden := interceptor.Funcs{Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
		return apierrors.NewForbidden(appsv1.Resource("statefulsets"), "web", errors.New("no"))
	}}
	for name, tc := range map[string]struct {
		funcs interceptor.Funcs
		want  []string
	}{
		"Done":      {controller(false), []string{"web is being restarted; to see how", "pod web-1 is restarted", "another version: web-3 and web-4", "restarted the pods of stable revision web-a", "<nil>"}},
		"Stuck":     {controller(true), []string{"the restart waits: the quota is full", "no pod was replaced for 1s, and the other pods stay: the quota is full"}},
		"Forbidden": {forbidden, []string{"cannot restart StatefulSet web"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStatefulRelease(tc.funcs, func(r *v1alpha1.Rollout, _ *appsv1.StatefulSet) { r.Spec.ProgressDeadline = "1s" })
			w, err := inspect.Read(t.Context(), s.api, s.Rollout)
			if err == nil {
				err = s.restart(t.Context(), w, 0)
			}
			fixture.WantTexts(t, fmt.Sprint(s.state(t), s.printed, err), append(tc.want, "partition=2 restarted=false")...)
		})
	}
}
