package controller

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// newLogReader returns a function that reads the log of a pod, which the manager's client cannot do.
func newLogReader(mgr manager.Manager) (func(context.Context, *corev1.Pod, *corev1.PodLogOptions) ([]byte, error), error) {
	core, err := typedcorev1.NewForConfigAndClient(mgr.GetConfig(), mgr.GetHTTPClient())
	if err != nil {
		return nil, fmt.Errorf("cannot make the client for logs: %w", err)
	}
	return func(ctx context.Context, pod *corev1.Pod, options *corev1.PodLogOptions) ([]byte, error) {
		return core.Pods(pod.Namespace).GetLogs(pod.Name, options).Do(ctx).Raw()
	}, nil
}
