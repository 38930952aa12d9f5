package sim

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/faults"
)

var update = flag.Bool("update", false, "rewrite the outputs in the transcripts")

// transcripts is the directory of the scenarios that document the core's behavior.
const transcripts = "../decide/testdata"

// TestTranscripts checks the output of every transcript. The README in their directory lists the commands.
func TestTranscripts(t *testing.T) {
	faults.CheckTranscripts(t, transcripts, *update, func(text string) (string, []string, error) {
		s := &script{}
		got, err := faults.RunTranscript(text, s)
		if err != nil {
			return "", nil, err
		}
		return got, s.env.Violations, nil
	})
}

// noGates is the value of spec.between that turns its default off.
var noGates = &v1alpha1.Gates{Hold: "0s"}

// script is the state of a transcript.
type script struct {
	env    *environment
	mutant Mutant
	// stopped is the process that has lost its lease and does not know it.
	stopped *faults.Process
}

// News returns the output since the last call, without repeated lines.
func (s *script) News() string {
	var out []string
	for _, line := range strings.Split(strings.TrimSuffix(s.env.Output(false), "\n"), "\n") {
		if n := len(out); n > 0 && len(line) > 10 && len(out[n-1]) > 10 && line[10:] == out[n-1][10:] {
			continue
		}
		out = append(out, line)
	}
	return strings.Join(out, "\n") + "\n"
}

// Run performs one command.
func (s *script) Run(words []string) error {
	name, args := words[0], words[1:]
	if name == "env" {
		return s.createEnv(args)
	}
	if s.env == nil {
		return fmt.Errorf("begin with the command env")
	}
	arg := func(i int) string {
		if i < len(args) {
			return args[i]
		}
		return ""
	}
	env := s.env
	env.recoveryStarted = false // Reset the poll backoff after each command.
	if run, ok := s.acts()[name]; ok {
		run(arg)
		env.CheckState()
		return nil
	}
	switch name {
	case "wait":
		span, err := time.ParseDuration(arg(0))
		if err != nil {
			return fmt.Errorf("cannot wait for %q: %w", arg(0), err)
		}
		env.wait(span)
	case "until":
		if !env.Until(env, func(p *faults.Process) bool { return s.isAboutTo(p, arg(0)) }) {
			return fmt.Errorf("the leader never reaches that point")
		}
	default:
		return fmt.Errorf("there is no such command")
	}
	return nil
}

// acts returns the commands that cannot fail.
func (s *script) acts() map[string]func(arg func(int) string) {
	env := s.env
	createApproval := func(action v1alpha1.ApprovalAction) func(func(int) string) {
		return func(arg func(int) string) { env.createApproval(action, arg(0), "alice") }
	}
	node := func(do func(node int)) func(func(int) string) {
		return func(arg func(int) string) { do(env.nodeNamed(arg(0))) }
	}
	return map[string]func(func(int) string){
		"deploy": func(arg func(int) string) {
			only := -1
			if arg(1) != "" {
				only = env.setNamed(arg(1))
			}
			env.deploy(templateNamed(arg(0)), only)
		},
		"settle":  func(func(int) string) { env.Settle(env) },
		"approve": createApproval(v1alpha1.ActionApprove), "reject": createApproval(v1alpha1.ActionReject),
		"abort": createApproval(v1alpha1.ActionAbort), "promote": createApproval(v1alpha1.ActionPromote), "retry": createApproval(v1alpha1.ActionRetry),
		"pause":           func(func(int) string) { env.pause(true) },
		"resume":          func(func(int) string) { env.pause(false) },
		"freeze":          func(arg func(int) string) { env.freeze(v1alpha1.FreezeScope(arg(0))) },
		"unfreeze":        func(func(int) string) { env.freeze("") },
		"expedite":        createApproval(v1alpha1.ActionExpedite),
		"restart":         node(env.request),
		"die":             node(env.die),
		"accept":          func(func(int) string) { env.accept() },
		"sidecar":         node(env.exitSidecar),
		"fill-disk":       node(env.fillDisk),
		"lose-machine":    node(env.loseMachine),
		"drain":           node(env.drain),
		"reset-partition": func(arg func(int) string) { env.resetPartition(env.setNamed(arg(0))) },
		"lose-volume":     node(func(n int) { env.nodes[n].lostVolume = true }),
		"stick":           node(func(n int) { env.nodes[n].stuck = true }),
		"outgrow": func(arg func(int) string) {
			n := env.nodeNamed(arg(0))
			env.nodes[n].needs = templateNamed(arg(1))
			env.die(n)
		},
		"backlog": func(arg func(int) string) {
			env.pending[env.nodeNamed(arg(0))][env.nodeNamed(arg(1))]++
			env.Now = env.Now.Add(time.Second)
			env.at = env.Now // The next poll has newer answers, but comes before any gossip.
		},
		"stream": func(arg func(int) string) {
			env.nodes[env.nodeNamed(arg(0))].streamsUntil = env.Now.Add(v1alpha1.Duration(arg(1)).Or(0))
		},
		"cut":      func(arg func(int) string) { env.setCut(env.nodeNamed(arg(0)), env.nodeNamed(arg(1)), true) },
		"heal":     func(func(int) string) { env.heal() },
		"scale":    func(arg func(int) string) { env.scale(env.setNamed(arg(0)), int8(atoi(arg(1)))) },
		"orphan":   func(arg func(int) string) { env.orphan(env.setNamed(arg(0))) },
		"recreate": func(arg func(int) string) { env.recreate(env.setNamed(arg(0))) },
		"template": func(arg func(int) string) {
			for q := good; q < qualities; q++ {
				if qualityNames[q] == arg(1) {
					env.quality[templateNamed(arg(0))] = q
				}
			}
		},
		"version":         func(arg func(int) string) { env.majors[templateNamed(arg(0))] = atoi(arg(1)) },
		"alter":           func(arg func(int) string) { env.alter(env.nodeNamed(arg(0)), arg(1) == "harmful") },
		"repair":          node(func(n int) { env.nodes[n].repairing = true }),
		"lose":            func(arg func(int) string) { env.lose(slices.Index(datacenterNames[:], arg(0)), true) },
		"steps":           func(arg func(int) string) { env.editGates(parseSteps(arg(0)), cmp.Or(approvalGate(arg(1)), noGates)) },
		"compact":         func(arg func(int) string) { env.compact(slices.Index(datacenterNames[:], arg(0))) },
		"reorder":         func(func(int) string) { env.reorder() },
		"task":            func(func(int) string) { env.hasTask = true },
		"metrics-down":    func(func(int) string) { env.noMetrics = true },
		"stop":            func(func(int) string) { s.stopped = env.Leader; env.NewLeader() },
		"wake":            func(arg func(int) string) { s.wake(arg(0)) },
		"delete":          func(func(int) string) { env.deleteOrRecreate() },
		"rename":          func(func(int) string) { env.rename() },
		"fail-job":        func(func(int) string) { env.failsNextJob = true },
		"until-last-jobs": func(func(int) string) { env.awaitLastJobs() },
		"status":          func(func(int) string) { env.Log("= %s", describeWait(env.status())) },
		"objects":         func(func(int) string) { env.Log("= %s", env.objects()) },
	}
}

// wake runs the given number of steps of the former leader, and at least one.
func (s *script) wake(steps string) {
	for range max(1, atoi(steps)) {
		s.stopped.Step()
	}
}

// isAboutTo reports whether p is about to perform the named effect, or to update the status if what is "UpdateStatus".
func (s *script) isAboutTo(p *faults.Process, what string) bool {
	lead := s.env.lead
	switch p.Next() {
	case faults.Recording:
		return what == "UpdateStatus"
	case faults.Checking, faults.Writing:
		return lead.effect < len(lead.decision.Effects) && effectName(lead.decision.Effects[lead.effect].Kind) == what
	default:
	}
	return false
}

// wait runs the simulation for the given duration.
func (env *environment) wait(span time.Duration) {
	env.Calm = true
	for end := env.Now.Add(span); ; {
		for rounds := 0; env.Breathe(); rounds++ {
			if rounds > 2000 {
				env.Violate("L1", "no rest in %s", env.Where())
				return
			}
			env.CheckState()
		}
		at := env.NextTime()
		if at.IsZero() || at.After(end) {
			env.Now = end
			return
		}
		env.Now = at
		env.Leader.Wake()
	}
}

// createEnv creates the environment from key=value arguments.
func (s *script) createEnv(args []string) error {
	cfg := Config{Datacenters: 2, Racks: 3, Nodes: 1, Factor: 3, Kubernetes: from137, Policy: true, HintWindow: 3 * time.Hour, Mutant: s.mutant}
	for _, a := range args {
		key, value, _ := strings.Cut(a, "=")
		switch key {
		case "datacenters":
			cfg.Datacenters = int(atoi(value))
		case "racks":
			cfg.Racks = int(atoi(value))
		case "nodes":
			cfg.Nodes = int(atoi(value))
		case "factor":
			cfg.Factor = int(atoi(value))
		case "parallel":
			cfg.Parallel = value == "yes"
		case "restartBy":
			cfg.ByRack = value == string(v1alpha1.RestartByRack)
		case "pause":
			cfg.Pause = v1alpha1.Duration(value)
		case "deadline":
			cfg.Deadline = v1alpha1.Duration(value)
		case "allow":
			cfg.Allow = value == "yes"
		case "regions":
			cfg.Regions = value == "yes"
		case "major":
			cfg.Major = atoi(value)
		case "lastSteps":
			cfg.LastSteps = parseSteps(value)
		case "relabels":
			cfg.Relabels = value == "yes"
		case "operator":
			cfg.Operator = value == "yes"
		case "config":
			cfg.SharedConfig, cfg.ConfigHasChecksum = true, value == "checksum"
		case "changes":
			cfg.ChangesSidecar, cfg.Checksums = value == "sidecar", value == "checksum"
			cfg.Fields = value == "fields"
		case "jobs":
			cfg.Jobs = value == "yes"
		case "untagged":
			cfg.Untagged = value == "yes"
		case "analysis":
			cfg.OnFailure = v1alpha1.FailurePolicy(value)
		case "between":
			cfg.Between = approvalGate(value)
		case "soak":
			cfg.Between = cmp.Or(cfg.Between, &v1alpha1.Gates{})
			cfg.Between.Hold = v1alpha1.Duration(value)
		case "first":
			cfg.Steps = []v1alpha1.CassandraStep{{Nodes: intstr.FromInt32(1), Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: value}}}}}
		case "steps":
			cfg.Steps = parseSteps(value)
		default:
			return fmt.Errorf("there is no such setting: %s", key)
		}
	}
	cfg.FollowsFields = cfg.Between != nil && cfg.Fields
	s.env = newEnvironment(1, cfg)
	s.env.Calm = true
	s.env.Trace()
	return nil
}

func atoi(s string) int32 {
	n, _ := strconv.Atoi(s)
	return int32(n)
}

// objects describes the StatefulSets and their pods.
func (env *environment) objects() string {
	var parts []string
	all, pods := env.sets.Live(), env.pods.Live()
	for i := range env.nsets {
		s := &all[i]
		text := fmt.Sprintf("%s template %s", env.setName(i), s.template)
		if s.partition < decide.Held {
			text += fmt.Sprintf(" from pod %d on", s.partition)
		}
		for o := range env.cfg.Nodes {
			if p := &pods[env.first[i]+o]; p.uid == 0 {
				text += " -"
			} else if p.ready {
				text += " " + p.template.String()
			} else {
				text += " " + strings.ToLower(p.template.String())
			}
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, "; ")
}

// describeWait describes the stored state and wait.
func describeWait(st *v1alpha1.CassandraRolloutStatus) string {
	text, _ := json.Marshal(st.Wait)
	if meta.IsStatusConditionTrue(st.Conditions, v1alpha1.ConditionDegraded) {
		return st.Conditions[0].Reason + " and Degraded " + string(text)
	}
	return st.Conditions[0].Reason + " " + string(text)
}
