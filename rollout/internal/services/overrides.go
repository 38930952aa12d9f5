package services

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// A push may turn a Service to what only its new version has: a port at which the old one does
// not listen, or a label that its pods lack. As long as one version alone has the Service, it is
// written as that version needs it, and an annotation keeps what its user wrote.

// front is what of a Service depends on the version behind it.
type front struct {
	// selector without the hash of a revision.
	selector labels.Set
	// ports are where each port leads, by number and protocol.
	ports map[string]intstr.IntOrString
}

// portKey tells the ports of a Service apart.
func portKey(p *corev1.ServicePort) string {
	protocol := p.Protocol
	if protocol == "" {
		protocol = corev1.ProtocolTCP
	}
	return fmt.Sprintf("%d/%s", p.Port, protocol)
}

// leadsTo is where a port of a Service leads.
func leadsTo(p *corev1.ServicePort) intstr.IntOrString {
	if p.TargetPort == (intstr.IntOrString{}) {
		return intstr.FromInt32(p.Port)
	}
	return p.TargetPort
}

// frontOf is what a Service has.
func (w *Workload) frontOf(service *corev1.Service) front {
	f := front{selector: w.withoutHash(service.Spec.Selector), ports: map[string]intstr.IntOrString{}}
	for i := range service.Spec.Ports {
		f.ports[portKey(&service.Spec.Ports[i])] = leadsTo(&service.Spec.Ports[i])
	}
	return f
}

// equal tells whether two are the same.
func (f front) equal(other front) bool {
	return maps.Equal(f.selector, other.selector) && maps.Equal(f.ports, other.ports)
}

// selectorEntry is the entry of the annotation that is about the selector; the others are
// about ports, by their keys.
const selectorEntry = "selector"

// held is one entry of the annotation: what the user wrote, and what is in its place.
type held struct{ what, written, inPlace string }

// heldIn reads the annotation of a Service.
func heldIn(service *corev1.Service) []held {
	var out []held
	for entry := range strings.SplitSeq(service.Annotations[v1alpha1.HeldAnnotation], ";") {
		if words := strings.Fields(entry); len(words) == 3 {
			out = append(out, held{words[0], words[1], words[2]})
		}
	}
	return out
}

// noLabels stands for a selector that asks for nothing but the hash.
const noLabels = "-"

// selectorText writes a selector as one word.
func selectorText(selector labels.Set) string {
	if len(selector) == 0 {
		return noLabels
	}
	return selector.String()
}

// writtenOf is what the user wrote of a Service. What is in place of it counts for that as long
// as nobody has written something else.
func (w *Workload) writtenOf(service *corev1.Service) front {
	f := w.frontOf(service)
	for _, h := range heldIn(service) {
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

// wrongIn tells whether somebody has written again what Weir had put something else in the
// place of.
func (w *Workload) wrongIn(service *corev1.Service) bool {
	f := w.frontOf(service)
	return slices.ContainsFunc(heldIn(service), func(h held) bool {
		if h.what == selectorEntry {
			return selectorText(f.selector) == h.written
		}
		leads, ok := f.ports[h.what]
		return ok && leads.String() == h.written
	})
}

// put a front into a Service, and keep what the user wrote where that is something else.
func (w *Workload) put(service *corev1.Service, f, written front) {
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
		leads := f.ports[portKey(p)]
		if leads != leadsTo(p) {
			p.TargetPort = leads
		}
		old := written.ports[portKey(p)]
		note(portKey(p), old.String(), leads.String())
	}
	if len(kept) == 0 {
		delete(service.Annotations, v1alpha1.HeldAnnotation)
		return
	}
	if service.Annotations == nil {
		service.Annotations = map[string]string{}
	}
	service.Annotations[v1alpha1.HeldAnnotation] = strings.Join(kept, ";")
}

// listens tells whether a template says that its pods listen at a port, by its number or its
// name: among the ports of a container, or where it is probed.
func listens(t *corev1.PodTemplateSpec, port intstr.IntOrString) bool {
	return slices.ContainsFunc(slices.Concat(t.Spec.Containers, t.Spec.InitContainers), func(c corev1.Container) bool {
		if slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool {
			return port.Type == intstr.String && p.Name == port.StrVal || port.Type == intstr.Int && p.ContainerPort == port.IntVal
		}) {
			return true
		}
		return slices.ContainsFunc([]*corev1.Probe{c.ReadinessProbe, c.LivenessProbe, c.StartupProbe}, func(p *corev1.Probe) bool {
			return p != nil && port.Type == intstr.Int && (p.HTTPGet != nil && p.HTTPGet.Port == port ||
				p.TCPSocket != nil && p.TCPSocket.Port == port || p.GRPC != nil && p.GRPC.Port == port.IntVal)
		})
	})
}

// fit is what a Service has to have for the pods of a revision.
//
// For the version of the workload's template that is what the user wrote. For the stable one it
// is something else only where the templates show it: the new one has what was written, the
// stable one has not, and has what the Service had when it became stable. So a Service that is
// only odd stays as it is.
func (w *Workload) fit(service *corev1.Service, revision string) front {
	if revision == v1alpha1.PinBoth {
		revision = w.Rollout.Status.Stable.Revision // If it cannot fit both, stable has to serve.
	}
	written := w.writtenOf(service)
	newest, of := w.templateOf(""), w.templateOf(revision)
	if newest == nil || of == nil {
		return written
	}
	out := front{selector: w.fitSelector(service, written.selector, of), ports: maps.Clone(written.ports)}
	had := w.hadPorts(service)
	for key, leads := range written.ports {
		if listens(of, leads) || of != newest && !listens(newest, leads) {
			continue
		}
		for _, other := range had[key] {
			if other.remembered && of == newest { // That is of an older version.
				continue
			}
			if listens(of, other.leads) {
				out.ports[key] = other.leads
				break
			}
		}
	}
	return out
}

// fitSelector is a selector with the labels of a template's pods, if it is made for those of
// the other version. One that takes the pods of neither is somebody else's.
func (w *Workload) fitSelector(service *corev1.Service, written labels.Set, of *corev1.PodTemplateSpec) labels.Set {
	other := w.templateOf("")
	if of == other {
		other = w.templateOf(w.Rollout.Status.Stable.Revision)
	}
	inPlace := w.withoutHash(service.Spec.Selector)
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

// ownLabels are labels that pods of a template have and those of other workloads have not: what
// the Deployment selects by, which never changes. So no Service is left without a selector when
// the hash goes, nor with what all pods of an application have.
func (w *Workload) ownLabels(of *corev1.PodTemplateSpec) labels.Set {
	out := labels.Merge(nil, w.MatchLabels)
	if len(out) == 0 { // It selects by expressions, which a Service cannot.
		out = w.withoutHash(of.Labels)
	}
	return out
}

// matches tells whether a selector takes the pods of a template.
func matches(selector labels.Set, t *corev1.PodTemplateSpec) bool {
	return selector.AsSelector().Matches(labels.Set(t.Labels))
}

// hadPort is where a port of a Service has led: now, or when the stable version became that.
type hadPort struct {
	leads      intstr.IntOrString
	remembered bool
}

// hadPorts are where the ports of a Service are known to have led.
func (w *Workload) hadPorts(service *corev1.Service) map[string][]hadPort {
	out := map[string][]hadPort{}
	if _, ok := service.Annotations[v1alpha1.HeldAnnotation]; ok {
		for key, leads := range w.frontOf(service).ports {
			out[key] = append(out[key], hadPort{leads: leads})
		}
	}
	var lines []string
	for _, line := range w.Rollout.Status.Traffic.Ports {
		if name, port, _ := strings.Cut(line, ":"); name == service.Name {
			lines = append(lines, port)
		}
	}
	for _, line := range lines {
		key, leads, _ := strings.Cut(line, "=")
		if len(lines) == 1 && len(service.Spec.Ports) == 1 {
			key = portKey(&service.Spec.Ports[0]) // Callers may know it by another number now.
		}
		out[key] = append(out[key], hadPort{leads: intstr.Parse(leads), remembered: true})
	}
	return out
}

// portLines say where the ports of a Service lead, as status.traffic.ports does.
func (w *Workload) portLines(service *corev1.Service) []string {
	ports := w.frontOf(service).ports
	out := make([]string, 0, len(ports))
	for _, key := range slices.Sorted(maps.Keys(ports)) {
		leads := ports[key]
		out = append(out, key+"="+leads.String())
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
	written := w.writtenOf(service)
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
	if written := w.writtenOf(service); matches(written.selector, t) {
		w.put(service, written, written)
	}
}
