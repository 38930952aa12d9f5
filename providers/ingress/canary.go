package ingress

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

// Kind is the kind of route that this package splits.
const Kind = "Ingress"

const (
	nginx = "nginx.ingress.kubernetes.io/"
	// canaryAnnotation is also the prefix of all annotations that send requests to a canary.
	canaryAnnotation        = nginx + "canary"
	weightAnnotation        = nginx + "canary-weight"
	headerAnnotation        = nginx + "canary-by-header"
	headerPatternAnnotation = nginx + "canary-by-header-pattern"
	affinityAnnotation      = nginx + "affinity"
	behaviorAnnotation      = nginx + "affinity-canary-behavior"
	passthroughAnnotation   = nginx + "ssl-passthrough"
	classAnnotation         = "kubernetes.io/ingress.class"

	// HeaderValueAnnotation holds the value of the header that selects the canary.
	HeaderValueAnnotation = nginx + "canary-by-header-value"
)

// percent is the smallest weight. A finer one would need canary-weight-total, which
// ingress-nginx ignores before 1.7: 500 of 10,000 would then be all traffic.
const percent = v1alpha1.FullWeight / 100

// canaryName returns the name of a Rollout's canary Ingress for a user's Ingress.
func canaryName(rollout, ingress string) string {
	name := "weir-" + rollout + "-" + ingress
	if len(name) <= validation.DNS1123SubdomainMaxLength {
		return name
	}
	return fmt.Sprintf("weir-%s-%x", rollout, sha256.Sum256([]byte(ingress)))
}

// classOf returns the IngressClass of an Ingress, or "".
func classOf(ingress *networkingv1.Ingress) string {
	return ptr.Deref(ingress.Spec.IngressClassName, ingress.Annotations[classAnnotation])
}

// isSet reports whether a boolean annotation is true.
func isSet(ingress *networkingv1.Ingress, annotation string) bool {
	set, err := strconv.ParseBool(ingress.Annotations[annotation])
	return err == nil && set
}

// numberOf parses a numeric annotation. Like the controllers, it treats an invalid value as 0.
func numberOf(ingress *networkingv1.Ingress, annotation string) int64 {
	n, err := strconv.ParseInt(ingress.Annotations[annotation], 10, 64)
	if err != nil {
		return 0
	}
	return max(n, 0)
}

func tokenOf(canary *networkingv1.Ingress) int64 { return numberOf(canary, v1alpha1.SeqAnnotation) }

// weightOf returns the weight of a canary Ingress, in parts per 10,000.
func weightOf(canary *networkingv1.Ingress) int32 {
	return int32(min(numberOf(canary, weightAnnotation), 100)) * percent
}

// stateOf returns a string that changes with every write by Weir and every change of the routing, but
// not with status updates.
func stateOf(canary *networkingv1.Ingress) string {
	if canary == nil {
		return ""
	}
	return fmt.Sprint(canary.UID, canary.Generation, tokenOf(canary), routingOf(canary))
}

// headerOf returns the header match if the routing rules consist of exactly one, and nil otherwise.
func headerOf(routingRules *v1alpha1.Extras) *v1alpha1.ValueMatch {
	if routingRules == nil || routingRules.Mirror != nil || routingRules.Fault != nil || len(routingRules.Matches) != 1 {
		return nil
	}
	if m := routingRules.Matches[0]; len(m.Headers) == 1 && len(m.Cookies)+len(m.QueryParams) == 0 {
		return &m.Headers[0]
	}
	return nil
}

// routing returns the annotations that send the canary its weight and all requests that match header.
func routing(weight int32, header *v1alpha1.ValueMatch) map[string]string {
	annotations := map[string]string{canaryAnnotation: "true", weightAnnotation: strconv.Itoa(int(weight / percent))}
	if weight < percent {
		// Without this, ingress-nginx keeps clients with an affinity cookie on the canary.
		annotations[behaviorAnnotation] = "legacy"
	}
	switch {
	case header == nil:
	case header.Type == v1alpha1.MatchRegularExpression:
		// The controllers search for the pattern, but the API promises a match of the whole value.
		annotations[headerAnnotation], annotations[headerPatternAnnotation] = header.Name, "^("+header.Value+")$"
	default:
		annotations[headerAnnotation], annotations[HeaderValueAnnotation] = header.Name, header.Value
	}
	return annotations
}

func isRouting(annotation, _ string) bool {
	return strings.HasPrefix(annotation, canaryAnnotation) || annotation == behaviorAnnotation
}

// routingOf returns the annotations that decide which requests a canary Ingress gets.
func routingOf(canary *networkingv1.Ingress) map[string]string {
	annotations := maps.Clone(canary.Annotations)
	maps.DeleteFunc(annotations, func(key, value string) bool { return !isRouting(key, value) })
	return annotations
}

// hasRouting reports whether a canary Ingress routes only by its weight and by header, which may be nil.
func hasRouting(canary *networkingv1.Ingress, header *v1alpha1.ValueMatch) bool {
	return maps.Equal(routingOf(canary), routing(weightOf(canary), header))
}

// routed returns a copy of a canary Ingress with the given paths, routing annotations and fencing token.
func routed(canary *networkingv1.Ingress, paths []path, annotations map[string]string, token int64) *networkingv1.Ingress {
	next := canary.DeepCopy()
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.SeqAnnotation, strconv.FormatInt(token, 10))
	maps.DeleteFunc(next.Annotations, isRouting)
	maps.Copy(next.Annotations, annotations)
	next.Spec.Rules = rulesOf(paths)
	return next
}

// upstreamAnnotations say how requests are spread over a Service's pods. Unlike all other settings,
// ingress-nginx reads them from the canary Ingress.
var upstreamAnnotations = []string{
	nginx + "load-balance", nginx + "service-upstream",
	nginx + "upstream-hash-by", nginx + "upstream-hash-by-subset", nginx + "upstream-hash-by-subset-size",
}

// copyUpstream copies the upstreamAnnotations from user to canary, and returns canary.
func copyUpstream(canary, user *networkingv1.Ingress) *networkingv1.Ingress {
	for _, key := range upstreamAnnotations {
		if value, ok := user.Annotations[key]; ok {
			canary.Annotations[key] = value
		} else {
			delete(canary.Annotations, key)
		}
	}
	return canary
}

// hasUpstream reports whether canary has the same upstreamAnnotations as user. It is true if user is nil.
func hasUpstream(canary, user *networkingv1.Ingress) bool {
	return user == nil || !slices.ContainsFunc(upstreamAnnotations, func(key string) bool { return canary.Annotations[key] != user.Annotations[key] })
}

// newCanary returns a canary Ingress without paths. It omits the user's TLS section and annotations,
// because controllers read most of them from the user's Ingress, and cert-manager would act on a copy.
func newCanary(target providers.Target, user *networkingv1.Ingress, labels map[string]string) *networkingv1.Ingress {
	canary := &networkingv1.Ingress{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: target.Namespace, Name: canaryName(target.Owner, user.Name), Labels: labels,
			// ExternalDNS skips objects that name another controller.
			Annotations: map[string]string{"external-dns.kubernetes.io/controller": "weir", "external-dns.alpha.kubernetes.io/controller": "weir"},
		},
		Spec: networkingv1.IngressSpec{IngressClassName: user.Spec.IngressClassName},
	}
	metav1.SetMetaDataLabel(&canary.ObjectMeta, v1alpha1.RolloutLabel, target.Owner)
	metav1.SetMetaDataLabel(&canary.ObjectMeta, v1alpha1.ManagedLabel, target.Owner)
	if class := user.Annotations[classAnnotation]; class == classOf(user) {
		canary.Annotations[classAnnotation] = class
	}
	if target.OwnerUID != "" {
		canary.OwnerReferences = []metav1.OwnerReference{{
			APIVersion: v1alpha1.GroupVersion.String(), Kind: v1alpha1.KindRollout, Name: target.Owner, UID: types.UID(target.OwnerUID), Controller: ptr.To(true),
		}}
	}
	return canary
}
