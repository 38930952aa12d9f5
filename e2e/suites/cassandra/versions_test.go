package cassandra

import (
	"fmt"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework/testring"
)

func TestVersionTooOld(t *testing.T) {
	s := own(t, testring.Layout{Version: "4.0.18", Datacenters: oneDatacenter, Nodes: 1})
	s.rollout.Spec.AllowUnavailable = []string{"*"}
	s.create()
	s.expectRefusal(title(eu1), "4.0.18", "4.1 or newer")
}

// TestNewFormat: the release stops after the first node that writes a new sstable format, and an
// abort leaves that node as it is.
func TestNewFormat(t *testing.T) {
	s := own(t, testring.Layout{Version: "5.0.6", Datacenters: oneDatacenter, Nodes: 3})
	s.begin()
	s.push(env("CONFIG", "storage_compatibility_mode: UPGRADING"))
	s.awaitQuestion(v1alpha1.GateIrreversible, title(eu1), "big-oa")
	s.expectStandstill(eu1)
	s.weir("abort")
	s.awaitAborted()
	s.expectWhy(title(eu1), "from its neighbours")
	s.expectStandstill(eu1)
}

// TestMajorUpgrade: 4.1 becomes 5.0 after one approval, and the data is still there.
func TestMajorUpgrade(t *testing.T) {
	s := own(t, testring.Layout{Version: "4.1.10", Datacenters: twoDatacenters, Nodes: 3})
	s.begin()
	s.cql(eu1, "INSERT INTO shop.orders (id, note) VALUES (-1, 'from 4.1')")
	s.push(version("5.0.6"))
	s.awaitQuestion(v1alpha1.GateSchemaFrozen)
	s.expectStandstill()
	s.approve(v1alpha1.GateSchemaFrozen)
	s.awaitEnd()
	s.awaitEvent("SchemaFreezeEnded")
	s.expectRestarts(eu1, eu2, eu3, us1, us2, us3)
	s.expectVersion("5.0.6", eu1, eu2, eu3, us1, us2, us3)
	s.expectText(fmt.Sprint(s.cql(us3, "SELECT note FROM shop.orders WHERE id = -1")), "from 4.1")
}

// TestSchemaChangeBetweenMajors: somebody changes the schema through the only node that runs 5.0.
// That can keep the others from starting again, so none of them restarts.
func TestSchemaChangeBetweenMajors(t *testing.T) {
	s := own(t, testring.Layout{Version: "4.1.10", Datacenters: oneDatacenter, Nodes: 3})
	s.rollout.Spec.Steps = slices.Insert(s.rollout.Spec.Steps, 0, v1alpha1.CassandraStep{
		Nodes: intstr.FromInt32(1), Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "rest"}}},
	})
	s.begin()
	s.push(version("5.0.6"))
	s.awaitQuestion(v1alpha1.GateSchemaFrozen)
	s.approve(v1alpha1.GateSchemaFrozen)
	s.awaitQuestion("rest")
	s.cql(eu1, "CREATE TABLE shop.returns (id int PRIMARY KEY, note text)", "ALTER TABLE shop.returns WITH comment = 'changed'")
	for _, table := range []string{"tables", "columns"} {
		rows := s.cql(eu2, "SELECT table_name FROM system_schema."+table+" WHERE keyspace_name = 'shop' AND table_name = 'returns'")
		s.log("%s has %d rows for the new table in system_schema.%s", eu2, len(rows), table)
	}
	s.approve("rest")
	s.expectWhy("shop.returns", "cassandra-eu-1-r")
	s.expectStandstill(eu1)
}
