// Package probes tells health probes and scrapes from users' requests. Most web frameworks count both alike,
// but a version that answers its probes has proven nothing.
package probes

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/metrics"
)

const (
	grpcHealthCheck      = "/grpc.health.v1.Health/Check"
	defaultPeriodSeconds = 10
)

// Of returns the requests that each pod of a template receives for as long as it runs. The first is the scrape.
func Of(template *corev1.PodTemplateSpec) []metrics.Probe {
	list := []metrics.Probe{{Path: cleanPath(cmp.Or(template.Annotations["prometheus.io/path"], "/metrics"))}}
	containers := slices.Concat(template.Spec.Containers, template.Spec.InitContainers)
	originals := rewrittenByIstio(containers)
	for i := range containers {
		c := &containers[i]
		if c.Name == "istio-proxy" || c.Name == "linkerd-proxy" {
			continue // They answer their probes themselves.
		}
		for _, p := range []*corev1.Probe{c.ReadinessProbe, c.LivenessProbe} {
			if p == nil {
				continue
			}
			path, ok := pathOf(p.ProbeHandler)
			if original, isRewritten := originals[path]; isRewritten {
				path, ok = pathOf(original)
			}
			if ok {
				list = append(list, metrics.Probe{Path: path, Period: time.Duration(cmp.Or(p.PeriodSeconds, defaultPeriodSeconds)) * time.Second})
			}
		}
	}
	return list
}

// Default returns what is assumed of unknown pods. A [Filter] then finds only the conventional health endpoints.
func Default() []metrics.Probe { return Of(&corev1.PodTemplateSpec{}) }

// OfPod is like [Of] for a pod.
func OfPod(pod *corev1.Pod) []metrics.Probe {
	return Of(&corev1.PodTemplateSpec{ObjectMeta: pod.ObjectMeta, Spec: pod.Spec})
}

// pathOf returns the path that a probe requests. ok is false if it sends no request.
func pathOf(h corev1.ProbeHandler) (path string, ok bool) {
	switch {
	case h.HTTPGet != nil:
		return cleanPath(h.HTTPGet.Path), true
	case h.GRPC != nil:
		return grpcHealthCheck, true
	case h.Exec == nil:
		return "", false
	}
	command := strings.Join(h.Exec.Command, " ")
	if grpcCommand.MatchString(command) {
		return grpcHealthCheck, true
	}
	if found := urlInCommand.FindStringSubmatch(command); found != nil {
		return cleanPath(found[1]), true
	}
	return "", !localCommand.MatchString(command) // A script may request any path.
}

var (
	grpcCommand  = regexp.MustCompile(`grpc[-_]health[-_]probe`)
	localCommand = regexp.MustCompile(`^(\S*sh -c )?(\S*/)?(cat|test|\[|ls|stat|find|grep|pgrep|pidof|true)(\s[^;&|]*)?$`)
	urlInCommand = regexp.MustCompile(`https?://[^/\s]+(/[\w./-]*)(?:[\s"'?;]|$)`)
)

func cleanPath(path string) string {
	path, _, _ = strings.Cut(path, "?")
	return "/" + strings.Trim(path, "/")
}

// rewrittenByIstio returns the probes that Istio's agent forwards, by the path at which it receives them.
func rewrittenByIstio(containers []corev1.Container) map[string]corev1.ProbeHandler {
	for i := range containers {
		for _, env := range containers[i].Env {
			var originals map[string]corev1.ProbeHandler
			if env.Name == "ISTIO_KUBE_APP_PROBERS" && json.Unmarshal([]byte(env.Value), &originals) == nil {
				return originals
			}
		}
	}
	return nil
}
