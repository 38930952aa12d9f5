package parity

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/parity"
)

const (
	// sampleTicks is how long the app gets requests before init measures their rate.
	sampleTicks = 10
	// soakTicks covers the last step that init prints.
	soakTicks = 300
)

// failureLatency is how long a failed request takes. A successful one takes 60 ms.
var failureLatency = map[parity.Action]string{parity.FailFast: "2ms", parity.FailSlow: "400ms"}

// An incident is what a play knows about an image that fails. The play's mutex guards it.
type incident struct {
	// brokenImage is zero before the incident.
	brokenImage int
	// revertedAt is the tick in which the team went back, or zero.
	revertedAt int
}

// exposure is what one side has seen of the broken image.
type exposure struct {
	// lastBroken is the tick of its last answer, and brokenFailures counts those that were errors.
	lastBroken, brokenFailures int
}

// shop returns the side as the framework knows it.
func (s *side) shop() *framework.Shop {
	return &framework.Shop{Environment: env, Namespace: s.namespace}
}

// manageAsPrinted applies what init prints for the app, which must be getting requests.
func (p *play) manageAsPrinted() {
	sleep(p.ctx, sampleTicks)
	err := p.retry(patience, func() (err error) {
		p.printed, err = p.weir.shop().Printed(p.ctx, p.team.Desired(parity.Deployment).Name)
		return err
	})
	if err != nil {
		p.fail(ruleSetup, "%v", err)
	}

	p.write(parity.Write{Manifest: p.team.Desired(parity.Rollout)})
	p.awaitEnd(nil)
}

// applyPrinted applies what init has printed, if it has run.
func (p *play) applyPrinted() error {
	if p.printed == "" {
		return nil
	}
	_, _, err := env.Kubectl(p.ctx, framework.Admin, p.printed, "apply", "--namespace", p.weir.namespace, "-f", "-")
	return err
}

// runPlugin runs a command of the plugin for the app, once.
func (p *play) runPlugin(command string) {
	out, code, err := p.weir.shop().CLI(p.ctx, framework.Admin, command, p.team.Desired(parity.Rollout).Name)
	if err != nil || code != 0 {
		p.fail(ruleRefused, "%s has exited with %d: %v: %s", command, code, err, out)
	}
}

// rolloutUndo runs 'kubectl rollout undo' for the app, once.
func (p *play) rolloutUndo(s *side) {
	name := "deployment/" + p.team.Desired(parity.Deployment).Name
	if _, _, err := env.Kubectl(p.ctx, framework.Admin, "", "rollout", "undo", name, "--namespace", s.namespace); err != nil {
		p.fail(ruleRefused, "%v", err)
	}
}

// undo takes both sides back without Git.
func (p *play) undo(action parity.Action) {
	// Without MutatingAdmissionPolicy, the Deployment stays paused, and kubectl refuses it.
	if action == parity.Undo || framework.PausedMode() {
		p.runPlugin("undo")
	} else {
		p.rolloutUndo(p.weir)
	}
	p.rolloutUndo(p.plain)
}

// outagePrefix returns the path that, with the number of an image, names the file that makes the image fail.
func outagePrefix(play int64) string {
	return filepath.Join(outages, fmt.Sprint("play-", play, "-image-"))
}

// breakImage makes the image that is in Git fail on both sides.
func (p *play) breakImage(step parity.Step) {
	if !p.Init {
		return
	}
	image := p.team.Desired(parity.Deployment).Image
	p.mu.Lock()
	p.incident = incident{brokenImage: image}
	p.mu.Unlock()

	content := fmt.Appendf(nil, "%g %s", float64(step.N)/100, failureLatency[step.Action])
	if err := os.WriteFile(fmt.Sprint(p.weir.outagePrefix, image), content, 0o600); err != nil {
		p.fail(ruleSetup, "%v", err)
	}
}

// noteRevert records the tick in which the team has first left the broken image.
func (p *play) noteRevert() {
	image := p.team.Desired(parity.Deployment).Image
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.brokenImage != 0 && p.revertedAt == 0 && image != p.brokenImage {
		p.revertedAt = now() - p.start
	}
}

// countBroken records an answer of the broken image, and reports whether it was one. Its errors are expected, so
// they are not an outage of Weir's. The caller holds the mutex.
func (p *play) countBroken(s *side, tick int, v version, err error) bool {
	if p.brokenImage == 0 || v.image != p.brokenImage {
		return false
	}
	s.lastBroken = tick
	if err != nil {
		s.brokenFailures++
	}
	return true
}

// recoveryLag returns for how many ticks only Weir's side has served the broken image. The caller holds the mutex.
func (p *play) recoveryLag() int { return p.weir.lastBroken - max(p.plain.lastBroken, p.revertedAt) }

// checkRecovery checks that the broken image leaves Weir's side in time, and does not return. It goes by all its
// answers, so that the result does not depend on which of them happen to fail.
func (p *play) checkRecovery() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.revertedAt != 0 && p.recoveryLag() > parity.Recovery {
		p.fail(ruleRecovery, "%s: %s", p.incidentSummary(), p.describeRollouts())
	}
}

// incidentSummary compares the two sides' recovery.
func (p *play) incidentSummary() string {
	return fmt.Sprintf("image %d answered until %d ticks after the revert and failed %d requests, against %d and %d without Weir", p.brokenImage,
		p.weir.lastBroken-p.revertedAt, p.weir.brokenFailures, p.plain.lastBroken-p.revertedAt, p.plain.brokenFailures)
}
