package gateway

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/e2e/sandbox/gateway/alb"
)

// failureDelay is how long an Ingress must fail before it gets an event. A new Service may reach its
// cache after the Ingress that names it.
const failureDelay = time.Second

// wantIngresses sets the Ingresses that are served, each with the error of its group or "".
func (s *statusWriter) wantIngresses(failures map[objectKey]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, now := range failures {
		switch before, ok := s.ingresses[key]; {
		case ok && before == now:
		case now == "":
			s.queue.Add(key)
		default:
			s.queue.AddAfter(key, failureDelay)
		}
	}
	s.ingresses = failures
}

// writeIngress reports an error in an event, or else the address in the status.
func (s *statusWriter) writeIngress(ctx context.Context, key objectKey) error {
	s.mu.Lock()
	failure, ours := s.ingresses[key]
	s.mu.Unlock()
	ingresses := s.core.NetworkingV1().Ingresses(key.namespace)
	ing, err := ingresses.Get(ctx, key.name, metav1.GetOptions{})
	switch {
	case err != nil, !ours:
	case failure != "":
		_, err = s.core.CoreV1().Events(key.namespace).Create(ctx, &corev1.Event{
			ObjectMeta: metav1.ObjectMeta{GenerateName: key.name + "-"},
			InvolvedObject: corev1.ObjectReference{
				APIVersion: networkingv1.SchemeGroupVersion.String(), Kind: kindIngress, Namespace: key.namespace, Name: key.name, UID: ing.UID,
			},
			Type: corev1.EventTypeWarning, Reason: alb.ReasonFailed, Message: failure, LastTimestamp: metav1.Now(),
		}, metav1.CreateOptions{})
	case len(ing.Status.LoadBalancer.Ingress) == 0:
		ing.Status.LoadBalancer.Ingress = []networkingv1.IngressLoadBalancerIngress{{IP: s.address}}
		_, err = ingresses.UpdateStatus(ctx, ing, metav1.UpdateOptions{})
	}
	return wrap(err)
}
