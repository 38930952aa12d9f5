package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/explain"
)

const hashedName = "web-7h2k5m9b4t"

// byDefault prepares a workload whose Rollout lists no ConfigMaps, before the controller starts. Its pods read the
// named ConfigMap, and an optional one of another team. A name without a hash has a checksum.
func (v *versioned) byDefault(name string) {
	r := v.current()
	r.Spec.VersionedConfigMaps = nil
	v.put(r)

	v.remove(v.objects["configmaps/web"])
	v.edit(name, "one")
	v.put(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "web"}})

	obj, t := v.target()
	t.Spec.Containers[0].EnvFrom[0].ConfigMapRef.Name = name
	if name != hashedName {
		setChecksum("one")(t)
	}
	v.put(obj)
}

func setChecksum(content string) func(*corev1.PodTemplateSpec) {
	return func(t *corev1.PodTemplateSpec) {
		metav1.SetMetaDataAnnotation(&t.ObjectMeta, "checksum/config", content)
	}
}

// pushContent edits a ConfigMap, and then the checksum.
func (v *versioned) pushContent(name, content string) {
	v.edit(name, content)
	v.run(time.Second)
	v.push(setChecksum(content))
	v.settle()
}

// pushPruning renames the ConfigMap as Kustomize does, and deletes the old one.
func (v *versioned) pushPruning(content string) {
	const next = "web-c6f8g2d5bk"

	v.edit(next, content)
	v.push(func(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].EnvFrom[0].ConfigMapRef.Name = next })
	v.remove(v.objects["configmaps/"+hashedName])
	v.settle()
}

func (v *versioned) losePods() {
	for _, pod := range stored[*corev1.Pod](v.cluster) {
		v.remove(pod)
	}
	v.settle()
}

// wantLoss checks that the Rollout is Degraded with these texts, or that it is not if there are none.
func (v *versioned) wantLoss(texts ...string) {
	v.t.Helper()

	got := ""
	if c := meta.FindStatusCondition(v.current().Status.Conditions, v1alpha1.ConditionDegraded); c != nil && c.Reason == v1alpha1.ReasonConfigLost {
		got = explain.SubjectOf(v.current()).Degraded()
	}

	lacksText := slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(got, text) })
	if lacksText || len(texts) == 0 && got != "" {
		v.t.Fatalf("got the loss %q, want %q", got, texts)
	}
}

func (v *versioned) podUIDs() (uids []string) {
	for _, pod := range stored[*corev1.Pod](v.cluster) {
		uids = append(uids, string(pod.UID))
	}

	return uids
}

// TestKeepsFirstPush rolls back the first push after the adoption. The name web shows that the checksum covers
// the ConfigMap, and only the push shows that for settings.
func TestKeepsFirstPush(t *testing.T) {
	t.Parallel()

	for _, name := range []string{"web", "settings", hashedName} {
		forEachKind(t, func(v *versioned) {
			v.byDefault(name)
			v.runControllers()
			pods := v.podUIDs()
			v.run(time.Hour)
			if n := v.current().Status.Release.Number; n != 0 || !slices.Equal(pods, v.podUIDs()) {
				v.t.Fatalf("the adoption has started %d releases, or replaced pods", n)
			}

			if name == hashedName {
				v.pushPruning("bad")
			} else {
				v.pushContent(name, "bad")
			}
			v.answer(v1alpha1.ActionReject)
			v.run(time.Minute)
			v.want(v1alpha1.ReasonRolledBack, "one one") // Nobody else has replaced these pods.

			v.run(2 * time.Hour)
			v.losePods()
			v.want(v1alpha1.ReasonRolledBack, "one one")
			v.wantLoss()
		})
	}
}

// TestStoppedContainerGetsCopy crashes a stable pod that refers to a pruned ConfigMap, while the release waits.
func TestStoppedContainerGetsCopy(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		v := newVersioned(t, v1alpha1.KindStatefulSet)
		v.byDefault(hashedName)
		v.settle()
		v.pushPruning("two")
		v.want(v1alpha1.ReasonWaitingForApproval, "missing two")

		pod := stored[*corev1.Pod](v.cluster)[0]
		pod.Status.Conditions[0].Status = corev1.ConditionFalse
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "web", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1}}}}
		v.put(pod)
		v.run(time.Minute)
		v.want(v1alpha1.ReasonWaitingForApproval, "two one")
	})
}

// TestKeptPodsStay checks that the pods of a released version have copies from the start, so that no rollback or
// revert replaces them. Only the copies of the last two versions stay.
func TestKeptPodsStay(t *testing.T) {
	t.Parallel()

	forDeployment(t, func(v *versioned) {
		v.byDefault("web")
		obj, pod := v.target()
		pod.Spec.Containers[0].EnvFrom = pod.Spec.Containers[0].EnvFrom[:1] // A revert replaces new pods for anything shared.
		v.put(obj)
		v.settle()
		for _, content := range []string{"two", "three", "four"} {
			v.pushContent("web", content)
			v.answer(v1alpha1.ActionApprove)
		}
		pods := v.podUIDs()

		v.pushContent("web", "bad")
		v.want(v1alpha1.ReasonWaitingForApproval, "four bad")
		v.answer(v1alpha1.ActionReject)
		v.pushContent("web", "four")
		v.want(v1alpha1.ReasonStable, "four four")

		if copies := len(stored[*corev1.ConfigMap](v.cluster)) - 1; copies != 2 || !slices.Equal(pods, v.podUIDs()) {
			v.t.Errorf("got %d copies and the pods %v, want 2 and %v", copies, v.podUIDs(), pods)
		}
	})
}

// TestKeptAfterRevertOfTemplate leaves the rejected content in the ConfigMap, as abort --revert does.
func TestKeptAfterRevertOfTemplate(t *testing.T) {
	t.Parallel()

	for _, name := range []string{"web", "settings"} {
		forEachKind(t, func(v *versioned) {
			v.byDefault(name)
			v.settle()
			v.pushContent(name, "bad")
			v.push(setChecksum("one"))
			v.run(time.Hour)
			v.losePods()
			v.want(v1alpha1.ReasonStable, "one one")

			v.push(newImage)
			v.settle()
			v.answer(v1alpha1.ActionApprove)
			v.want(v1alpha1.ReasonStable, "one one")
		})
	}
}

// TestTemplateOvertakesContent applies the ConfigMap after the template.
func TestTemplateOvertakesContent(t *testing.T) {
	t.Parallel()

	for _, lag := range []time.Duration{time.Second, 20 * time.Second} {
		forDeployment(t, func(v *versioned) {
			v.byDefault("web")
			v.settle()
			v.push(setChecksum("two"))
			v.run(lag)
			v.edit("web", "two")
			v.settle()
			if lag == time.Second {
				v.want(v1alpha1.ReasonWaitingForApproval, "two two") // The first pods still refer to the source.
			}

			v.answer(v1alpha1.ActionApprove)
			v.run(time.Minute)
			v.want(v1alpha1.ReasonStable, "two two")
		})
	}
}

// TestOtherConfigMapsStayShared edits another team's ConfigMap between releases and during one.
func TestOtherConfigMapsStayShared(t *testing.T) {
	t.Parallel()

	forEachKind(t, func(v *versioned) {
		v.byDefault("web")
		v.edit("extra-1", "+a")
		v.settle()
		v.edit("extra-1", "+b")
		v.run(5 * time.Minute)

		v.pushContent("web", "bad")
		v.run(5 * time.Minute)
		v.edit("extra-1", "+c")
		v.settle()
		v.answer(v1alpha1.ActionReject)
		v.losePods()
		v.want(v1alpha1.ReasonRolledBack, "one+c one+c")

		v.edit("extra-1", "+d")
		v.want(v1alpha1.ReasonRolledBack, "one+d one+d")
	})
}

// TestEditWithoutChecksum checks that an edit by hand waits for a restart, and that the status says so.
func TestEditWithoutChecksum(t *testing.T) {
	t.Parallel()

	forEachKind(t, func(v *versioned) {
		v.byDefault("web")
		v.settle()
		v.edit("web", "two")
		v.run(time.Hour)
		v.losePods()
		v.want(v1alpha1.ReasonStable, "one one", "ConfigMap web", "restart")

		obj, _ := v.target()
		obj.SetAnnotations(labels.Merge(obj.GetAnnotations(), labels.Set{v1alpha1.RestartRequestAnnotation: decide.RestartRequest(v.current(), time.Now())}))
		v.put(obj)
		v.run(time.Minute)
		v.want(v1alpha1.ReasonStable, "two two")
	})
}

func TestKeepingTurnedOff(t *testing.T) {
	t.Parallel()

	for _, turnOff := range []func(*versioned){
		func(v *versioned) { v.options = func(r *Reconciler) { r.VersionedConfigMaps = false } },
		func(v *versioned) {
			r := v.current()
			r.Spec.SharedConfig = []string{"*"}
			v.put(r)
		},
	} {
		forEachKind(t, func(v *versioned) {
			v.byDefault("web")
			turnOff(v)
			v.settle()
			v.pushContent("web", "bad")
			v.answer(v1alpha1.ActionReject)
			v.want(v1alpha1.ReasonRolledBack, "bad bad", "has not restored ConfigMap")
			v.wantLoss()

			if v.configRequests > 0 {
				v.t.Errorf("got %d requests for ConfigMaps", v.configRequests)
			}
		})
	}
}

// TestLossWithoutCopies checks the report if copies are impossible, and that the release goes on.
func TestLossWithoutCopies(t *testing.T) {
	t.Parallel()

	withoutPolicy := func(v *versioned) { v.options = func(r *Reconciler) { r.Hold = v1alpha1.HoldPaused } }
	withoutQuota := func(v *versioned) {
		v.intercept.Create = func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
			if _, ok := o.(*corev1.ConfigMap); ok {
				return apierrors.NewForbidden(corev1.Resource("configmaps"), o.GetName(), errKilled)
			}

			return c.Create(ctx, o, opts...)
		}
	}

	for _, prevent := range []func(*versioned){withoutPolicy, withoutQuota} {
		forEachKind(t, func(v *versioned) {
			v.byDefault("web")
			prevent(v)
			v.settle()
			v.push(setChecksum("only labels have changed"))
			v.settle()
			v.wantLoss()

			v.pushContent("web", "bad")
			v.wantLoss("ConfigMap web", "Revert the push")
			v.start()
			v.answer(v1alpha1.ActionReject)
			v.wantLoss("ConfigMap web")

			v.pushContent("web", "one")
			v.wantLoss()
		})

		forEachKind(t, func(v *versioned) {
			v.byDefault(hashedName)
			prevent(v)
			v.settle()
			v.pushPruning("two")
			v.wantLoss("ConfigMap "+hashedName, "Create it again")

			v.answer(v1alpha1.ActionApprove)
			v.want(v1alpha1.ReasonStable, "two two")
			v.wantLoss()
		})
	}
}

func TestLossOfSecret(t *testing.T) {
	t.Parallel()

	forEachKind(t, func(v *versioned) {
		v.byDefault("web")
		v.settle()
		v.push(func(t *corev1.PodTemplateSpec) { t.Annotations["checksum/secret"] = "two" })
		v.settle()
		v.wantLoss("Secret web", "spec.sharedConfig")
		v.answer(v1alpha1.ActionApprove)
		v.wantLoss()

		v.push(func(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].EnvFrom[2].SecretRef.Name = "web-next" })
		v.run(time.Minute)
		v.wantLoss()
		v.remove(v.objects["secrets/web"])
		v.run(30 * time.Second)
		v.wantLoss("Secret web, which is gone")
	})
}

// TestLossBeforeUpgrade begins to keep ConfigMaps after a rollback. The rejected content must not become the stable one.
func TestLossBeforeUpgrade(t *testing.T) {
	t.Parallel()

	forEachKind(t, func(v *versioned) {
		v.byDefault("web")
		v.options = func(r *Reconciler) { r.VersionedConfigMaps = false }
		v.settle()
		v.pushContent("web", "bad")
		v.answer(v1alpha1.ActionReject)

		pods := v.podUIDs()
		v.options = func(*Reconciler) {}
		v.start()
		v.settle()
		v.wantLoss("ConfigMap web")
		if !slices.Equal(pods, v.podUIDs()) {
			v.t.Error("the upgrade has replaced pods")
		}

		v.push(setChecksum("one"))
		v.settle()
		v.edit("web", "one")
		v.settle()
		v.losePods()
		v.want(v1alpha1.ReasonStable, "one one")
		v.wantLoss()
	})
}

// TestKeptWithoutIndex loses the index after a rollback, as the restore of a backup by label does.
func TestKeptWithoutIndex(t *testing.T) {
	t.Parallel()

	for _, name := range []string{"web", hashedName} {
		forDeployment(t, func(v *versioned) {
			v.byDefault(name)
			v.settle()
			if name == hashedName {
				v.pushPruning("bad")
			} else {
				v.pushContent(name, "bad")
			}
			v.answer(v1alpha1.ActionReject)
			v.run(time.Minute)

			v.remove(stored[*v1alpha1.ConfigIndex](v.cluster)[0])
			v.losePods()
			v.start()
			v.run(time.Minute)
			v.want(v1alpha1.ReasonRolledBack, "one one")
			v.wantLoss()
		})
	}
}

// TestKeptWithoutPolicy checks that Weir reports pods that miss their copies, and does not replace them forever.
func TestKeptWithoutPolicy(t *testing.T) {
	t.Parallel()

	forDeployment(t, func(v *versioned) {
		v.byDefault("web")
		v.lacksPolicy = true
		v.run(time.Minute)
		v.pushContent("web", "bad")
		v.answer(v1alpha1.ActionReject)
		v.run(time.Hour)
		v.wantLoss("weir-config-kept")
	})
}

// TestKeptAfterDeletion deletes the Rollout of a version that was rolled back, whose ConfigMap is pruned.
func TestKeptAfterDeletion(t *testing.T) {
	t.Parallel()

	forDeployment(t, func(v *versioned) {
		v.byDefault(hashedName)
		v.settle()
		v.pushPruning("bad")
		v.answer(v1alpha1.ActionReject)
		v.run(time.Minute)

		must(0, v.server.Delete(v.t.Context(), v.current()))
		v.settle()
		v.losePods()

		got := fmt.Sprint(v.contents(), " ", len(stored[*corev1.ConfigMap](v.cluster)), " ", stored[*appsv1.Deployment](v.cluster)[0].Spec.Paused)
		if want := "one one 2 false"; got != want {
			v.t.Errorf("got the contents, ConfigMaps and pause %q, want %q", got, want)
		}
	})
}

// TestKeepingCosts counts the requests for ConfigMaps and the index.
func TestKeepingCosts(t *testing.T) {
	t.Parallel()

	forDeployment(t, func(v *versioned) {
		v.byDefault(hashedName)
		v.settle()

		for _, step := range []struct {
			name string
			do   func()
			most int
		}{
			{"a day at rest", func() { v.run(24 * time.Hour) }, 0},
			{"a new image", func() { v.push(newImage); v.settle(); v.answer(v1alpha1.ActionApprove) }, 8},
			{"new content", func() { v.pushPruning("two"); v.answer(v1alpha1.ActionApprove) }, 14},
		} {
			v.configRequests = 0
			step.do()
			if v.configRequests > step.most {
				v.t.Errorf("%s takes %d requests, want at most %d", step.name, v.configRequests, step.most)
			}
		}
	})
}
