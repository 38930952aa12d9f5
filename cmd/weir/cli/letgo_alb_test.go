package cli

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/daemon"
)

// TestLetGoDrainsALB runs letgo with neither a controller nor a Rollout, on an Ingress that another Rollout splits too.
func TestLetGoDrainsALB(t *testing.T) {
	const (
		key    = "alb.ingress.kubernetes.io/actions.web"
		action = `{"type": "forward", "forwardConfig": {"targetGroups": [{"serviceName": "web", "servicePort": 80%s}]}}`
		other  = "pay pay pay-canary 100 *"
	)
	written, app := fmt.Sprintf(action, ""), map[string]string{"app": "web"}
	ingress := &networkingv1.Ingress{ObjectMeta: metav1.ObjectMeta{
		Name: "shop", Labels: map[string]string{v1alpha1.SplitAnnotation: "active"},
		Annotations: map[string]string{
			key:                    fmt.Sprintf(action, `, "weight": 80}, {"serviceName": "web-canary", "servicePort": 80, "weight": 20`),
			"weir.dev/actions.web": written, v1alpha1.SeqAnnotation: "gone=7", v1alpha1.SplitAnnotation: "gone web web-canary 2000 *;" + other,
		},
	}}
	deployment := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "web"}}
	deployment.Spec.Template.Labels = app
	api := fake.NewClientBuilder().WithScheme(daemon.NewScheme()).WithObjects(ingress, deployment, &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Name: "web-canary", Labels: map[string]string{v1alpha1.ManagedLabel: "gone"}}, Spec: corev1.ServiceSpec{Selector: app},
	}).Build()
	synctest.Test(t, func(t *testing.T) {
		after := func(d time.Duration) map[string]string {
			time.Sleep(d)
			if err := api.Get(t.Context(), client.ObjectKeyFromObject(ingress), ingress); err != nil || ingress.Labels[v1alpha1.SplitAnnotation] != "active" {
				t.Errorf("the Ingress has the labels %v: %v", ingress.Labels, err)
			}
			return ingress.Annotations
		}
		go func() {
			s := rolloutOperations{session: &session{out: io.Discard}, api: api}
			s.Rollout = &v1alpha1.Rollout{}
			if err := s.letGoDeployment(t.Context(), client.ObjectKeyFromObject(deployment), false); err != nil {
				t.Error(err)
			}
		}()
		if got := after(v1alpha1.DefaultPropagationDelay - time.Second)[key]; !strings.Contains(got, `"web-canary","servicePort":80,"weight":0`) {
			t.Errorf("during the delay, the action is %s", got)
		}
		if diff := cmp.Diff(map[string]string{key: written, v1alpha1.SplitAnnotation: other}, after(2*time.Second)); diff != "" {
			t.Errorf("after the delay (-want +got):\n%s", diff)
		}
	})
}
