package sim

import (
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/faults"
)

var update = flag.Bool("update", false, "rewrite the outputs in the transcripts")

// transcripts are where the documented behaviour of the decisions lives.
const transcripts = "../decide/testdata"

// TestTranscripts runs every transcript and compares what it prints. See the README beside them
// for the commands.
func TestTranscripts(t *testing.T) {
	faults.CheckTranscripts(t, transcripts, *update, func(text string) (string, []string, error) {
		s := &script{}
		got, err := faults.RunTranscript(text, s)
		if err != nil {
			return "", nil, err
		}
		return got, s.w.Violations, nil
	})
}

// script is the state of a transcript.
type script struct {
	w      *World
	mutant Mutant
	// stopped is the process that has lost its lease and does not know it.
	stopped *faults.Process
}

// News is what has happened since the last call, without what repeats itself.
func (s *script) News() string {
	var out []string
	for _, line := range strings.Split(strings.TrimSuffix(s.w.News(false), "\n"), "\n") {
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
	if name == "world" {
		return s.world(args)
	}
	if s.w == nil {
		return fmt.Errorf("begin with the command world")
	}
	arg := func(i int) string {
		if i < len(args) {
			return args[i]
		}
		return ""
	}
	w := s.w
	w.calmed = false // People have done something: the next polls are close to each other again.
	if run, ok := s.acts()[name]; ok {
		run(arg)
		w.CheckState()
		return nil
	}
	switch name {
	case "wait":
		span, err := time.ParseDuration(arg(0))
		if err != nil {
			return fmt.Errorf("cannot wait for %q: %w", arg(0), err)
		}
		s.wait(span)
	case "until":
		if !w.Until(w, func(p *faults.Process) bool { return s.isAbout(p, arg(0)) }) {
			return fmt.Errorf("it does not come to that")
		}
	default:
		return fmt.Errorf("there is no such command")
	}
	return nil
}

// acts are the commands that cannot fail.
func (s *script) acts() map[string]func(arg func(int) string) {
	w := s.w
	say := func(action v1alpha1.ApprovalAction) func(func(int) string) {
		return func(arg func(int) string) { w.say(action, arg(0), "alice") }
	}
	node := func(do func(node int)) func(func(int) string) {
		return func(arg func(int) string) { do(w.nodeNamed(arg(0))) }
	}
	return map[string]func(func(int) string){
		"deploy": func(arg func(int) string) {
			only := -1
			if arg(1) != "" {
				only = w.setNamed(arg(1))
			}
			w.deploy(templateNamed(arg(0)), only)
		},
		"settle":  func(func(int) string) { w.Settle(w) },
		"approve": say(v1alpha1.ActionApprove), "reject": say(v1alpha1.ActionReject),
		"abort": say(v1alpha1.ActionAbort), "promote": say(v1alpha1.ActionPromote), "retry": say(v1alpha1.ActionRetry),
		"pause":       func(func(int) string) { w.pause(true) },
		"resume":      func(func(int) string) { w.pause(false) },
		"restart":     node(w.request),
		"die":         node(w.die),
		"drain":       node(w.drain),
		"loosen":      func(arg func(int) string) { w.loosen(w.setNamed(arg(0))) },
		"lose-volume": node(func(n int) { w.nodes[n].lostVolume = true }),
		"outgrow": func(arg func(int) string) {
			n := w.nodeNamed(arg(0))
			w.nodes[n].needs = templateNamed(arg(1))
			w.die(n)
		},
		"cut":    func(arg func(int) string) { w.setCut(w.nodeNamed(arg(0)), w.nodeNamed(arg(1)), true) },
		"heal":   func(func(int) string) { w.heal() },
		"scale":  func(arg func(int) string) { w.scale(w.setNamed(arg(0)), int8(atoi(arg(1)))) },
		"orphan": func(arg func(int) string) { w.orphan(w.setNamed(arg(0))) },
		"remake": func(arg func(int) string) { w.recreate(w.setNamed(arg(0))) },
		"template": func(arg func(int) string) {
			for q := good; q < qualities; q++ {
				if qualityNames[q] == arg(1) {
					w.quality[templateNamed(arg(0))] = q
				}
			}
		},
		"version": func(arg func(int) string) { w.majors[templateNamed(arg(0))] = atoi(arg(1)) },
		"alter":   func(arg func(int) string) { w.alter(w.nodeNamed(arg(0)), arg(1) == "harmful") },
		"repair":  node(func(n int) { w.nodes[n].repairing = true }),
		"lose":    func(arg func(int) string) { w.lose(slices.Index(datacenterNames[:], arg(0)), true) },
		"task":    func(func(int) string) { w.hasTask = true },
		"blind":   func(func(int) string) { w.blind = true },
		"stop":    func(func(int) string) { s.stopped = w.Leader; w.NewLeader() },
		"wake":    func(arg func(int) string) { s.wake(arg(0)) },
		"delete":  func(func(int) string) { w.remove() },
		"objects": func(func(int) string) { w.Log("= %s", w.objects()) },
	}
}

// wake lets the stopped process make steps, as many as there are letters.
func (s *script) wake(steps string) {
	for range max(1, atoi(steps)) {
		s.stopped.Step()
	}
}

// isAbout says whether a process is about to write the next effect of a kind, or a record.
func (s *script) isAbout(p *faults.Process, what string) bool {
	lead := s.w.lead
	switch p.Next() {
	case faults.Recording:
		return what == "Record"
	case faults.Checking, faults.Writing:
		return lead.effect < len(lead.decision.Effects) && string(lead.decision.Effects[lead.effect].Kind) == what
	default:
	}
	return false
}

// wait lets the world act for some time.
func (s *script) wait(span time.Duration) {
	w := s.w
	w.Calm = true
	for end := w.Now.Add(span); ; {
		for w.Breathe() {
			w.CheckState()
		}
		at := w.NextTime()
		if at.IsZero() || at.After(end) {
			w.Now = end
			return
		}
		w.Now = at
		w.Leader.Wake()
	}
}

// world makes a ring.
func (s *script) world(args []string) error {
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
		case "regions":
			cfg.Regions = value == "yes"
		case "major":
			cfg.Major = atoi(value)
		case "untagged":
			cfg.Untagged = value == "yes"
		case "analysis":
			cfg.OnFailure = v1alpha1.FailurePolicy(value)
		case "between":
			cfg.Between = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: value}}}
		case "first":
			cfg.Steps = []v1alpha1.CassandraStep{{Nodes: intstr.FromInt32(1), Gates: &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: value}}}}}
		case "steps":
			for _, nodes := range strings.Split(value, ",") {
				cfg.Steps = append(cfg.Steps, v1alpha1.CassandraStep{Nodes: intstr.Parse(nodes), Gates: &v1alpha1.Gates{Hold: "1m"}})
			}
		default:
			return fmt.Errorf("there is no such setting: %s", key)
		}
	}
	s.w = newWorld(1, cfg)
	s.w.Calm = true
	s.w.Trace()
	return nil
}

func atoi(s string) int32 {
	n, _ := strconv.Atoi(s)
	return int32(n)
}

// objects prints what is there.
func (w *World) objects() string {
	var parts []string
	all, pods := w.sets.Live(), w.pods.Live()
	for i := range w.nsets {
		s := &all[i]
		text := fmt.Sprintf("%s template %s", w.setName(i), s.template)
		if s.partition < decide.Held {
			text += fmt.Sprintf(" from pod %d on", s.partition)
		}
		for o := range w.cfg.Nodes {
			if p := &pods[w.first[i]+o]; p.uid == 0 {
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
