package release

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// smokeTest returns a suspended CronJob that prints what it tests, and fails only in release 2.
func smokeTest(f *framework.Fixture) *batchv1.CronJob {
	about := func(name, annotation string) corev1.EnvVar {
		return corev1.EnvVar{Name: name, ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.annotations['weir.dev/" + annotation + "']"}}}
	}
	return &batchv1.CronJob{
		ObjectMeta: f.Meta("smoke"),
		Spec: batchv1.CronJobSpec{Schedule: "0 0 1 1 *", Suspend: ptr.To(true), JobTemplate: batchv1.JobTemplateSpec{Spec: batchv1.JobSpec{
			BackoffLimit: ptr.To[int32](0),
			Template: corev1.PodTemplateSpec{Spec: corev1.PodSpec{
				RestartPolicy: corev1.RestartPolicyNever,
				Containers: []corev1.Container{{
					Name: "test", Image: "test", Env: []corev1.EnvVar{about("PREVIEW", "preview"), about("RELEASE", "release")},
					Command: []string{"sh", "-c", `echo "release $RELEASE by $PREVIEW"; test "$RELEASE" != 2`},
				}},
			}},
		}}},
	}
}

// TestSmokeTest checks that a release waits until the CronJob is allowed as a gate, and continues if the
// Job succeeds. If the Job fails, the rollback message includes the command that shows its log.
func TestSmokeTest(t *testing.T) {
	t.Parallel()
	traffic := framework.RouteRefs()
	traffic.PreviewServiceName = preview
	f := open(t, "smoke", framework.ShopOptions{}, v1alpha1.RolloutSpec{Traffic: traffic, Steps: []v1alpha1.Step{
		{Replicas: ptr.To(intstr.FromInt32(1)), Gates: &v1alpha1.Gates{Jobs: []v1alpha1.JobGate{{Name: "smoke", CronJobRef: v1alpha1.CronJobReference{Name: "smoke"}}}}},
		framework.Hold(100, "1s"),
	}})
	test := smokeTest(f)
	f.Create(test)

	f.Push("v2", nil)
	f.Await("the permission to be missing", framework.InState(v1alpha1.ReasonHeld))
	if out := f.Weir(0, framework.Admin, "why", framework.Name); !strings.Contains(out, `waits for CronJob "smoke" to have the label weir.dev/gate=true`) {
		t.Errorf("why does not say what is missing:\n%s", out)
	}
	allow(f, test)
	f.Await("the promotion", framework.Promoted(1))
	logged(f, onlyJob(f, "1"), "release 1 by "+preview)

	f.Push("v3", nil)
	r := f.Await("the rollback", framework.InState(v1alpha1.ReasonRolledBack))
	job := onlyJob(f, "2")
	command := "kubectl logs job/" + job + " -n " + f.Namespace
	if !strings.Contains(r.Status.Release.Message, "job smoke has failed: BackoffLimitExceeded") || !strings.Contains(r.Status.Release.Message, "'"+command+"'") {
		t.Errorf("the message does not lead to the log by %q: %s", command, r.Status.Release.Message)
	}
	logged(f, job, "release 2 by "+preview)
	f.NoneFailed()
	f.NeverServed(framework.ViaGateway, "v3")
	f.NeverServed(framework.ViaService, "v3")
}

// TestSmokeTestFailure checks that each kind of Job failure is reported with its cause and a working command.
func TestSmokeTestFailure(t *testing.T) {
	t.Parallel()
	const jobOutput = "checkout returned 500"
	runs := func(job *batchv1.JobSpec, then string) {
		job.Template.Spec.Containers[0].Command = []string{"sh", "-c", "echo checkout returned $((400+100)); " + then}
	}
	cases := map[string]struct {
		edit            func(*batchv1.JobSpec)
		timeout         v1alpha1.Duration
		message, output string
	}{
		"restarts": {func(job *batchv1.JobSpec) {
			runs(job, "exit 3")
			job.BackoffLimit, job.Template.Spec.RestartPolicy = ptr.To[int32](1), corev1.RestartPolicyOnFailure
		}, "5m", "exit code 3", jobOutput},
		"hangs": {func(job *batchv1.JobSpec) { runs(job, "exec sleep 3000") }, "15s", "not complete within 15s", jobOutput},
		"deadline": {func(job *batchv1.JobSpec) {
			runs(job, "exec sleep 3000")
			job.ActiveDeadlineSeconds = ptr.To[int64](15)
		}, "5m", "not complete within 15s", jobOutput},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, test := prepareSmokeTest(t, "smoke-"+name, tc.timeout, tc.edit)
			allow(f, test)
			f.Push("v2", nil)
			message := f.Await("the rollback", framework.InState(v1alpha1.ReasonRolledBack)).Status.Release.Message
			if !strings.Contains(message, tc.message) || strings.Contains(message, jobOutput) {
				t.Errorf("the message lacks %q, or quotes the log: %s", tc.message, message)
			}
			_, command, _ := strings.Cut(message, "'kubectl ")
			command, _, _ = strings.Cut(command, "'")
			if out := f.MustKubectl(framework.Admin, "", strings.Fields(command)...); !strings.Contains(out, tc.output) {
				t.Errorf("kubectl %s does not show %q:\n%s", command, tc.output, out)
			}
		})
	}
}

// TestSmokeTestCannotRun checks that a Job that cannot run blocks the release past its timeout, until
// the fix that "weir why" suggests is applied.
func TestSmokeTestCannotRun(t *testing.T) {
	t.Parallel()
	example, err := os.ReadFile("../../../docs/examples/16-smoke-test.yaml")
	framework.Must(t, err)
	var documented batchv1.CronJob
	_, manifest, _ := strings.Cut(string(example), "\n---\n")
	framework.Must(t, yaml.UnmarshalStrict([]byte(manifest), &documented))
	cases := map[string]struct {
		breakSpec, fix func(*corev1.PodSpec)
		message        string
	}{
		"restricted": {func(*corev1.PodSpec) {}, func(p *corev1.PodSpec) {
			secure := &documented.Spec.JobTemplate.Spec.Template.Spec
			p.SecurityContext, p.Containers[0].SecurityContext = secure.SecurityContext, secure.Containers[0].SecurityContext
		}, "violates PodSecurity"},
		"image": {func(p *corev1.PodSpec) { p.Containers[0].Image, p.Containers[0].Command = "weir.dev/missing", nil }, func(*corev1.PodSpec) {},
			`cannot get its image "weir.dev/missing"`},
		"proxy": {func(p *corev1.PodSpec) { p.Containers = append(p.Containers, meshProxy()) }, func(p *corev1.PodSpec) {
			p.InitContainers = []corev1.Container{meshProxy()}
			p.InitContainers[0].RestartPolicy = ptr.To(corev1.ContainerRestartPolicyAlways)
		}, "istio-proxy keeps the pod running; make the proxy a native sidecar"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, test := prepareSmokeTest(t, "smoke-"+name, "10s", func(job *batchv1.JobSpec) { tc.breakSpec(&job.Template.Spec) })
			// The canary has its pod before the namespace changes.
			f.Push("v2", nil)
			f.Await("the permission to be missing", framework.InState(v1alpha1.ReasonHeld))
			if name == "restricted" {
				f.MustKubectl(framework.Admin, "", "label", "namespace", f.Namespace, "pod-security.kubernetes.io/enforce=restricted")
			}
			allow(f, test)
			f.Await("the test to be blocked", func(r *v1alpha1.Rollout) bool {
				return slices.ContainsFunc(r.Status.Release.Gates, func(g v1alpha1.GateStatus) bool { return strings.Contains(g.Message, tc.message) })
			})
			f.Consistently("the release to be held", 11*time.Second, framework.InState(v1alpha1.ReasonHeld))
			job := onlyJob(f, "1")
			if why := strings.Join(strings.Fields(f.Weir(0, framework.Admin, "why", framework.Name)), " "); !strings.Contains(why, "kubectl delete job/"+job) {
				t.Errorf("why does not say how to start again:\n%s", why)
			}
			f.Must(framework.Edit(t.Context(), f.Admin, test, func(test *batchv1.CronJob) {
				test.Spec = smokeTest(f).Spec
				tc.fix(&test.Spec.JobTemplate.Spec.Template.Spec)
			}))
			f.MustKubectl(framework.Admin, "", "delete", "job/"+job)
			f.Await("the promotion", framework.Promoted(1))
		})
	}
}

// meshProxy returns a container that never exits by itself.
func meshProxy() corev1.Container {
	return corev1.Container{Name: "istio-proxy", Image: "proxy", Command: []string{"sleep", "3000"}}
}

// allow lets gates run a CronJob.
func allow(f *framework.Fixture, test *batchv1.CronJob) {
	f.T.Helper()
	f.MustKubectl(framework.Admin, "", "label", "cronjob", test.Name, v1alpha1.GateLabel+"="+v1alpha1.GateAllowed)
}

// prepareSmokeTest makes a Rollout whose only gate is an edited smokeTest, which it may not run yet.
func prepareSmokeTest(t *testing.T, namespace string, timeout v1alpha1.Duration, edit func(*batchv1.JobSpec)) (*framework.Fixture, *batchv1.CronJob) {
	t.Helper()
	f := environment.NewFixture(t, namespace)
	f.Deploy(framework.ShopOptions{Native: true, Replicas: 1})
	test := smokeTest(f)
	edit(&test.Spec.JobTemplate.Spec)
	f.Create(test)
	step := framework.Weight(50)
	step.Gates = &v1alpha1.Gates{Jobs: []v1alpha1.JobGate{{Name: "smoke", CronJobRef: v1alpha1.CronJobReference{Name: test.Name}, Timeout: timeout}}}
	f.Manage(v1alpha1.RolloutSpec{Steps: []v1alpha1.Step{step}})
	return f, test
}

// onlyJob returns the name of the only Job, which must belong to the given release.
func onlyJob(f *framework.Fixture, release string) string {
	f.T.Helper()
	var jobs batchv1.JobList
	f.Must(f.Admin.List(f.T.Context(), &jobs, client.InNamespace(f.Namespace)))
	if len(jobs.Items) != 1 || jobs.Items[0].Annotations[v1alpha1.ReleaseAnnotation] != release {
		f.T.Fatalf("want the Job of release %s alone, got %+v", release, jobs.Items)
	}
	return jobs.Items[0].Name
}

// logged checks what a Job has printed.
func logged(f *framework.Fixture, job, want string) {
	f.T.Helper()
	out := f.MustKubectl(framework.Admin, "", "logs", "job/"+job)
	if got := strings.TrimSpace(out); got != want {
		f.T.Errorf("the log of Job %s is %q, not %q", job, got, want)
	}
}
