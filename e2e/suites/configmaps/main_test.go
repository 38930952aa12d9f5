// Package configmaps keeps ConfigMaps with their versions, by default and with spec.versionedConfigMaps. The suites gitops,
// node and versions have the stories that need deployment tools, mounted files or an older cluster.
package configmaps

import (
	"context"
	"os"
	"regexp"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/audit"
	"github.com/weir-dev/weir/e2e/framework/chart"
)

// environment is shared by all tests; each has a namespace of its own.
var environment *framework.Environment

func TestMain(m *testing.M) {
	flags := []string{"--no-prometheus", "--no-gateway"}
	os.Exit(framework.Main(m, "configmaps", flags, func(ctx context.Context, s *framework.Sandbox) (err error) {
		if err := audit.Log(ctx, s, chart.ControllerUsername); err != nil {
			return err
		}
		environment, err = framework.NewEnvironment(ctx, s, framework.Options{})
		return err
	}))
}

const (
	// hashed is the first name of the shop's second ConfigMap.
	hashed = "shop-env-7h9fk2mb5t"
	// pastQuiet outlasts Weir's wait for the rest of a push.
	pastQuiet = 13 * time.Second
)

// A shop has two pods. Their version joins key CONTENT of ConfigMap shop, key EXTRA of a ConfigMap with a
// hashed name, and key PASSWORD of Secret shop. At first it is "old".
type shop struct {
	*framework.Fixture
	// set is nil for a Deployment.
	set *framework.StatefulSet
}

// deploy creates a shop without a Rollout.
func deploy(t *testing.T, namespace, kind string, changes ...func(*corev1.PodTemplateSpec)) *shop {
	t.Helper()
	prepare := func(template *corev1.PodTemplateSpec) {
		configure(template)
		for _, change := range changes {
			change(template)
		}
	}
	s := &shop{Fixture: environment.NewFixture(t, namespace)}
	s.createConfig(framework.Name, "CONTENT", "old")
	s.createConfig(hashed, "EXTRA", "")
	s.Create(&corev1.Secret{ObjectMeta: s.Meta(framework.Name), StringData: map[string]string{"PASSWORD": ""}})
	if kind == v1alpha1.KindStatefulSet {
		s.set = s.NewStatefulSet(2)
		prepare(&s.set.Manifest.Spec.Template)
		s.set.Apply()
		s.AwaitVersions("old", "old")
	} else {
		s.Deploy(framework.ShopOptions{Replicas: 2, Native: true, Template: prepare})
	}
	return s
}

func configure(template *corev1.PodTemplateSpec) {
	c, name := &template.Spec.Containers[0], corev1.LocalObjectReference{Name: framework.Name}
	c.ReadinessProbe.TimeoutSeconds = 10 // A busy machine must not take a pod down.
	c.EnvFrom = []corev1.EnvFromSource{
		{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: hashed}}},
		{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: name}},
	}
	c.Env = []corev1.EnvVar{
		{Name: "CONTENT", ValueFrom: &corev1.EnvVarSource{ConfigMapKeyRef: &corev1.ConfigMapKeySelector{LocalObjectReference: name, Key: "CONTENT"}}},
		{Name: "VERSION", Value: "$(CONTENT)$(EXTRA)$(PASSWORD)"},
		{Name: "DRAIN", Value: "0s"},
	}
}

// open returns a Deployment on which manage and awaitOptIn were called.
func open(t *testing.T, namespace string) *shop {
	t.Helper()
	s := deploy(t, namespace, v1alpha1.KindDeployment)
	s.manage()
	s.awaitOptIn()
	return s
}

// manage creates a Rollout that lists both ConfigMaps, with a short step of one pod.
func (s *shop) manage() {
	s.T.Helper()
	spec := v1alpha1.RolloutSpec{VersionedConfigMaps: []string{"shop", "shop-env-*"}, Steps: framework.HeldPods("1")}
	spec.Steps[0].Gates.Hold = "1s"
	s.createRollout(spec)
}

func (s *shop) createRollout(spec v1alpha1.RolloutSpec) {
	s.T.Helper()
	if s.set != nil {
		s.Create(s.set.NewRollout(spec))
		return
	}
	spec.Capacity = &v1alpha1.Capacity{ScaleDownDelay: "1s"}
	s.Must(s.CreateRolloutOnly(s.T.Context(), spec))
}

// awaitOptIn waits for release 1, which moves the pods to the copies. Later releases stay at their step.
func (s *shop) awaitOptIn() {
	s.T.Helper()
	s.Await("the release that opts in", framework.Promoted(1))
	s.AwaitVersioned()
	s.HoldStep(0)
}

func (s *shop) createConfig(name, key, value string) {
	s.T.Helper()
	s.Create(&corev1.ConfigMap{ObjectMeta: s.Meta(name), Data: map[string]string{key: value}})
}

// setKey changes only ConfigMap shop.
func (s *shop) setKey(key, value string) {
	s.T.Helper()
	s.Must(framework.Edit(s.T.Context(), s.Admin, &corev1.ConfigMap{ObjectMeta: s.Meta(framework.Name)}, func(c *corev1.ConfigMap) { c.Data[key] = value }))
}

func (s *shop) editTemplate(change func(*corev1.PodTemplateSpec)) {
	s.T.Helper()
	if s.set != nil {
		change(&s.set.Manifest.Spec.Template)
		s.set.Apply()
		return
	}
	s.Must(s.EditDeployment(s.T.Context(), func(d *appsv1.Deployment) { change(&d.Spec.Template) }))
}

func (s *shop) setChecksum(sum string) {
	s.T.Helper()
	s.editTemplate(func(template *corev1.PodTemplateSpec) { template.Annotations["checksum/config"] = sum })
}

// push changes the content and then the template's checksum, as a chart does.
func (s *shop) push(content string) {
	s.T.Helper()
	s.setKey("CONTENT", content)
	s.setChecksum(content)
}

// replacePods deletes all pods, as the loss of a node does.
func (s *shop) replacePods() {
	s.T.Helper()
	s.Must(s.Admin.DeleteAllOf(s.T.Context(), &corev1.Pod{}, client.InNamespace(s.Namespace)))
}

// expectLast checks that no release follows the one with this number.
func (s *shop) expectLast(number int64) {
	s.T.Helper()
	s.Consistently("no further release", pastQuiet, func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == number })
}

// checkRequests checks that, in all tests so far, the controller has read no Secret of an app, and
// has only created and deleted copies.
func checkRequests(t *testing.T) {
	t.Helper()
	end := time.Now()
	framework.Eventually(t, framework.DefaultTimeout, "the audit log to be written", func(context.Context) error {
		_, _, newest, err := audit.Used(environment.AuditLog, chart.ControllerUsername)
		framework.Must(t, err)
		return framework.Expect(newest.After(end), "it ends at %s", newest)
	})
	requests, err := audit.Requests(environment.AuditLog, chart.ControllerUsername)
	framework.Must(t, err)
	writes := 0
	for _, request := range requests {
		switch ref, verb := request.ObjectRef, request.Verb; {
		case ref == nil, ref.Namespace == chart.Namespace, ref.Resource != "configmaps" && ref.Resource != "secrets":
		case ref.Resource == "secrets" && verb == "create": // TestLostSecret shows that only a dry run is admitted.
		case ref.Resource == "configmaps" && (verb == "get" || verb == "list" || verb == "watch"):
		case ref.Resource == "configmaps" && (verb == "create" || verb == "delete") && copyName.MatchString(ref.Name):
			writes++
		default:
			framework.Unsafe(t, "the controller asked to %s %s %s/%s", verb, ref.Resource, ref.Namespace, ref.Name)
		}
	}
	if writes == 0 {
		t.Error("the audit log has no write of a copy")
	}
}

// copyName matches none of the sources' names.
var copyName = regexp.MustCompile(`-[0-9a-f]{10}$`)
