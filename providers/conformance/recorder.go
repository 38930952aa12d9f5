package conformance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// version is one state of one object.
type version struct {
	name    string
	number  uint64 // its resourceVersion, which orders the versions of all objects of a kind
	rules   []Rule
	deleted bool
}

// recorder records every version of a fixture's routes and checks them when the test ends.
type recorder struct {
	dialect  Dialect
	lock     sync.Mutex
	seen     []version
	ceilings []ceiling
	// workloads names the workloads that may have a canary.
	workloads []string
	// singleRule is true if no write may change more than one rule.
	singleRule bool
	// bases holds every version of each rule that the user wrote, keyed by route/rule.
	bases map[string][]Rule
}

// ceiling is the highest share that a canary may have, starting at resource version from.
type ceiling struct {
	from  uint64
	share int32
}

// newRecorder watches the fixture's namespace until the test is over.
func newRecorder(t *testing.T, f *fixture) *recorder {
	t.Helper()
	rec := &recorder{dialect: f.Dialect, bases: map[string][]Rule{}, workloads: []string{"web", "pay", "ledger"}}
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(f.route("any").GroupVersionKind())
	list.SetKind(f.kind + "List")
	// Without a version the API server ends the watch if its cache is some seconds behind.
	fromCache := &client.ListOptions{Namespace: f.namespace, Raw: &metav1.ListOptions{ResourceVersion: "0"}}
	stream, err := f.User.Watch(t.Context(), list, fromCache)
	if err != nil {
		t.Fatalf("cannot watch %s: %v", f.kind, err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for event := range stream.ResultChan() {
			if u, ok := event.Object.(*unstructured.Unstructured); ok {
				rec.note(u, event.Type == watch.Deleted)
			}
		}
	}()
	t.Cleanup(func() {
		stream.Stop()
		<-done
		rec.verify(t)
	})
	return rec
}

func (rec *recorder) note(u *unstructured.Unstructured, deleted bool) {
	rec.lock.Lock()
	defer rec.lock.Unlock()
	rec.seen = append(rec.seen, version{name: u.GetName(), number: number(u), rules: rec.dialect.Rules(u), deleted: deleted})
}

// number returns the resource version of u as an integer. API servers guarantee that it increases.
func number(u *unstructured.Unstructured) uint64 {
	n, err := strconv.ParseUint(u.GetResourceVersion(), 10, 64)
	if err != nil {
		return 0
	}
	companion, _ := u.Object[companionField].(int64)
	return max(n, uint64(companion))
}

// base registers the rules of u as written by the user. Except for the split, every recorded rule must
// equal one of its registered versions.
func (rec *recorder) base(u *unstructured.Unstructured) {
	rec.lock.Lock()
	defer rec.lock.Unlock()
	for _, r := range rec.dialect.Rules(u) {
		key := u.GetName() + "/" + r.Name
		rec.bases[key] = append(rec.bases[key], r)
	}
}

// atMost limits every canary's share, starting at resource version now.
func (rec *recorder) atMost(share int32, now uint64) {
	rec.lock.Lock()
	defer rec.lock.Unlock()
	rec.ceilings = append(rec.ceilings, ceiling{from: now, share: share})
}

// oneRule requires each write to change at most one rule. Use it if Weir is the only writer.
func (rec *recorder) oneRule() {
	rec.lock.Lock()
	defer rec.lock.Unlock()
	rec.singleRule = true
}

// caughtUp waits until the recorder has seen this version of u.
func (rec *recorder) caughtUp(t *testing.T, u *unstructured.Unstructured) {
	t.Helper()
	eventually(t, "the watch to see "+u.GetName(), func(context.Context) error {
		rec.lock.Lock()
		defer rec.lock.Unlock()
		if !slices.ContainsFunc(rec.seen, func(v version) bool { return belongsTo(v.name, u.GetName()) && v.number >= number(u) }) {
			return errors.New("not seen")
		}
		return nil
	})
}

// versions returns the recorded versions, oldest first.
func (rec *recorder) versions() []version {
	rec.lock.Lock()
	defer rec.lock.Unlock()
	return slices.SortedStableFunc(slices.Values(rec.seen), func(a, b version) int { return cmp.Compare(a.number, b.number) })
}

// verify fails the test if any recorded version breaks the contract.
func (rec *recorder) verify(t *testing.T) {
	t.Helper()
	before := map[string]version{}
	versions := rec.versions()
	if len(versions) == 0 {
		t.Error("the recorder saw nothing")
	}
	for _, v := range versions {
		if v.deleted {
			continue
		}
		for _, problem := range rec.problems(v, before[v.name]) {
			t.Errorf("version %d of %s: %s\n%+v", v.number, v.name, problem, v.rules)
		}
		before[v.name] = v
	}
}

// problems returns the contract violations in v. before is the previous version, if any.
func (rec *recorder) problems(v, before version) []string {
	var out []string
	changed := 0
	for i, r := range v.rules {
		if i < len(before.rules) && fmt.Sprint(before.rules[i]) != fmt.Sprint(r) {
			changed++
		}
		if bases := rec.bases[v.name+"/"+r.Name]; len(bases) > 0 {
			if problem := rec.diffBases(r, bases); problem != "" {
				out = append(out, problem)
			}
		}
		if highest, limit := rec.share(r), rec.limit(v.number); highest > limit {
			out = append(out, fmt.Sprintf("rule %q gives the canary %d, more than %d", r.Name, highest, limit))
		}
	}
	if rec.singleRule && changed > 1 {
		out = append(out, fmt.Sprintf("%d rules changed in one write", changed))
	}
	return out
}

// limit returns the highest share that a canary may have in a version.
func (rec *recorder) limit(number uint64) int32 {
	limit := int32(10000)
	for _, c := range rec.ceilings {
		if c.from <= number {
			limit = c.share
		}
	}
	return limit
}

// diffBases returns "" if r is a split of any of bases. Otherwise it describes a difference.
func (rec *recorder) diffBases(r Rule, bases []Rule) string {
	var problem string
	for _, base := range bases {
		problem = rec.differs(r, base)
		if problem == "" {
			return ""
		}
	}
	return problem
}

// differs describes how r differs from base, ignoring the split.
func (rec *recorder) differs(r, base Rule) string {
	if r.Rest != base.Rest {
		return fmt.Sprintf("rule %q: %s became %s", r.Name, base.Rest, r.Rest)
	}
	var folded []Backend
	canaries := map[string][]Backend{}
	for _, b := range r.Backends {
		if owner, ok := strings.CutSuffix(b.Service, "-canary"); ok && slices.Contains(rec.workloads, owner) {
			canaries[owner] = append(canaries[owner], b)
			continue
		}
		folded = append(folded, b)
	}
	if len(folded) != len(base.Backends) {
		return fmt.Sprintf("rule %q: the user's %d backends became %d", r.Name, len(base.Backends), len(folded))
	}
	for i, b := range folded {
		if list := canaries[b.Service]; len(list) > 0 {
			if want := rec.dialect.TwinRest(b.Rest); list[0].Rest != want {
				return fmt.Sprintf("rule %q: the canary's entry has %s, not %s", r.Name, list[0].Rest, want)
			}
			folded[i].Weight += list[0].Weight
			canaries[b.Service] = list[1:]
		}
	}
	return diffBackends(r.Name, folded, base.Backends)
}

// diffBackends describes how got differs from want. Canary weights must already be merged into got.
func diffBackends(rule string, got, want []Backend) string {
	sum := int64(0)
	for i, b := range got {
		sum += b.Weight
		if b.Service != want[i].Service || b.Rest != want[i].Rest {
			return fmt.Sprintf("rule %q: backend %+v became %+v", rule, want[i], b)
		}
		for j := range got {
			if b.Weight*want[j].Weight != got[j].Weight*want[i].Weight {
				return fmt.Sprintf("rule %q: the whole is not shared as the user wrote it: %+v, not %+v", rule, got, want)
			}
		}
	}
	if sum == 0 {
		return fmt.Sprintf("rule %q: sends its traffic nowhere", rule)
	}
	return ""
}

// share returns the highest share of a canary in r, rounded to parts per 10,000.
func (rec *recorder) share(r Rule) int32 {
	highest := int64(0)
	for _, c := range r.Backends {
		owner, ok := strings.CutSuffix(c.Service, "-canary")
		if !ok || !slices.Contains(rec.workloads, owner) || c.Weight == 0 {
			continue
		}
		stable := int64(0)
		for _, b := range r.Backends {
			if b.Service == owner && rec.dialect.TwinRest(b.Rest) == c.Rest {
				stable = b.Weight
			}
		}
		total := stable + c.Weight
		highest = max(highest, (c.Weight*10000+total/2)/total)
	}
	return int32(highest)
}
