package nodes

import (
	"slices"
	"testing"
)

func TestTablesOf(t *testing.T) {
	id, total, local := column{"shop", "orders", "id"}, column{"shop", "orders", "total"}, column{"system", "local", "key"}
	before := tablesOf([]column{id}, []column{id, total})
	if got := tablesOf([]column{local, id}, []column{total, local, id}); got.Hash != before.Hash || len(got.Bare) > 0 {
		t.Errorf("system tables and the order of rows must not matter: got %+v, want %+v", got, before)
	}
	if got := tablesOf([]column{id}, []column{id}); got.Hash == before.Hash {
		t.Error("a dropped column goes unnoticed")
	}
	if got := tablesOf([]column{id, local}, []column{local}); !slices.Equal(got.Bare, []string{"shop.orders"}) {
		t.Errorf("tables without columns: %q", got.Bare)
	}
}
