package testring

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// pods parses versions of pods. "b2" is the second pod of node b. The suffix "?" marks a pod that is
// not ready, and "!" one that is being deleted.
func pods(text string) (nodes []Node) {
	for word := range strings.FieldsSeq(text) {
		pod := &corev1.Pod{ObjectMeta: Named(word[:1])}
		pod.UID = types.UID(word[:2])
		if !strings.HasSuffix(word, "?") {
			pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		}
		if strings.HasSuffix(word, "!") {
			pod.DeletionTimestamp = &metav1.Time{}
		}
		nodes = append(nodes, Node{pod})
	}
	return nodes
}

func TestRecorder(t *testing.T) {
	for _, c := range []struct {
		name, events     string
		restarts, faults int
	}{
		{"one after the other", "a1! a1! a2? a2 b1! b2?", 2, 0},
		{"the same node twice", "a1! a2? a2 a2! a3?", 2, 0},
		{"before the first is back", "a1! a2? b1!", 2, 1},
		{"both at once", "a1! b1!", 2, 1},
		{"the deletions were missed", "a2? b2?", 2, 1},
		{"while another has crashed", "a1? b1!", 1, 1},
		{"one that is down anyway", "a1? b1? a1!", 1, 0},
		{"a node that joined later", "c1? a1! c1!", 1, 0},
	} {
		r := newRecorder(pods("a1 b1"))
		for _, n := range pods(c.events) {
			r.add(n)
		}
		if len(r.Restarts()) != c.restarts || len(r.Faults()) != c.faults {
			t.Errorf("%s: got restarts %v and faults %v, want %d and %d", c.name, r.Restarts(), r.Faults(), c.restarts, c.faults)
		}
	}
}
