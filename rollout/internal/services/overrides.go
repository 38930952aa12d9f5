package services

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// A push may change a Service to a port or label that only the new version has. While such a Service is
// pinned, Weir overrides its selector and target ports to fit the pinned revision. It saves the user's
// values in v1alpha1.HeldAnnotation.

// targeting holds a Service's selector and target ports.
type targeting struct {
	// selector excludes the revision label.
	selector labels.Set
	// ports maps each portKey to its target port.
	ports map[string]intstr.IntOrString
}

// portKey identifies a Service port, as in "80/TCP".
func portKey(p *corev1.ServicePort) string {
	return fmt.Sprintf("%d/%s", p.Port, cmp.Or(p.Protocol, corev1.ProtocolTCP))
}

// targetPort returns the target port, which defaults to the Service port.
func targetPort(p *corev1.ServicePort) intstr.IntOrString {
	if p.TargetPort == (intstr.IntOrString{}) {
		return intstr.FromInt32(p.Port)
	}
	return p.TargetPort
}

// targetingOf returns a Service's current selector and target ports.
func (w *Workload) targetingOf(service *corev1.Service) targeting {
	f := targeting{selector: w.withoutRevision(service.Spec.Selector), ports: map[string]intstr.IntOrString{}}
	for i := range service.Spec.Ports {
		f.ports[portKey(&service.Spec.Ports[i])] = targetPort(&service.Spec.Ports[i])
	}
	return f
}

func (f targeting) equal(other targeting) bool {
	return maps.Equal(f.selector, other.selector) && maps.Equal(f.ports, other.ports)
}

// selectorEntry is the key of the selector's override. Port overrides use portKey.
const selectorEntry = "selector"

// override is one entry of the annotation: a key, the user's value and Weir's replacement.
type override struct{ what, written, inPlace string }

// overridesOf parses the overrides in a Service's annotation.
func overridesOf(service *corev1.Service) []override {
	var out []override
	for entry := range strings.SplitSeq(service.Annotations[v1alpha1.HeldAnnotation], ";") {
		if words := strings.Fields(entry); len(words) == 3 {
			out = append(out, override{words[0], words[1], words[2]})
		}
	}
	return out
}

// noLabels represents a selector that has only the revision label.
const noLabels = "-"

// selectorText formats a selector as a nonempty string without spaces.
func selectorText(selector labels.Set) string {
	if len(selector) == 0 {
		return noLabels
	}
	return selector.String()
}

// userTargeting returns the selector and target ports as the user wrote them. It undoes each override that
// is still in place.
func (w *Workload) userTargeting(service *corev1.Service) targeting {
	f := w.targetingOf(service)
	for _, h := range overridesOf(service) {
		if h.what != selectorEntry {
			if have, ok := f.ports[h.what]; ok && have.String() == h.inPlace {
				f.ports[h.what] = intstr.Parse(h.written)
			}
			continue
		}
		if written, err := labels.ConvertSelectorToLabelsMap(h.written); err == nil && selectorText(f.selector) == h.inPlace {
			f.selector = written
		}
	}
	return f
}

// hasLostOverride reports whether an overridden field has been set back to the user's value.
func (w *Workload) hasLostOverride(service *corev1.Service) bool {
	f := w.targetingOf(service)
	return slices.ContainsFunc(overridesOf(service), func(h override) bool {
		if h.what == selectorEntry {
			return selectorText(f.selector) == h.written
		}
		target, ok := f.ports[h.what]
		return ok && target.String() == h.written
	})
}

// setTargeting applies f to a Service, and saves the user's values in the annotation where they differ.
func (w *Workload) setTargeting(service *corev1.Service, f, written targeting) {
	hash, pinned := service.Spec.Selector[w.RevisionLabel]
	var kept []string
	note := func(what, written, inPlace string) {
		if written != inPlace {
			kept = append(kept, what+" "+written+" "+inPlace)
		}
	}
	note(selectorEntry, selectorText(written.selector), selectorText(f.selector))
	service.Spec.Selector = maps.Clone(f.selector)
	if pinned {
		service.Spec.Selector[w.RevisionLabel] = hash
	}
	for i := range service.Spec.Ports {
		p := &service.Spec.Ports[i]
		target := f.ports[portKey(p)]
		if target != targetPort(p) {
			p.TargetPort = target
		}
		old := written.ports[portKey(p)]
		note(portKey(p), old.String(), target.String())
	}
	if len(kept) == 0 {
		delete(service.Annotations, v1alpha1.HeldAnnotation)
		return
	}
	metav1.SetMetaDataAnnotation(&service.ObjectMeta, v1alpha1.HeldAnnotation, strings.Join(kept, ";"))
}

// listens reports whether a template declares a port, by number or name, as a container port or in a probe.
func listens(t *corev1.PodTemplateSpec, port intstr.IntOrString) bool {
	return slices.ContainsFunc(slices.Concat(t.Spec.Containers, t.Spec.InitContainers), func(c corev1.Container) bool {
		if slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return isPort(p, port) }) {
			return true
		}
		return slices.ContainsFunc([]*corev1.Probe{c.ReadinessProbe, c.LivenessProbe, c.StartupProbe}, func(p *corev1.Probe) bool {
			return p != nil && port.Type == intstr.Int && (p.HTTPGet != nil && p.HTTPGet.Port == port ||
				p.TCPSocket != nil && p.TCPSocket.Port == port || p.GRPC != nil && p.GRPC.Port == port.IntVal)
		})
	})
}

// fit returns the selector and target ports that a Service needs to reach the pods of a revision.
//
// The newest revision normally gets the user's values. The stable revision gets a different port only if
// the newest template declares the user's port, and the stable template instead declares the Service's
// previous port, or a counterpart if that is unknown. A Service that fits neither template stays unchanged.
func (w *Workload) fit(service *corev1.Service, revision string) targeting {
	if revision == v1alpha1.PinBoth {
		revision = w.Rollout.Status.Stable.Revision // If the Service cannot fit both revisions, stable wins.
	}
	written := w.userTargeting(service)
	newest, of := w.templateOf(""), w.templateOf(revision)
	if newest == nil || of == nil {
		return written
	}
	out := targeting{selector: w.fitSelector(service, written.selector, of), ports: maps.Clone(written.ports)}
	had := w.knownPorts(service, of == newest)
	for key, target := range written.ports {
		if listens(of, target) || of != newest && !listens(newest, target) {
			continue
		}

		candidates := had[key]
		if revision != w.Rollout.Status.Stable.Revision || len(candidates) == 0 {
			// Only the ports of stable are recorded, and a new Rollout may have missed those too.
			candidates = append(candidates, counterparts(target, newest, of)...)
		}

		for _, other := range candidates {
			if listens(of, other) {
				out.ports[key] = other
				break
			}
		}
	}
	return out
}

// counterparts returns the container ports of another template that have the role of a port in t: they have its name,
// or each is the only port of the same container and has none.
func counterparts(port intstr.IntOrString, t, other *corev1.PodTemplateSpec) []intstr.IntOrString {
	var found []intstr.IntOrString

	for _, c := range t.Spec.Containers {
		i := slices.IndexFunc(c.Ports, func(p corev1.ContainerPort) bool { return isPort(p, port) })
		j := slices.IndexFunc(other.Spec.Containers, func(o corev1.Container) bool { return o.Name == c.Name })
		if i < 0 || j < 0 {
			continue
		}

		others := other.Spec.Containers[j].Ports
		for _, p := range others {
			isAlike := p.Name == c.Ports[i].Name && p.Protocol == c.Ports[i].Protocol
			isOnlyPort := len(others) == 1 && len(c.Ports) == 1
			isUnambiguous := p.Name != "" || isOnlyPort

			if isAlike && isUnambiguous {
				found = append(found, intstr.FromInt32(p.ContainerPort))
			}
		}
	}

	return found
}

// isPort reports whether a target port names a container port.
func isPort(p corev1.ContainerPort, target intstr.IntOrString) bool {
	if target.Type == intstr.String {
		return p.Name == target.StrVal
	}

	return p.ContainerPort == target.IntVal
}

// fitSelector adapts a selector to a template if it was written for the other revision. A selector that
// matches neither revision is meant for another workload and stays unchanged.
func (w *Workload) fitSelector(service *corev1.Service, written labels.Set, of *corev1.PodTemplateSpec) labels.Set {
	other := w.templateOf("")
	if of == other {
		other = w.templateOf(w.Rollout.Status.Stable.Revision)
	}
	inPlace := w.withoutRevision(service.Spec.Selector)
	switch {
	case matches(written, of):
		return written
	case len(inPlace) > 0 && matches(inPlace, of):
		return inPlace
	case other == nil || !matches(written, other):
		return written
	}
	out := w.ownLabels(of)
	for key := range written {
		if value, ok := of.Labels[key]; ok {
			out[key] = value
		}
	}
	return out
}

// ownLabels returns the labels that distinguish the workload's pods, taken from its immutable selector.
// They keep an unpinned Service from having an empty selector, or one that matches other workloads.
func (w *Workload) ownLabels(of *corev1.PodTemplateSpec) labels.Set {
	out := labels.Merge(nil, w.MatchLabels)
	if len(out) == 0 { // The workload uses only matchExpressions, which Services do not support.
		out = w.withoutRevision(of.Labels)
	}
	return out
}

// matches reports whether a selector matches the pods of a template.
func matches(selector labels.Set, t *corev1.PodTemplateSpec) bool {
	return selector.AsSelector().Matches(labels.Set(t.Labels))
}

// knownPorts returns, by portKey, the current target ports of an overridden Service, and the target ports
// recorded for the stable revision.
func (w *Workload) knownPorts(service *corev1.Service, isForNewest bool) map[string][]intstr.IntOrString {
	out := map[string][]intstr.IntOrString{}
	if _, ok := service.Annotations[v1alpha1.HeldAnnotation]; ok {
		for key, target := range w.targetingOf(service).ports {
			out[key] = append(out[key], target)
		}
	}
	if isForNewest {
		return out // The ports in the status belong to an older revision.
	}
	var lines, others []string
	for _, line := range w.Rollout.Status.Traffic.Ports {
		if name, port, _ := strings.Cut(line, ":"); name == service.Name {
			lines = append(lines, port)
		} else {
			others = append(others, port)
		}
	}
	if len(lines) == 0 {
		lines = others // The Service may have been renamed.
	}
	for _, line := range lines {
		key, target, _ := strings.Cut(line, "=")
		if len(lines) == 1 && len(service.Spec.Ports) == 1 {
			key = portKey(&service.Spec.Ports[0]) // The Service's only port may have been renumbered.
		}
		out[key] = append(out[key], intstr.Parse(target))
	}
	return out
}

// portLines formats a Service's target ports for status.traffic.ports.
func (w *Workload) portLines(service *corev1.Service) []string {
	ports := w.targetingOf(service).ports
	out := make([]string, 0, len(ports))
	for _, key := range slices.Sorted(maps.Keys(ports)) {
		target := ports[key]
		out = append(out, key+"="+target.String())
	}
	return out
}

// missesCanary reports whether a Service, as its user wrote it, has a selector or a port that fits
// the workload's template and not the canary's.
func (w *Workload) missesCanary(service *corev1.Service) bool {
	newest, canary := w.templateOf(""), w.templateOf(w.Rollout.Status.Canary.Revision)
	if newest == nil || canary == nil {
		return false
	}
	written := w.userTargeting(service)
	for _, port := range written.ports {
		if listens(newest, port) && !listens(canary, port) {
			return true
		}
	}
	return matches(written.selector, newest) && !matches(written.selector, canary)
}

// RestoreOverrides gives a Service back the selector and target ports that its user wrote, if that
// selector matches the pods of a template.
func (w *Workload) RestoreOverrides(service *corev1.Service, t *corev1.PodTemplateSpec) {
	if written := w.userTargeting(service); matches(written.selector, t) {
		w.setTargeting(service, written, written)
	}
}
