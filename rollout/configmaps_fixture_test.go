package rollout

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/intstr"
	clienttesting "k8s.io/client-go/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
	"github.com/weir-dev/weir/rollout/workload"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// versioned runs the real controller in simulated time, for a workload with ConfigMap web and an optional one.
type versioned struct {
	*fixture
	*cluster
	server client.WithWatch
	// intercept and options change each new process.
	intercept interceptor.Funcs
	options   func(*Reconciler)
	// afterWrite runs after each write of the controller, and reports whether to kill it.
	afterWrite func(client.Object) bool
	isDead     bool
	// handled is the number of writes before the last reconcile, and wake is when that asked for another.
	handled int
	wake    time.Time
	changed []client.Object
	// configRequests and secretRequests count the controller's requests.
	configRequests, secretRequests int
}

// forEachKind runs a test for a Deployment and for a StatefulSet.
func forEachKind(t *testing.T, test func(*versioned)) {
	for _, kind := range []string{v1alpha1.KindDeployment, v1alpha1.KindStatefulSet} {
		t.Run(kind, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(newVersioned(t, kind)) }) })
	}
}

func forDeployment(t *testing.T, test func(*versioned)) {
	synctest.Test(t, func(t *testing.T) { test(newVersioned(t, v1alpha1.KindDeployment)) })
}

func newVersioned(t *testing.T, kind string) *versioned {
	scheme := runtime.NewScheme()
	must(0, errors.Join(corev1.AddToScheme(scheme), appsv1.AddToScheme(scheme), batchv1.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)))
	v := &versioned{fixture: &fixture{t: t}, isDead: true, options: func(*Reconciler) {}, afterWrite: func(client.Object) bool { return false }}
	v.cluster = &cluster{
		ObjectTracker: clienttesting.NewObjectTracker(scheme, serializer.NewCodecFactory(scheme).UniversalDecoder()), scheme: scheme, objects: map[string]client.Object{},
		watch: func(o client.Object) {
			if _, ok := o.(*corev1.ConfigMap); ok && (v.isDeleting || !IsKeptCopy(o)) {
				v.changed = append(v.changed, o)
			}
		},
	}
	v.server = fake.NewClientBuilder().WithScheme(scheme).WithObjectTracker(v.cluster).WithStatusSubresource(&v1alpha1.Rollout{}, &v1alpha1.Approval{}).
		WithIndex(&v1alpha1.Rollout{}, ReferenceIndex, IndexReferences).WithIndex(&appsv1.ReplicaSet{}, workload.OwnerIndex, workload.IndexOwners).Build()

	named, selector := metav1.ObjectMeta{Name: "web"}, &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}
	pod := corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: selector.MatchLabels}}
	pod.Spec.Containers = []corev1.Container{{Name: "web", Image: "web:v1", EnvFrom: []corev1.EnvFromSource{
		{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "web"}}},
		{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "extra-1"}, Optional: new(true)}},
		{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "web"}}},
	}}}
	v.edit("web", "one")
	if kind == v1alpha1.KindDeployment {
		v.put(&appsv1.Deployment{ObjectMeta: named, Spec: appsv1.DeploymentSpec{
			Replicas: new(int32(2)), Selector: selector, Template: pod, RevisionHistoryLimit: new(int32(1)), ProgressDeadlineSeconds: new(int32(600)),
		}})
	} else {
		v.put(&appsv1.StatefulSet{ObjectMeta: named, Spec: appsv1.StatefulSetSpec{
			Replicas: new(int32(2)), Selector: selector, Template: pod, RevisionHistoryLimit: new(int32(1)),
			UpdateStrategy: appsv1.StatefulSetUpdateStrategy{Type: appsv1.RollingUpdateStatefulSetStrategyType},
		}})
	}
	v.put(newRollout(func(r *v1alpha1.Rollout) {
		r.Spec.WorkloadRef.Kind, r.Spec.VersionedConfigMaps = kind, []string{"web", "extra-*"}
		r.Spec.Steps = []v1alpha1.Step{{Weight: new(intstr.FromInt32(10)), Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "ok"}}}}}
	}))
	return v
}

var errKilled = errors.New("the process was killed")

// start starts a new process.
func (v *versioned) start() {
	c := interceptor.NewClient(interceptor.NewClient(v.server, v.connection()), v.intercept)
	cached := interceptor.NewClient(c, interceptor.Funcs{List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
		err := c.List(ctx, list, opts...)
		if l, ok := list.(*unstructured.UnstructuredList); ok && len(l.Items) > 0 {
			l.Items[0] = *must(template.StripDeployment(&l.Items[0])).(*unstructured.Unstructured)
		}
		return err
	}})
	s, workloads := v.fixture, workload.New(cached, c, c)
	workloads.StatefulSets, v.isDead, v.handled = true, false, 0
	v.Reconciler = &Reconciler{
		Decide: decide.Decide, Cached: cached, Live: c, Writer: c, Workload: workloads, Routes: (*fakeProvider)(s),
		Templates: (*fakeTemplates)(s), Analyses: (*fakeAnalyses)(s), Pods: (*fakePods)(s), Events: (*fakeEvents)(s), Telemetry: (*fakeTelemetry)(s),
		Hold: v1alpha1.HoldAdmissionPolicy, StatefulSets: true, VersionedConfigMaps: true, Term: fmt.Sprint(v.writes), Now: time.Now,
	}
	v.options(v.Reconciler)
}

// connection counts the controller's requests, and fails them once it is killed.
func (v *versioned) connection() interceptor.Funcs {
	send := func(obj runtime.Object, request func() error) error {
		switch kind := fmt.Sprintf("%T %s", obj, obj.GetObjectKind().GroupVersionKind().Kind); {
		case v.isDead:
			return errKilled
		case strings.Contains(kind, "ConfigMap"), strings.Contains(kind, "ConfigIndex"):
			v.configRequests++
		case strings.Contains(kind, "Secret"):
			v.secretRequests++
		}
		return request()
	}
	write := func(obj client.Object, request func() error) error {
		err := send(obj, request)
		if err == nil {
			v.isDead = v.afterWrite(obj)
		}
		return err
	}
	return interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
			return send(o, func() error { return c.Get(ctx, key, o, opts...) })
		},
		List: func(ctx context.Context, c client.WithWatch, o client.ObjectList, opts ...client.ListOption) error {
			return send(o, func() error { return c.List(ctx, o, opts...) })
		},
		Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			if _, ok := o.(*corev1.Secret); ok && v.objects["secrets/"+o.GetName()] != nil { // The fake accepts any dry run.
				return apierrors.NewAlreadyExists(corev1.Resource("secrets"), o.GetName())
			}
			return write(o, func() error { return c.Create(ctx, o, opts...) })
		},
		Update: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.UpdateOption) error {
			return write(o, func() error { return c.Update(ctx, o, opts...) })
		},
		Patch: func(ctx context.Context, c client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			return write(o, func() error { return c.Patch(ctx, o, p, opts...) })
		},
		Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
			return write(o, func() error { return c.Delete(ctx, o, opts...) })
		},
		SubResourceUpdate: func(ctx context.Context, c client.Client, _ string, o client.Object, opts ...client.SubResourceUpdateOption) error {
			return write(o, func() error { return c.Status().Update(ctx, o, opts...) })
		},
		SubResourcePatch: func(ctx context.Context, c client.Client, _ string, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption) error {
			return write(o, func() error { return c.Status().Patch(ctx, o, p, opts...) })
		},
	}
}

// run lets time pass. It reconciles only after a write or when asked to, so a missing wake-up fails a test.
func (v *versioned) run(d time.Duration) {
	v.t.Helper()
	end := time.Now().Add(d)
	for range 300 {
		if v.runControllers(); v.isDead {
			v.start()
		}
		if v.handled == v.writes {
			if v.wake.IsZero() || v.wake.After(end) {
				time.Sleep(time.Until(end))
				return
			}
			time.Sleep(time.Until(v.wake))
		}
		for _, o := range v.changed {
			must(v.ConfigMapChanged(v.t.Context(), o))
		}
		v.handled, v.changed, v.wake = v.writes, nil, time.Time{}
		result, err := v.reconcile()
		if err != nil && !v.isDead {
			v.t.Log(err)
			result.RequeueAfter = time.Second
		}
		if !result.IsZero() {
			v.wake = time.Now().Add(result.RequeueAfter)
		}
	}
	v.t.Fatalf("the controller does not come to rest: %+v", v.ready())
}

// settle runs for longer than the controller waits for the rest of a push.
func (v *versioned) settle() { v.t.Helper(); v.run(15 * time.Second) }

// install runs the release that follows the first installation.
func (v *versioned) install() {
	v.t.Helper()
	v.settle()
	v.answer(v1alpha1.ActionApprove)
	v.want(v1alpha1.ReasonStable, "one one")
}

// edit writes a ConfigMap as the user carol.
func (v *versioned) edit(name, value string) {
	v.put(&corev1.ConfigMap{Data: map[string]string{"MODE": value}, ObjectMeta: metav1.ObjectMeta{
		Name: name, Annotations: map[string]string{v1alpha1.ChangedByAnnotation: "carol", v1alpha1.ChangeRefAnnotation: "commit-" + value},
	}})
}

// target returns a copy of the workload and its template.
func (v *versioned) target() (client.Object, *corev1.PodTemplateSpec) {
	if all := stored[*appsv1.Deployment](v.cluster); len(all) > 0 {
		return all[0], &all[0].Spec.Template
	}
	set := stored[*appsv1.StatefulSet](v.cluster)[0]
	return set, &set.Spec.Template
}

// push changes the template as the user alice, through the hold policy.
func (v *versioned) push(change func(*corev1.PodTemplateSpec)) {
	obj, t := v.target()
	change(t)
	if d, ok := obj.(*appsv1.Deployment); ok {
		d.Spec.Paused = true
		metav1.SetMetaDataAnnotation(&d.ObjectMeta, v1alpha1.PausedByAnnotation, v1alpha1.PausedByWeir)
	} else {
		statefulset.SetPartition(obj.(*appsv1.StatefulSet), v1alpha1.HeldPartition)
	}
	obj.GetAnnotations()[v1alpha1.ChangedByAnnotation], obj.GetAnnotations()[v1alpha1.ChangeRefAnnotation] = "alice", "commit-template"
	v.put(obj)
}

func newImage(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].Image += "1" }

func (v *versioned) current() *v1alpha1.Rollout { return stored[*v1alpha1.Rollout](v.cluster)[0] }

func (v *versioned) ready() metav1.Condition {
	return *meta.FindStatusCondition(v.current().Status.Conditions, v1alpha1.ConditionReady)
}

// answer approves or rejects the release, and lets the controller act.
func (v *versioned) answer(action v1alpha1.ApprovalAction) {
	v.t.Helper()
	r := v.current()
	approval := &v1alpha1.Approval{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("answer-", v.writes)}, Spec: v1alpha1.ApprovalSpec{
		TargetRef: v1alpha1.ApprovalTarget{Kind: v1alpha1.KindRollout, Name: r.Name, UID: r.UID}, Release: r.Status.Release.Number,
		Revision: r.Status.Canary.Revision, Action: action, Gate: "ok", Approver: &v1alpha1.Approver{Username: "bob"},
	}}
	v.put(approval)
	v.settle()
	v.remove(approval)
}

// contentOf returns the values with which a pod starts, or "missing" if it cannot.
func (v *versioned) contentOf(pod *corev1.Pod) (content string) {
	for _, from := range pod.Spec.Containers[0].EnvFrom {
		if from.ConfigMapRef == nil {
			continue
		}
		if c, ok := v.objects["configmaps/"+from.ConfigMapRef.Name].(*corev1.ConfigMap); ok {
			content += c.Data["MODE"]
		} else if from.ConfigMapRef.Optional == nil {
			return "missing"
		}
	}
	return content
}

// contents returns the content of the oldest and the newest pod of the workload.
func (v *versioned) contents() string {
	var all []string
	for _, pod := range stored[*corev1.Pod](v.cluster) {
		if len(pod.OwnerReferences) > 0 {
			all = append(all, v.contentOf(pod))
		}
	}
	return all[0] + " " + all[len(all)-1]
}

// want checks the state, the contents, and parts of the state's message.
func (v *versioned) want(state, contents string, message ...string) {
	v.t.Helper()
	ready := v.ready()
	ok := ready.Reason == state && v.contents() == contents
	for _, part := range message {
		ok = ok && strings.Contains(ready.Message, part)
	}
	if !ok {
		v.t.Fatalf("got %s with pods %q: %s\nwant %s with pods %q: %q", ready.Reason, v.contents(), ready.Message, state, contents, message)
	}
}
