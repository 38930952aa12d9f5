package lint

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// TestNearNames checks that a typo is found with a bounded number of comparisons.
func TestNearNames(t *testing.T) {
	objects := []Object{{GroupKind: schema.GroupKind{Kind: "Service"}, Name: "checkout"}}
	for i := range 2000 {
		objects = append(objects, Object{GroupKind: objects[0].GroupKind, Name: fmt.Sprintf("%c%d", 'a'+i%26, i)})
	}
	all := newCatalog(objects)
	for _, typed := range []string{"heckout", "chekout", "checkotu"} {
		compared := all.groups("Service", "")[0].near(typed)
		if got := all.misspelled(reference{kind: "Service", name: typed}, "shop"); got != "checkout" || len(compared) > 4*nearby {
			t.Errorf("%s: got %q, from %d names", typed, got, len(compared))
		}
	}
}
