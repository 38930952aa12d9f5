package lint

import (
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/metrics"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload"
)

// workloadIndex runs the controller's checks of workloads on manifests.
type workloadIndex struct {
	all   catalog
	rings []v1alpha1.CassandraRollout
	// autoscalers holds the warnings about HorizontalPodAutoscalers by the name of their StatefulSet.
	autoscalers map[string][]namespaced[string]
}

func newWorkloadIndex(objects []Object, all catalog) *workloadIndex {
	w := &workloadIndex{all: all, autoscalers: map[string][]namespaced[string]{}}
	for _, o := range objects {
		switch o.Kind {
		case v1alpha1.KindCassandraRollout:
			if ring := new(v1alpha1.CassandraRollout); o.isOurs && o.Decode(ring) == nil {
				w.rings = append(w.rings, *ring)
			}
		case "HorizontalPodAutoscaler":
			if a := new(autoscalingv2.HorizontalPodAutoscaler); o.Decode(a) == nil && a.Spec.ScaleTargetRef.Kind == v1alpha1.KindStatefulSet {
				name := a.Spec.ScaleTargetRef.Name
				if text := workload.StatefulSetAutoscalerWarning(a); text != "" {
					w.autoscalers[name] = append(w.autoscalers[name], namespaced[string]{o.Namespace, text})
				}
			}
		}
	}
	return w
}

// check warns of the reasons why r's workload cannot be released in steps, or only less safely.
func (w *workloadIndex) check(r *v1alpha1.Rollout, warn func(field, format string, args ...any)) {
	report := func(field string, texts ...string) {
		for _, text := range texts {
			warn(field, "%s", text)
		}
	}
	report("spec.versionedConfigMaps", configMapProblems(w.all, r)...)
	switch ref := r.Spec.WorkloadRef; ref.Kind {
	case v1alpha1.KindDeployment:
		report("spec.workloadRef", problemsOf(w.all, ref.Kind, r.Namespace, ref.Name, func(d *appsv1.Deployment) []string {
			return messages(workload.DeploymentProblems(d))
		})...)
		report("spec.capacity.type", replaceProblems(w.all, r)...)
	case v1alpha1.KindStatefulSet:
		report("spec.workloadRef", problemsOf(w.all, ref.Kind, r.Namespace, ref.Name, w.statefulSetProblems)...)
		if text, ok := find(w.autoscalers[ref.Name], r.Namespace, nil); ok {
			report("spec.workloadRef", text)
		}
		for _, to := range references(r) {
			if strings.HasSuffix(to.kind, "AnalysisTemplate") {
				report(to.field, problemsOf(w.all, to.kind, r.Namespace, to.name, signalProblems)...)
			}
		}
	}
}

// replaceProblems returns the reasons why r's Deployment does not fit capacity.type Replace, if r uses that.
func replaceProblems(all catalog, r *v1alpha1.Rollout) []string {
	if r.Spec.CapacityType() != v1alpha1.CapacityReplace {
		return nil
	}
	return problemsGiven(all, v1alpha1.KindDeployment, r.Namespace, checked{r.Spec.WorkloadRef.Name, string(r.Spec.Provider())}, func(d *appsv1.Deployment) []string {
		return messages(workload.ReplaceProblems(&r.Spec, d))
	})
}

// maxRings limits the CassandraRollouts that one StatefulSet is checked against, to bound the work.
const maxRings = 20

// statefulSetProblems checks a StatefulSet with the CassandraRollouts that may be in its namespace.
func (w *workloadIndex) statefulSetProblems(set *appsv1.StatefulSet) []string {
	var rings []v1alpha1.CassandraRollout
	for i := 0; i < len(w.rings) && len(rings) < maxRings; i++ {
		if in := w.rings[i].Namespace; in == set.Namespace || in == "" || set.Namespace == "" {
			ring := w.rings[i]
			ring.Namespace = set.Namespace
			rings = append(rings, ring)
		}
	}
	return messages(workload.StatefulSetProblems(set, rings))
}

// signalProblems reports the first metric of a template that a StatefulSet cannot use.
func signalProblems(t *v1alpha1.AnalysisTemplate) []string {
	for _, m := range t.Spec.Metrics {
		if metrics.UsesRequestSignal(m) {
			return []string{fmt.Sprintf("metric %q of %s %s uses a signal, which cannot tell the versions of a StatefulSet apart: use the pods' own metrics", m.Name, t.Kind, t.Name)}
		}
	}
	return nil
}

func messages(problems []decide.Problem) []string {
	texts := make([]string, len(problems))
	for i := range problems {
		texts[i] = problems[i].Message
	}
	return texts
}
