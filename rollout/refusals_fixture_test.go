package rollout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/meta/testrestmapper"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/intstr"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers/gatewayapi"
	"github.com/weir-dev/weir/providers/policy"
	"github.com/weir-dev/weir/providers/split"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
	"github.com/weir-dev/weir/rollout/workload"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// refusing runs the real controller in simulated time, on an API server that refuses one verb on one kind.
// The caches go on working, as informers do once they have their watch.
type refusing struct {
	*fixture
	*cluster
	server client.WithWatch

	mutex sync.Mutex
	// refused is a request such as "list Pod". If hangs is true, it gets no answer instead of an error.
	refused string
	hangs   bool
	// requests are those that the controller has made.
	requests map[string]bool

	// handled is the number of writes before the last reconcile, and wake is when that asked for another.
	handled int
	wake    time.Time
	// err is the result of the last reconcile, and backoff is the work queue's delay after it.
	err     error
	backoff time.Duration
}

// setup is a strategy and a way to carry the traffic.
type setup struct {
	kind     string
	capacity v1alpha1.CapacityType
	traffic  *v1alpha1.Traffic
}

func (s setup) isRouted() bool { return s.traffic != nil && len(s.traffic.RouteRefs) > 0 }

// newRefusing returns a cluster whose release of web:v2 waits for an approval at half of the traffic.
func newRefusing(t *testing.T, s setup) *refusing {
	r := emptyRefusing(t)
	for _, o := range s.objects() {
		r.put(o)
	}
	r.start()
	r.run(time.Second)
	r.push(func(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].Image = "web:v2" })
	r.run(time.Minute)
	if status := r.current().Status; status.Wait.Reason != v1alpha1.WaitApproval || !r.serves("web:v2") {
		t.Fatalf("the release has not reached its step: %+v, with error %v", status.Wait, r.err)
	}
	return r
}

// clone returns a copy of a result of newRefusing, for another test. Its process has read everything once.
func (r *refusing) clone(t *testing.T) *refusing {
	c := emptyRefusing(t)
	for key, o := range r.objects {
		c.objects[key] = o
		must(0, c.Add(o))
	}
	time.Sleep(2 * time.Minute)
	c.writes, c.trouble = r.writes, true
	c.start()
	c.run(time.Minute)
	return c
}

var refusingScheme = sync.OnceValues(func() (*runtime.Scheme, meta.RESTMapper) {
	scheme := runtime.NewScheme()
	must(0, errors.Join(corev1.AddToScheme(scheme), appsv1.AddToScheme(scheme), batchv1.AddToScheme(scheme), discoveryv1.AddToScheme(scheme),
		policyv1.AddToScheme(scheme), autoscalingv2.AddToScheme(scheme), gatewayv1.Install(scheme), v1alpha1.AddToScheme(scheme)))
	mapper := testrestmapper.TestOnlyStaticRESTMapper(scheme)
	// The fake client adds unknown kinds on first use, which races with parallel tests.
	for _, list := range []schema.GroupVersionKind{
		{Group: "autoscaling.k8s.io", Version: "v1", Kind: "VerticalPodAutoscalerList"},
		{Group: "elbv2.k8s.aws", Version: "v1beta1", Kind: "TargetGroupBindingList"},
	} {
		scheme.AddKnownTypeWithName(list, &unstructured.UnstructuredList{})
	}
	return scheme, mapper
})

func emptyRefusing(t *testing.T) *refusing {
	scheme, mapper := refusingScheme()
	r := &refusing{fixture: &fixture{t: t}, requests: map[string]bool{}, cluster: &cluster{
		ObjectTracker: clienttesting.NewObjectTracker(scheme, serializer.NewCodecFactory(scheme).UniversalDecoder()),
		scheme:        scheme, objects: map[string]client.Object{}, watch: func(client.Object) {},
	}}
	r.server = fake.NewClientBuilder().WithScheme(scheme).WithRESTMapper(mapper).WithObjectTracker(r.cluster).
		WithStatusSubresource(&v1alpha1.Rollout{}, &v1alpha1.Approval{}).
		WithIndex(&v1alpha1.Rollout{}, ReferenceIndex, IndexReferences).WithIndex(&appsv1.ReplicaSet{}, workload.OwnerIndex, workload.IndexOwners).
		WithIndex(&corev1.Event{}, "involvedObject.uid", func(client.Object) []string { return nil }).Build()
	return r
}

// objects returns what a team applies.
func (s setup) objects() []client.Object {
	named, app := metav1.ObjectMeta{Name: "web"}, map[string]string{"app": "web"}
	pod := corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: app}, Spec: corev1.PodSpec{
		Containers: []corev1.Container{{Name: "web", Image: "web:v1"}},
		Volumes:    []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}},
	}}
	var target client.Object = &appsv1.Deployment{ObjectMeta: named, Spec: appsv1.DeploymentSpec{
		Replicas: new(int32(2)), Selector: &metav1.LabelSelector{MatchLabels: app}, Template: pod, RevisionHistoryLimit: new(int32(2)),
		Strategy: appsv1.DeploymentStrategy{RollingUpdate: &appsv1.RollingUpdateDeployment{MaxSurge: new(intstr.FromInt32(0)), MaxUnavailable: new(intstr.FromInt32(1))}},
	}}
	if s.kind == v1alpha1.KindStatefulSet {
		target = &appsv1.StatefulSet{ObjectMeta: named, Spec: appsv1.StatefulSetSpec{
			Replicas: new(int32(2)), Selector: &metav1.LabelSelector{MatchLabels: app}, Template: pod, RevisionHistoryLimit: new(int32(2)),
			UpdateStrategy: appsv1.StatefulSetUpdateStrategy{Type: appsv1.RollingUpdateStatefulSetStrategyType},
		}}
	}
	backend := gatewayv1.BackendRef{Weight: new(int32(1)), BackendObjectReference: gatewayv1.BackendObjectReference{Name: "web", Port: new(int32(80))}}
	return []client.Object{
		target,
		&corev1.Service{ObjectMeta: named, Spec: corev1.ServiceSpec{Selector: app, Ports: []corev1.ServicePort{{Port: 80, TargetPort: intstr.FromInt32(8080)}}}},
		&gatewayv1.Gateway{ObjectMeta: named, Spec: gatewayv1.GatewaySpec{GatewayClassName: "gateway"}},
		&gatewayv1.HTTPRoute{ObjectMeta: named, Spec: gatewayv1.HTTPRouteSpec{
			CommonRouteSpec: gatewayv1.CommonRouteSpec{ParentRefs: []gatewayv1.ParentReference{{Name: "web"}}},
			Rules:           []gatewayv1.HTTPRouteRule{{BackendRefs: []gatewayv1.HTTPBackendRef{{BackendRef: backend}}}},
		}},
		newRollout(func(r *v1alpha1.Rollout) {
			r.Spec.WorkloadRef.Kind, r.Spec.Traffic = s.kind, s.traffic
			if s.capacity != "" {
				r.Spec.Capacity = &v1alpha1.Capacity{Type: s.capacity}
			}
			r.Spec.Steps = []v1alpha1.Step{
				{Weight: new(intstr.FromInt32(50)), Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "ok"}}}},
				{Weight: new(intstr.FromInt32(100)), Gates: &v1alpha1.Gates{Jobs: []v1alpha1.JobGate{{Name: "smoke", CronJobRef: v1alpha1.CronJobReference{Name: "smoke"}}}}},
			}
		}),
	}
}

// start starts a new process.
func (r *refusing) start() {
	live := interceptor.NewClient(r.server, r.refusals())
	cached := interceptor.NewClient(live, interceptor.Funcs{Get: r.getCached, List: r.listCached})
	s, workloads := r.fixture, workload.New(cached, live, live)
	workloads.StatefulSets, workloads.RunsJobs, r.handled = true, true, 0
	r.Reconciler = &Reconciler{
		Decide: decide.Decide, Cached: cached, Live: live, Writer: live, Workload: workloads, Routes: split.New(cached, live, gatewayapi.Part(live)),
		Templates: (*fakeTemplates)(s), Analyses: (*fakeAnalyses)(s), Pods: (*fakePods)(s), Events: (*fakeEvents)(s), Telemetry: (*fakeTelemetry)(s),
		Hold: v1alpha1.HoldAdmissionPolicy, StatefulSets: true, Term: fmt.Sprint(r.writes), Now: time.Now, Attached: unwatchedPolicies{live},
	}
}

// unwatchedPolicies is a PolicyLister for a cluster with one kind of policy, which Weir may list but not watch.
type unwatchedPolicies struct{ live client.Reader }

func (unwatchedPolicies) Discover(context.Context) error { return nil }

func (p unwatchedPolicies) List(ctx context.Context, namespace string, live bool) ([]policy.List, error) {
	if !live {
		return nil, nil
	}
	kind := schema.GroupVersion(gatewayv1.GroupVersion).WithKind("BackendTLSPolicy")
	return policy.Read(ctx, p.live, namespace, []policy.Kind{{GroupVersionKind: kind}}), nil
}

// getCached and listCached strip and filter objects as the controller's informers do.
func (r *refusing) getCached(ctx context.Context, _ client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	err := r.server.Get(ctx, key, o, opts...)
	if u, ok := o.(*unstructured.Unstructured); ok && err == nil && u.GetKind() == v1alpha1.KindDeployment {
		*u = *must(template.StripDeployment(u)).(*unstructured.Unstructured)
	}
	return err
}

func (r *refusing) listCached(ctx context.Context, _ client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
	err := r.server.List(ctx, list, opts...)
	switch list := list.(type) {
	case *corev1.ServiceList:
		list.Items = slices.DeleteFunc(list.Items, func(s corev1.Service) bool { return s.Labels[v1alpha1.RolloutLabel] == "" })
	case *appsv1.ReplicaSetList:
		for i := range list.Items {
			list.Items[i] = *must(template.StripReplicaSet(&list.Items[i]))
		}
	}
	return err
}

// refusal is in the error of a refused request.
const refusal = "a webhook is down"

// refusals notes each request, and fails the one that is refused.
func (r *refusing) refusals() interceptor.Funcs {
	send := func(ctx context.Context, verb string, o runtime.Object, request func() error) error {
		gvk, err := apiutil.GVKForObject(o, r.scheme)
		if err != nil {
			r.t.Errorf("the scheme lacks a kind: %v", err)
		}
		kind := strings.TrimSuffix(gvk.Kind, "List")
		r.mutex.Lock()
		r.requests[verb+" "+kind] = true
		r.mutex.Unlock()
		switch {
		case r.refused != verb+" "+kind:
		case r.hangs:
			<-ctx.Done()
			fallthrough
		case verb == "get" || verb == "list": // Weir does without some reads that are only forbidden.
			return apierrors.NewInternalError(errors.New(refusal))
		default:
			return apierrors.NewForbidden(schema.GroupResource{Resource: kind}, "", errors.New(refusal))
		}
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("cannot send the request: %w", err)
		}
		return request()
	}
	return interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
			return send(ctx, "get", o, func() error { return c.Get(ctx, key, o, opts...) })
		},
		List: func(ctx context.Context, c client.WithWatch, o client.ObjectList, opts ...client.ListOption) error {
			return send(ctx, "list", o, func() error { return c.List(ctx, o, opts...) })
		},
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			return send(ctx, "create", o, func() error { return c.Create(ctx, o, opts...) })
		},
		Patch: func(ctx context.Context, c client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			return send(ctx, "patch", o, func() error { return c.Patch(ctx, o, p, opts...) })
		},
		Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
			return send(ctx, "delete", o, func() error { return c.Delete(ctx, o, opts...) })
		},
		SubResourceUpdate: func(ctx context.Context, c client.Client, _ string, o client.Object, opts ...client.SubResourceUpdateOption) error {
			return send(ctx, "update status of", o, func() error { return c.Status().Update(ctx, o, opts...) })
		},
		SubResourcePatch: func(ctx context.Context, c client.Client, _ string, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption) error {
			return send(ctx, "patch status of", o, func() error { return c.Status().Patch(ctx, o, p, opts...) })
		},
	}
}

// run lets time pass. It reconciles only after a write, when asked to, or after the backoff of an error.
func (r *refusing) run(d time.Duration) {
	r.t.Helper()
	end := time.Now().Add(d)
	for range 300 {
		if r.runAllControllers(); r.handled == r.writes {
			if r.wake.IsZero() || r.wake.After(end) {
				time.Sleep(time.Until(end))
				return
			}
			time.Sleep(time.Until(r.wake))
		}
		r.handled, r.wake = r.writes, time.Time{}
		ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
		result, err := r.Reconcile(ctx, reconcile.Request{NamespacedName: web})
		cancel()
		if r.err = err; err == nil {
			r.backoff = 0
		} else {
			r.backoff = min(2*r.backoff+2*time.Second, 15*time.Second)
			result.RequeueAfter = r.backoff
		}
		if !result.IsZero() {
			r.wake = time.Now().Add(result.RequeueAfter)
		}
	}
	r.t.Fatalf("the controller does not come to rest: %+v, with error %v", r.current().Status.Wait, r.err)
}

// runAllControllers is runControllers with the scaling of a paused Deployment, EndpointSlices and a gateway.
func (r *refusing) runAllControllers() {
	for before := -1; before != r.writes; {
		before = r.writes
		r.runControllers()
		r.scalePaused()
		for _, service := range stored[*corev1.Service](r.cluster) {
			r.syncEndpoints(service)
		}
		for _, route := range stored[*gatewayv1.HTTPRoute](r.cluster) {
			route.Status.Parents = []gatewayv1.RouteParentStatus{{ParentRef: route.Spec.ParentRefs[0], ControllerName: "example.com/gateway", Conditions: []metav1.Condition{
				{Type: "Accepted", Status: metav1.ConditionTrue, ObservedGeneration: route.Generation},
				{Type: "ResolvedRefs", Status: metav1.ConditionTrue, ObservedGeneration: route.Generation},
			}}}
			r.put(route)
		}
	}
}

// scalePaused gives the largest ReplicaSet of a paused Deployment the replicas that the others leave.
func (r *refusing) scalePaused() {
	for _, d := range stored[*appsv1.Deployment](r.cluster) {
		sets := slices.DeleteFunc(stored[*appsv1.ReplicaSet](r.cluster), func(s *appsv1.ReplicaSet) bool { return !metav1.IsControlledBy(s, d) })
		largest := slices.MaxFunc(sets, func(a, b *appsv1.ReplicaSet) int { return int(*a.Spec.Replicas - *b.Spec.Replicas) })
		left := *d.Spec.Replicas
		for _, set := range sets {
			left -= *set.Spec.Replicas
		}
		if *largest.Spec.Replicas += left; d.Spec.Paused {
			r.put(largest)
		}
	}
}

func (r *refusing) syncEndpoints(service *corev1.Service) {
	slice := &discoveryv1.EndpointSlice{ObjectMeta: metav1.ObjectMeta{Name: service.Name}}
	if old, ok := r.objects["endpointslices/"+service.Name].(*discoveryv1.EndpointSlice); ok {
		slice = old.DeepCopy()
	}
	slice.Labels = labels.Merge(service.Labels, labels.Set{discoveryv1.LabelServiceName: service.Name, discoveryv1.LabelManagedBy: "endpointslice-controller.k8s.io"})
	slice.Endpoints = nil
	for _, pod := range r.selectedBy(service.Name) {
		slice.Endpoints = append(slice.Endpoints, discoveryv1.Endpoint{TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: pod.Name, UID: pod.UID}})
	}
	r.put(slice)
}

func (r *refusing) selectedBy(name string) []*corev1.Pod {
	service, ok := r.objects["services/"+name].(*corev1.Service)
	return slices.DeleteFunc(stored[*corev1.Pod](r.cluster), func(p *corev1.Pod) bool {
		return !ok || !labels.SelectorFromSet(service.Spec.Selector).Matches(labels.Set(p.Labels))
	})
}

// weights returns the weight of each Service that the route sends requests to.
func (r *refusing) weights() map[string]int32 {
	weights := map[string]int32{}
	for _, b := range stored[*gatewayv1.HTTPRoute](r.cluster)[0].Spec.Rules[0].BackendRefs {
		if weight := ptr.Deref(b.Weight, 1); weight > 0 {
			weights[string(b.Name)] = weight
		}
	}
	return weights
}

// serves reports whether the route or the Service web leads to a pod with an image.
func (r *refusing) serves(image string) bool {
	return slices.ContainsFunc(append(slices.Collect(maps.Keys(r.weights())), "web"), func(service string) bool {
		return slices.ContainsFunc(r.selectedBy(service), func(p *corev1.Pod) bool { return p.Spec.Containers[0].Image == image })
	})
}

// push changes the template through the hold policy.
func (r *refusing) push(change func(*corev1.PodTemplateSpec)) {
	for _, d := range stored[*appsv1.Deployment](r.cluster) {
		change(&d.Spec.Template)
		d.Spec.Paused = true
		metav1.SetMetaDataAnnotation(&d.ObjectMeta, v1alpha1.PausedByAnnotation, v1alpha1.PausedByWeir)
		r.put(d)
	}
	for _, set := range stored[*appsv1.StatefulSet](r.cluster) {
		change(&set.Spec.Template)
		statefulset.SetPartition(set, v1alpha1.HeldPartition)
		r.put(set)
	}
}

func (r *refusing) current() *v1alpha1.Rollout { return stored[*v1alpha1.Rollout](r.cluster)[0] }

func (r *refusing) state() string {
	return meta.FindStatusCondition(r.current().Status.Conditions, v1alpha1.ConditionReady).Reason
}

// command creates an Approval for the release.
func (r *refusing) command(action v1alpha1.ApprovalAction) {
	rollout := r.current()
	r.put(&v1alpha1.Approval{ObjectMeta: metav1.ObjectMeta{Name: "answer"}, Spec: v1alpha1.ApprovalSpec{
		TargetRef: v1alpha1.ApprovalTarget{Kind: v1alpha1.KindRollout, Name: rollout.Name, UID: rollout.UID}, Release: rollout.Status.Release.Number,
		Revision: rollout.Status.Canary.Revision, Action: action, Gate: "ok", Approver: &v1alpha1.Approver{Username: "bob"},
	}})
}
