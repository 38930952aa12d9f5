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

// copiedAnnotation on the canary's Service is a digest of what it has taken over of
// the user's metadata. Whether that has changed since cannot be told from the
// metadata of the two: controllers and admission write to each of them.
const copiedAnnotation = "weir.dev/copied"

// managedByLabel names the tool that an object comes from.
const managedByLabel = "app.kubernetes.io/managed-by"

// deployers are the domains of labels and annotations by which deployment tools know
// their own objects. With them the canary's Service would be taken for a stray and be
// pruned, or be shown as a part of what is in Git. The label app.kubernetes.io/instance
// is not one of them: Argo CD, which may track by it, leaves objects with an owner alone.
var deployers = []string{
	"applyset.kubernetes.io", "argoproj.io", "carvel.dev", "cattle.io", "cli-utils.sigs.k8s.io", "config.k8s.io", "configmanagement.gke.io",
	"configsync.gke.io", "fluxcd.io", "k14s.io", "kots.io", "kubectl.kubernetes.io", "meta.helm.sh", "pulumi.com", "skaffold.dev", "werf.io", v1alpha1.GroupVersion.Group,
}

// once are the domains of labels and annotations that ask for something outside of the
// Service which there can be only once, such as a DNS name, or which the API server refuses
// on a Service without a load balancer.
var once = []string{
	"consul.hashicorp.com", "dns.alpha.kubernetes.io", "external-dns.alpha.kubernetes.io", "external-dns.kubernetes.io", "getambassador.io",
	"kube-vip.io", "metallb.io", "metallb.universe.tf", "mirror.linkerd.io", "networking.gke.io", "service.alpha.openshift.io",
	"service.beta.kubernetes.io", "service.beta.openshift.io", "service.cilium.io", "skupper.io", "tailscale.com",
}

// groupsOfEndpoints is where GKE is told which groups of endpoints to make, by names that
// are unique in a project, and where it writes down which it has made.
const groupsOfEndpoints = "cloud.google.com/neg"

// steering are the domains of labels by which the cluster and meshes treat a Service.
// Monitoring selects Services by others.
var steering = []string{"cilium.io", "istio.io", "linkerd.io", "service.kubernetes.io"}

// scrapers are words in the annotations by which monitoring finds a Service.
var scrapers = []string{"datadoghq", "prometheus", "scrape"}

// metadata are the labels and annotations of a Service.
type metadata struct {
	labels, annotations map[string]string
	// written is what its user wrote of where it leads.
	written front
}

// copied is what the canary's Service takes over of the user's, so that whoever finds or
// treats one by its metadata does so with the other.
//
// Where the user's Service selects the canary's pods as well, monitoring finds them there.
// By a second Service they would be scraped twice, and each request counted as two.
func (w *Workload) copied(user *corev1.Service) metadata {
	twice := Shared(w.Rollout) || w.Rollout.Status.Release.Stage == v1alpha1.StageAdopting
	return metadata{
		written: w.writtenOf(user),
		labels: only(user.Labels, func(key, value string) bool {
			return copiedLabel(key, value) && (!twice || inDomain(key, steering))
		}),
		annotations: only(user.Annotations, func(key, _ string) bool {
			return copiedAnnotationKey(key) && (!twice || !scraped(key))
		}),
	}
}

// copiedLabel is true for labels of a Service that its twin may have, too. Operators look
// for what they manage by that label, and delete what they do not know. Helm does not, and
// its charts select Services by all labels that they give them.
func copiedLabel(key, value string) bool {
	return !inDomain(key, deployers) && !inDomain(key, once) && (key != managedByLabel || value == "Helm")
}

// CopyLabels returns those labels of a user's object that its twin for the canary may have.
func CopyLabels(labels map[string]string) map[string]string { return only(labels, copiedLabel) }

// copiedAnnotationKey is true for annotations of a Service that its twin may have, too.
func copiedAnnotationKey(key string) bool {
	return !inDomain(key, deployers) && !inDomain(key, once) && !strings.HasPrefix(key, groupsOfEndpoints)
}

// scraped is true for annotations by which monitoring finds a Service.
func scraped(key string) bool {
	return slices.ContainsFunc(scrapers, func(word string) bool { return strings.Contains(key, word) })
}

// inDomain is true for keys of one of the domains, or of one below it.
func inDomain(key string, domains []string) bool {
	domain, _, found := strings.Cut(key, "/")
	return found && slices.ContainsFunc(domains, func(d string) bool { return domain == d || strings.HasSuffix(domain, "."+d) })
}

// only are the entries that are kept.
func only(from map[string]string, keep func(key, value string) bool) map[string]string {
	out := map[string]string{}
	for key, value := range from {
		if keep(key, value) {
			out[key] = value
		}
	}
	return out
}

// digest tells metadata from others. Maps are printed in the order of their keys.
func (m metadata) digest() string {
	text := fmt.Appendf(nil, "%q %q %q", m.labels, m.annotations, m.written.selector)
	for _, key := range slices.Sorted(maps.Keys(m.written.ports)) {
		leads := m.written.ports[key]
		text = fmt.Appendf(text, " %s=%s", key, leads.String())
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

// outdated is true if the canary's Service has taken over something else than what the
// user's has now.
func (w *Workload) outdated(user, twin *corev1.Service) bool {
	return twin.Annotations[copiedAnnotation] != w.copied(user).digest()
}

// annotateTwin gives the canary's Service the annotations that it should have, and leaves
// those that are not taken over: others may have written them for this very Service.
func annotateTwin(twin *corev1.Service, want map[string]string) {
	kept := only(twin.Annotations, func(key, _ string) bool { return !copiedAnnotationKey(key) })
	maps.Copy(kept, want)
	twin.Annotations = kept
}
