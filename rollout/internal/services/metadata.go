package services

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// copiedAnnotation stores, on the canary Service, a digest of the metadata copied from the user's
// Service. Comparing the two Services would not work, because controllers and webhooks write to both.
const copiedAnnotation = "weir.dev/copied"

// managedByLabel names the tool that an object comes from.
const managedByLabel = "app.kubernetes.io/managed-by"

// trackingDomains lists the label and annotation domains that deployment tools use to track their objects. If they
// were copied, the tool would prune the canary Service or show it as coming from Git. app.kubernetes.io/instance
// is safe to copy: Argo CD may track by it, but ignores objects that have an owner.
var trackingDomains = []string{
	"applyset.kubernetes.io", "argoproj.io", "carvel.dev", "cattle.io", "cli-utils.sigs.k8s.io", "config.k8s.io", "configmanagement.gke.io",
	"configsync.gke.io", "fluxcd.io", "k14s.io", "kots.io", "kubectl.kubernetes.io", "meta.helm.sh", "pulumi.com", "skaffold.dev", "werf.io", v1alpha1.GroupVersion.Group,
}

// exclusiveDomains lists the label and annotation domains that claim a unique external resource, such as a DNS name,
// or that the API server accepts only on a LoadBalancer Service.
var exclusiveDomains = []string{
	"consul.hashicorp.com", "dns.alpha.kubernetes.io", "external-dns.alpha.kubernetes.io", "external-dns.kubernetes.io", "getambassador.io",
	"kube-vip.io", "metallb.io", "metallb.universe.tf", "mirror.linkerd.io", "networking.gke.io", "service.alpha.openshift.io",
	"service.beta.kubernetes.io", "service.beta.openshift.io", "service.cilium.io", "skupper.io", "tailscale.com",
}

// negPrefix is the prefix of GKE's annotations for network endpoint groups, whose names must be
// unique in a project.
const negPrefix = "cloud.google.com/neg"

// routingDomains lists the label domains that control how Kubernetes and meshes route to a Service. Monitoring
// does not select on them.
var routingDomains = []string{"cilium.io", "istio.io", "linkerd.io", "service.kubernetes.io"}

// scrapeKeywords lists substrings of the annotations that monitoring uses to discover Services.
var scrapeKeywords = []string{"datadoghq", "prometheus", "scrape"}

// metadata is the part of a user's Service that its canary Service mirrors.
type metadata struct {
	labels, annotations map[string]string
	// written contains the selector and target ports as the user wrote them.
	written targeting
}

// copied returns the metadata to copy to the canary Service, so that proxies and monitoring treat both
// Services alike.
//
// If the user's Service also selects the canary pods, it omits the metadata that monitoring uses.
// Otherwise the pods would be scraped twice, and each request would count double.
func (w *Workload) copied(user *corev1.Service) metadata {
	status := &w.Rollout.Status
	twice := Shared(w.Rollout) || status.Release.Stage == v1alpha1.StageAdopting ||
		status.Release.Stage == v1alpha1.StagePromoting && status.Record.Capacity == v1alpha1.CapacityReplace
	return metadata{
		written: w.userTargeting(user),
		labels: filter(user.Labels, func(key, value string) bool {
			return copiedLabel(key, value) && (!twice || inDomain(key, routingDomains))
		}),
		annotations: filter(user.Annotations, func(key, _ string) bool {
			return copiedAnnotationKey(key) && (!twice || !scraped(key))
		}),
	}
}

// copiedLabel reports whether a label may be copied to the canary Service. Operators delete unknown
// objects that have their managed-by label. Helm does not, and charts may select Services by that label,
// so it is copied only for Helm.
func copiedLabel(key, value string) bool {
	return !inDomain(key, trackingDomains) && !inDomain(key, exclusiveDomains) && (key != managedByLabel || value == "Helm")
}

// CopyLabels returns the labels of a user's object that its copy for the canary may have.
func CopyLabels(labels map[string]string) map[string]string { return filter(labels, copiedLabel) }

// copiedAnnotationKey reports whether an annotation may be copied to the canary Service.
func copiedAnnotationKey(key string) bool {
	return !inDomain(key, trackingDomains) && !inDomain(key, exclusiveDomains) && !strings.HasPrefix(key, negPrefix)
}

// scraped reports whether monitoring uses an annotation to discover Services.
func scraped(key string) bool {
	return slices.ContainsFunc(scrapeKeywords, func(word string) bool { return strings.Contains(key, word) })
}

// inDomain reports whether a key's prefix is one of the domains or a subdomain.
func inDomain(key string, domains []string) bool {
	domain, _, found := strings.Cut(key, "/")
	return found && slices.ContainsFunc(domains, func(d string) bool { return domain == d || strings.HasSuffix(domain, "."+d) })
}

// filter returns the entries for which keep returns true.
func filter(from map[string]string, keep func(key, value string) bool) map[string]string {
	out := map[string]string{}
	for key, value := range from {
		if keep(key, value) {
			out[key] = value
		}
	}
	return out
}

// digest returns a hash of the metadata. It is deterministic, because fmt sorts map keys.
func (m metadata) digest() string {
	text := fmt.Appendf(nil, "%q %q %q", m.labels, m.annotations, m.written.selector)
	for _, key := range slices.Sorted(maps.Keys(m.written.ports)) {
		target := m.written.ports[key]
		text = fmt.Appendf(text, " %s=%s", key, target.String())
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

// outdated reports whether the user's Service has changed since it was copied to the canary Service.
func (w *Workload) outdated(user, canary *corev1.Service) bool {
	return canary.Annotations[copiedAnnotation] != w.copied(user).digest()
}

// syncAnnotations replaces the copied annotations of a canary Service with want. It keeps the kinds that
// are never copied, because other controllers may have set them.
func syncAnnotations(canary *corev1.Service, want map[string]string) {
	kept := filter(canary.Annotations, func(key, _ string) bool { return !copiedAnnotationKey(key) })
	maps.Copy(kept, want)
	canary.Annotations = kept
}
