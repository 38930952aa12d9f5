package sets

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

func TestMaxReplicas(t *testing.T) {
	for name, tc := range map[string]struct {
		replicas                int32
		current, update         string
		isLowered, gatesPending bool
		isOperated              bool
		annotation, want        string
	}{
		"PartlyUpdated":   {replicas: 3, current: "a", update: "b", isLowered: true, gatesPending: true, want: "3"},
		"RackUpdated":     {replicas: 3, current: "b", update: "b", gatesPending: true, want: "3"},
		"RackWaits":       {replicas: 3, current: "a", update: "b", gatesPending: true},
		"GatesPassed":     {replicas: 3, current: "b", update: "b", annotation: "3"},
		"ScaledDown":      {replicas: 2, current: "b", update: "b", gatesPending: true, annotation: "3", want: "3"},
		"Stopped":         {current: "b", update: "b", gatesPending: true, annotation: "0"},
		"PushedAtZero":    {current: "c", update: "c", want: "0"},
		"RestoreOfBackup": {current: "c", update: "c", isOperated: true},
	} {
		k := v1alpha1.StatefulSetStatus{Name: "db", From: "a", Revision: "b"}
		if tc.isLowered {
			k.Partition = new(int32(2))
		}
		st := &v1alpha1.CassandraRolloutStatus{Datacenters: []v1alpha1.CassandraDatacenterStatus{
			{Name: "eu", GatesPending: tc.gatesPending, StatefulSets: []v1alpha1.StatefulSetStatus{k}},
		}}

		set := &appsv1.StatefulSet{Status: appsv1.StatefulSetStatus{CurrentRevision: tc.current, UpdateRevision: tc.update}}
		set.Name, set.Spec.Replicas, set.Annotations = "db", &tc.replicas, map[string]string{maxReplicasAnnotation: tc.annotation}
		if tc.isOperated {
			set.Labels = map[string]string{operatorLabel: "eu"}
		}

		if got := maxReplicas(st, StatefulSet{"eu", set}); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
