package parity

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework/parity"
)

// gatewayURL is the gateway's address inside the sandbox.
const gatewayURL = "http://10.0.0.3/"

// A side is one of a script's two namespaces.
type side struct {
	namespace string
	// delay is the Rollout's propagationDelay.
	delay time.Duration
	// versions has the version of each pod that was asked for it, by UID.
	versions sync.Map
	// outagePrefix is the same for both sides, so that their templates are equal.
	outagePrefix string
	// failures and exposure are guarded by the play's mutex.
	failures parity.Failures
	exposure
}

// A version is what a pod answers with.
type version struct{ image, config, secret int }

func (v version) String() string {
	return fmt.Sprintf("image %d with config %d and secret %d", v.image, v.config, v.secret)
}

func (s *side) host() string { return s.namespace + ".example.com" }

func (s *side) meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: s.namespace, Name: name}
}

// write applies or deletes an object. A warning about an object that is being deleted counts as a refusal,
// because it makes the team apply again.
func (s *side) write(ctx context.Context, setup parity.Setup, w parity.Write, replicas int) error {
	o, err := s.render(setup, w.Manifest, replicas)
	if err != nil {
		return err
	}
	if w.Delete {
		return client.IgnoreNotFound(api.Delete(ctx, o, client.PropagationPolicy(metav1.DeletePropagationBackground)))
	}
	var warning string
	err = api.Apply(context.WithValue(ctx, warnings{}, &warning), client.ApplyConfigurationFromUnstructured(o), client.FieldOwner("team"), client.ForceOwnership)
	if err == nil && warning != "" && o.GetDeletionTimestamp() != nil {
		return fmt.Errorf("warning: %s", warning)
	}
	return err
}

// warnings saves the API server's warning in the string that the request's context has for this key.
type warnings struct{}

func (key warnings) HandleWarningHeaderWithContext(ctx context.Context, _ int, _, text string) {
	if warning, ok := ctx.Value(key).(*string); ok {
		*warning = text
	}
}

// request sends one request through the gateway.
func (s *side) request(ctx context.Context) (version, error) { return get(ctx, gatewayURL, s.host()) }

// get sends a request. If a pod answers with an error, it returns both that and the pod's version.
func get(ctx context.Context, url, host string) (v version, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return v, err
	}
	request.Host, request.Close = host, url != gatewayURL
	response, err := inside.Do(request)
	if err != nil {
		return v, err
	}
	defer func() { _ = response.Body.Close() }()
	_, err = fmt.Sscan(response.Header.Get("X-Version"), &v.image, &v.config, &v.secret)
	if body, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusOK {
		return v, fmt.Errorf("%s: %.100q", response.Status, body)
	}
	return v, err
}

// A pod is ready, is not being deleted, and has answered.
type pod struct {
	*corev1.Pod
	version
}

// pods returns the app's pods that can serve.
func (s *side) pods(ctx context.Context) (pods []pod) {
	all := list(ctx, s, &corev1.PodList{}).Items
	for i := range all {
		p := &all[i]
		if p.Labels["app"] != app || p.DeletionTimestamp != nil || len(p.Status.ContainerStatuses) == 0 || !p.Status.ContainerStatuses[0].Ready {
			continue
		}
		v, known := s.versions.Load(p.UID)
		if !known {
			answer, _ := get(ctx, "http://"+net.JoinHostPort(p.Status.PodIP, "8080"), "") // A broken image names itself too.
			if answer.image == 0 {
				continue
			}
			v = answer
			s.versions.Store(p.UID, v)
		}
		pods = append(pods, pod{p, v.(version)})
	}
	return pods
}

// list fills a list from the cache.
func list[L client.ObjectList](ctx context.Context, s *side, l L) L {
	if err := cached.List(context.WithoutCancel(ctx), l, client.InNamespace(s.namespace)); err != nil {
		panic(err) // No verdict would mean anything.
	}
	return l
}
