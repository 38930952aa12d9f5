package workload

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
)

// A new template often names a new ConfigMap or Secret, and whoever brings the two takes the old
// one away: kustomize names them by their content, and GitOps tools prune. From then on the stable
// version cannot start a pod, for the whole release, and after a rollback for as long as nobody
// pushes. Weir puts nothing back: that would take the right to write every ConfigMap, and to read
// every Secret, of the cluster. It says beforehand what only the stable version needs, and later
// what its pods lack.

// needs are the names of what a pod needs to start, by kind.
type needs map[string]map[string]bool

func (n needs) add(kind, name string, optional *bool) {
	if name == "" || optional != nil && *optional {
		return
	}
	if n[kind] == nil {
		n[kind] = map[string]bool{}
	}
	n[kind][name] = true
}

// The kinds of what pods need.
const (
	kindConfigMap      = "ConfigMap"
	kindSecret         = "Secret"
	kindServiceAccount = "ServiceAccount"
	kindClaim          = "PersistentVolumeClaim"
)

// needsOf a template's pods.
func needsOf(t *corev1.PodTemplateSpec) needs {
	n := needs{}
	n.add(kindServiceAccount, t.Spec.ServiceAccountName, nil)
	for _, ref := range t.Spec.ImagePullSecrets {
		n.add(kindSecret, ref.Name, nil)
	}
	for i := range t.Spec.Volumes {
		n.addVolume(&t.Spec.Volumes[i].VolumeSource)
	}
	for _, c := range slices.Concat(t.Spec.InitContainers, t.Spec.Containers) {
		for _, from := range c.EnvFrom {
			if from.ConfigMapRef != nil {
				n.add(kindConfigMap, from.ConfigMapRef.Name, from.ConfigMapRef.Optional)
			}
			if from.SecretRef != nil {
				n.add(kindSecret, from.SecretRef.Name, from.SecretRef.Optional)
			}
		}
		for _, env := range c.Env {
			if env.ValueFrom == nil {
				continue
			}
			if ref := env.ValueFrom.ConfigMapKeyRef; ref != nil {
				n.add(kindConfigMap, ref.Name, ref.Optional)
			}
			if ref := env.ValueFrom.SecretKeyRef; ref != nil {
				n.add(kindSecret, ref.Name, ref.Optional)
			}
		}
	}
	return n
}

// addVolume adds what a volume is made from.
func (n needs) addVolume(v *corev1.VolumeSource) {
	switch {
	case v.ConfigMap != nil:
		n.add(kindConfigMap, v.ConfigMap.Name, v.ConfigMap.Optional)
	case v.Secret != nil:
		n.add(kindSecret, v.Secret.SecretName, v.Secret.Optional)
	case v.PersistentVolumeClaim != nil:
		n.add(kindClaim, v.PersistentVolumeClaim.ClaimName, nil)
	case v.Projected != nil:
		for _, source := range v.Projected.Sources {
			if source.ConfigMap != nil {
				n.add(kindConfigMap, source.ConfigMap.Name, source.ConfigMap.Optional)
			}
			if source.Secret != nil {
				n.add(kindSecret, source.Secret.Name, source.Secret.Optional)
			}
		}
	}
}

// stableNeeds are what the stable version needs and the newest template does not name, by kind
// and name: whoever brings that may take them away. There are none while there is one template.
func (s *snapshot) stableNeeds() []string {
	stable, newest := s.templateOf(s.rollout.Status.Stable.Revision), s.templateOf("")
	if s.rollout.Status.Stable.Revision == "" || stable == nil || stable == newest {
		return nil
	}
	var needed []string
	of, others := needsOf(stable), needsOf(newest)
	for _, kind := range []string{kindConfigMap, kindSecret, kindServiceAccount, kindClaim} {
		for _, name := range slices.Sorted(maps.Keys(of[kind])) {
			if !others[kind][name] {
				needed = append(needed, kind+" "+name)
			}
		}
	}
	return needed
}

// lookAtStable finds out why the stable version lacks pods while another one is held. Only pods
// that have not started are read, and a few of them: what one lacks the others do, too.
func (c *Client) lookAtStable(ctx context.Context, s *snapshot, facts []decide.Set) error {
	stable := s.rollout.Status.Stable.Revision
	at := slices.IndexFunc(facts, func(f decide.Set) bool { return f.Owner == decide.OwnerTarget && f.Hash == stable })
	if at < 0 || facts[at].Available >= facts[at].Size || s.templateOf(stable) == s.templateOf("") {
		return nil
	}
	pods, err := c.listPods(ctx, s, stable, client.MatchingFields{phaseField: string(corev1.PodPending)}, client.Limit(fewWaiting))
	if err != nil {
		return err
	}
	if set, ok := s.ownSet(stable); ok {
		if refused := createFailure(set.ReplicaSet); refused != nil {
			facts[at].Stuck = refused.Reason + ": " + refused.Message
		}
	}
	for i := range pods {
		pod := &pods[i]
		if pod.DeletionTimestamp != nil {
			continue
		}
		isNew := s.read.Sub(pod.CreationTimestamp.Time) < startTime
		facts[at].Starting = facts[at].Starting || isNew
		facts[at].Stuck = cmp.Or(facts[at].Stuck, lacks(pod))
		if !isNew && podstatus.IsCreating(pod) {
			facts[at].Stuck = cmp.Or(facts[at].Stuck, s.mountText())
		}
	}
	c.looked.Add(s.rollout.UID, look{at: s.read, revision: stable, starting: facts[at].Starting})
	return nil
}

const (
	// phaseField is a field of pods by which the API server selects.
	phaseField = "status.phase"
	// fewWaiting pods tell what keeps a version from starting.
	fewWaiting = 20
)

// look is when the pods of a stable version were looked at, and whether some were starting.
type look struct {
	at       time.Time
	revision string
	starting bool
}

// rememberLook adds to the facts when the pods of the stable version were looked at.
func (c *Client) rememberLook(s *snapshot, facts []decide.Set) {
	v, _ := c.looked.Get(s.rollout.UID)
	last, ok := v.(look)
	for i := range facts {
		if f := &facts[i]; ok && f.Owner == decide.OwnerTarget && f.Hash == last.revision {
			f.LookedAt, f.Starting = last.at, last.starting
		}
	}
}

// mountText names what volumes may wait for.
func (s *snapshot) mountText() string {
	if needed := s.stableNeeds(); len(needed) > 0 {
		return "its volumes are not mounted: check that these exist: " + strings.Join(needed, ", ")
	}
	return ""
}

// startTime is how long a pod gets to show why it does not start.
const startTime = 2 * time.Minute

// lacks says what keeps a pod's container from being made, as the kubelet says it, such as a
// Secret that does not exist. It does not name the pod, since the next one will lack the same.
func lacks(pod *corev1.Pod) string {
	switch t := podstatus.Waiting(pod, nil); {
	case t == nil || !t.Ended.IsZero():
		return ""
	case t.Blame == podstatus.Registry:
		return fmt.Sprintf("container %s cannot get its image %q", t.Container, t.Detail)
	default:
		return fmt.Sprintf("container %s: %s: %s", t.Container, t.Reason, t.Detail)
	}
}

// needWarnings are about what only the stable version needs: it may go with the push.
func (s *snapshot) needWarnings() []string {
	needed := s.stableNeeds()
	if len(needed) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("only the stable version needs %s: keep that until the new version is promoted, or stable cannot start pods",
		strings.Join(needed, ", "))}
}
