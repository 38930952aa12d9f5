package rollout

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/template"
)

func TestConfigMapChanges(t *testing.T) {
	t.Parallel()
	forEachKind(t, func(v *versioned) {
		v.install()
		v.afterWrite = func(client.Object) bool {
			if ready := v.ready(); ready.Status == metav1.ConditionFalse {
				v.t.Errorf("not ready: %s", ready.Message)
			}
			return false
		}
		wantRelease := func(want string) {
			v.t.Helper()
			v.settle()
			r := v.current().Status.Release
			if got := fmt.Sprintf("%d by %s and %s in %s: %s%s", r.Number, r.ChangedBy, r.ChangeAuthor, r.ChangeRef, r.OtherChanges, r.SharedConfig); got != want {
				v.t.Fatalf("got release %q, want %q", got, want)
			}
		}
		v.edit("web", "two")
		v.run(9 * time.Second)
		v.push(newImage)
		wantRelease("2 by alice and alice in commit-template: ConfigMap web: key MODE")
		v.answer(v1alpha1.ActionApprove)

		_, stable := v.target()
		v.edit("web", "three")
		wantRelease("3 by carol and carol in commit-three: ConfigMap web: key MODE")
		v.edit("web", "bad")
		v.push(newImage)
		wantRelease("4 by alice and alice in commit-template: ConfigMap web: key MODE")
		v.edit("web", "worse")
		wantRelease("5 by carol and carol in commit-worse: ConfigMap web: key MODE")

		v.push(stable.DeepCopyInto)
		v.settle()
		v.push(func(t *corev1.PodTemplateSpec) { t.Annotations["kubectl.kubernetes.io/restartedAt"] = "now" })
		wantRelease("6 by alice and alice in commit-template: a restart")
		v.answer(v1alpha1.ActionApprove)
		v.want(v1alpha1.ReasonStable, "two two")

		v.configRequests = 0
		v.edit("unrelated", "one")
		if v.run(time.Hour); v.configRequests > 0 {
			v.t.Errorf("got %d requests for ConfigMaps at rest", v.configRequests)
		}
	})
}

// TestConfigMapProblems checks that a problem keeps a release from beginning, and stops nothing else.
func TestConfigMapProblems(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	t.Parallel()
	refuse := func(err error) func(*versioned) {
		return func(v *versioned) {
			v.intercept.Create = func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
				if _, ok := o.(*corev1.ConfigMap); ok {
					return err
				}
				return c.Create(ctx, o, opts...)
			}
		}
	}
	for message, fail := range map[string]func(*versioned){
		"does not exist":  func(v *versioned) { v.remove(v.objects["configmaps/web"]) },
		"raise the quota": refuse(apierrors.NewForbidden(corev1.Resource("configmaps"), "web", errors.New("exceeded quota: objects"))),
		"make it smaller": refuse(apierrors.NewRequestEntityTooLargeError("limit is 3145728")),
		"will try again":  refuse(context.DeadlineExceeded),
		"not an immutable copy": func(v *versioned) {
			stamp := must(template.ReadSources(v.t.Context(), v.server, web.Namespace, []string{"web", "extra-1"})).Stamp(v.current().Spec.WorkloadRef)
			v.put(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: stamp.CopyName("web")}, Immutable: new(true)})
		},
	} {
		t.Run(message, func(t *testing.T) {
			forDeployment(t, func(v *versioned) {
				v.install()
				v.edit("web", "two")
				v.settle()
				v.edit("web", "three")
				fail(v)
				v.start()
				v.settle()
				v.answer(v1alpha1.ActionApprove)
				v.want(v1alpha1.ReasonHeld, "two two", "spec.versionedConfigMaps", `"web"`, message)

				_, stable := v.target()
				v.push(newImage)
				v.settle()
				v.want(v1alpha1.ReasonHeld, "two two", message)
				v.push(stable.DeepCopyInto)
				v.settle()
				if n, d := v.current().Status.Release.Number, stored[*appsv1.Deployment](v.cluster)[0]; n != 2 || d.Spec.Paused {
					v.t.Errorf("got release %d, paused %t, want a return to release 2", n, d.Spec.Paused)
				}
				v.edit("web", "two")
				v.settle()
				v.want(v1alpha1.ReasonStable, "two two")
			})
		})
	}
}

func TestConfigMapsDelayNoRollback(t *testing.T) {
	t.Parallel()
	forEachKind(t, func(v *versioned) {
		v.install()
		v.edit("web", "bad")
		v.settle()
		v.intercept.Get = func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
			if _, ok := o.(*corev1.ConfigMap); ok && v.contents() != "one one" {
				v.t.Errorf("ConfigMap %s was read before the canary was gone", key.Name)
			}
			return c.Get(ctx, key, o, opts...)
		}
		v.start()
		v.answer(v1alpha1.ActionReject)
		v.want(v1alpha1.ReasonRolledBack, "one one")
	})
}

func TestConfigMapsRefused(t *testing.T) {
	t.Parallel()
	for hold, message := range map[v1alpha1.HoldMode]string{v1alpha1.HoldAdmissionPolicy: "versionedConfigMaps.enabled", v1alpha1.HoldPaused: "resource-policy: keep"} {
		forEachKind(t, func(v *versioned) {
			v.options = func(r *Reconciler) { r.Hold, r.VersionedConfigMaps = hold, false }
			v.settle()
			v.want(v1alpha1.ReasonUnsupported, "one one", message)
			v.push(newImage)
			v.settle()
			if n := v.current().Status.Release.Number; n > 0 || v.configRequests > 0 {
				v.t.Errorf("got %d releases and %d requests for ConfigMaps", n, v.configRequests)
			}
		})
	}
}

func TestConfigMapsUnlisted(t *testing.T) {
	t.Parallel()
	for _, enabled := range []bool{true, false} {
		forDeployment(t, func(v *versioned) {
			v.install()
			r := v.current()
			r.Spec.VersionedConfigMaps, v.VersionedConfigMaps, v.configRequests = nil, enabled, 0
			v.put(r)
			v.edit("web", "two")
			v.settle()
			v.want(v1alpha1.ReasonWaitingForApproval, "one two")
			if r := v.current(); decide.IsReturn(r, r.Status.Record.Core) {
				v.t.Error("the new content counts as a return to the version before the first stamp")
			}
			v.answer(v1alpha1.ActionApprove)
			v.push(newImage)
			v.settle()
			v.answer(v1alpha1.ActionApprove)
			d, _ := v.target()
			if n := len(stored[*corev1.ConfigMap](v.cluster)); d.GetLabels()[v1alpha1.ConfigSeenLabel] != "" || (n == 1) != enabled || (v.configRequests > 0) != enabled {
				v.t.Errorf("enabled %t: got labels %v, %d ConfigMaps and %d requests", enabled, d.GetLabels(), n, v.configRequests)
			}
		})
	}
}

func TestConfigMapsAtZero(t *testing.T) {
	t.Parallel()
	forDeployment(t, func(v *versioned) {
		v.install()
		r, d := v.current(), stored[*appsv1.Deployment](v.cluster)[0]
		r.Spec.OnScaledToZero, d.Spec.Replicas = v1alpha1.ZeroPromote, new(int32)
		v.put(r)
		v.put(d)
		v.settle()
		v.edit("web", "two")
		v.push(newImage)
		v.settle()
		if _, t := v.target(); len(v.current().Status.History) != 2 || v.contentOf(v.newPod("", t, nil)) != "two" {
			v.t.Errorf("got %+v, want one more promotion, with the new content", v.current().Status.History)
		}
	})
}

func TestConfigMapsKeepUsersPause(t *testing.T) {
	t.Parallel()
	forDeployment(t, func(v *versioned) {
		v.install()
		d := stored[*appsv1.Deployment](v.cluster)[0]
		d.Spec.Paused, d.Annotations = true, map[string]string{v1alpha1.PausedByAnnotation: "dave"}
		v.put(d)
		v.edit("web", "two")
		v.settle()
		v.want(v1alpha1.ReasonPaused, "one one", "dave")
	})
}

func TestConfigMapsAfterDeletion(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short")
	}
	t.Parallel()
	for name, tc := range map[string]struct {
		before   func(*versioned)
		contents string
		kept     bool
	}{
		"AtRest":           {func(*versioned) {}, "one one", false},
		"Edited":           {func(v *versioned) { v.edit("web", "two") }, "one one", true},
		"Pushed":           {func(v *versioned) { v.edit("web", "two"); v.push(newImage) }, "two two", false},
		"ReleasingImage":   {func(v *versioned) { v.push(newImage); v.settle() }, "one one", true}, // It stays paused for its approval.
		"ReleasingContent": {func(v *versioned) { v.edit("web", "two"); v.settle() }, "one one", true},
		"EditedInRelease":  {func(v *versioned) { v.push(newImage); v.settle(); v.edit("web", "two") }, "one one", true},
	} {
		t.Run(name, func(t *testing.T) {
			forEachKind(t, func(v *versioned) {
				v.install()
				tc.before(v)
				must(0, v.server.Delete(v.t.Context(), v.current()))
				v.settle()
				obj, _ := v.target()
				marks, warned := strings.Count(fmt.Sprint(obj), v1alpha1.ConfigLabel), strings.Contains(fmt.Sprint(v.log), "ConfigMapsKept")
				if v.contents() != tc.contents || marks != map[bool]int{false: 1, true: 3}[tc.kept] || warned != tc.kept || obj.GetLabels()[v1alpha1.RolloutLabel] != "" {
					v.t.Errorf("got pods %q, %d of the labels and annotations, warning %t, labels %v", v.contents(), marks, warned, obj.GetLabels())
				}
			})
		})
	}
}

func TestConfigMapFixedWithDeletion(t *testing.T) {
	t.Parallel()
	forEachKind(t, func(v *versioned) {
		v.install()
		v.edit("web", "bad")
		v.settle()
		v.answer(v1alpha1.ActionReject)
		v.edit("web", "two")
		v.push(newImage)
		must(0, v.server.Delete(v.t.Context(), v.current()))
		v.afterWrite = func(client.Object) bool {
			if v.runControllers(); strings.Contains(v.contents(), "bad") {
				v.t.Error("the fix was rolled out with the content that had failed")
			}
			return false
		}
		if v.settle(); v.contents() != "two two" {
			v.t.Errorf("got pods %q", v.contents())
		}
	})
}
