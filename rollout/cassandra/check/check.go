// Package check finds problems that would block a release of a Cassandra ring or make it less safe, so
// that users can fix them in advance. It does no I/O.
package check

import (
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/objects"
	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/internal/statefulset"
	"github.com/weir-dev/weir/rollout/words"
	"github.com/weir-dev/weir/rollout/workload/template"
)

// Names of the checks.
const (
	Setup            = "setup"
	MajorVersions    = "major-versions"
	OrphanedHints    = "orphaned-hints"
	NodesMayRestart  = "nodes-may-restart"
	Connections      = "connections"
	WholeRacks       = "whole-racks"
	DrainHook        = "drain-hook"
	GracePeriod      = "grace-period"
	LivenessProbe    = "liveness-probe"
	DisruptionBudget = "disruption-budget"
	OldTemplates     = "old-templates"
	OperatorWrites   = "operator-writes"
	SharedConfig     = "shared-config"
)

// minGrace is how long a stopping node may need to flush its memtables.
const minGrace = 5 * time.Minute

// Input is the state that the checks examine.
type Input struct {
	Ring  *ring.Ring
	Terms ring.Terms
	// ByRack is true if whole racks should restart at once.
	ByRack bool
	// Sets are the StatefulSets of the ring. Datacenters[i] is the datacenter of Sets[i].
	Sets        []appsv1.StatefulSet
	Datacenters []string
	// Pods are the existing pods of Sets.
	Pods []*corev1.Pod
	// Budgets maps each datacenter to the PodDisruptionBudgets in its cluster.
	Budgets map[string][]policyv1.PodDisruptionBudget
	// Problems are known errors in the spec, the StatefulSets or Weir's permissions.
	Problems []string
	// Unreachable maps the index of a problem to the datacenter that could not be read because of it.
	Unreachable map[int]string
	// Partial is true if a datacenter could not be read. The ring checks would report its nodes as
	// foreign, so they are skipped.
	Partial bool
	// Uncorrected lists the datacenters whose cluster is known to lack MutatingAdmissionPolicy.
	Uncorrected []string
}

// Run runs all checks. settled is false if further polls may improve a result.
func Run(in Input) (checks []v1alpha1.CassandraCheck, settled bool) {
	for i, problem := range in.Problems {
		checks = append(checks, v1alpha1.CassandraCheck{Message: problem, Obstacle: v1alpha1.RingObstacle{UnreachableDatacenter: in.Unreachable[i]}})
	}
	checks = failures(Setup, checks)
	if !in.Partial {
		var obstacles []v1alpha1.CassandraCheck
		obstacles, settled = nodesMayRestart(&in)
		checks = slices.Concat(checks, failures(NodesMayRestart, obstacles), ringWarnings(in.Ring))
		if o := in.Ring.WhyUnhealthy(-1); o.IsUnproven() { // Only warn if two nodes have not exchanged a message yet.
			checks, settled = append(checks, v1alpha1.CassandraCheck{Name: Connections, Result: v1alpha1.CheckWarn, Message: o.Text(), Obstacle: o.Status()}), false
		}
		if in.ByRack && len(obstacles) == 0 {
			checks = append(checks, wholeRacks(&in))
		}
	}
	if len(in.Sets) > 0 { // Without StatefulSets, these checks would pass vacuously.
		checks = append(checks, perSet(&in, DrainHook, drainHook), perSet(&in, GracePeriod, gracePeriod),
			perSet(&in, LivenessProbe, in.livenessProbe),
			perSet(&in, DisruptionBudget, in.disruptionBudget),
			perSet(&in, OldTemplates, oldTemplates))
	}
	// Most rings have no operator, so this check is listed only when it warns.
	if c := perSet(&in, OperatorWrites, in.operatorWrites); c.Result != v1alpha1.CheckPass {
		checks = append(checks, c)
	}
	if c := perSet(&in, SharedConfig, sharedConfig); c.Result != v1alpha1.CheckPass {
		checks = append(checks, c)
	}
	return checks, settled || len(in.Problems) > 0
}

// maxFailures limits the failures listed per check, so that all checks fit in the status.
const maxFailures = 16

// failures names the findings of a check and marks them as failed. Without findings, the check has passed.
func failures(name string, findings []v1alpha1.CassandraCheck) []v1alpha1.CassandraCheck {
	if len(findings) == 0 {
		return []v1alpha1.CassandraCheck{{Name: name, Result: v1alpha1.CheckPass}}
	}
	checks := findings[:min(len(findings), maxFailures)]
	for i := range checks {
		c := &checks[i]
		c.Name, c.Result, c.Message = fmt.Sprintf("%s-%d", name, i+1), v1alpha1.CheckFail, words.Clip(c.Message, 1024)
	}
	checks[0].Name = name
	return checks
}

// ringWarnings returns warnings about ring states that do not block restarts.
func ringWarnings(r *ring.Ring) (checks []v1alpha1.CassandraCheck) {
	if lowest, highest := r.Majors(); lowest != highest {
		checks = append(checks, v1alpha1.CassandraCheck{Name: MajorVersions, Result: v1alpha1.CheckWarn, Message: fmt.Sprintf(
			"The ring runs both Cassandra %d and %d. Do not change the schema, run repairs, or add or remove nodes until the upgrade is finished.", lowest, highest)})
	}
	if hosts := r.OrphanedHints(); len(hosts) > 0 {
		checks = append(checks, v1alpha1.CassandraCheck{Name: OrphanedHints, Result: v1alpha1.CheckWarn, Message: fmt.Sprintf(
			"Nodes keep hints for host IDs that are not in the ring: %s. Weir ignores these hints. You can delete their files from the hints directory.", words.List(hosts, 3))})
	}
	return checks
}

// nodesMayRestart returns one finding for each kind of obstacle to a restart. It ignores cordoned
// machines, because a drain is temporary.
func nodesMayRestart(in *Input) (findings []v1alpha1.CassandraCheck, settled bool) {
	var found []ring.Kind
	settled = true
	terms := in.Terms
	terms.TrustUnproven = true
	obstacles := []*ring.Obstacle{in.Ring.WhyBare()}
	for _, fact := range firstOfRacks(in.Ring) {
		obstacles = append(obstacles, in.Ring.Obstacle(fact.Datacenter, fact.Pod, terms))
	}
	for _, o := range obstacles {
		if o == nil || o.Kind == ring.MachineDrained || slices.Contains(found, o.Kind) {
			continue
		}
		found = append(found, o.Kind)
		settled = settled && o.Lasting
		findings = append(findings, v1alpha1.CassandraCheck{Message: o.Text(), Obstacle: o.Status()})
	}
	return findings, settled
}

// firstOfRacks returns one node of each rack. The other nodes of a rack have the same obstacles.
func firstOfRacks(r *ring.Ring) (first []*ring.Fact) {
	for i := range r.Facts() {
		f := &r.Facts()[i]
		if !slices.ContainsFunc(first, func(other *ring.Fact) bool { return other.Datacenter == f.Datacenter && other.Rack == f.Rack }) {
			first = append(first, f)
		}
	}
	return first
}

// wholeRacks warns if the nodes of a rack will restart one by one despite restartBy: Rack.
func wholeRacks(in *Input) v1alpha1.CassandraCheck {
	for _, f := range firstOfRacks(in.Ring) {
		if o := in.Ring.WhyNotRack(f); o != nil {
			return v1alpha1.CassandraCheck{Name: WholeRacks, Result: v1alpha1.CheckWarn, Message: words.Clip("Nodes will restart one by one. "+o.Text(), 1024)}
		}
	}
	return perSet(in, WholeRacks, func(set *appsv1.StatefulSet, _ string) string {
		if set.Spec.PodManagementPolicy == appsv1.ParallelPodManagement || ptr.Deref(set.Spec.Replicas, 1) < 2 {
			return ""
		}
		return "starts one pod at a time, so its nodes will restart one by one: create it with podManagementPolicy: Parallel."
	})
}

// perSet runs a check on each StatefulSet. The result describes the first problem and names the other
// affected sets.
func perSet(in *Input, name string, check func(set *appsv1.StatefulSet, datacenter string) string) v1alpha1.CassandraCheck {
	var message string
	var others []string
	for i := range in.Sets {
		title := in.Sets[i].Name + " (" + in.Datacenters[i] + ")"
		switch why := check(&in.Sets[i], in.Datacenters[i]); {
		case why == "":
		case message == "":
			message = "StatefulSet " + title + " " + why
		default:
			others = append(others, title)
		}
	}
	if message == "" {
		return v1alpha1.CassandraCheck{Name: name, Result: v1alpha1.CheckPass}
	}
	if len(others) > 0 {
		message += " This also applies to " + words.List(others, 5) + "."
	}
	return v1alpha1.CassandraCheck{Name: name, Result: v1alpha1.CheckWarn, Message: words.Clip(message, 1024)}
}

// operatorWrites warns if an operator owns set and the admission policy can only refuse its updates, not
// correct them.
func (in *Input) operatorWrites(set *appsv1.StatefulSet, datacenter string) string {
	owner := metav1.GetControllerOfNoCopy(set)
	if owner == nil || !slices.Contains(in.Uncorrected, datacenter) {
		return ""
	}
	return fmt.Sprintf("belongs to %s %s. Without MutatingAdmissionPolicy, Weir refuses an operator's updates that drop the partition: enable it or upgrade to Kubernetes 1.36, then upgrade the chart and restart Weir.",
		owner.Kind, owner.Name)
}

func drainHook(set *appsv1.StatefulSet, _ string) string {
	why := "has no preStop hook, so its nodes stop without draining: add one that runs nodetool drain."
	for _, c := range set.Spec.Template.Spec.Containers {
		if c.Lifecycle == nil || c.Lifecycle.PreStop == nil {
			continue
		}
		if exec := c.Lifecycle.PreStop.Exec; exec != nil && strings.Contains(strings.Join(exec.Command, " "), "decommission") {
			return "has a preStop hook that runs nodetool decommission, so each restart removes a node from the ring: give the nodes persistent volumes, and run nodetool drain instead."
		}
		why = ""
	}
	return why
}

func gracePeriod(set *appsv1.StatefulSet, _ string) string {
	grace := time.Duration(ptr.Deref(set.Spec.Template.Spec.TerminationGracePeriodSeconds, 30)) * time.Second
	if grace >= minGrace || statefulset.IsOfK8ssandra(set) { // A K8ssandraCluster has no field for it.
		return ""
	}
	return fmt.Sprintf("kills a node %s after asking it to stop, which may be in the middle of a drain: set terminationGracePeriodSeconds to 300 or more.", words.Span(grace))
}

// livenessProbe warns if a liveness probe would kill the node of set that took longest to start.
func (in *Input) livenessProbe(set *appsv1.StatefulSet, _ string) string {
	var start time.Duration
	for _, pod := range in.Pods {
		if metav1.IsControlledBy(pod, set) {
			start = max(start, StartOf(pod))
		}
	}
	for _, c := range set.Spec.Template.Spec.Containers {
		p := c.LivenessProbe
		if p == nil || c.StartupProbe != nil || usesManagementAPI(p) {
			continue
		}
		allows := time.Duration(p.InitialDelaySeconds+max(p.PeriodSeconds, 1)*max(p.FailureThreshold, 1)) * time.Second
		if start > allows {
			return fmt.Sprintf("has a livenessProbe that kills a node that is not up after %s, and the last start took %s: add a startupProbe.",
				words.Span(allows), words.Span(start.Round(time.Second)))
		}
	}
	return ""
}

// usesManagementAPI reports whether p is cass-operator's probe, which passes before Cassandra starts.
func usesManagementAPI(p *corev1.Probe) bool {
	const path = "/api/v0/probes/liveness"
	return p.HTTPGet != nil && p.HTTPGet.Path == path || p.Exec != nil && strings.Contains(strings.Join(p.Exec.Command, " "), path)
}

// StartOf returns the time from a pod's creation until it became ready, or 0 if it is not ready.
func StartOf(pod *corev1.Pod) time.Duration {
	if c := objects.PodReadiness(pod); c.Status == corev1.ConditionTrue {
		return c.LastTransitionTime.Sub(pod.CreationTimestamp.Time)
	}
	return 0
}

// sharedConfig warns if a checksum in the template shows that its ConfigMaps or Secrets are edited in place.
func sharedConfig(set *appsv1.StatefulSet, _ string) string {
	withoutChecksums := corev1.PodTemplateSpec{Spec: set.Spec.Template.Spec}
	names := template.EditedConfig(&withoutChecksums, &set.Spec.Template)
	if len(names) == 0 {
		return ""
	}

	return "has a checksum of its configuration, but refers to " + words.List(names, 3) +
		" by a fixed name, so an edit reaches every node that restarts, before any gate and after a rollback: put a hash of the content into the name."
}

// oldTemplates warns if set keeps no revision history.
func oldTemplates(set *appsv1.StatefulSet, _ string) string {
	if ptr.Deref(set.Spec.RevisionHistoryLimit, 10) > 0 {
		return ""
	}
	return "keeps no old templates, so a node that cannot start with a new one cannot get its old one back: set revisionHistoryLimit to 1 or more."
}

// disruptionBudget warns unless a single budget limits evictions to one pod in the whole datacenter.
// Per-rack budgets allow one eviction in every rack, which loses the quorum.
func (in *Input) disruptionBudget(_ *appsv1.StatefulSet, datacenter string) string {
	var sets []*appsv1.StatefulSet
	replicas, budgets := int32(0), in.Budgets[datacenter]
	for i := range in.Sets {
		if in.Datacenters[i] == datacenter {
			sets = append(sets, &in.Sets[i])
			replicas += ptr.Deref(in.Sets[i].Spec.Replicas, 1)
		}
	}
	for i := range budgets {
		selector, err := metav1.LabelSelectorAsSelector(budgets[i].Spec.Selector)
		if err == nil && allowsOne(&budgets[i].Spec, replicas) && !slices.ContainsFunc(sets, func(set *appsv1.StatefulSet) bool {
			return !selector.Matches(labels.Set(set.Spec.Template.Labels))
		}) {
			return ""
		}
	}
	return "has no PodDisruptionBudget that allows one unavailable pod at most in the whole datacenter, so draining machines may stop several nodes at once: edit yours or create one, so that a single budget has maxUnavailable: 1 for all its StatefulSets."
}

// allowsOne reports whether at most one of the pods may be unavailable.
func allowsOne(spec *policyv1.PodDisruptionBudgetSpec, replicas int32) bool {
	if spec.MaxUnavailable != nil {
		n, err := intstr.GetScaledValueFromIntOrPercent(spec.MaxUnavailable, int(replicas), true)
		return err == nil && n <= 1
	}
	if spec.MinAvailable != nil {
		n, err := intstr.GetScaledValueFromIntOrPercent(spec.MinAvailable, int(replicas), true)
		return err == nil && int(replicas)-n <= 1
	}
	return false
}
