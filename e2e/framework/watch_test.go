package framework

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework/rerun"
)

// apiServer serves one Rollout, and fails all requests while it is down.
type apiServer struct {
	client.WithWatch
	rollout v1alpha1.Rollout
	events  *watch.RaceFreeFakeWatcher
	down    error
}

func (s *apiServer) Get(_ context.Context, _ client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	*into.(*v1alpha1.Rollout) = s.rollout
	return s.down
}

func (s *apiServer) List(_ context.Context, into client.ObjectList, _ ...client.ListOption) error {
	into.(*v1alpha1.RolloutList).Items = []v1alpha1.Rollout{s.rollout}
	return s.down
}

func (s *apiServer) Watch(ctx context.Context, _ client.ObjectList, _ ...client.ListOption) (watch.Interface, error) {
	s.events = watch.NewRaceFreeFake()
	context.AfterFunc(ctx, s.events.Stop)
	return s.events, nil
}

func (s *apiServer) setStage(stage v1alpha1.Stage) {
	s.rollout.Status.Release.Stage = stage
	s.events.Modify(s.rollout.DeepCopy())
}

// outcome records how a check has ended.
type outcome struct {
	testing.TB
	failed, mayRerun bool
}

func (o *outcome) Failed() bool          { return o.failed }
func (o *outcome) Fatal(...any)          { o.failed = true; runtime.Goexit() }
func (o *outcome) Fatalf(string, ...any) { o.Fatal() }
func (o *outcome) Attr(_, value string)  { o.mayRerun = value == rerun.Allowed }

func TestWaits(t *testing.T) {
	await := func(f *Fixture) { f.Await("the handover", InStage(v1alpha1.StageAdopting)) }
	stay := func(f *Fixture) { f.Consistently("the release", time.Minute, InStage(v1alpha1.StageProgressing)) }
	nothing := func(*apiServer) {}
	shortState := func(s *apiServer) { s.setStage(v1alpha1.StageAdopting); s.setStage(v1alpha1.StageProgressing) }
	outage := func(s *apiServer) { s.down = errors.New("connection refused"); s.events.Stop() }
	restart := func(s *apiServer) {
		outage(s)
		time.Sleep(5*time.Second + relistDelay/2)
		s.down = nil
	}
	for name, tc := range map[string]struct {
		check            func(*Fixture)
		meanwhile        func(*apiServer)
		failed, mayRerun bool
	}{
		"Await sees a short state": {check: await, meanwhile: shortState},
		"Await times out":          {check: await, meanwhile: nothing, failed: true, mayRerun: true},
		"Await outlasts a restart": {check: await, meanwhile: func(s *apiServer) {
			restart(s)
			s.rollout.Status.Release.Stage = v1alpha1.StageAdopting
		}},
		"Consistently passes":             {check: stay, meanwhile: nothing},
		"Consistently sees a short state": {check: stay, meanwhile: shortState, failed: true},
		"Consistently fails in an outage": {check: stay, meanwhile: outage, failed: true},
		"Consistently fails after a gap":  {check: stay, meanwhile: restart, failed: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, got := &apiServer{}, &outcome{TB: t}
				server.rollout.Status.Release.Stage = v1alpha1.StageProgressing
				done := make(chan struct{})
				go func() {
					defer close(done)
					tc.check(&Fixture{Shop: &Shop{Environment: &Environment{Admin: server}}, T: got, Timeout: time.Minute})
				}()
				synctest.Wait()
				tc.meanwhile(server)
				<-done
				if got.failed != tc.failed || got.mayRerun != tc.mayRerun {
					t.Errorf("failed, may run again = %t, %t; want %t, %t", got.failed, got.mayRerun, tc.failed, tc.mayRerun)
				}
			})
		})
	}
}
