package sim

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
)

var update = flag.Bool("update", false, "rewrite the transcripts")

func TestTranscripts(t *testing.T) {
	faults.CheckTranscripts(t, "testdata", *update, func(text string) (string, []string, error) {
		s := &script{}
		got, err := faults.RunTranscript(text, s)
		if err != nil {
			return "", nil, err
		}
		return got, s.env.Violations, nil
	})
}

// script is the state of a transcript. Its first command is env, with changes to the config as JSON.
type script struct {
	env     *environment
	mutant  mutant
	stopped *reconciler
}

func (s *script) News() string { return s.env.Output(false) }

// Run performs the commands of a line, which has semicolons between them.
func (s *script) Run(words []string) error {
	for command := range strings.SplitSeq(strings.Join(words, " "), "; ") {
		verb, arg, _ := strings.Cut(command, " ")
		if err := s.do(verb, arg); err != nil {
			return err
		}
	}
	return nil
}

func (s *script) do(verb, arg string) error {
	switch env := s.env; verb {
	case "env":
		cfg := config{Replicas: 3, MaxUnavailable: 1, History: 10, Steps: "1!,100%", Mutant: s.mutant}
		if err := json.Unmarshal([]byte(arg), &cfg); err != nil {
			return fmt.Errorf("env: %w", err)
		}
		s.env = newEnvironment(faults.New(0), cfg)
		s.env.wait(time.Second)
		s.env.Trace()
	case "expect": // Settle, and compare the pods and the state.
		env.Settle(env)
		if got := env.picture() + " " + env.state(); got != arg {
			return fmt.Errorf("got %s after\n%s", got, env.Logged())
		}
		env.Log("= %s", env.Where())
	case "stall": // Depose the leader just before it deletes a pod.
		if !s.stall(decide.EffectDeletePod) {
			return errors.New("no pod is deleted")
		}
	case "sync": // Run the cluster once, without Weir.
		env.stepCluster()
	case "overwrite": // The StatefulSet controller writes an outdated current revision.
		one := env.editSet()
		one.current, one.currentBy = templateOf(arg), overwritten
	case "unstall":
		s.stopped.Step()
	case "freeze", "unfreeze":
		env.freeze(arg)
	default:
		return s.act(verb, arg)
	}
	return nil
}

func (s *script) stall(kind decide.EffectKind) bool {
	for range 100 {
		if r := s.env.lead; r.Next() == faults.Writing && r.decision.Effects[r.effect].Kind == kind {
			s.stopped = r
			s.env.NewLeader()
			return true
		}
		s.env.stepCluster()
		s.env.Leader.CatchUp()
		s.env.Leader.Step()
	}
	return false
}

func (s *script) act(verb, arg string) error {
	number, _ := strconv.ParseInt(arg, 10, 32)
	switch env, n := s.env, int32(number); verb {
	case "wait":
		env.wait(time.Duration(n) * time.Second)
	case "stuck", "crashing", "failing":
		env.cfg.Quality[templateOf(arg)] = stuck + quality(slices.Index([]string{"stuck", "crashing", "failing"}, verb))
	case "apply":
		env.apply(templateOf(arg))
	case "restart":
		env.restart()
	case "restart-all":
		env.requestRestart()
	case "scale":
		env.scale(n)
	case "evict":
		env.evict(n)
	case "kill": // The pod is gone at once.
		env.had[n] = env.pods.Live()[n].template
		*env.editPod(n) = pod{}
	case "hang": // The pod never finishes terminating.
		env.evict(n)
		p := env.editPod(n)
		p.due, p.changed = 0, p.due
	case "break", "break-node":
		env.breakPod(n, verb == "break-node")
	case "first-step":
		env.resizeFirstStep(n)
	case "slots":
		env.setSlots(n)
	case "approval-before":
		env.requireApproval(n)
	case "repair":
		env.repair()
	case "request":
		env.request(v1alpha1.ApprovalAction(arg))
	case "pause", "resume":
		env.togglePause()
	case "letgo", "take-back":
		env.letGo()
	case "recreate": // The StatefulSet is deleted without its pods, and created with another template.
		one := env.editSet()
		*one = set{uid: one.uid + "'", generation: 1, replicas: one.replicas, partition: held, template: templateOf(arg), label: name}
	case "restore": // The Rollout is restored from a backup, without its status.
		env.edit(func(r *v1alpha1.Rollout) { r.UID, r.Status = r.UID+"'", v1alpha1.RolloutStatus{} })
		*env.approvals.Next(), env.saved = nil, 0
	case "rename": // The old Rollout is deleted while the new one exists, which "create" then stands for.
		env.isRenamed = true
		env.deleteRollout(v1alpha1.DeletionKeepStable)
	case "create":
		env.createRollout()
	case "delete":
		env.deleteRollout(v1alpha1.DeletionPolicy(arg))
	default:
		return fmt.Errorf("unknown command %q", verb)
	}
	return nil
}
