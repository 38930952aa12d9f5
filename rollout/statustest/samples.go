package statustest

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/explain"
)

// recorded has samples from the simulations. record.sh writes it.
//
//go:embed samples.json.gz
var recorded []byte

// Sample is an object of either kind, with a status that its decision core wrote at Now.
type Sample struct {
	Now     time.Time
	Rollout *v1alpha1.Rollout          `json:",omitempty"`
	Ring    *v1alpha1.CassandraRollout `json:",omitempty"`
}

// Object returns the sample's object.
func (s Sample) Object() explain.Object {
	if s.Ring != nil {
		return s.Ring
	}
	return s.Rollout
}

// String names the sample's situation.
func (s Sample) String() string {
	o := explain.SubjectOf(s.Object())
	return fmt.Sprintf("%s %s %s %s %s %t %v %v", o.Kind, o.State, o.Release.Stage, o.Wait.Reason, o.Wait.Obstacle.Type, o.Wait.Obstacle.Broken, o.Alerts(), len(o.PendingApprovals()) > 0)
}

// Samples returns the recorded samples.
func Samples(t testing.TB) (all []Sample) {
	t.Helper()
	r, err := gzip.NewReader(bytes.NewReader(recorded))
	if err != nil {
		t.Fatal(err)
	}
	for d := json.NewDecoder(r); d.More(); {
		var s Sample
		if err := d.Decode(&s); err != nil {
			t.Fatal(err)
		}
		all = append(all, s)
	}
	if len(all) == 0 {
		t.Fatal("there are no samples")
	}
	return all
}

// Unchanged fails t if scrambling a sample changes the result of show. It also tries each sample without
// status.wait, as an older controller writes it.
func Unchanged(t testing.TB, show func(o explain.Object, now time.Time) any) {
	t.Helper()
	for _, s := range Samples(t) {
		err := s.compare(show)
		*explain.SubjectOf(s.Object()).Wait = v1alpha1.WaitStatus{}
		if err := errors.Join(err, s.compare(show)); err != nil {
			t.Fatal(err)
		}
	}
}

func (s Sample) compare(show func(explain.Object, time.Time) any) error {
	want := show(s.Object(), s.Now)
	for i, o := range Scrambled(s.Object()) {
		if got := show(o, s.Now); !reflect.DeepEqual(want, got) {
			return fmt.Errorf("%s depends on a message, such as %q (-real +scrambled):\n%s", s, misleading[i], cmp.Diff(fmt.Sprintf("%+v", want), fmt.Sprintf("%+v", got)))
		}
	}
	return nil
}

// ViewValues returns all that a view concludes from o, without its texts.
func ViewValues(o explain.Object, now time.Time) any {
	v := explain.SubjectOf(o).View(now)
	all := []any{v.Standing, v.Subject.Standing(now.Add(time.Hour)), v.Alerts(), v.Buttons(), v.Stable, v.Canary, v.Steps, v.Age, v.Deadline, v.TimeLeft, v.Obstacles, v.Evidence.Verdict, len(v.Checks)}
	for _, a := range v.Actions {
		all = append(all, a.Purpose, a.Command, a.Decision)
	}
	for _, g := range v.StepGates {
		all = append(all, g.Badge, g.Until)
	}
	return all
}

// seen has the situations that Check has checked.
var seen sync.Map

// Check returns an error if the view of s depends on a message. It looks only at the first sample of each situation,
// and appends that to the file in WEIR_RECORD_SAMPLES, if any.
func (s Sample) Check() error {
	if _, ok := seen.LoadOrStore(s.String(), true); ok {
		return nil
	}
	if name := os.Getenv("WEIR_RECORD_SAMPLES"); name != "" {
		f, err := os.OpenFile(name, os.O_APPEND|os.O_WRONLY, 0) //nolint:gosec // The developer who runs the tests names the file.
		if err != nil {
			return fmt.Errorf("cannot record the sample: %w", err)
		}
		if err := errors.Join(json.NewEncoder(f).Encode(s), f.Close()); err != nil {
			return err
		}
	}
	return s.compare(ViewValues)
}
