package nodes

import (
	"strings"
	"testing"
)

func TestEndlessRows(t *testing.T) {
	rows, err := scanRows(func(...any) bool { return true }, func(*bool) []any { return nil })
	if rows != nil || err == nil || !strings.Contains(err.Error(), "limit of 1000000 rows") {
		t.Errorf("got %d rows and %v", len(rows), err)
	}
}
