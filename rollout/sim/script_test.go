package sim

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
)

var update = flag.Bool("update", false, "rewrite the outputs in the transcripts")

// transcripts is the directory of the scenarios that document the core's behavior.
const transcripts = "../decide/testdata"

// TestTranscripts checks the output of every transcript. The README in their directory lists the commands.
func TestTranscripts(t *testing.T) {
	faults.CheckTranscripts(t, transcripts, *update, func(text string) (string, []string, error) {
		got, env, err := runTranscript(text, None)
		if err != nil {
			return "", nil, err
		}
		return got, env.Violations, nil
	})
}

// runTranscript runs a transcript with the given mutant. It returns the transcript with its actual
// output, and the final environment.
func runTranscript(text string, mutant Mutant) (string, *environment, error) {
	s := &script{mutant: mutant}
	got, err := faults.RunTranscript(text, s)
	if err == nil && s.env == nil {
		err = fmt.Errorf("the transcript has no env command")
	}
	return got, s.env, err
}

// script is the state of a transcript.
type script struct {
	env    *environment
	mutant Mutant
	// old is the process that was deposed.
	old *process
	all bool
	// writes and records are the ledger's counters at the last "writes" command.
	writes, statusUpdates int
}

// News returns the output since the last call. After "log all", it includes every actor.
func (s *script) News() string { return s.env.Output(s.all) }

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
	commands := s.simple()
	maps.Copy(commands, s.env.fleetCommands())
	maps.Copy(commands, s.env.removalCommands())
	maps.Copy(commands, s.env.sourceCommands())
	commands["query"] = func(arg func(int) string) { s.env.setQuery(arg(0) == "narrow") }
	if run, ok := commands[name]; ok {
		run(arg)
		s.env.CheckState()
		return nil
	}
	return s.timed(name, arg)
}

// simple returns the commands that cannot fail.
func (s *script) simple() map[string]func(arg func(int) string) {
	env := s.env
	createApproval := func(action v1alpha1.ApprovalAction, gated bool) func(func(int) string) {
		return func(arg func(int) string) {
			gate, user := "", arg(0)
			if gated {
				gate, user = arg(0), arg(1)
			}
			env.createApproval(action, gate, user, nil)
		}
	}
	return map[string]func(func(int) string){
		"log":              func(arg func(int) string) { s.all = arg(0) == "all" },
		"deploy":           func(arg func(int) string) { env.deploy(templateNamed(arg(0)), arg(1)) },
		"revert":           func(func(int) string) { env.deploy(hashNamed(env.status().Stable.Revision).template, "alice") },
		"scale":            func(arg func(int) string) { env.scale(atoi(arg(0))) },
		"pause":            func(func(int) string) { env.setPaused(true) },
		"unpause":          func(func(int) string) { env.setPaused(false) },
		"approve":          createApproval(v1alpha1.ActionApprove, true),
		"accept":           func(arg func(int) string) { env.accept(arg(0)) },
		"reject":           createApproval(v1alpha1.ActionReject, true),
		"abort":            createApproval(v1alpha1.ActionAbort, false),
		"promote":          createApproval(v1alpha1.ActionPromote, false),
		"retry":            createApproval(v1alpha1.ActionRetry, false),
		"delete":           func(func(int) string) { env.deleteRollout() },
		"force":            func(func(int) string) { env.deleteByForce() },
		"create":           func(func(int) string) { env.recreateRollout() },
		"resume":           func(func(int) string) { env.userTarget(func(d *target) { d.paused = false }) },
		"hold":             func(func(int) string) { env.userTarget(func(d *target) { d.paused = true }) },
		"apply-routes":     func(func(int) string) { env.applyRoutes(false) },
		"replace-routes":   func(func(int) string) { env.applyRoutes(true) },
		"apply-service":    func(func(int) string) { env.applyService() },
		"recreate-service": func(func(int) string) { env.recreateService() },
		"rename-routes":    func(func(int) string) { env.renameRoutes() },
		"rename-refs":      func(func(int) string) { env.renameRouteRefs() },
		"rename-service":   func(func(int) string) { env.renameService() },
		"delete-canary":    func(func(int) string) { env.deleteCanarySet(); env.deleteCanaryService() },
		"delete-preview":   func(func(int) string) { env.losePreview() },
		"drop-label":       func(func(int) string) { env.dropLabel() },
		"recreate":         func(func(int) string) { env.recreate() },
		"requests":         func(arg func(int) string) { env.few, env.idle = arg(0) == "few", arg(0) == "none" },
		"looks": func(arg func(int) string) {
			env.cfg.Suspicion = suspicion{doubt: arg(0) == "doubtful" || arg(0) == "skewed", skew: arg(0) == "skewed", worse: arg(0) == "worse"}
			env.cfg.Suspicion.counters = arg(1) == "early"
			if arg(1) == "twice" {
				env.cfg.Suspicion.others = 1
			}
		},
		"enforcement": func(arg func(int) string) {
			a := *env.cfg.Analysis
			a.Enforcement = v1alpha1.Enforcement(arg(0))
			env.userRollout(func(r *v1alpha1.Rollout) { r.Spec.Analysis = &a })
		},
		"users": func(arg func(int) string) {
			env.cfg.Blindness = 1
			env.setNight(arg(0) == "leave")
		},
		"scrapes": func(arg func(int) string) {
			env.cfg.Blindness = 1
			env.stopScrapes(map[string]time.Duration{"stop": forGood}[arg(0)])
		},
		"incident": func(arg func(int) string) {
			env.cfg.Incidents = 1
			env.setIncident(arg(0) == "begins")
		},
		"metrics": func(arg func(int) string) { env.metricsUp = arg(0) == "up" },
		"outage":  func(arg func(int) string) { env.hasOutage = arg(0) == "begins" },
		"quality": func(arg func(int) string) { env.quality[templateNamed(arg(0))] = qualityNamed(arg(1)) },
		"steps": func(arg func(int) string) {
			steps := parseSteps(arg(0))
			env.userRollout(func(r *v1alpha1.Rollout) { r.Spec.Steps = steps })
		},
		"tests": func(arg func(int) string) {
			env.testsHang, env.barredUntil = arg(0) == "hang", time.Time{}
			if arg(0) == "barred" {
				env.barredUntil = env.Now.Add(24 * time.Hour)
			}
		},
		"preview":     func(func(int) string) { env.togglePreview() },
		"kill":        func(arg func(int) string) { s.each(arg(0), env.killPod) },
		"drain":       func(arg func(int) string) { s.each(arg(0), env.drainNode) },
		"restart":     func(arg func(int) string) { s.one(arg(0), env.restartPod) },
		"evict":       func(arg func(int) string) { s.one(arg(0), func(i int) { env.evictPod(i, arg(1) == "own") }) },
		"collect":     func(arg func(int) string) { s.one(arg(0), env.collectPod) },
		"restart-all": func(func(int) string) { env.requestRestart() },
		"prune":       func(func(int) string) { env.prune() },
		"restore":     func(func(int) string) { env.restore() },
		"replace":     func(arg func(int) string) { env.replaceTarget(templateNamed(arg(0))) },
		"gateway":     func(arg func(int) string) { env.freeze(arg(0) == "down") },
		"crash":       func(func(int) string) { env.log("%s crashes", env.leader.Term); env.NewLeader() },
		"depose":      func(func(int) string) { s.old = env.leader; env.log("%s is stopped", s.old.Term); env.NewLeader() },
		"run-cluster": func(func(int) string) { s.runCluster() },
		"pods":        func(func(int) string) { s.pods() },
		"status":      func(func(int) string) { env.log("= %s", summary(env.status())) },
		"objects":     func(func(int) string) { env.log("= %s", env.objects()) },
		"writes":      func(func(int) string) { s.count() },
	}
}

// timed runs a command that steps processes or advances the clock.
func (s *script) timed(name string, arg func(int) string) error {
	env := s.env
	switch name {
	case "tick":
		d, err := time.ParseDuration(arg(0))
		if err != nil {
			return fmt.Errorf("cannot tick: %w", err)
		}
		env.Now = env.Now.Add(d)
		env.leader.Wake()
	case "sync":
		for i := 0; env.Breathe(); i++ {
			if env.CheckState(); i > 4000 {
				return fmt.Errorf("the cluster does not become idle")
			}
		}
	case "settle":
		env.Settle(env)
	case "step", "old":
		p := env.leader
		if name == "old" {
			p = s.old
		}
		for range max(1, atoi(arg(0))) {
			if p == env.leader {
				p.CatchUp()
			}
			p.Step()
			env.CheckState()
		}
	case "until":
		return s.until(arg(0))
	default:
		return fmt.Errorf("no such command")
	}
	return nil
}

// until runs the simulation until the leader is about to perform the named effect or record the named stage.
func (s *script) until(what string) error {
	there := func(*faults.Process) bool {
		switch p := s.env.leader; p.Next() {
		case faults.Recording:
			return string(stageOf(p.decision.Status)) == what
		case faults.Checking, faults.Writing:
			return effectName(p.decision.Effects[p.effect].Kind) == what
		default:
			return false
		}
	}
	if !s.env.Until(s.env, there) {
		return fmt.Errorf("the leader never reaches that point")
	}
	return nil
}

// runCluster runs every actor except Weir until all are idle.
func (s *script) runCluster() {
	env := s.env
	for moved := true; moved; {
		moved = env.stepCluster()
		env.CheckState()
	}
}

func (s *script) pods() {
	for i := range s.env.sets.live().n {
		for s.env.stepPods(i) {
		}
	}
}

// each calls do until the named ReplicaSet has no available pod.
func (s *script) each(name string, do func(set int)) {
	all := s.env.sets.live()
	for i := range all.n {
		for all := s.env.sets.live(); all.list[i].hash.String() == name && all.list[i].available > 0; all = s.env.sets.live() {
			do(i)
		}
	}
}

// one calls do once for the named ReplicaSet.
func (s *script) one(name string, do func(set int)) {
	all := s.env.sets.live()
	if i := slices.IndexFunc(all.list[:all.n], func(s set) bool { return s.hash.String() == name }); i >= 0 {
		do(i)
	}
}

// count prints the writes since the last count.
func (s *script) count() {
	l := &s.env.ledger
	s.env.log("= %d writes, %d of them status updates", l.writes-s.writes, l.statusUpdates-s.statusUpdates)
	s.writes, s.statusUpdates = l.writes, l.statusUpdates
}

// createEnv creates the environment from key=value arguments.
func (s *script) createEnv(args []string) error {
	cfg := Config{Replicas: 4, Surge: 1, HistoryLimit: 10, Labelled: true, Hold: v1alpha1.HoldAdmissionPolicy, PinPolicy: true,
		SplitPolicy: true, ExemptRevert: true, Deadline: "10m", Drain: "30s", Tests: true, Mutant: s.mutant, Validates: s.mutant == None}
	cfg.CopiesServices = s.mutant == None
	cfg.ConfirmFirst = s.mutant == ConfirmBeforeRead || s.mutant == NoToken
	for _, a := range args {
		key, value, _ := strings.Cut(a, "=")
		set, ok := settings[key]
		if !ok {
			return fmt.Errorf("no such setting: %s", key)
		}
		set(&cfg, value)
	}
	s.env = newEnvironment(1, cfg)
	s.env.Calm = true
	s.env.Trace()
	return nil
}

// settings holds the keys of the "env" command.
var settings = map[string]func(*Config, string){
	"replicas":      func(c *Config, v string) { c.Replicas = atoi(v) },
	"surge":         func(c *Config, v string) { c.Surge = atoi(v) },
	"unavailable":   func(c *Config, v string) { c.Unavailable = atoi(v) },
	"history":       func(c *Config, v string) { c.HistoryLimit = int(atoi(v)) },
	"routes":        func(c *Config, v string) { c.Routes = int(atoi(v)) },
	"service":       func(c *Config, v string) { c.Switched = v == "yes" },
	"capacity":      func(c *Config, v string) { c.Replace = v == "Replace" },
	"quota":         func(c *Config, v string) { c.Quota = atoi(v) },
	"steps":         func(c *Config, v string) { c.Steps = parseSteps(v) },
	"hold":          func(c *Config, v string) { c.Hold = v1alpha1.HoldMode(v) },
	"on-failure":    func(c *Config, v string) { c.OnFailure = v1alpha1.FailurePolicy(v) },
	"deletion":      func(c *Config, v string) { c.DeletionPolicy = v1alpha1.DeletionPolicy(v) },
	"down":          func(c *Config, v string) { c.OnDown = v1alpha1.StableDownPolicy(v) },
	"on-new":        func(c *Config, v string) { c.OnNewVersion = v1alpha1.NewVersionPolicy(v) },
	"at-zero":       func(c *Config, v string) { c.OnZero = v1alpha1.ZeroPolicy(v) },
	"preview":       func(c *Config, v string) { c.Preview = v == "yes" },
	"shared-config": func(c *Config, v string) { c.SharesConfig = v == "yes" },
	"variants":      func(c *Config, v string) { c.Variants = v == "yes" },
	"port-changes":  func(c *Config, v string) { c.PortChanges = v == "yes" },
	"reports":       func(c *Config, v string) { c.Silent, c.Unconfirmed = v == "never", v == "blindly" },
	"lag":           func(c *Config, v string) { c.Lag = v1alpha1.Duration(v).Or(0) },
	"delay":         func(c *Config, v string) { c.Delay = v1alpha1.Duration(v) },
	"callers":       func(c *Config, v string) { c.OtherCallers = v1alpha1.OtherCallers(v) },
	"deadline":      func(c *Config, v string) { c.Deadline = v1alpha1.Duration(v) },
	"drain":         func(c *Config, v string) { c.Drain = v1alpha1.Duration(v) },
	"analysis": func(c *Config, v string) {
		c.Analysis = &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{{Name: "golden"}}, Timeout: v1alpha1.Duration(v)}
	},
	"enforcement":  func(c *Config, v string) { c.Analysis.Enforcement = v1alpha1.Enforcement(v) },
	"reverts":      func(c *Config, v string) { c.Reverts = v == "yes" },
	"outages":      func(c *Config, v string) { c.Outages = v == "yes" },
	"bad-node":     func(c *Config, v string) { c.BadNode = v == "yes" },
	"low-traffic":  func(c *Config, v string) { c.Analysis.OnLowTraffic = v1alpha1.TimeoutAction(v) },
	"fresh":        func(c *Config, v string) { c.Fresh = v == "true" },
	"labelled":     func(c *Config, v string) { c.Labelled = v == "true" },
	"pin-policy":   func(c *Config, v string) { c.PinPolicy = v == "true" },
	"split-policy": func(c *Config, v string) { c.SplitPolicy = v == "true" },
}

// parseSteps reads steps such as 5,25:hold=1m:approve=sre,100 or pods=1,pods=100%.
func parseSteps(text string) []v1alpha1.Step {
	var steps []v1alpha1.Step
	for _, word := range strings.Split(text, ",") {
		var s v1alpha1.Step
		g := &v1alpha1.Gates{Hold: "0s"}
		for i, part := range strings.Split(word, ":") {
			key, value, _ := strings.Cut(part, "=")
			switch {
			case i == 0 && key == "pods":
				s.Replicas = pods(value)
			case i == 0 && strings.HasSuffix(key, "%"):
				s.Weight = ptrTo(intstr.FromString(key))
			case i == 0:
				s.Weight = pct(int(atoi(key)))
			case key == "name":
				s.Name = value
			case key == "pods":
				s.Replicas = pods(value)
			case key == "hold":
				g.Hold = v1alpha1.Duration(value)
			case key == "approve":
				g.Approvals = append(g.Approvals, v1alpha1.ApprovalGate{Name: value, MinApprovals: 1})
			case key == "min":
				g.Approvals[len(g.Approvals)-1].MinApprovals = atoi(value)
			case key == "excluded":
				g.Approvals[len(g.Approvals)-1].ChangeAuthor = v1alpha1.ChangeAuthorExcluded
			case key == "timeout":
				g.Approvals[len(g.Approvals)-1].Timeout = v1alpha1.Duration(value)
			case key == "rollback":
				g.Approvals[len(g.Approvals)-1].OnTimeout = v1alpha1.HoldActionRollback
			case key == "require":
				g.Analysis = &v1alpha1.AnalysisGate{Require: v1alpha1.RequiredVerdict(value)}
			case key == "job":
				g.Jobs = append(g.Jobs, testGate(value))
			case key == "mirror":
				s.Extras = mirrored(atoi(value))
			case key == "cohort":
				s.Extras = cohort(value)
			case key == "nogates":
				g = nil
			}
		}
		s.Gates = g
		steps = append(steps, s)
	}
	return steps
}

func ptrTo[T any](v T) *T { return &v }

func atoi(s string) int32 {
	n, _ := strconv.Atoi(s)
	return int32(n)
}

func templateNamed(s string) template {
	if len(s) != 1 {
		return 0
	}
	return template(s[0] - 'A' + 1)
}

func qualityNamed(s string) quality {
	return map[string]quality{"good": good, "slow": slow, "failing": failing, "stuck": stuck, "crashing": crashing}[s]
}

// objects describes the objects in the cluster.
func (env *environment) objects() string {
	var b strings.Builder
	t, all, rs, sv := env.target.live(), env.sets.live(), env.routes.live(), env.services.live()
	fmt.Fprintf(&b, "workload %s replicas %d", t.template, t.replicas)
	for _, flag := range []struct {
		on   bool
		name string
	}{{t.paused, "paused"}, {t.locked, "locked"}, {!t.labelled, "not labelled"}} {
		if flag.on {
			b.WriteString(" " + flag.name)
		}
	}
	for i := range all.n {
		s := &all.list[i]
		fmt.Fprintf(&b, "; set %s of %s %d/%d", s.hash, s.owner, s.available, s.size)
		if s.locked {
			b.WriteString(" locked")
		}
	}
	for i := range rs.n {
		if r := &rs.list[i]; r.split {
			fmt.Fprintf(&b, "; route %d canary %s%s", i, percent(r.weight), rulesNote(r.rules))
		} else {
			fmt.Fprintf(&b, "; route %d as written", i)
		}
	}
	if env.pinsService() {
		if sv.user.pin == (hash{}) {
			b.WriteString("; Service unpinned")
		} else {
			fmt.Fprintf(&b, "; Service pinned to %s", sv.user.pin)
		}
		if sv.user.targetPort != 0 {
			fmt.Fprintf(&b, " at port %d", sv.user.targetPort)
		}
		if sv.canary.exists {
			b.WriteString("; canary's Service")
		}
		if sv.preview.exists && sv.preview.pin == (hash{}) {
			b.WriteString("; preview of all")
		} else if sv.preview.exists {
			fmt.Fprintf(&b, "; preview of %s", sv.preview.pin)
		}
	}
	if ro := env.rollout.live(); !ro.exists {
		b.WriteString("; no Rollout")
	} else if len(ro.Finalizers) > 0 {
		b.WriteString("; finalizer")
	}
	return b.String()
}

var _ = decide.WaitNothing
