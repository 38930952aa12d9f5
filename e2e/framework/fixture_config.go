package framework

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// Fetch returns the body of a pod's response to a GET request, whatever its status.
func (s *Sandbox) Fetch(ctx context.Context, pod *corev1.Pod, port, path string) ([]byte, error) {
	if pod.Status.PodIP == "" {
		return nil, fmt.Errorf("pod %s has no address", pod.Name)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+net.JoinHostPort(pod.Status.PodIP, port)+path, nil)
	if err != nil {
		return nil, err
	}
	response, err := s.Transport().RoundTrip(request)
	if err != nil {
		return nil, fmt.Errorf("cannot reach pod %s: %w", pod.Name, err)
	}
	defer response.Body.Close() //nolint:errcheck // It is only read.
	return io.ReadAll(response.Body)
}

// AllPods returns the shop's pods of all revisions that are not being deleted.
func (f *Fixture) AllPods() []corev1.Pod {
	f.T.Helper()
	var list corev1.PodList
	f.Must(f.Admin.List(f.T.Context(), &list, client.InNamespace(f.Namespace), client.MatchingLabels(Labels())))
	return slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return p.DeletionTimestamp != nil })
}

// AwaitVersions waits until all pods are ready and answer with these versions, in any order. If VERSION
// comes from a ConfigMap, that shows which content each process has read.
func (f *Fixture) AwaitVersions(want ...string) {
	f.T.Helper()
	want = slices.Sorted(slices.Values(want))
	f.AwaitTraffic(fmt.Sprint("the pods to answer with ", want), func(ctx context.Context) error {
		var got []string
		for _, pod := range f.AllPods() {
			if !isReady(&pod) {
				return fmt.Errorf("pod %s is not ready", pod.Name)
			}
			body, err := f.Fetch(ctx, &pod, "8080", "/")
			if err != nil {
				return err
			}
			var answer struct{ Version string }
			if err := json.Unmarshal(body, &answer); err != nil {
				return err
			}
			got = append(got, answer.Version)
		}
		slices.Sort(got)
		return Expect(slices.Equal(got, want), "they answer with %q", got)
	})
}

// AwaitVersioned waits until the Rollout is stable and all pods have versioned ConfigMaps. Opting in takes
// a release, which must be able to pass its steps.
func (f *Fixture) AwaitVersioned() (r *v1alpha1.Rollout) {
	f.T.Helper()
	f.Eventually("all pods to have versioned ConfigMaps", func(ctx context.Context) (err error) {
		pods := f.AllPods()
		if r, err = f.Rollout(ctx); err != nil {
			return err
		}
		versioned := len(pods) > 0 && !slices.ContainsFunc(pods, func(p corev1.Pod) bool { return p.Labels[v1alpha1.ConfigLabel] == "" })
		return Expect(versioned && State(r) == v1alpha1.ReasonStable, "%s", Describe(r))
	})
	return r
}

// AwaitKept waits until Weir has recorded the ConfigMaps of a revision.
func (f *Fixture) AwaitKept(revision string) {
	f.T.Helper()

	f.Eventually("the ConfigMaps of revision "+revision+" to be kept", func(ctx context.Context) error {
		var index v1alpha1.ConfigIndex
		if err := f.Admin.Get(ctx, f.Key(v1alpha1.ConfigIndexName), &index); err != nil {
			return err
		}

		for _, workload := range index.Workloads {
			if _, ok := workload.Revisions[revision]; ok {
				return nil
			}
		}

		return fmt.Errorf("the index has %v", index.Workloads)
	})
}

// Mentions is met when the message of the Ready condition contains all texts.
func Mentions(texts ...string) Condition {
	return func(r *v1alpha1.Rollout) bool {
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(Message(r), text) })
	}
}
