package cassandra

import (
	"os"
	"regexp"
	"slices"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/chart"
	"github.com/weir-dev/weir/e2e/framework/testring"
	"github.com/weir-dev/weir/e2e/sandbox/cluster"
)

// The networks of the sandbox's first two regions.
const usAPIServer, usPods, apPods = "10.1.0.1", "10.245.0.0/16", "10.246.0.0/16"

// TestRegions runs the guide's example on three API servers, whose StatefulSets have the same
// name. One region is cut off in the middle. Weir reaches the last one by port forwarding only.
func TestRegions(t *testing.T) {
	us, ap := testring.Datacenter{Name: "us-1", Region: "us"}, testring.Datacenter{Name: "ap-1", Region: "ap"}
	f := own(t, testring.Layout{Version: "5.0.6", Datacenters: []testring.Datacenter{{Name: "eu-1"}, us, ap}, Nodes: 3, OneSet: true})
	var order []string
	for _, dc := range f.Layout.Datacenters {
		order = append(order, dc.Name+"/cassandra-2", dc.Name+"/cassandra-1", dc.Name+"/cassandra-0")
	}
	f.register(us, v1alpha1.PodAccessDirect)
	f.register(ap, v1alpha1.PodAccessPortForward)
	f.Must(f.CutController(t.Context(), apPods))
	f.useExample("19-cassandra-regions.yaml")
	f.begin()

	f.push(env("CONFIG", "concurrent_compactors: 1"))
	f.awaitApprovalRequest("next-region", "us-1")
	f.expectNoMoreRestarts(order[:3]...)
	proceed := f.DelayStart(order[3])
	f.approve("next-region")
	f.AwaitRestart(order[3])

	f.Must(f.CutController(t.Context(), usAPIServer, usPods))
	f.Must(f.Cut(t.Context(), f.nodes("us-1"), slices.Concat(f.nodes("eu-1"), f.nodes("ap-1"))))
	proceed()
	f.expectWhy("cannot reach datacenter us-1")
	f.AwaitReady(order[3])
	f.AwaitReason(v1alpha1.ReasonHeld)
	if w := f.Object.Status.Wait; w.Reason != v1alpha1.WaitRegion || w.Obstacle.UnreachableDatacenter != "us-1" || w.Remedy == "" {
		t.Errorf("status.wait does not name the region and a remedy: %+v", w)
	}
	f.expectNoMoreRestarts(order[:4]...)
	f.Must(f.Heal(t.Context()))
	f.Must(f.CutController(t.Context(), apPods))

	f.awaitApprovalRequest("next-region", "ap-1")
	f.expectNoMoreRestarts(order[:6]...)
	f.approve("next-region")
	f.AwaitEnd()
	f.ExpectRestarts(order...)
}

// register creates a RemoteCluster with a token of the account that the chart makes there.
func (f *fixture) register(dc testring.Datacenter, access v1alpha1.PodAccess) {
	f.T.Helper()
	ctx, remote := f.T.Context(), f.Clusters[dc.Name]
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: chart.Namespace, Name: "weir-remote"}}
	token := &authenticationv1.TokenRequest{}
	f.Must(remote.Admin.SubResource("token").Create(ctx, account, token))
	config, err := clientcmd.LoadFromFile(cluster.Kubeconfig(remote.Dir, string(framework.Weir), false))
	f.Must(err)
	config.AuthInfos[string(framework.Weir)].Token = token.Status.Token
	text, err := clientcmd.Write(*config)
	f.Must(err)
	f.Must(f.Admin.Create(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: chart.Namespace, Name: dc.Region}, Data: map[string][]byte{"kubeconfig": text}}))
	f.Must(f.Admin.Create(ctx, &v1alpha1.RemoteCluster{
		ObjectMeta: metav1.ObjectMeta{Name: dc.Region},
		Spec:       v1alpha1.RemoteClusterSpec{KubeconfigSecretRef: v1alpha1.SecretReference{Name: dc.Region}, AllowedNamespaces: &metav1.LabelSelector{}, PodAccess: access},
	}))
}

// useExample loads the spec from an example in the guide, and shortens its soak times.
func (f *fixture) useExample(name string) {
	f.T.Helper()
	text, err := os.ReadFile("../../../docs/examples/" + name)
	f.Must(err)
	example := &v1alpha1.CassandraRollout{}
	f.Must(yaml.UnmarshalStrict(regexp.MustCompile(`hold: \w+`).ReplaceAll(text, []byte("hold: 1s")), example))
	f.Object.Spec = example.Spec
}
