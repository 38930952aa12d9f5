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
	f := own(t, testring.Layout{Version: "4.0.18", Datacenters: oneDatacenter, Nodes: 1})
	f.Object.Spec.AllowUnavailable = []string{"*"}
	f.ManageRing()
	f.expectRefusal(title(eu1), "4.0.18", "4.1 or newer")
}

// TestNewFormat checks that the release stops after the first node that writes a new sstable format, and
// an abort leaves that node as it is.
func TestNewFormat(t *testing.T) {
	f := own(t, testring.Layout{Version: "5.0.6", Datacenters: oneDatacenter, Nodes: 3})
	f.begin()
	f.push(env("CONFIG", "storage_compatibility_mode: UPGRADING"))
	f.awaitApprovalRequest(v1alpha1.GateIrreversible, title(eu1), "big-oa")
	f.expectNoMoreRestarts(eu1)
	f.weir("abort")
	f.awaitAborted()
	f.expectWhy(title(eu1), "from its neighbours")
	f.expectNoMoreRestarts(eu1)
}

// TestMajorUpgrade checks that a ring upgrades from 4.1 to 5.0 after one approval, and keeps its data.
func TestMajorUpgrade(t *testing.T) {
	f := own(t, testring.Layout{Version: "4.1.10", Datacenters: twoDatacenters, Nodes: 3})
	f.begin()
	f.cql(eu1, "INSERT INTO shop.orders (id, note) VALUES (-1, 'from 4.1')")
	f.push(version("5.0.6"))
	f.awaitApprovalRequest(v1alpha1.GateSchemaFrozen)
	f.expectNoMoreRestarts()
	f.approve(v1alpha1.GateSchemaFrozen)
	f.AwaitEnd()
	f.awaitEvent("SchemaFreezeEnded")
	f.ExpectRestarts(eu1, eu2, eu3, us1, us2, us3)
	f.expectVersion("5.0.6", eu1, eu2, eu3, us1, us2, us3)
	f.expectText(fmt.Sprint(f.cql(us3, "SELECT note FROM shop.orders WHERE id = -1")), "from 4.1")
}

// TestSchemaChangeBetweenMajors changes the schema through the only node on 5.0. That can keep the other
// nodes from starting, so none of them may restart.
func TestSchemaChangeBetweenMajors(t *testing.T) {
	f := own(t, testring.Layout{Version: "4.1.10", Datacenters: oneDatacenter, Nodes: 3})
	f.Object.Spec.Steps = slices.Insert(f.Object.Spec.Steps, 0, v1alpha1.CassandraStep{
		Nodes: intstr.FromInt32(1), Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "rest"}}},
	})
	f.begin()
	f.push(version("5.0.6"))
	f.awaitApprovalRequest(v1alpha1.GateSchemaFrozen)
	f.approve(v1alpha1.GateSchemaFrozen)
	f.awaitApprovalRequest("rest")
	f.cql(eu1, "CREATE TABLE shop.returns (id int PRIMARY KEY, note text)", "ALTER TABLE shop.returns WITH comment = 'changed'")
	for _, table := range []string{"tables", "columns"} {
		rows := f.cql(eu2, "SELECT table_name FROM system_schema."+table+" WHERE keyspace_name = 'shop' AND table_name = 'returns'")
		f.Logf("%s has %d rows for the new table in system_schema.%s", eu2, len(rows), table)
	}
	f.approve("rest")
	f.expectWhy("shop.returns", "cassandra-eu-1-r")
	f.expectNoMoreRestarts(eu1)
}
