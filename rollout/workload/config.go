package workload

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/workload/podstatus"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// A push may prune objects that the stable revision needs to start pods. Package keep looks after ConfigMaps and
// Secrets. This file warns about the other kinds, and reports what the stable pods are missing.

// Kinds of objects that pods depend on.
const (
	kindConfigMap      = "ConfigMap"
	kindSecret         = "Secret"
	kindServiceAccount = "ServiceAccount"
	kindClaim          = "PersistentVolumeClaim"
)

// needsOf returns the names of the objects that a pod needs to start, by kind. A field that is not set yields "".
func needsOf(t *corev1.PodTemplateSpec) map[string]sets.Set[string] {
	n := map[string]sets.Set[string]{kindConfigMap: {}, kindSecret: {}, kindServiceAccount: {}, kindClaim: {}}
	n[kindServiceAccount].Insert(t.Spec.ServiceAccountName)
	for _, ref := range t.Spec.ImagePullSecrets {
		n[kindSecret].Insert(ref.Name)
	}
	for i := range t.Spec.Volumes {
		if claim := t.Spec.Volumes[i].PersistentVolumeClaim; claim != nil {
			n[kindClaim].Insert(claim.ClaimName)
		}
	}
	for _, ref := range template.ConfigRefs(&t.Spec) {
		if !ref.Optional {
			n[ref.Kind].Insert(ref.Name)
		}
	}
	return n
}

// stableNeeds returns the objects that only the Deployment's stable template needs.
func (s *snapshot) stableNeeds() []string {
	return droppedNeeds(s.templateOf(s.rollout.Status.Stable.Revision), s.templateOf(""))
}

// droppedNeeds returns the kind and name of each object that the stable template needs and the newest
// template does not. A deployment tool may prune these objects.
func droppedNeeds(stable, newest *corev1.PodTemplateSpec) []string {
	if stable == nil || stable == newest {
		return nil
	}
	var needed []string
	of, others := needsOf(stable), needsOf(newest)
	of[kindConfigMap].Delete(template.StampOf(stable).Names...)
	for _, kind := range []string{kindConfigMap, kindSecret, kindServiceAccount, kindClaim} {
		for _, name := range sets.List(of[kind].Difference(others[kind]).Delete("")) {
			needed = append(needed, kind+" "+name)
		}
	}
	return needed
}

// checkStablePods finds out why the stable revision is short of pods while a newer template is held or a
// canary runs. It reads only a few pending pods, because they all wait for the same thing.
func (c *Client) checkStablePods(ctx context.Context, s *snapshot, facts []decide.Set) error {
	stable := s.rollout.Status.Stable.Revision
	at := slices.IndexFunc(facts, func(f decide.Set) bool { return f.Owner == decide.OwnerTarget && f.Hash == stable })
	hasCanary := servesBoth(&s.rollout.Status) || slices.ContainsFunc(facts, func(f decide.Set) bool { return f.Owner == decide.OwnerWeir && f.Size > 0 })
	if at < 0 || facts[at].Available >= facts[at].Size || s.templateOf(stable) == s.templateOf("") && !hasCanary {
		return nil
	}
	pods, err := c.listPods(ctx, s, stable, client.MatchingFields{phaseField: string(corev1.PodPending)}, client.Limit(pendingSample))
	if err != nil {
		return err
	}
	if set, ok := s.ownSet(stable); ok {
		if refused := createFailure(set.ReplicaSet); refused != nil {
			facts[at].Stuck = refused.Reason + ": " + refused.Message
			facts[at].LacksRoom = strings.Contains(refused.Message, exceededQuota)
			facts[at].FullSince = refused.LastTransitionTime.Time
		}
	}
	for i := range pods {
		pod := &pods[i]
		if pod.DeletionTimestamp != nil {
			continue
		}
		if unschedulable(pod) != nil {
			facts[at].LacksRoom, facts[at].FullSince = true, pod.CreationTimestamp.Time
		}
		isNew := s.read.Sub(pod.CreationTimestamp.Time) < startTime
		facts[at].Starting = facts[at].Starting || isNew
		facts[at].Stuck = cmp.Or(facts[at].Stuck, startFailure(pod))
		if !isNew && podstatus.IsCreating(pod) {
			facts[at].Stuck = cmp.Or(facts[at].Stuck, s.mountText())
		}
	}
	c.stableChecks.Add(s.rollout.UID, stableCheck{at: s.read, revision: stable, starting: facts[at].Starting})
	return nil
}

const (
	// phaseField is the field selector key for a pod's phase.
	phaseField = "status.phase"
	// pendingSample is how many pending pods are sampled.
	pendingSample = 20
)

// stableCheck is the time and result of a call to checkStablePods.
type stableCheck struct {
	at       time.Time
	revision string
	starting bool
}

// addLastStableCheck adds the last check of the stable pods to cached facts.
func (c *Client) addLastStableCheck(s *snapshot, facts []decide.Set) {
	v, _ := c.stableChecks.Get(s.rollout.UID)
	last, ok := v.(stableCheck)
	for i := range facts {
		if f := &facts[i]; ok && f.Owner == decide.OwnerTarget && f.Hash == last.revision {
			f.LookedAt, f.Starting = last.at, last.starting
		}
	}
}

// mountText returns a message that lists the objects that unmounted volumes may be waiting for, or "".
func (s *snapshot) mountText() string {
	if needed := s.stableNeeds(); len(needed) > 0 {
		return "its volumes are not mounted: check that these exist: " + strings.Join(needed, ", ")
	}
	return ""
}

// startTime is how long a pending pod counts as still starting.
const startTime = 2 * time.Minute

// startFailure returns the kubelet's reason for not creating a container, such as a missing Secret. It omits
// the pod's name, because every new pod will fail the same way.
func startFailure(pod *corev1.Pod) string {
	switch t := podstatus.Waiting(pod, nil); {
	case t == nil || !t.Ended.IsZero():
		return ""
	case t.Blame == podstatus.Registry:
		return fmt.Sprintf("container %s cannot get its image %q", t.Container, t.Detail)
	default:
		return fmt.Sprintf("container %s: %s: %s", t.Container, t.Reason, t.Detail)
	}
}

// needWarnings warns about the ServiceAccount and the claims that only the stable revision needs, because the push
// may prune them.
func needWarnings(needed []string) []string {
	needed = slices.DeleteFunc(needed, func(object string) bool {
		return strings.HasPrefix(object, kindConfigMap) || strings.HasPrefix(object, kindSecret)
	})
	if len(needed) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("only the stable version needs %s: keep that until the new version is promoted, or stable cannot start pods",
		strings.Join(needed, ", "))}
}
