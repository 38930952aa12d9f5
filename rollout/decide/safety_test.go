package decide

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// drained is a rollback whose canary has had no traffic for a long time, behind a load balancer with two Services.
func drained(in *Input) {
	rollingBack(5*time.Minute, func(in *Input) {
		long := micro(now.Add(-4 * time.Minute))
		state := func(value string) v1alpha1.ObservedState { return v1alpha1.ObservedState{Value: value, Since: long} }
		record := &v1alpha1.Propagation{
			Backends: state(backendsAdded), Weights: state("0-0//false/false"),
			Services: []v1alpha1.ObservedSelector{{Name: "api", ObservedState: state("s1")}, {Name: "web", ObservedState: state("s1")}},
			Pods:     []v1alpha1.ObservedPods{{Revision: "s1", Available: 10}, {Revision: "wc", Available: 2}},
		}
		st := &in.Rollout.Status
		st.Traffic.LoadBalancer, st.Release.DrainUntil, st.Record.Propagation = "ALB", long, record
		in.Route.Accepted, in.Route.Processed = true, true
		in.Backends = slices.Insert(in.Backends, 0, Backend{Name: "api", Exists: true, Revision: "s1", Seen: "s1"})
	})(in)
}

// addEarlierCanary adds the pods of an earlier release to drained, and pins the Services to a revision.
func addEarlierCanary(in *Input, pin string) {
	in.Sets = append(in.Sets, Set{Name: "web-wb", Revision: "wb", Hash: "wb", Owner: OwnerWeir, Size: 10, Pods: 10, Available: 10, Stamp: 8})
	record := in.Rollout.Status.Record.Propagation
	record.Pods = slices.Insert(record.Pods, 1, v1alpha1.ObservedPods{Revision: "wb", Available: 10})
	for i := range record.Services {
		in.Backends[i].Revision, in.Backends[i].Seen, record.Services[i].Value = pin, pin, pin
	}
}

// loseStablePods makes stable unavailable since a minute ago.
func loseStablePods(in *Input) {
	in.Sets[0].Available, in.Rollout.Status.Release.StableDownSince = 0, micro(now.Add(-time.Minute))
}

// TestSafetyRules checks rules that the simulation cannot reach, each in a pair of inputs that differ in one fact.
func TestSafetyRules(t *testing.T) {
	justNow := micro(now.Add(-time.Second))
	for name, tc := range map[string]struct {
		effect  EffectKind
		allowed func(*Input)
		forbid  func(*Input)
	}{
		"PodsStayUntilStableIsInUse": {
			EffectDeleteCanary, drained,
			func(in *Input) { in.Rollout.Status.Record.Propagation.Pods[0].Since = justNow },
		},
		"PodsStayUntilEveryServiceHasMoved": {
			EffectDeleteCanary, drained,
			func(in *Input) { in.Rollout.Status.Record.Propagation.Services[0].Since = justNow },
		},
		"FailedPodsStayOnlyWithoutCallers": {
			EffectDeleteCanary,
			func(in *Input) {
				drained(in)
				in.Rollout.Spec.OnFailure = v1alpha1.FailureHold
				in.Rollout.Spec.Traffic = &v1alpha1.Traffic{OtherCallers: v1alpha1.OtherCallersShared}
			},
			func(in *Input) { in.Rollout.Spec.Traffic = nil },
		},
		"ProblemGivesKeptPodsNoCallers": {
			EffectUnpin,
			func(in *Input) {
				drained(in)
				in.Rollout.Spec.OnFailure, in.Rollout.Status.Release.Stage, in.Sets = v1alpha1.FailureHold, v1alpha1.StageAborted, in.Sets[:1]
				in.Problems = []Problem{{Reason: v1alpha1.ReasonInvalidSpec, Field: ClassField, Message: "the class is missing"}}
			},
			func(in *Input) { in.Sets = release(nil).Sets },
		},
		"WeightNeedsEndpoints": {
			EffectSetWeight,
			func(in *Input) {
				in.Route.Weight, in.Route.LowestWeight, in.Rollout.Status.Release.VerifiedAt = 0, 0, nil
			},
			func(in *Input) { in.Backends[1].ReadyCanary = 0 },
		},
		"ServicesDoNotPassFailedPods": {
			EffectPin,
			func(in *Input) {
				drained(in)
				addEarlierCanary(in, "wb")
				in.Sets[1].Available, in.Rollout.Status.Release.DrainUntil = 0, micro(now.Add(time.Minute))
			},
			func(in *Input) { in.Sets[1].Available = 2 },
		},
		"FixSkipsNoWaitWhileFallbackServes": {
			EffectDeleteCanary,
			func(in *Input) {
				drained(in)
				addEarlierCanary(in, "wb")
				loseStablePods(in)
				in.Rollout.Status.Record.StandIn, in.Target.Revision = "wb", "wd"
			},
			func(in *Input) { in.Rollout.Status.Record.Propagation.Weights.Since = justNow },
		},
		"FallbackStaysUntilServicesHaveLeft": {
			EffectDeleteCanary,
			func(in *Input) {
				running := in.Rollout.Status.Release
				drained(in)
				addEarlierCanary(in, "s1")
				in.Rollout.Status.Release = running
			},
			func(in *Input) { in.Rollout.Status.Record.Propagation.Services[0].Since = justNow },
		},
		"FallbackNeedsApprovalsOfLaterSteps": {
			EffectPin,
			func(in *Input) {
				loseStablePods(in)
				in.Rollout.Spec.Steps[1].Gates.Approvals = nil
			},
			func(in *Input) { in.Rollout.Spec.Steps = release(nil).Rollout.Spec.Steps },
		},
		"IncompatibleServiceStaysOnStable": {
			EffectPin,
			func(in *Input) {
				*in = atRest("wc", "cc", rolledBack)
				in.Backends[0].Apart = true
			},
			func(in *Input) { in.Backends[0].Apart = false },
		},
		"CrashSkipsNoDrainOfOtherPods": {
			EffectDeleteCanary,
			rollingBack(time.Second, func(in *Input) {
				in.Route.Accepted, in.Route.Processed = true, true
				in.Sets[1].Available, in.Sets[1].Crash = 0, &Crash{Reason: "CrashLoopBackOff"}
			}),
			func(in *Input) { in.Sets[1].Available = 1 },
		},
		"RestartCountsReadyPodsItself": {
			EffectEvict,
			func(in *Input) {
				*in = atRest("s1", "cs", nil)
				in.Rollout.Status.Release.RestartAt, in.Target.MaxUnavailable = &metav1.Time{Time: justNow.Time}, 1
				in.Restart = Restart{Pod: "old", PodReady: true, Ready: 10}
			},
			func(in *Input) { in.Restart.Ready-- },
		},
		"NoPinCutsOffOtherWorkloads": {
			EffectPin, func(in *Input) { in.Backends[0].Revision = "" },
			func(in *Input) { in.Backends[0].Mixed = true },
		},
		"RouteProblemSendsNothingToMissingPods": {
			EffectSetWeight,
			func(in *Input) {
				in.Problems = []Problem{{Reason: v1alpha1.ReasonUnsupported, Field: routesField, Message: "unreadable"}}
			},
			func(in *Input) { in.Sets[0].Available = 0 },
		},
	} {
		t.Run(name, func(t *testing.T) {
			in := release(tc.allowed)
			if got := summarize(Decide(in)); !slices.Contains(got.Effects, tc.effect) {
				t.Errorf("got %+v, want the effect %s", got, tc.effect)
			}
			tc.forbid(&in)
			if d := Decide(in); slices.Contains(summarize(d).Effects, tc.effect) || d.Status != nil && d.Status.Record.Lowered {
				t.Errorf("got %+v, want no effect %s and no interruption", summarize(d), tc.effect)
			}
		})
	}
}

func TestRestoredCanaryNeedsApproval(t *testing.T) {
	in := atRest("wc", "cc", func(in *Input) {
		in.Sets = release(nil).Sets
		in.Sets[0].Available = 0
	})
	if got := settled(in).Record.StandIn; got != "" {
		t.Errorf("the fallback is %q, want none while an approval is missing", got)
	}
	in.Rollout.Spec.Steps[1].Gates.Approvals = nil
	if got := settled(in).Record.StandIn; got != "wc" {
		t.Errorf("the fallback is %q, want the canary", got)
	}
}

// A paused Deployment creates no ReplicaSet, so only a person can end this wait.
func TestDeletionNamesResumeForRestoredCanary(t *testing.T) {
	in := atRest("wc", "cc", func(in *Input) {
		in.Sets = release(nil).Sets[1:]
		in.Rollout.Spec.DeletionPolicy, in.Rollout.DeletionTimestamp = v1alpha1.DeletionKeepPaused, &metav1.Time{Time: now}
	})
	const want = "kubectl rollout resume deployment/"
	if got := Decide(in).Waiting; got.Reason != WaitStable || !strings.Contains(got.Remedy, want) {
		t.Errorf("got the wait %+v, want one for stable pods whose remedy has %q", got, want)
	}
}
