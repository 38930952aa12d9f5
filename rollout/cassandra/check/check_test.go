package check_test

import (
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/check"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
)

// good returns an Input that passes all checks.
func good() check.Input {
	began := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	labels := map[string]string{"app": "cassandra"}
	set := appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: "cassandra", UID: "1"}}
	set.Spec.Replicas = ptr.To[int32](3)
	set.Spec.Template.Labels = labels
	set.Spec.Template.Spec = corev1.PodSpec{
		TerminationGracePeriodSeconds: ptr.To[int64](300),
		Containers: []corev1.Container{{
			Lifecycle:     &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{Exec: &corev1.ExecAction{Command: []string{"nodetool", "drain"}}}},
			LivenessProbe: &corev1.Probe{InitialDelaySeconds: 60, PeriodSeconds: 10, FailureThreshold: 3},
		}},
	}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "cassandra-0", CreationTimestamp: metav1.NewTime(began)}}
	pod.OwnerReferences = []metav1.OwnerReference{{UID: "1", Controller: ptr.To(true)}}
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(began.Add(80 * time.Second))}}
	one := intstr.FromInt32(1)
	budget := policyv1.PodDisruptionBudget{Spec: policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: labels}, MaxUnavailable: &one}}
	return check.Input{Ring: ring.New(ring.Normal), Sets: []appsv1.StatefulSet{set}, Datacenters: []string{"eu-1"}, Pods: []*corev1.Pod{pod}, Budgets: map[string][]policyv1.PodDisruptionBudget{"eu-1": {budget}}}
}

func TestManifests(t *testing.T) {
	two := intstr.FromInt32(2)
	operator := []metav1.OwnerReference{{Kind: "CassandraDatacenter", Name: "eu-1", Controller: new(true)}}
	cases := map[string]struct {
		change     func(*check.Input)
		name, want string
	}{
		"Good":    {func(*check.Input) {}, "", ""},
		"NoHook":  {func(in *check.Input) { in.Sets[0].Spec.Template.Spec.Containers[0].Lifecycle = nil }, check.DrainHook, "nodetool drain"},
		"NoGrace": {func(in *check.Input) { in.Sets[0].Spec.Template.Spec.TerminationGracePeriodSeconds = nil }, check.GracePeriod, "after asking it to stop"},
		"GraceOfK8ssandra": {func(in *check.Input) {
			config := &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: "shop-eu-1-metrics-agent-config"}}
			pod := &in.Sets[0].Spec.Template.Spec
			pod.TerminationGracePeriodSeconds = ptr.To[int64](120)
			pod.Volumes = []corev1.Volume{{Name: "metrics-agent-config", VolumeSource: corev1.VolumeSource{ConfigMap: config}}}
		}, "", ""},
		"Liveness": {func(in *check.Input) {
			in.Pods[0].Status.Conditions[0].LastTransitionTime.Time = in.Pods[0].CreationTimestamp.Add(2 * time.Minute)
		}, check.LivenessProbe, "add a startupProbe"},
		"Startup": {func(in *check.Input) {
			in.Pods[0].Status.Conditions[0].LastTransitionTime.Time = in.Pods[0].CreationTimestamp.Add(2 * time.Minute)
			in.Sets[0].Spec.Template.Spec.Containers[0].StartupProbe = &corev1.Probe{}
		}, "", ""},
		"LivenessOfOperator": {func(in *check.Input) {
			in.Pods[0].Status.Conditions[0].LastTransitionTime.Time = in.Pods[0].CreationTimestamp.Add(2 * time.Minute)
			in.Sets[0].Spec.Template.Spec.Containers[0].LivenessProbe.HTTPGet = &corev1.HTTPGetAction{Path: "/api/v0/probes/liveness"}
		}, "", ""},
		"Decommission": {func(in *check.Input) {
			in.Sets[0].Spec.Template.Spec.Containers[0].Lifecycle.PreStop.Exec.Command = []string{"bash", "-ec", "nodetool decommission"}
		}, check.DrainHook, "removes a node from the ring"},
		"NoBudget":    {func(in *check.Input) { in.Budgets = nil }, check.DisruptionBudget, "maxUnavailable: 1"},
		"LooseBudget": {func(in *check.Input) { in.Budgets["eu-1"][0].Spec.MaxUnavailable = &two }, check.DisruptionBudget, "maxUnavailable: 1"},
		"BudgetOfRack": {func(in *check.Input) {
			rack := *in.Sets[0].DeepCopy()
			rack.Name, rack.Spec.Template.Labels = "cassandra-r2", map[string]string{"app": "cassandra-r2"}
			in.Sets, in.Datacenters = append(in.Sets, rack), []string{"eu-1", "eu-1"}
		}, check.DisruptionBudget, "in the whole datacenter, so draining machines may stop several nodes at once: edit yours or create one, so that a single budget has maxUnavailable: 1 for all its StatefulSets. This also applies to cassandra-r2 (eu-1)."},
		"ChecksumOfFixedName": {func(in *check.Input) {
			pod := &in.Sets[0].Spec.Template
			pod.Annotations = map[string]string{"checksum/config": "1"}
			pod.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "db"}}}}
		}, check.SharedConfig, "ConfigMap db by a fixed name"},
		"NoOldTemplates": {func(in *check.Input) { in.Sets[0].Spec.RevisionHistoryLimit = ptr.To[int32](0) }, check.OldTemplates, "cannot get its old one back"},
		"Operator":       {func(in *check.Input) { in.Sets[0].OwnerReferences = operator }, "", ""},
		"OperatorWithoutPolicy": {func(in *check.Input) {
			in.Sets[0].OwnerReferences, in.Uncorrected = operator, in.Datacenters
		}, check.OperatorWrites, "CassandraDatacenter eu-1. Without MutatingAdmissionPolicy"},
		"NoPolicy": {func(in *check.Input) { in.Uncorrected = in.Datacenters }, "", ""},
		"MinAvailable": {func(in *check.Input) {
			in.Budgets["eu-1"][0].Spec.MaxUnavailable, in.Budgets["eu-1"][0].Spec.MinAvailable = nil, &two
		}, "", ""},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			in := good()
			tc.change(&in)
			checks, settled := check.Run(in)
			if !settled {
				t.Error("nothing could change by itself")
			}
			for _, c := range checks {
				want := v1alpha1.CheckPass
				if c.Name == tc.name {
					want = v1alpha1.CheckWarn
				}
				if c.Result != want || c.Name == tc.name && !strings.Contains(c.Message, tc.want) {
					t.Errorf("%+v, want %s with %q", c, want, tc.want)
				}
			}
		})
	}
}

// TestRing checks the results for an unproven connection and for a keyspace that would lose its quorum.
func TestRing(t *testing.T) {
	in := good()
	node := func(pod string, keyspace ...ring.Keyspace) ring.Node {
		return ring.Node{Datacenter: "eu-1", Pod: pod, Ready: true, Answer: &ring.Answer{HostID: pod, Datacenter: "eu-1", Version: "5.0.6", Keyspaces: keyspace}}
	}
	at := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	poll := func(nodes ...ring.Node) {
		for i := range nodes {
			nodes[i].AnsweredAt = at
		}
		in.Ring.Update(ring.Poll{At: at, Nodes: nodes})
	}
	poll(node("cassandra-0"), node("cassandra-1"))
	if checks, settled := check.Run(in); settled || checks[1].Result != v1alpha1.CheckPass || checks[2].Name != check.Connections || checks[2].Result != v1alpha1.CheckWarn {
		t.Errorf("while connectivity is still unknown: settled %t, %+v", settled, checks)
	}
	in.Ring = ring.New(ring.Normal)
	poll(node("cassandra-0", ring.Keyspace{Name: "shop", Replication: map[string]string{"class": "SimpleStrategy", "replication_factor": "1"}}))
	if checks, settled := check.Run(in); !settled || checks[1].Result != v1alpha1.CheckFail || !strings.Contains(checks[1].Message, "shop") {
		t.Errorf("replication factor 1 stays: settled %t, %+v", settled, checks)
	}
	in.Terms.AllowUnavailable = []string{"*"}
	if checks, settled := check.Run(in); !settled || checks[1].Result != v1alpha1.CheckPass {
		t.Errorf("allowed: settled %t, %+v", settled, checks)
	}
}
