package rollout

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// TestKeptContent plays random pushes, answers, reverts, crashes and lost pods against the real controller, with a
// Rollout that says nothing about ConfigMaps. Each new pod must get the content that was pushed with its template.
// Between releases, so must each container that restarts.
func TestKeptContent(t *testing.T) {
	t.Parallel()

	schedules := uint64(48)
	if testing.Short() {
		schedules = 6
	}

	for seed := range schedules {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { playKept(t, seed) })
		})
	}
}

// keptSchedule is a team that pushes to a workload.
type keptSchedule struct {
	*versioned
	rng *rand.Rand
	// name is that of the ConfigMap, or of the first one if names have a hash.
	name string
	// pushed has the contents in the order of their pushes.
	pushed []string
}

func playKept(t *testing.T, seed uint64) {
	kind := []string{v1alpha1.KindDeployment, v1alpha1.KindStatefulSet}[seed%2]
	s := &keptSchedule{
		versioned: newVersioned(t, kind), rng: rand.New(rand.NewPCG(seed, 0)),
		name: []string{"web", "settings", hashedName}[seed%3], pushed: []string{"one"},
	}
	s.byDefault(s.name)
	s.settle()

	s.afterWrite = func(client.Object) bool { return s.rng.IntN(25) == 0 }
	watch := s.watch
	s.watch = func(o client.Object) {
		watch(o)
		if pod, ok := o.(*corev1.Pod); ok && pod.CreationTimestamp.Time.Equal(time.Now().Truncate(time.Second)) && !s.isDeleting {
			s.checkPod("a new pod", pod)
		}
	}

	for range 12 {
		s.act()
		s.run([]time.Duration{3 * time.Second, 15 * time.Second, 3 * time.Minute}[s.rng.IntN(3)])
		s.wantLoss()
	}

	s.answer(v1alpha1.ActionReject)
	s.run(5 * time.Minute)
	for _, pod := range stored[*corev1.Pod](s.cluster) {
		s.checkPod("a container that restarts", pod)
	}
}

func (s *keptSchedule) act() {
	fresh, earlier := fmt.Sprint("content", len(s.pushed)), s.pushed[max(0, len(s.pushed)-2)]

	switch s.rng.IntN(9) {
	case 0, 1:
		s.sync(fresh)
	case 2:
		s.sync(earlier)
	case 3:
		s.t.Log("a new image")
		s.push(newImage)
	case 4, 5:
		s.t.Log("an approval")
		s.answer(v1alpha1.ActionApprove)
	case 6:
		s.t.Log("a rejection")
		s.answer(v1alpha1.ActionReject)
	case 7:
		s.t.Log("all pods are lost")
		s.losePods()
	default:
		s.t.Log("the controller restarts")
		s.start()
	}
}

// nameOf returns the name of the ConfigMap with a content.
func (s *keptSchedule) nameOf(content string) string {
	if s.name != hashedName || content == "one" {
		return s.name
	}

	return fmt.Sprintf("web-%08x", crc32.ChecksumIEEE([]byte(content)))
}

// sync applies a content and its template as a tool does, and prunes.
func (s *keptSchedule) sync(content string) {
	s.t.Log("a push of", content)
	before := s.nameOf(s.pushed[len(s.pushed)-1])
	s.pushed = append(s.pushed, content)

	s.edit(s.nameOf(content), content)
	if s.rng.IntN(2) == 0 && s.name != "settings" { // That one is shared until a checksum follows.
		s.run(time.Second)
	}

	if s.name != hashedName {
		s.push(setChecksum(content))
		return
	}

	s.push(func(t *corev1.PodTemplateSpec) { t.Spec.Containers[0].EnvFrom[0].ConfigMapRef.Name = s.nameOf(content) })
	if before != s.nameOf(content) {
		s.remove(s.objects["configmaps/"+before])
	}
}

// checkPod checks that a pod would read the content that its template stands for.
func (s *keptSchedule) checkPod(what string, pod *corev1.Pod) {
	got, refersTo := s.contentOf(pod), pod.Spec.Containers[0].EnvFrom[0].ConfigMapRef.Name

	isRight := got == pod.Annotations["checksum/config"]
	if s.name == hashedName {
		isRight = strings.HasPrefix(refersTo, s.nameOf(got))
	}

	if !isRight {
		s.t.Errorf("%s, %s with the checksum %q, gets %q from ConfigMap %s", what, pod.Name, pod.Annotations["checksum/config"], got, refersTo)
	}
}
