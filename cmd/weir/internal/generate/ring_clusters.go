package generate

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/shell"
)

var notInName = regexp.MustCompile(`[^a-z0-9]*[^-.a-z0-9][^a-z0-9]*`)

// clusterName returns the name of the RemoteCluster for a context. Those of EKS and GKE are no valid names.
func clusterName(context string) string {
	return strings.Trim(notInName.ReplaceAllString(strings.ToLower(context), "-"), "-.")
}

// addClusters adds what Weir needs for each other cluster.
func (g *ringGenerator) addClusters(ctx context.Context) {
	done := []string{""}
	for _, dc := range g.ring.Datacenters {
		// An existing spec may reach the datacenter through a RemoteCluster of another name.
		if name := g.rollout.Spec.ClusterOf(g.rollout.Spec.Datacenters[g.entryOf(dc)].Name); dc.Context != "" && !slices.Contains(done, name) {
			done = append(done, name)
			g.addCluster(ctx, dc.Context, name)
		}
	}
}

func (g *ringGenerator) addCluster(ctx context.Context, context, name string) {
	remote := &v1alpha1.RemoteCluster{}
	err := g.Local.Get(ctx, client.ObjectKey{Name: name}, remote)
	switch {
	case apierrors.IsNotFound(err), meta.IsNoMatchError(err):
		remote.Name, remote.Spec.KubeconfigSecretRef.Name = name, name
		remote.Spec.AllowedNamespaces = &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: g.Key.Namespace}}
		g.objects = append(g.objects, manifestOf("RemoteCluster", remote.ObjectMeta, remote.Spec))
		g.note("Weir connects to the addresses of the pods in cluster %s. If it cannot, set podAccess: PortForward in the RemoteCluster, "+
			"and cassandra.remotePortForward=true in that cluster's chart", name)
	case err != nil:
		g.warn("cannot read RemoteCluster %s, so this output lacks it and its steps: have an administrator run this command: %v", name, err)
		return
	default:
		g.note("RemoteCluster %s exists, and is not part of this output", name)
		g.allowNamespace(ctx, remote)
	}
	isReady := meta.IsStatusConditionTrue(remote.Status.Conditions, v1alpha1.ConditionReady)
	if there := g.installRemote(ctx, context, isReady); !isReady {
		g.storeToken(context, there, remote.Spec.KubeconfigSecretRef.Name)
	}
	if c := g.Contexts[context]; c != nil && g.Contexts[name] == nil {
		g.step("Add a context that is named like the RemoteCluster, for commands such as restart",
			fmt.Sprintf("kubectl%s config set-context %s --cluster=%s --user=%s", g.kubeconfigFlag(context), shell.Quote(name), shell.Quote(c.Cluster), shell.Quote(c.AuthInfo)))
	}
}

// kubeconfigFlag returns the flags of a context, without the context itself.
func (g *ringGenerator) kubeconfigFlag(context string) string {
	return strings.TrimSuffix(g.Flags(context), " --context "+shell.Quote(context))
}

// allowNamespace adds a step that adds the ring's namespace to an existing RemoteCluster that selects namespaces by name.
func (g *ringGenerator) allowNamespace(ctx context.Context, remote *v1alpha1.RemoteCluster) {
	var namespace corev1.Namespace
	_ = g.Local.Get(ctx, client.ObjectKey{Name: g.Key.Namespace}, &namespace) // Without its labels, only its name counts.
	allowed := remote.Spec.AllowedNamespaces
	if discovery.Matches(allowed, labels.Merge(namespace.Labels, labels.Set{corev1.LabelMetadataName: g.Key.Namespace})) {
		return
	}
	names, ok := namesIn(allowed)
	if !ok {
		g.warn("RemoteCluster %s does not allow namespace %s: add it to spec.allowedNamespaces", remote.Name, g.Key.Namespace)
		return
	}
	allowed = &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
		{Key: corev1.LabelMetadataName, Operator: metav1.LabelSelectorOpIn, Values: append(names, g.Key.Namespace)},
	}}
	g.step(fmt.Sprintf("Let namespace %s use the existing RemoteCluster %s", g.Key.Namespace, remote.Name), "kubectl"+g.Flags("")+" patch remotecluster "+remote.Name+
		" --type=json -p "+quoteJSON([]object{{"op": "add", "path": "/spec/allowedNamespaces", "value": allowed}}))
}

// namesIn returns the namespaces that a selector lists. ok is false if it selects them in another way.
func namesIn(selector *metav1.LabelSelector) (names []string, ok bool) {
	if selector == nil {
		return nil, true
	}
	if len(selector.MatchLabels)+len(selector.MatchExpressions) != 1 {
		return nil, false
	}
	if all := selector.MatchExpressions; len(all) == 1 {
		return all[0].Values, all[0].Key == corev1.LabelMetadataName && all[0].Operator == metav1.LabelSelectorOpIn
	}
	name, ok := selector.MatchLabels[corev1.LabelMetadataName]
	return []string{name}, ok
}

// installRemote adds the step that gives a cluster Weir's policies, and an account for the ring's namespace.
// isInstalled is true if the account is known to exist.
func (g *ringGenerator) installRemote(ctx context.Context, context string, isInstalled bool) discovery.Installation {
	there := discovery.Installation{Namespace: inspect.DefaultNamespace, Name: "weir"}
	c, err := g.connect(context)
	if err == nil {
		there = discovery.FindInstallation(ctx, c, inspect.DefaultNamespace)
	}
	const where = "Run this in Weir's repository, or set WEIR_CHART to its chart"
	flags := g.kubeconfigFlag(context) + " --kube-context " + shell.Quote(context)
	helm := func(verb, release, values string, namespaces ...string) string {
		return fmt.Sprintf(`helm %s %s "${WEIR_CHART:-charts/weir}"%s -n %s %s --set cassandra.remoteAccess=true --set 'cassandra.remoteNamespaces={%s}'`,
			verb, shell.Quote(release), flags, there.Namespace, values, strings.Join(append(namespaces, g.Key.Namespace), ","))
	}
	if !there.IsFound && !isInstalled {
		g.step(fmt.Sprintf("Install Weir's policies and its remote account in context %s. %s", context, where), helm("install", "weir", "--create-namespace --set replicas=0"))
		return there
	}
	var namespaces []string
	if there.IsFound {
		namespaces, err = remoteNamespaces(ctx, c, there)
	}
	switch {
	case slices.Contains(namespaces, g.Key.Namespace):
	case err != nil || there.Release == "":
		g.warn("Weir is installed in context %s, but not by Helm, or you may not read its settings: "+
			"before the steps, its chart needs cassandra.remoteAccess=true, and %s in cassandra.remoteNamespaces",
			context, g.Key.Namespace)
	default:
		g.step(fmt.Sprintf("Add the remote account to Weir in context %s. %s, in the installed version", context, where), helm("upgrade", there.Release, "--reuse-values", namespaces...))
	}
	return there
}

// remoteNamespaces returns the chart's value cassandra.remoteNamespaces, from the RoleBindings that it makes.
func remoteNamespaces(ctx context.Context, c client.Reader, weir discovery.Installation) (namespaces []string, err error) {
	list := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "rbac.authorization.k8s.io/v1", Kind: "RoleBindingList"}}
	err = c.List(ctx, list, client.MatchingLabels(weir.PodLabels))
	for i := range list.Items {
		if list.Items[i].Name == weir.Name+"-remote-work" {
			namespaces = append(namespaces, list.Items[i].Namespace)
		}
	}
	return namespaces, err
}

// storeToken adds the step that stores the remote account's token as a kubeconfig in Weir's namespace.
func (g *ringGenerator) storeToken(context string, there discovery.Installation, secret string) {
	remote, account := "kubectl"+g.Flags(context)+" -n "+there.Namespace, there.Name+"-remote"
	token := object{"apiVersion": "v1", "kind": "Secret", "type": corev1.SecretTypeServiceAccountToken,
		"metadata": object{"name": account, "annotations": object{corev1.ServiceAccountNameKey: account}}}
	const kubeconfig = `{"apiVersion":"v1","kind":"Config","current-context":"weir","contexts":[{"name":"weir","context":{"cluster":"weir","user":"weir"}}],` +
		`"clusters":[{"name":"weir","cluster":%s}],"users":[{"name":"weir","user":{"token":"%s"}}]}`
	g.step(fmt.Sprintf("Give Weir a token for context %s, which lasts until you delete the Secret %s there. Weir must reach the server's address in your kubeconfig", context, account),
		"echo "+quoteJSON(token)+" | "+remote+" apply -f -",
		fmt.Sprintf(`%s wait secret/%s --for=jsonpath='{.data.token}' && printf '%s' "$(kubectl%s config view --minify --flatten -o jsonpath='{.clusters[0].cluster}')" "$(%s)" | `+
			`kubectl%s -n %s create secret generic %s --from-file=kubeconfig=/dev/stdin`,
			remote, account, kubeconfig, g.Flags(context), readKey(remote, account, "token"), g.Flags(""), g.installation().Namespace, shell.Quote(secret)))
}
