package parity

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/parity"
)

const (
	// delayTicks is the propagation delay. It exceeds the allowance for requests in flight, so an outage
	// that lasts for one delay is found. The gateway itself has no delay.
	delayTicks   = 6
	longestDelay = 15 * time.Second
	// patience is how many ticks Weir gets for what needs no person. The longest such part of a release
	// takes five propagation delays.
	patience = 120
	// scalePeriod is the number of ticks between two writes of the autoscaler. It is less than the delay.
	scalePeriod = 4
)

// A rule is something that a script can show to be broken.
type rule string

const (
	ruleOutage   rule = "outage"
	ruleRevoked  rule = "revoked secret"
	ruleRefused  rule = "refused write"
	ruleEnd      rule = "different end"
	ruleGate     rule = "gate passed"
	ruleAborted  rule = "aborted version is back"
	rulePushed   rule = "version that nobody pushed"
	ruleAlarm    rule = "false alarm"
	ruleRecovery rule = "slow recovery"
	ruleDrain    rule = "drain"
	ruleConfig   rule = "unapproved config reaches stable"
	ruleSetup    rule = "cannot play"
)

type failure struct {
	rule   rule
	detail string
}

func (f *failure) Error() string { return string(f.rule) + ": " + f.detail }

// A play is one run of a script. Its context ends with the first failure, and then all its waits return.
type play struct {
	ctx  context.Context
	stop context.CancelCauseFunc
	parity.Setup
	team        *parity.Team
	weir, plain *side
	start       int // the first tick
	background  sync.WaitGroup
	// printed is what init has printed.
	printed string

	// autoscaling, rolloutDeleted, restartAborted and restoredAfterAbort are true once the script has done so.
	autoscaling, rolloutDeleted, restartAborted, restoredAfterAbort bool

	// writing keeps the autoscaler from writing between the two sides' writes, and guards replicas.
	writing  sync.Mutex
	replicas int

	mu  sync.Mutex
	log strings.Builder
	ledger
	traffic
	incident
	kept keptConfigs
}

// A result has a failure and a log, or a summary.
type result struct {
	failure      *failure
	log, summary string
}

var plays atomic.Int64

// run plays a script in two new namespaces, and deletes them.
func run(ctx context.Context, script parity.Script) (r result) {
	defer takeSlot(ctx)()
	n, began := plays.Add(1), time.Now()
	p := &play{
		Setup: script.Setup, team: parity.NewTeam(script.Setup), start: now(), replicas: 2, ledger: newLedger(),
		weir:  &side{namespace: fmt.Sprint("weir-", n), outagePrefix: outagePrefix(n), failures: parity.Failures{}},
		plain: &side{namespace: fmt.Sprint("plain-", n), outagePrefix: outagePrefix(n), failures: parity.Failures{}},
	}
	p.kept.intact = map[stableVersion]bool{}
	if p.Single {
		p.replicas = 1
	}
	p.ctx, p.stop = context.WithCancelCause(ctx)
	p.background.Go(p.watch)
	p.install()
	for _, step := range script.Steps {
		p.do(step)
	}
	p.finish()
	p.stop(nil)
	p.background.Wait()
	if errors.As(context.Cause(p.ctx), &r.failure) {
		r.log = p.log.String() + p.diagnostics(ctx)
	}
	r.summary = fmt.Sprintf("%d ticks in %.0f s; %s", now()-p.start, time.Since(began).Seconds(), p.summary())
	for _, s := range p.sides() {
		_ = api.Delete(ctx, s.object()) // One that stays only takes up room.
	}
	return r
}

func (p *play) sides() []*side { return []*side{p.weir, p.plain} }

func (s *side) object() *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: s.namespace}}
}

func (p *play) fail(r rule, format string, args ...any) {
	p.stop(&failure{r, fmt.Sprintf(format, args...)})
}

func (p *play) logf(format string, args ...any) {
	if p.ctx.Err() != nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprintf(&p.log, "%s %3d %s\n", time.Now().UTC().Format(time.TimeOnly), now()-p.start, fmt.Sprintf(format, args...))
}

// diagnostics returns the state of Weir's side, if the script is played alone.
func (p *play) diagnostics(ctx context.Context) string {
	if replay == "" {
		return ""
	}
	return p.weir.shop().Diagnostics(ctx)
}

// retry calls try at each tick until it succeeds, and returns its last error if the ticks run out first.
func (p *play) retry(ticks int, try func() error) error {
	for end := now() + ticks; p.ctx.Err() == nil; sleep(p.ctx, 1) {
		if err := try(); err == nil || now() >= end {
			return err
		}
	}
	return context.Cause(p.ctx)
}

// onBothSides makes a write with Weir, and then without. The plain side waits while Weir's refuses it.
func (p *play) onBothSides(what string, write func(*side) error) {
	refusal := ""
	err := p.retry(patience, func() error {
		p.writing.Lock()
		defer p.writing.Unlock()
		if err := write(p.weir); err != nil {
			if refusal != err.Error() {
				refusal = err.Error()
				p.logf("  cannot %s: %s", what, refusal)
			}
			return err
		}
		if err := p.retry(patience, func() error { return write(p.plain) }); err != nil {
			p.fail(ruleSetup, "cannot %s without Weir: %v", what, err)
		}
		return nil
	})
	if err != nil {
		p.fail(ruleRefused, "cannot %s: %v", what, err)
	}
}

// install deploys the app, waits until Weir protects it, and starts the requests.
func (p *play) install() {
	p.createNamespaces()
	p.do(parity.Step{Action: parity.Sync})
	if !p.Init {
		p.awaitEnd(p.approveAny)
	}
	if p.Delay { // Until now, it would only have slowed down the release that adopts the ConfigMap.
		p.weir.delay = min(delayTicks*tickLength(), longestDelay).Round(time.Second)
		p.write(parity.Write{Manifest: p.team.Desired(parity.Rollout)})
	}
	for _, s := range p.sides() {
		if err := p.retry(patience, func() error { _, err := s.request(p.ctx); return err }); err != nil {
			p.fail(ruleSetup, "%s does not serve: %v", s.namespace, err)
		}
		p.background.Go(func() { p.sendRequests(s) })
	}
	if p.Init {
		p.manageAsPrinted()
	}
}

func (p *play) createNamespaces() {
	p.onBothSides("create the namespace", func(s *side) error { return api.Create(p.ctx, s.object()) })
}

func (p *play) do(step parity.Step) {
	p.logf("%s", step)
	writes := p.team.Plan(step)
	p.committed()
	if p.Init { // It has no approval.
		p.allowCommitted()
	}
	p.noteRevert()
	for _, w := range writes {
		sleep(p.ctx, w.After)
		p.write(w)
	}
	switch step.Action {
	case parity.Scale:
		p.scale(func(int) int { return step.N })
	case parity.Autoscale:
		if !p.autoscaling {
			p.autoscaling = true
			p.background.Go(p.autoscale)
		}
	case parity.Rotate:
		p.restart()
	case parity.Drain:
		p.drain()
	case parity.Restore:
		p.restore()
	case parity.Approve:
		p.settle()
		p.approveAny()
	case parity.Revert:
		if p.Calls { // No approval is skipped, so the team has to give it before the API is gone.
			isRevert := func(v version) bool {
				return p.isApproved(v) && v.image == p.applied(p.team.Desired(parity.Deployment)).image
			}
			_ = p.retry(patience/2, func() error { return framework.Expect(p.approve(isRevert), "none is asked for") })
		}
	case parity.Abort:
		p.abort()
	case parity.Promote:
		p.allowCommitted()
		p.runPlugin("promote")
	case parity.FailFast, parity.FailSlow:
		p.breakImage(step)
	case parity.Undo, parity.Rollback:
		p.undo(step.Action)
	case parity.Settle:
		p.settle()
	case parity.Wait:
		sleep(p.ctx, step.N)
	default: // It consists of its writes.
	}
}

func (p *play) write(w parity.Write) {
	if leftAlone(w) {
		return
	}
	what := fmt.Sprint("apply ", w.Kind, " ", w.Name)
	if w.Delete {
		what = fmt.Sprint("delete ", w.Kind, " ", w.Name)
	}
	p.onBothSides(what, func(s *side) error {
		if s == p.weir {
			p.beforeWrite(w)
		} else if w.Kind == parity.Rollout {
			return nil
		}
		if p.Init && w.Kind == parity.Rollout && !w.Delete {
			return p.applyPrinted()
		}
		err := s.write(p.ctx, p.Setup, w, p.replicas)
		for _, kind := range p.writtenWith(w.Kind, s) {
			other := w
			other.Kind = kind
			err = errors.Join(err, s.write(p.ctx, p.Setup, other, p.replicas))
		}
		return err
	})
	if p.team.Record(w); !w.Unchanged {
		p.logf("  %s", what)
	}
	p.rolloutDeleted = p.rolloutDeleted || w.Kind == parity.Rollout && w.Delete
}

// writtenWith returns the kinds of the objects that come and go with a part.
func (p *play) writtenWith(part parity.Part, s *side) (kinds []parity.Part) {
	if part == parity.Secret && (p.Budget || p.Spare) {
		kinds = append(kinds, "budget")
	}
	if part == parity.API && p.Calls {
		kinds = append(kinds, "api-service", "api-route")
	}
	if part == parity.API && s == p.weir {
		kinds = append(kinds, "api-rollout")
	}
	return kinds
}

// scale changes the replicas of the app's Deployments, and of those that are applied later.
func (p *play) scale(change func(int) int) {
	p.writing.Lock()
	p.replicas = change(p.replicas)
	p.writing.Unlock()
	p.onBothSides("scale", func(s *side) error {
		patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec": {"replicas": %d}}`, p.replicas))
		var deployments appsv1.DeploymentList
		err := api.List(p.ctx, &deployments, client.InNamespace(s.namespace),
			client.MatchingFieldsSelector{Selector: fields.OneTermNotEqualSelector("metadata.name", string(parity.API))})
		for i := range deployments.Items {
			err = errors.Join(err, client.IgnoreNotFound(api.SubResource("scale").Patch(p.ctx, &deployments.Items[i], patch, client.WithSubResourceBody(&autoscalingv1.Scale{}))))
		}
		return err
	})
}

func (p *play) autoscale() {
	for sleep(p.ctx, scalePeriod) {
		p.scale(func(n int) int { return 2 + (n+1)%2 })
	}
}

// restart marks the pod templates, as kubectl rollout restart and Reloader do.
func (p *play) restart() {
	patch := fmt.Appendf(nil, `{"spec": {"template": {"metadata": {"annotations": {%q: %q}}}}}`, restartMark, time.Now().Format(time.RFC3339Nano))
	for _, m := range p.team.Applied(parity.Deployment) {
		p.beforeWrite(parity.Write{Manifest: m})
		p.onBothSides("restart "+m.Name, func(s *side) error {
			return api.Patch(p.ctx, &appsv1.Deployment{ObjectMeta: s.meta(m.Name)}, client.RawPatch(types.MergePatchType, patch))
		})
	}
}

// watch checks the rules at each tick, and logs what changes on Weir's side.
func (p *play) watch() {
	for last := ""; sleep(p.ctx, 1); {
		pods := p.weir.pods(p.ctx)
		state := "pods " + describePods(pods)
		for _, r := range p.rollouts() {
			state += fmt.Sprintf("; %s is %s (%s)", r.Name, framework.State(r), r.Status.Wait.Reason)
			if r.DeletionTimestamp != nil {
				state += " and being deleted"
			}
		}
		if state != last {
			last = state
			p.logf("    %s", state)
		}
		p.checkAborted(pods)
		p.checkConfig(pods)
		p.checkOutage()
		p.checkRecovery()
		p.checkAlarm(pods)
	}
}
