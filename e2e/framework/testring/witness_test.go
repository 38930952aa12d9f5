package testring

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// pods reads "a1 b2?" as the first pod of node a, and the second one of node b, which is not ready.
func pods(text string) (nodes []Node) {
	for word := range strings.FieldsSeq(text) {
		pod := &corev1.Pod{ObjectMeta: Named(word[:1])}
		pod.UID = types.UID(word[:2])
		if !strings.HasSuffix(word, "?") {
			pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		}
		nodes = append(nodes, Node{pod})
	}
	return nodes
}

func TestWitness(t *testing.T) {
	for _, c := range []struct {
		name, looks      string
		restarts, faults int
	}{
		{"one after the other", "b1, b1, a2? b1, a2 b1, a2 b2?", 2, 0},
		{"before the first is back", "a2? b1, a2?", 2, 1},
		{"both at once", "a2? b2?", 2, 2},
		{"while another has crashed", "a1? b1, a1? b2?", 1, 1},
		{"one that is down anyway", "a1? b1?, a2? b1?", 1, 0},
	} {
		w := newWitness(pods("a1 b1"))
		for look := range strings.SplitSeq(c.looks, ",") {
			w.see(pods(look))
		}
		if len(w.Restarts()) != c.restarts || len(w.Faults()) != c.faults {
			t.Errorf("%s: got restarts %v and faults %v, want %d and %d", c.name, w.Restarts(), w.Faults(), c.restarts, c.faults)
		}
	}
}
