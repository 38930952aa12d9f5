package outages

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

// TestBesidePlainDeployment plays each trouble with Weir and without, at the same time, and
// compares how many requests failed.
func TestBesidePlainDeployment(t *testing.T) {
	t.Parallel()
	passwords := t.TempDir()
	troubles := map[string]*trouble{
		"rollback-to-nothing": rollbackToNothing(),
		"nodes-upgraded":      nodesUpgraded(),
		"fix-for-down":        fixForWhatIsDown(passwords),
		"restart-after-bad":   restartAfterRollback(passwords),
		"slow-shutdown":       slowShutdown(),
		"old-at-the-end":      oldAtTheEnd(),
		"service-port":        serviceFollows(),
		"service-anew":        serviceMadeAnew(),
	}
	for name, trouble := range troubles {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			trouble.run(t, name)
		})
	}
}

// even errors are the same share of the requests on both sides.
var even = corev1.EnvVar{Name: "EVEN", Value: "true"}

// configMap makes what a version reads at its start.
func configMap(ctx context.Context, s *side, name string) error {
	return s.Admin.Create(ctx, &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: name}, Data: map[string]string{"LATENCY": "1ms"},
	})
}

// reads lets a container read a ConfigMap at its start.
func reads(c *corev1.Container, name string) {
	c.EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: name}}}}
}

// withConfig is the first version of a shop that reads ConfigMap v1.
func withConfig(tr *trouble) *trouble {
	tr.before = func(ctx context.Context, s *side) error { return configMap(ctx, s, "v1") }
	tr.template = func(_ *side, t *corev1.PodTemplateSpec) { reads(&t.Spec.Containers[0], "v1") }
	return tr
}

// pushWithConfig pushes v2 with a ConfigMap of its own, and prunes that of v1 as the same
// sync does.
func (p *pair) pushWithConfig(ctx context.Context, env ...corev1.EnvVar) error {
	if err := p.both(ctx, func(ctx context.Context, s *side) error { return configMap(ctx, s, "v2") }); err != nil {
		return err
	}
	if err := p.push(ctx, func(_ *side, c *corev1.Container) { version(c, "v2", env...); reads(c, "v2") }); err != nil {
		return err
	}
	return p.both(ctx, func(ctx context.Context, s *side) error {
		return s.Admin.Delete(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: "v1"}})
	})
}

// podsOf are the pods of a version that are not on their way out.
func (s *side) podsOf(ctx context.Context, version string) ([]corev1.Pod, error) {
	var list corev1.PodList
	if err := s.Admin.List(ctx, &list, client.InNamespace(s.Namespace)); err != nil {
		return nil, fmt.Errorf("cannot list pods: %w", err)
	}
	var pods []corev1.Pod
	for i := range list.Items {
		if p := &list.Items[i]; p.DeletionTimestamp == nil && p.Spec.Containers[0].Image == "weir.dev/shop:"+version {
			pods = append(pods, *p)
		}
	}
	return pods, nil
}

// rollbackToNothing: v2 has all of the traffic and a few errors when the last pods of v1
// go, which cannot start again.
func rollbackToNothing() *trouble {
	return withConfig(&trouble{
		steps: []v1alpha1.Step{framework.Hold(100, "1h")}, analysis: true,
		play: func(ctx context.Context, p *pair) error {
			if err := p.pushWithConfig(ctx, even, corev1.EnvVar{Name: "ERROR_RATE", Value: "0.06"}); err != nil {
				return err
			}
			// Neither shop waits for the other: Weir would roll back during a slow plain roll.
			return p.both(ctx, func(ctx context.Context, s *side) error {
				if err := s.reach(ctx, "v2 to have all of the traffic", framework.AtStep(0)); err != nil {
					return err
				}
				pods, err := s.podsOf(ctx, "v1")
				if err != nil {
					return err
				}
				for i := range pods {
					if err := s.Admin.Delete(ctx, &pods[i]); err != nil {
						return fmt.Errorf("cannot delete a pod: %w", err)
					}
				}
				return nil
			})
		},
	})
}

// nodesUpgraded: nodes are upgraded during a release.
func nodesUpgraded() *trouble {
	return &trouble{
		// Both versions have two pods then: the drain of a canary's only one costs its share of the
		// requests until the route follows.
		steps: []v1alpha1.Step{framework.Hold(60, "1h")},
		play: func(ctx context.Context, p *pair) error {
			if err := p.push(ctx, func(_ *side, c *corev1.Container) { version(c, "v2") }); err != nil {
				return err
			}
			if err := p.reach(ctx, "the first step", framework.AtStep(0)); err != nil {
				return err
			}
			return p.both(ctx, movePods)
		},
	}
}

// movePods deletes all pods one after the other, as the drain of nodes does. It waits for the
// next one of each for a limited time, as those who drain do.
func movePods(ctx context.Context, s *side) error {
	var pods []corev1.Pod
	for _, version := range []string{"v1", "v2"} {
		of, err := s.podsOf(ctx, version)
		if err != nil {
			return err
		}
		pods = append(pods, of...)
	}
	for i := range pods {
		if err := s.Admin.Delete(ctx, &pods[i]); err != nil {
			return fmt.Errorf("cannot delete a pod: %w", err)
		}
		for until := time.Now().Add(reached); time.Now().Before(until); time.Sleep(200 * time.Millisecond) {
			if ready, err := s.ready(ctx); err != nil || ready >= len(pods) {
				break
			}
		}
	}
	return nil
}

// ready is the number of pods that serve.
func (s *side) ready(ctx context.Context) (int, error) {
	n := 0
	for _, version := range []string{"v1", "v2"} {
		pods, err := s.podsOf(ctx, version)
		if err != nil {
			return 0, err
		}
		for i := range pods {
			for _, c := range pods[i].Status.Conditions {
				if c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue {
					n++
				}
			}
		}
	}
	return n, nil
}

// database lets a shop be ready only with the password that a file says, which stands for
// a database. The password is in a Secret, which a pod reads at its start.
func database(dir string, tr *trouble) *trouble {
	tr.before = func(ctx context.Context, s *side) error {
		if err := os.WriteFile(s.database(dir), []byte("one\n"), 0o600); err != nil {
			return fmt.Errorf("cannot write the password: %w", err)
		}
		return s.Admin.Create(ctx, &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: "db"}, StringData: map[string]string{"password": "one"},
		})
	}
	tr.template = func(s *side, t *corev1.PodTemplateSpec) {
		c := &t.Spec.Containers[0]
		c.Env = append(c.Env, password())
		c.ReadinessProbe = &corev1.Probe{PeriodSeconds: 2, ProbeHandler: corev1.ProbeHandler{
			Exec: &corev1.ExecAction{Command: []string{"sh", "-c", `grep -qx "$PASSWORD" ` + s.database(dir)}},
		}}
	}
	return tr
}

func (s *side) database(dir string) string { return filepath.Join(dir, s.Namespace) }

func password() corev1.EnvVar {
	return corev1.EnvVar{Name: "PASSWORD", ValueFrom: &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{
		LocalObjectReference: corev1.LocalObjectReference{Name: "db"}, Key: "password",
	}}}
}

// rotate changes the password, and restarts the shop by a variable, as Stakater's Reloader
// does.
func (p *pair) rotate(ctx context.Context, dir string) error {
	return p.both(ctx, func(ctx context.Context, s *side) error {
		if err := os.WriteFile(s.database(dir), []byte("two\n"), 0o600); err != nil {
			return fmt.Errorf("cannot write the password: %w", err)
		}
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: "db"}}
		if err := framework.Edit(ctx, s.Admin, secret, func(o *corev1.Secret) { o.Data["password"] = []byte("two") }); err != nil {
			return err
		}
		// Weir goes by the status of the ReplicaSet, which follows that of the pods.
		down := func(d *appsv1.Deployment) bool { return d.Status.AvailableReplicas == 0 }
		if err := s.AwaitDeployment(ctx, "pods with the old password to serve no more", down); err != nil {
			return err
		}
		_, _, err := s.Kubectl(ctx, framework.GitOps, "", "set", "env", "-n", s.Namespace, "deployment/"+framework.Name, "STAKATER_DB_SECRET=5d41402a")
		return err
	})
}

// fixForWhatIsDown: all pods have the old password, and a restart mends it.
func fixForWhatIsDown(dir string) *trouble {
	return database(dir, &trouble{play: func(ctx context.Context, p *pair) error { return p.rotate(ctx, dir) }})
}

// restartAfterRollback: the same, when a bad version has just been rolled back and is
// still in Git.
func restartAfterRollback(dir string) *trouble {
	return database(dir, &trouble{
		steps: []v1alpha1.Step{framework.Weight(25), framework.Hold(100, "1m")}, analysis: true,
		play: func(ctx context.Context, p *pair) error {
			bad := func(_ *side, c *corev1.Container) {
				version(c, "v2", password(), even, corev1.EnvVar{Name: "ERROR_RATE", Value: "0.5"})
			}
			if err := p.push(ctx, bad); err != nil {
				return err
			}
			if err := p.reach(ctx, "v2 to be rolled back", framework.RolledBack(1)); err != nil {
				return err
			}
			return p.rotate(ctx, dir)
		},
	})
}

// slowShutdown: pods take minutes to end, and the fix for a bad version comes.
func slowShutdown() *trouble {
	drain := corev1.EnvVar{Name: "DRAIN", Value: "5m"}
	return &trouble{
		steps: []v1alpha1.Step{framework.Hold(34, "1h")},
		template: func(_ *side, t *corev1.PodTemplateSpec) {
			t.Spec.TerminationGracePeriodSeconds = ptr.To[int64](600)
			t.Spec.Containers[0].Env = append(t.Spec.Containers[0].Env, drain)
		},
		play: func(ctx context.Context, p *pair) error {
			bad := func(_ *side, c *corev1.Container) {
				version(c, "v2", drain, even, corev1.EnvVar{Name: "ERROR_RATE", Value: "0.5"})
			}
			if err := p.push(ctx, bad); err != nil {
				return err
			}
			if err := p.reach(ctx, "v2 to have a third of the traffic", releaseAt(1)); err != nil {
				return err
			}
			if err := p.push(ctx, func(_ *side, c *corev1.Container) { version(c, "v3", drain) }); err != nil {
				return err
			}
			return p.reach(ctx, "v3 to have a third of the traffic", releaseAt(2))
		},
	}
}

// releaseAt is met when a release holds its first step.
func releaseAt(number int64) framework.Condition {
	return func(r *v1alpha1.Rollout) bool { return r.Status.Release.Number == number && framework.AtStep(0)(r) }
}

// oldAtTheEnd: once v2 has all of the traffic nobody meets v1 again.
func oldAtTheEnd() *trouble {
	return &trouble{
		steps: []v1alpha1.Step{framework.Hold(50, "2s"), framework.Hold(100, "5s")},
		play: func(ctx context.Context, p *pair) error {
			if err := p.push(ctx, func(_ *side, c *corev1.Container) { version(c, "v2") }); err != nil {
				return err
			}
			full := func(r *v1alpha1.Rollout) bool { // The last step is short enough to be missed.
				return framework.AtStep(1)(r) || framework.InStage(v1alpha1.StageAdopting)(r) || framework.Promoted(1)(r)
			}
			if err := p.reach(ctx, "v2 to have all of the traffic", full); err != nil {
				return err
			}
			p.leave("v1")
			return p.reach(ctx, "v2 to be stable", framework.Promoted(1))
		},
	}
}

// serviceFollows: the push that brings v2, which listens on another port, turns the Service
// to that port.
func serviceFollows() *trouble {
	return &trouble{
		steps: []v1alpha1.Step{framework.Hold(34, "5s"), framework.Hold(100, "2s")}, beside: true,
		play: func(ctx context.Context, p *pair) error {
			port := intstr.FromInt32(9090)
			err := p.both(ctx, func(ctx context.Context, s *side) error {
				service := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: framework.Name}}
				return framework.Edit(ctx, s.GitOps, service, func(o *corev1.Service) { o.Spec.Ports[0].TargetPort = port })
			})
			if err != nil {
				return err
			}
			err = p.push(ctx, func(_ *side, c *corev1.Container) {
				version(c, "v2", corev1.EnvVar{Name: "PORT", Value: port.String()})
				c.Ports[0].ContainerPort, c.ReadinessProbe.HTTPGet.Port = port.IntVal, port
			})
			if err != nil {
				return err
			}
			return p.reach(ctx, "v2 to be stable", framework.Promoted(1))
		},
	}
}

// serviceMadeAnew: the Service is deleted and made again during a step, as tools do for a
// field that cannot change.
func serviceMadeAnew() *trouble {
	return &trouble{
		steps: []v1alpha1.Step{framework.Hold(1, "1h")}, beside: true, gap: true,
		play: func(ctx context.Context, p *pair) error {
			if err := p.push(ctx, func(_ *side, c *corev1.Container) { version(c, "v2") }); err != nil {
				return err
			}
			if err := p.reach(ctx, "the first step", framework.AtStep(0)); err != nil {
				return err
			}
			return p.both(ctx, func(ctx context.Context, s *side) error {
				var was corev1.Service
				if err := s.Admin.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: framework.Name}, &was); err != nil {
					return fmt.Errorf("cannot read the Service: %w", err)
				}
				// With the address of before, since the load does not ask the DNS again.
				manifest := fmt.Sprintf(`{"apiVersion": "v1", "kind": "Service", "metadata": {"name": %q, "namespace": %q}, "spec": {"clusterIP": %q,
					"selector": {"app": %q}, "ports": [{"name": "http", "port": 80, "targetPort": 8080}]}}`, framework.Name, s.Namespace, was.Spec.ClusterIP, framework.Name)
				_, _, err := s.Kubectl(ctx, framework.Admin, manifest, "replace", "--force", "-f", "-")
				return err
			})
		},
	}
}
