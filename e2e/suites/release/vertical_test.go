package release

import (
	"context"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/autoscaler/vertical-pod-autoscaler/pkg/admission-controller/logic"
	"k8s.io/autoscaler/vertical-pod-autoscaler/pkg/admission-controller/resource/pod"
	"k8s.io/autoscaler/vertical-pod-autoscaler/pkg/admission-controller/resource/pod/patch"
	"k8s.io/autoscaler/vertical-pod-autoscaler/pkg/admission-controller/resource/pod/recommendation"
	"k8s.io/autoscaler/vertical-pod-autoscaler/pkg/admission-controller/resource/vpa"
	"k8s.io/autoscaler/vertical-pod-autoscaler/pkg/client/clientset/versioned"
	"k8s.io/autoscaler/vertical-pod-autoscaler/pkg/target"
	controllerfetcher "k8s.io/autoscaler/vertical-pod-autoscaler/pkg/target/controller_fetcher"
	"k8s.io/autoscaler/vertical-pod-autoscaler/pkg/utils/limitrange"
	vpautil "k8s.io/autoscaler/vertical-pod-autoscaler/pkg/utils/vpa"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/sandbox/control"
)

const verticalAutoscalers = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: verticalpodautoscalers.autoscaling.k8s.io
  annotations: {api-approved.kubernetes.io: "unapproved, for tests alone"}
spec:
  group: autoscaling.k8s.io
  scope: Namespaced
  names: {kind: VerticalPodAutoscaler, plural: verticalpodautoscalers}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`

// verticalAutoscaler has the status that the recommender would write.
const verticalAutoscaler = `
apiVersion: autoscaling.k8s.io/v1
kind: VerticalPodAutoscaler
metadata: {name: shop}
spec:
  targetRef: {apiVersion: apps/v1, kind: Deployment, name: shop}
  updatePolicy: {updateMode: Initial}
status:
  recommendation:
    containerRecommendations: [{containerName: shop, target: {memory: 80Mi}}]
`

// serveVerticalAdmission runs the VerticalPodAutoscaler's own admission webhook for a namespace.
func serveVerticalAdmission(f *framework.Fixture) {
	f.T.Helper()
	ctx := f.T.Context()
	config, err := environment.Config(framework.Admin)
	f.Must(err)
	kube := kubernetes.NewForConfigOrDie(config)
	factory := informers.NewSharedInformerFactoryWithOptions(kube, 0, informers.WithNamespace(f.Namespace))
	matcher := vpa.NewMatcher(
		vpautil.NewVpasLister(versioned.NewForConfigOrDie(config), ctx.Done(), f.Namespace),
		target.NewVpaTargetSelectorFetcher(config, kube, factory),
		controllerfetcher.NewControllerFetcher(config, kube, factory, time.Minute, time.Hour, 1))
	factory.Start(ctx.Done())
	factory.WaitForCacheSync(ctx.Done())
	limits := limitrange.NewNoopLimitsCalculator()
	provider := recommendation.NewProvider(limits, vpautil.NewCappingRecommendationProcessor(limits))
	admission := logic.NewAdmissionServer(pod.NewDefaultPreProcessor(), vpa.NewDefaultPreProcessor(), limits, matcher,
		[]patch.Calculator{patch.NewResourceUpdatesCalculator(provider)})

	listener, err := control.NewClient(environment.Dir).Listen(ctx, "tcp", "127.0.0.1:0")
	f.Must(err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The webhook lets a pod pass unchanged if its cache does not have the ReplicaSet yet.
		_ = wait.PollUntilContextCancel(r.Context(), 50*time.Millisecond, true, func(ctx context.Context) (bool, error) {
			var sets appsv1.ReplicaSetList
			err := f.Admin.List(ctx, &sets, client.InNamespace(f.Namespace))
			for i := 0; err == nil && i < len(sets.Items); i++ {
				_, err = factory.Apps().V1().ReplicaSets().Lister().ReplicaSets(f.Namespace).Get(sets.Items[i].Name)
			}
			return err == nil, nil
		})
		admission.Serve(w, r)
	})}}
	server.StartTLS()
	f.T.Cleanup(server.Close)
	webhook := &admissionv1.MutatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: f.Namespace},
		Webhooks: []admissionv1.MutatingWebhook{{
			Name: "vpa.k8s.io", AdmissionReviewVersions: []string{"v1"}, SideEffects: new(admissionv1.SideEffectClassNone),
			ClientConfig: admissionv1.WebhookClientConfig{
				URL: &server.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
			},
			NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: f.Namespace}},
			Rules: []admissionv1.RuleWithOperations{{
				Operations: []admissionv1.OperationType{admissionv1.Create},
				Rule:       admissionv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"pods"}},
			}},
		}},
	}
	webhooks := kube.AdmissionregistrationV1().MutatingWebhookConfigurations()
	_, err = webhooks.Create(ctx, webhook, metav1.CreateOptions{})
	f.Must(err)
	f.T.Cleanup(func() { f.Must(webhooks.Delete(context.WithoutCancel(ctx), webhook.Name, metav1.DeleteOptions{})) })
}

// TestVerticalAutoscaler checks that canary pods get the recommended resources, and their ReplicaSet is
// promoted and removed like any other.
func TestVerticalAutoscaler(t *testing.T) {
	t.Parallel()
	f := environment.NewFixture(t, "vertical")
	f.ApplyYAML(verticalAutoscalers)
	environment.AwaitCRDs(t, framework.DefaultTimeout, "crd/verticalpodautoscalers.autoscaling.k8s.io")
	f.ApplyYAML(verticalAutoscaler)
	serveVerticalAdmission(f)
	f.Deploy(framework.ShopOptions{Native: true, Replicas: 2})
	f.Manage(v1alpha1.RolloutSpec{Steps: waiting(50)})
	recommended := func(revision string, count int) {
		t.Helper()
		pods := f.PodsOf(revision)
		if len(pods) != count {
			t.Fatalf("revision %s has %d pods, want %d", revision, len(pods), count)
		}
		for _, p := range pods {
			if got := p.Spec.Containers[0].Resources.Requests.Memory(); got.String() != "80Mi" {
				t.Errorf("pod %s requests %s of memory, not the recommended 80Mi", p.Name, got)
			}
		}
	}

	f.Push("v2", nil)
	canary := f.Await("the first step", framework.AtStep(0)).Status.Canary
	recommended(canary.Revision, int(canary.Replicas))
	f.Abort()
	f.AwaitGone(&appsv1.ReplicaSet{ObjectMeta: f.Meta(framework.Name + "-" + canary.Revision)})

	f.Push("v3", nil)
	f.Await("the first step of the next release", func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == 2 && framework.AtStep(0)(r) })
	f.EndStep(0)
	stable := f.Await("the promotion", framework.Promoted(2)).Status.Stable.Revision
	recommended(stable, 2)
	var set appsv1.ReplicaSet
	f.Get(framework.Name+"-"+stable, &set)
	if owners := set.OwnerReferences; len(owners) != 1 || metav1.GetControllerOf(&set).Kind != "Deployment" {
		t.Errorf("the promoted ReplicaSet has the owners %v", owners)
	}
}
