package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/discovery/discoverytest"
	"github.com/weir-dev/weir/cmd/weir/internal/fixture"
	"github.com/weir-dev/weir/cmd/weir/internal/inspect"
	"github.com/weir-dev/weir/cmd/weir/internal/render"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// versioned describes a Deployment with the versioned ConfigMap "app". Each letter stands for a content.
type versioned struct {
	// stable and pushed are in the stamps of the stable ReplicaSet and the Deployment. They are empty for no stamp.
	stable, pushed string
	// source is in the ConfigMap, which is missing if that is empty. seen is what the controller last acted on.
	source, seen        string
	forbidden, noCopies bool
}

func (v versioned) start(t *testing.T, state string) (rolloutOperations, *strings.Builder) {
	t.Helper()
	r := fixture.Rollout(state, "", nil)
	r.Spec.VersionedConfigMaps, r.Status.Stable.Revision, r.Status.Workload.UID = []string{"app", "typo"}, "old", "web"
	r.Status.History = []v1alpha1.HistoryEntry{{Result: v1alpha1.ResultPromoted, Core: "b", Replaced: "old", ReplacedCore: "a"}}
	configMap := func(name, content string) *corev1.ConfigMap {
		return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}, Data: map[string]string{"RATE": "private-" + content, "SAME": "1"}}
	}
	api, stamps := fixture.Client(), map[string]template.Stamp{}
	for _, content := range []string{"a", "b"} {
		stamps[content] = template.Content{"app": configMap("app", content)}.Stamp(r.Spec.WorkloadRef)
		if !v.noCopies {
			api.WithObjects(configMap(stamps[content].CopyName("app"), content))
		}
	}
	if v.source != "" {
		api.WithObjects(configMap("app", v.source))
	}
	pod := func(image, content string) (p corev1.PodTemplateSpec) {
		from := corev1.EnvFromSource{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "app"}}}
		p.Spec.Containers = []corev1.Container{{Name: "web", Image: image, EnvFrom: []corev1.EnvFromSource{from}}}
		template.SetStamp(&p, stamps[content])
		return p
	}
	web := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", UID: "web"}, Spec: appsv1.DeploymentSpec{Paused: true, Template: pod("web:2", v.pushed)}}
	web.Labels = map[string]string{v1alpha1.RolloutLabel: "web"}
	if v.seen != "" {
		web.Labels[v1alpha1.ConfigSeenLabel] = template.NewSeen(&web.Spec.Template, stamps[v.seen]).String()
	}
	c := api.WithObjects(r, web, &appsv1.ReplicaSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web-old", Labels: map[string]string{revisionLabel: "old"}, OwnerReferences: []metav1.OwnerReference{{UID: "web"}}},
		Spec:       appsv1.ReplicaSetSpec{Template: pod("web:1", v.stable)},
	}).WithInterceptorFuncs(interceptor.Funcs{Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
		if _, ok := o.(*corev1.ConfigMap); ok && v.forbidden {
			return apierrors.NewForbidden(corev1.Resource("configmaps"), key.Name, errors.New("no role"))
		}
		return c.Get(ctx, key, o, opts...)
	}}).Build()
	out := &strings.Builder{}
	return rolloutOperations{&session{out: out, errOut: out}, c, inspect.WithClass(t.Context(), c, r)}, out
}

func storedDeployment(t *testing.T, s rolloutOperations) *appsv1.Deployment {
	t.Helper()
	d := &appsv1.Deployment{}
	if err := s.api.Get(t.Context(), workloadKey(s.Rollout), d); err != nil {
		t.Fatal(err)
	}
	return d
}

func TestVersionedStatus(t *testing.T) {
	for name, tc := range map[string]struct {
		versioned
		state string
		want  inspect.Outcome
	}{
		"Unchanged":  {versioned{pushed: "a", source: "a", seen: "a"}, v1alpha1.ReasonStable, inspect.Done},
		"Edited":     {versioned{pushed: "a", source: "b", seen: "a"}, v1alpha1.ReasonStable, inspect.Waiting},
		"JustListed": {versioned{source: "a"}, v1alpha1.ReasonStable, inspect.Waiting},
		"Undone":     {versioned{pushed: "a", source: "b", seen: "b"}, v1alpha1.ReasonStable, inspect.Done},
		"Failed":     {versioned{pushed: "b", source: "b", seen: "b"}, v1alpha1.ReasonRolledBack, inspect.Failed},
		"Fixed":      {versioned{pushed: "b", source: "c", seen: "b"}, v1alpha1.ReasonRolledBack, inspect.Waiting},
		"Refused":    {versioned{source: "a"}, v1alpha1.ReasonUnsupported, inspect.Failed},
		"Forbidden":  {versioned{pushed: "a", source: "b", seen: "a", forbidden: true}, v1alpha1.ReasonStable, inspect.Done},
	} {
		s, _ := tc.start(t, tc.state)
		got, err := inspect.ReadState(t.Context(), inspect.Clusters{"": s.api}, s.Subject)
		if err != nil || got.Outcome != tc.want || (got.Unverified != nil) != tc.forbidden {
			t.Errorf("%s: got outcome %d, note %q and error %v, want %d", name, got.Outcome, got.StaleNote, err, tc.want)
		}
	}
}

// TestStatusNamesMissingConfigMap checks that a pipeline learns the cause, also before the status has it.
func TestStatusNamesMissingConfigMap(t *testing.T) {
	s, _ := versioned{pushed: "a", seen: "a"}.start(t, v1alpha1.ReasonStable)

	got, err := inspect.ReadState(t.Context(), inspect.Clusters{"": s.api}, s.Subject)
	if want := `ConfigMap "app" does not exist`; err != nil || !strings.Contains(got.StaleNote, want) {
		t.Errorf("got the note %q and error %v, want %q", got.StaleNote, err, want)
	}
}

func TestVersionedWhy(t *testing.T) {
	for v, want := range map[versioned]string{
		{source: "a", seen: "a"}:                  "!runs copies",
		{source: "b", seen: "b"}:                  "differ from your ConfigMaps (ConfigMap app: key RATE)",
		{seen: "a"}:                               "(ConfigMap app: deleted)",
		{source: "b", seen: "b", noCopies: true}:  "(ConfigMap app)",
		{source: "b", seen: "b", forbidden: true}: "(ConfigMap app)",
		{source: "a", seen: "a", forbidden: true}: "!runs copies",
	} {
		v.stable, v.pushed = "a", v.seen
		s, out := v.start(t, v1alpha1.ReasonStable)
		report, err := inspect.ReadReport(t.Context(), s.api, s.Subject, fixture.Noon)
		if err == nil {
			err = render.Why(out, report, "", true, fixture.Noon)
		}
		if err != nil {
			t.Fatalf("%+v: %v", v, err)
		}
		discoverytest.Expect(t, out.String(), want, "!private", `"typo" matches no ConfigMap`)
	}
}

// TestVersionedRevert checks that the controller can tell undo and abort --revert from a push.
func TestVersionedRevert(t *testing.T) {
	for v, want := range map[versioned]struct{ change, warning string }{
		{stable: "a", pushed: "b"}:                  {"{ConfigMap app: key RATE false}", "stay as they are (ConfigMap app: key RATE)"},
		{stable: "a", pushed: "b", forbidden: true}: {"{ConfigMap app true}", "stay as they are (ConfigMap app)"},
		{stable: "a", pushed: "a"}:                  {"!ConfigMap", "stay as they are"},
		{stable: "b", pushed: "b"}:                  {"!ConfigMap", "!ConfigMap"},
		{pushed: "b"}:                               {"no longer versioned false}] To see how it is released", "has no copy of ConfigMap app"},
	} {
		v.source, v.seen = "b", "b"
		s, _ := v.start(t, v1alpha1.ReasonStable)
		sources := template.Stamp{Hash: template.SeenOf(storedDeployment(t, s)).Sources, Names: []string{"app"}}
		undo, undoErr := prepareUndo(t.Context(), s.api, s.Resolved)
		warnings, err := revertTemplate(t.Context(), s.api, s.Rollout)
		if err := errors.Join(undoErr, err); err != nil {
			t.Fatalf("%+v: %v", v, err)
		}
		discoverytest.Expect(t, fmt.Sprint(undo.Changes, undo.Next), want.change, "!private", "!weir.dev")
		discoverytest.Expect(t, fmt.Sprint(undo.Warnings), want.warning, "!private")
		discoverytest.Expect(t, fmt.Sprint(warnings), want.warning, "!private")
		d := storedDeployment(t, s)
		if seen := template.NewSeen(template.WithoutStamp(&d.Spec.Template), sources); template.SeenOf(d) != seen || !isManaged(d) {
			t.Errorf("%+v: got the labels %v, want %s", v, d.Labels, seen)
		}
	}
}

func TestVersionedLetGo(t *testing.T) {
	for _, dryRun := range []bool{false, true} {
		s, out := versioned{stable: "a", pushed: "a", source: "b", seen: "b"}.start(t, v1alpha1.ReasonStable)
		if err := s.letGoDeployment(t.Context(), workloadKey(s.Rollout), dryRun); err != nil {
			t.Fatal(err)
		}
		discoverytest.Expect(t, out.String(), "current content of ConfigMap app, tested or not", "key RATE", "!private", "=off --overwrite --field-manager=weir-cli $ kubectl patch", "}' $ kubectl rollout resume")
		if d := storedDeployment(t, s); strings.Contains(fmt.Sprint(d.Spec.Template.ObjectMeta), v1alpha1.ConfigLabel) != dryRun || d.Labels[v1alpha1.ConfigSeenLabel] == "" {
			t.Errorf("dry run %t: got %v and %v", dryRun, d.Labels, d.Spec.Template.ObjectMeta)
		}
	}
	s := newStatefulRelease(interceptor.Funcs{}, func(_ *v1alpha1.Rollout, set *appsv1.StatefulSet) {
		template.SetStamp(&set.Spec.Template, template.Stamp{Hash: "0123456789", Names: []string{"app"}})
	})
	if err := s.letGoStatefulSet(t.Context(), workloadKey(s.Rollout), false); err != nil {
		t.Fatal(err)
	}
	fixture.WantTexts(t, s.printed.String()+s.state(t), "current content of ConfigMap app", "label=off partition=0")
	if stamp := template.StampOf(&s.set.Spec.Template); stamp.Hash != "" {
		t.Errorf("the StatefulSet keeps the stamp %v", stamp)
	}
}

// TestLetGoOfOtherContent covers ConfigMaps that would harm the pods.
func TestLetGoOfOtherContent(t *testing.T) {
	for source, want := range map[string]string{
		"b": "differs from the stable version's (ConfigMap app: key RATE): to go back, restore it first",
		"":  `keeps its copies until its template changes, because ConfigMap "app" does not exist`,
	} {
		s, out := versioned{stable: "a", pushed: "b", source: source, seen: "b"}.start(t, v1alpha1.ReasonRolledBack)
		if err := s.letGoDeployment(t.Context(), workloadKey(s.Rollout), false); err != nil {
			t.Fatal(err)
		}
		discoverytest.Expect(t, out.String(), want)
		if d := storedDeployment(t, s); (template.StampOf(&d.Spec.Template).Hash != "") != (source == "") || isManaged(d) {
			t.Errorf("source %q: got %v and %v", source, d.Labels, d.Spec.Template.ObjectMeta)
		}
		if report, err := inspect.ReadReport(t.Context(), s.api, s.Subject, fixture.Noon); err != nil || strings.Contains(fmt.Sprint(report.Warnings), "copies") {
			t.Errorf("source %q: got the report %+v, %v", source, report, err)
		}
	}
}
