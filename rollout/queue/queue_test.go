package queue

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/gate"
)

const standard = "standard"

var epoch = time.Date(2026, 11, 2, 10, 0, 0, 0, time.UTC)

func idle() v1alpha1.RolloutStatus {
	return v1alpha1.RolloutStatus{Class: v1alpha1.ClassStatus{Name: standard}}
}

func queued(since time.Time, revert bool) v1alpha1.RolloutStatus {
	s := idle()
	s.Next = v1alpha1.NextStatus{Reason: v1alpha1.ReasonQueued, Since: &metav1.MicroTime{Time: since}, Revert: revert}
	return s
}

func releasing(since time.Time, revert bool) v1alpha1.RolloutStatus {
	s := idle()
	s.Release = v1alpha1.ReleaseStatus{Stage: v1alpha1.StageProgressing, StartTime: &metav1.Time{Time: since}, Revert: revert}
	return s
}

func ended(at time.Time, reason string) v1alpha1.RolloutStatus {
	s := idle()
	s.History = []v1alpha1.HistoryEntry{{EndTime: &metav1.Time{Time: at}}}
	s.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Reason: reason}}
	return s
}

// fixture is a Queue that sees every write at once.
type fixture struct {
	Queue
	now     time.Time
	version int
	stored  map[string]*v1alpha1.Rollout
	woken   []string
}

func newFixture(limit int32) *fixture {
	f := &fixture{now: epoch, stored: map[string]*v1alpha1.Rollout{}}
	f.Now = func() time.Time { return f.now }
	f.Wake = func(name types.NamespacedName) { f.woken = append(f.woken, name.Name) }
	f.SetLimit(standard, limit)
	return f
}

func (f *fixture) write(name string, status v1alpha1.RolloutStatus) {
	f.version++
	f.stored[name] = &v1alpha1.Rollout{ObjectMeta: metav1.ObjectMeta{Name: name, ResourceVersion: strconv.Itoa(f.version)}, Status: status}
	f.Observe(f.stored[name])
}

func (f *fixture) reserve(name string) bool { return f.Reserve(f.stored[name], &f.stored[name].Status) }

func (f *fixture) wait(d time.Duration) {
	f.now = f.now.Add(d)
	f.Tick()
}

func (f *fixture) expectWoken(t *testing.T, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, f.woken); diff != "" {
		t.Fatalf("woken Rollouts (-want +got):\n%s", diff)
	}
	f.woken = nil
}

// newFullFixture has one slot, which "active" uses, and the given Rollouts waiting in this order.
func newFullFixture(waiting ...string) *fixture {
	f := newFixture(1)
	f.write("active", releasing(epoch, false))
	for i, name := range waiting {
		f.write(name, queued(epoch.Add(time.Duration(i)*time.Millisecond), false))
	}
	return f
}

func TestOrder(t *testing.T) {
	f := newFullFixture("e", "d", "c", "b", "a")
	var all []*v1alpha1.Rollout
	for _, r := range f.stored {
		all = append(all, r)
	}
	want := Summary{Usage: Usage{Slots: 1, Used: 1, Waiting: 5}}
	last := "active"
	for _, name := range []string{"e", "a", "d", "b", "c"} {
		f.write(last, idle())
		f.expectWoken(t, name)
		f.write(name, releasing(epoch, false))
		last, want.Order = name, append(want.Order, types.NamespacedName{Name: name})
	}
	want.Holders = []types.NamespacedName{{Name: "active"}}
	if diff := cmp.Diff(want, Summarize(all, 1, epoch)); diff != "" {
		t.Errorf("summary (-want +got):\n%s", diff)
	}
}

func TestIsFull(t *testing.T) {
	for _, c := range []struct {
		name    string
		waiting []string
		want    bool
	}{{"active", nil, false}, {"other", nil, true}, {"active", []string{"a"}, true}} {
		r := &v1alpha1.Rollout{Status: releasing(epoch, false)}
		r.Name = c.name
		if got := newFullFixture(c.waiting...).IsFull(r); got != c.want {
			t.Errorf("IsFull(%s) = %t while %v wait", c.name, got, c.waiting)
		}
	}
}

func TestSlotBecomesFree(t *testing.T) {
	edit := func(do func(*v1alpha1.RolloutStatus)) func(*fixture) {
		s := releasing(epoch, false)
		do(&s)
		return func(f *fixture) { f.write("active", s) }
	}
	for name, free := range map[string]func(*fixture){
		"Deletion":    func(f *fixture) { f.Forget(types.NamespacedName{Name: "active"}) },
		"HigherLimit": func(f *fixture) { f.SetLimit(standard, 2) },
		"Released":    edit(func(s *v1alpha1.RolloutStatus) { s.Record.SlotReleased = true }),
		"OtherClass":  edit(func(s *v1alpha1.RolloutStatus) { s.Class.Name = "critical" }),
		"NoClass":     edit(func(s *v1alpha1.RolloutStatus) { s.Class.Name = "" }),
	} {
		t.Run(name, func(t *testing.T) {
			f := newFullFixture("a", "b")
			f.wait(2 * gate.MaxSlotTime)
			f.expectWoken(t)
			free(f)
			f.expectWoken(t, "a")
			if f.reserve("b") || !f.reserve("a") {
				t.Error("the slot must go to the Rollout that was offered it")
			}
		})
	}
}

func TestUnusedOffers(t *testing.T) {
	f := newFullFixture("silent", "failing")
	f.write("active", idle())
	f.wait(offerTimeout)
	f.expectWoken(t, "silent", "failing")
	f.reserve("failing")
	f.wait(offerTimeout)
	if f.reserve("failing") || f.reserve("silent") {
		t.Error("a reservation must be neither renewed nor passed on while its write may still succeed")
	}
	f.wait(writeTimeout)
	f.expectWoken(t, "silent") // It has asked meanwhile.
	f.write("silent", idle())
	f.expectWoken(t)
	f.wait(retryAfter)
	f.expectWoken(t, "failing")
}

func TestRefusalScansOnce(t *testing.T) {
	f := newFullFixture("a")
	f.write("b", idle())
	scans := -1 // Reserve reads the clock once, and so does each scan.
	f.Now = func() time.Time { scans++; return f.now }
	if got := f.Reserve(f.stored["b"], new(queued(epoch, false))); got || scans != 1 {
		t.Errorf("Reserve returns %t after %d scans, want false after 1", got, scans)
	}
	if got := f.Usage()[standard].Waiting; got != 1 {
		t.Errorf("%d Rollouts wait, want only the one whose status says so", got)
	}
}

func TestThrottle(t *testing.T) {
	f := newFixture(20)
	expect := func(want Usage) {
		t.Helper()
		if got := f.Usage()[standard]; got != want {
			t.Fatalf("usage is %+v, want %+v", got, want)
		}
	}
	for i := range 5 {
		expect(Usage{Slots: 20, RolledBack: i})
		f.write(fmt.Sprint("bad", i), ended(epoch, v1alpha1.ReasonRolledBack))
	}
	f.write("revert1", queued(epoch, true))
	f.write("revert2", queued(epoch, true))
	f.expectWoken(t, "revert1", "revert2")
	for i := range 6 {
		expect(Usage{Slots: 1, RolledBack: 5, Throttled: true, RevertsWaiting: 2})
		f.write(fmt.Sprint("good", i), ended(epoch.Add(time.Minute), v1alpha1.ReasonStable))
	}
	expect(Usage{Slots: 20, RolledBack: 4, RevertsWaiting: 2})
}

// BenchmarkHandOn measures how a slot is freed, offered and reserved while 3,000 of 10,000 Rollouts wait.
func BenchmarkHandOn(b *testing.B) {
	f := newFixture(0)
	for i := range 10_000 {
		at := epoch.Add(-time.Duration(i*7919%10_000) * time.Second)
		if f.write(strconv.Itoa(i), ended(at, v1alpha1.ReasonStable)); i%10 < 3 {
			f.write(strconv.Itoa(i), queued(at, false))
		}
	}
	f.SetLimit(standard, 20)
	for b.Loop() {
		name := f.woken[0]
		if f.woken = f.woken[1:]; !f.reserve(name) {
			b.Fatal("the offer is not honored")
		}
		f.write(name, releasing(epoch, false))
		f.write(name, queued(epoch, false))
	}
}

func TestCancel(t *testing.T) {
	f := newFullFixture()
	f.write("active", idle())
	r := &v1alpha1.Rollout{Status: releasing(epoch, false)}
	r.Name, r.ResourceVersion, r.Status.Record.SlotReleased = "blocked", "100", true
	if !f.Reserve(r, new(queued(epoch, false))) {
		t.Fatal("a free slot is refused")
	}
	f.write("a", queued(epoch, false))
	if f.Cancel(r); !f.reserve("a") {
		t.Error("a reservation that was canceled keeps its slot")
	}
}
