package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

const (
	// configApps is the number of Rollouts, each with one versioned ConfigMap.
	configApps = 10
	// unrelatedBytes is the size of the data of an unrelated ConfigMap.
	unrelatedBytes = 100_000
	// maxAddedMegabytes is how much the unrelated ConfigMaps may add to the controller's peak memory.
	maxAddedMegabytes = 30
)

// configFigures has the memory of the controller without unrelated ConfigMaps, after they were created,
// and after it has started among them.
type configFigures struct {
	Unrelated int          `json:"unrelated"`
	Without   configSample `json:"without,omitzero"`
	Creation  usage        `json:"creation,omitzero"`
	Created   configSample `json:"created,omitzero"`
	Restarted configSample `json:"restarted,omitzero"`
}

type configSample struct {
	Peak float64 `json:"peak_mb"`
	memory
}

func measureConfigMaps(ctx context.Context, o *options) (any, error) {
	f := &configFigures{Unrelated: o.unrelated}
	return f, o.inCluster(ctx, setup{}, func(ctx context.Context, c *cluster) error {
		a := c.newApps("bench", configApps, 1)
		// A controller that has noticed an edit has also received all earlier ConfigMaps that it watches.
		sample := func(s *configSample, name string, app int) action {
			return func(ctx context.Context) error {
				return do(ctx, a.editConfig(a.keys[app]), c.settle, c.readPeak(framework.ControllerName, &s.Peak), c.readMemory(&s.memory, "configmaps-"+name))
			}
		}
		err := do(ctx, c.startController, a.create, each(a.keys, a.addConfig), a.awaitDeployments(2),
			a.createRollouts(v1alpha1.RolloutSpec{Steps: steps("0s", "100%"), VersionedConfigMaps: []string{"app-*"}}), a.await(released(1)),
			c.stop("kube-controller-manager"), // It would cache all ConfigMaps, which takes several gigabytes.
			a.restartController, sample(&f.Without, "without", 0),
			c.measure(&f.Creation, a.createUnrelated), sample(&f.Created, "created", 1),
			a.restartController, sample(&f.Restarted, "restarted", 2))
		if added := max(f.Created.Peak, f.Restarted.Peak) - f.Without.Peak; err == nil && added >= maxAddedMegabytes {
			return fmt.Errorf("the ConfigMaps add %.1f MB, want less than %d", added, maxAddedMegabytes)
		}
		return err
	})
}

// addConfig makes an app read a ConfigMap of the same name.
func (c *cluster) addConfig(ctx context.Context, _ int, key client.ObjectKey) error {
	if err := c.Admin.Create(ctx, &corev1.ConfigMap{ObjectMeta: objectMeta(key), Data: map[string]string{"COLOR": "blue"}}); err != nil {
		return err
	}
	source := &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: key.Name}}
	return framework.Edit(ctx, c.Admin, &appsv1.Deployment{ObjectMeta: objectMeta(key)}, func(d *appsv1.Deployment) {
		d.Spec.Template.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: source}}
	})
}

// editConfig changes the ConfigMap of one app, and waits until the controller has made a version of it.
func (a apps) editConfig(key client.ObjectKey) action {
	return func(ctx context.Context) error {
		var d appsv1.Deployment
		if err := a.cached.Get(ctx, key, &d); err != nil {
			return err
		}
		before := d.Spec.Template.Labels[v1alpha1.ConfigLabel]
		if err := a.Admin.Update(ctx, &corev1.ConfigMap{ObjectMeta: objectMeta(key), Data: map[string]string{"COLOR": "green"}}); err != nil {
			return err
		}
		return a.only(key).poll(ctx, &d, func() bool { return d.Spec.Template.Labels[v1alpha1.ConfigLabel] != before })
	}
}

// createUnrelated fills the apps' namespace with ConfigMaps. As after kubectl apply, an annotation repeats
// their data, so that their metadata is large too.
func (a apps) createUnrelated(ctx context.Context) error {
	log.Printf("creating %d ConfigMaps", a.unrelated)
	data := map[string]string{"file": strings.Repeat("x", unrelatedBytes)}
	applied, err := json.Marshal(corev1.ConfigMap{Data: data})
	if err != nil {
		return err
	}
	template := corev1.ConfigMap{Data: data, ObjectMeta: metav1.ObjectMeta{
		Namespace: a.keys[0].Namespace, Annotations: map[string]string{corev1.LastAppliedConfigAnnotation: string(applied)},
	}}
	return do(ctx, each(make([]struct{}, a.unrelated), func(ctx context.Context, i int, _ struct{}) error {
		m := template.DeepCopy()
		m.Name = fmt.Sprint("unrelated-", i)
		return a.Admin.Create(ctx, m)
	}))
}

// stop returns an action that stops a process of the sandbox.
func (c *cluster) stop(name string) action {
	return func(ctx context.Context) error {
		_, err := c.Run(ctx, "stop", name)
		return err
	}
}

// restartController replaces the controller's process, and waits until it has reconciled the apps.
func (a apps) restartController(ctx context.Context) error {
	reconciled := func(ctx context.Context) error {
		return wait.PollUntilContextCancel(ctx, 5*pollInterval, false, func(ctx context.Context) (bool, error) {
			var n float64
			serving := do(ctx, a.readReconciles(&n)) == nil
			return serving && int(n) >= len(a.keys), nil
		})
	}
	return do(ctx, a.stop(framework.ControllerName), a.startController, reconciled, a.settle)
}
