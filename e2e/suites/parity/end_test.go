package parity

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/parity"
)

const (
	// quietTicks is how long a state must last to count as the end. By then the caches have the last write.
	quietTicks = 3
	// heldAfter is how many ticks Weir may take to call a wait Held.
	heldAfter = 120
	// mostApprovals is more than any script needs at its end.
	mostApprovals = 5
)

// alerts are the states in which Weir has told a person that it cannot go on. See the chart's files/alerts.yaml.
var alerts = []string{
	v1alpha1.ReasonHeld, v1alpha1.ReasonServiceDown, v1alpha1.ReasonInvalidSpec, v1alpha1.ReasonWorkloadNotFound,
	v1alpha1.ReasonUnsupported, v1alpha1.ReasonRolledBack, v1alpha1.ReasonKnownBad,
}

// objectName matches the names of the team's Deployments, Services and routes.
var objectName = regexp.MustCompile(`\b(app|svc|route)[0-9]+\b`)

// finish judges what the script has left, repairs the manifests if they are broken, and ends all releases.
func (p *play) finish() {
	p.logf("end of the script")
	p.awaitEnd(nil)
	if !p.team.Whole() || p.rolloutDeleted {
		p.do(parity.Step{Action: parity.Sync})
		p.rolloutDeleted = false
		p.awaitEnd(nil)
	}
	p.revoke()
	p.awaitApprovedAnswer()
	p.awaitEnd(p.approveAny)
	p.awaitApprovedAnswer()
	sleep(p.ctx, parity.Skew)
	p.checkOutage()
}

// settle waits until nothing moves without a person. Only the end of the script is judged.
func (p *play) settle() {
	ticks := patience / 3
	if p.Chain { // The API's release comes first, or the quiet time.
		ticks *= 2
	}
	if p.Calls { // Both have soak times.
		ticks *= 2
	}
	if p.Init { // A promotion waits for the default scaleDownDelay.
		ticks = patience
	}
	_ = p.awaitQuiet(ticks, func() error { return p.unfinished(true) })
}

// awaitEnd waits for an acceptable end. If approve is nil, that includes a request for the approval.
func (p *play) awaitEnd(approve func() bool) {
	ticks := patience
	if p.autoscaling || !p.team.Whole() {
		ticks += heldAfter
	}
	if p.Init {
		ticks += soakTicks
	}
	for range mostApprovals {
		approved := false
		err := p.awaitQuiet(ticks, func() error {
			if approved = approved || approve != nil && approve(); approved {
				return nil
			}
			return p.unfinished(approve == nil)
		})
		if err != nil {
			p.fail(ruleEnd, "%v", err)
		}
		if !approved {
			return
		}
	}
	p.fail(ruleEnd, "Weir keeps asking for approvals: %s", p.describeRollouts())
}

// awaitQuiet waits until check succeeds in quietTicks ticks in a row.
func (p *play) awaitQuiet(ticks int, check func() error) error {
	quiet, last := 0, errors.New("no state lasts")
	return p.retry(ticks, func() error {
		if err := check(); err != nil {
			quiet, last = 0, err
		} else if quiet++; quiet >= quietTicks {
			return nil
		}
		return last
	})
}

func (p *play) rollouts() (rollouts []*v1alpha1.Rollout) {
	all := list(p.ctx, p.weir, &v1alpha1.RolloutList{}).Items
	for i := range all {
		rollouts = append(rollouts, &all[i])
	}
	slices.SortFunc(rollouts, func(a, b *v1alpha1.Rollout) int { return strings.Compare(a.Name, b.Name) })
	return rollouts
}

func (p *play) describeRollouts() string {
	var texts []string
	for _, r := range p.rollouts() {
		texts = append(texts, r.Name+": "+framework.Describe(r))
	}
	return strings.Join(texts, "; ")
}

// unfinished returns why the two sides are not yet at an acceptable end.
func (p *play) unfinished(mayAsk bool) error {
	var live, applied []string
	rollouts := p.rollouts()
	for _, r := range rollouts {
		if live = append(live, r.Name); r.DeletionTimestamp != nil && !slices.Contains(alerts, framework.State(r)) {
			return fmt.Errorf("the Rollout %s is still being deleted: %s", r.Name, framework.Describe(r))
		}
	}
	for _, m := range p.team.Applied(parity.Rollout) {
		applied = append(applied, m.Name)
	}
	if slices.ContainsFunc(applied, func(name string) bool { return !slices.Contains(live, name) }) {
		return fmt.Errorf("the team has applied the Rollouts %v, but there are %v", applied, live)
	}
	told := false
	for _, r := range rollouts {
		waits, err := p.waitsForPerson(r, mayAsk)
		if err != nil {
			return fmt.Errorf("%w: %s", err, framework.Describe(r))
		}
		told = told || waits
	}
	if told || deletionKeepsStable(p) {
		return nil
	}
	if err := errors.Join(p.compareObjects(), p.comparePods()); err != nil {
		return fmt.Errorf("%w\n%s", err, p.describeRollouts())
	}
	return nil
}

// waitsForPerson reports whether a Rollout has told a person what it waits for. It returns an error if the
// Rollout is still busy, or if the cause is not true.
func (p *play) waitsForPerson(r *v1alpha1.Rollout, mayAsk bool) (bool, error) {
	for _, d := range list(p.ctx, p.weir, &appsv1.DeploymentList{}).Items {
		seen := r.Status.Workload.UID == d.UID && r.Status.Workload.ObservedGeneration == d.Generation
		if d.Name == r.Name && !seen && !p.autoscaling && !slices.Contains(alerts, framework.State(r)) {
			return false, errors.New("the status is behind the Deployment")
		}
	}
	switch state := framework.State(r); {
	case state == v1alpha1.ReasonStable:
		return false, nil
	case state == v1alpha1.ReasonWaitingForApproval && mayAsk && p.answered != question{r.UID, r.Status.Release.Number}:
		return true, p.checkNotReverted(r)
	case awaitsLostWrite(p, r):
		return true, nil
	case !slices.Contains(alerts, state):
		return false, errors.New("the release does not end, and has no alert")
	case state == v1alpha1.ReasonRolledBack || state == v1alpha1.ReasonKnownBad:
		return true, p.checkRolledBack(r)
	}
	text := strings.Join([]string{framework.Message(r), r.Status.Wait.Summary, r.Status.Wait.Detail}, " ")
	for _, name := range objectName.FindAllString(text, -1) {
		if !p.team.Names(name) && name != r.Name {
			return false, fmt.Errorf("the wait is about %s, which no manifest names", name)
		}
	}
	switch {
	case !p.team.Whole():
		return true, nil
	case strings.Contains(text, "ConfigMap") && p.editAwaitsPush():
		return true, errors.Join(p.compareObjects(), p.compareVersions())
	}
	return false, errors.New("all manifests have arrived and all versions are good, but Weir cannot go on")
}

// checkNotReverted checks that the team has not gone back from the canary's image to the stable one.
func (p *play) checkNotReverted(r *v1alpha1.Rollout) error {
	if !p.team.Whole() {
		return nil
	}
	want := p.applied(p.team.Applied(parity.Deployment)[0])
	v, others := p.canary(r)
	return framework.Expect(v.image == want.image || !slices.Contains(others, p.released(want)), "image %d was reverted, and still serves", v.image)
}

// editAwaitsPush reports whether the ConfigMap is a hook or has a checksum, and has content that no pod has.
func (p *play) editAwaitsPush() bool {
	content := p.applied(parity.Manifest{}).config
	return (p.Hook || p.Checksum) && !slices.ContainsFunc(p.weir.pods(p.ctx), func(q pod) bool { return q.config == content })
}

// checkRolledBack checks that the team has aborted the version that Weir holds, and that nothing of it is left.
func (p *play) checkRolledBack(r *v1alpha1.Rollout) error {
	if !p.team.Whole() {
		return nil
	}
	v := p.applied(p.team.Applied(parity.Deployment)[0])
	aborted, barred := p.wasAborted(v)
	if !aborted && !restoreHoldsPush(p) {
		return fmt.Errorf("nobody has aborted %s of %s", v, r.Name)
	}
	pods := p.weir.pods(p.ctx)
	if barred && slices.ContainsFunc(pods, func(q pod) bool { return p.released(q.version) == p.released(v) }) {
		return fmt.Errorf("the aborted version is among the pods %s", describePods(pods))
	}
	if deletionKeepsStable(p) || p.Hashed && p.isConfigLost() {
		return nil
	}
	return errors.Join(p.compareObjects(), p.compareCounts(pods, p.plain.pods(p.ctx)))
}

// compareObjects compares the templates, selectors and routes of the two sides.
func (p *play) compareObjects() error {
	weir, plain := p.objects(p.weir), p.objects(p.plain)
	maps.DeleteFunc(weir, func(name string, _ any) bool { return plain[name] == nil && canaryServiceStays(p.Setup, name) })
	if equality.Semantic.DeepEqual(weir, plain) {
		return nil
	}
	return fmt.Errorf("the objects differ (-without Weir, +with Weir):\n%s", cmp.Diff(plain, weir, cmpopts.EquateEmpty()))
}

// objects returns what is compared of each object, by kind and name.
func (p *play) objects(s *side) map[string]any {
	objects := map[string]any{}
	for _, d := range list(p.ctx, s, &appsv1.DeploymentList{}).Items {
		objects["Deployment "+d.Name] = withoutMarks(d.Spec.Template)
	}
	for _, service := range list(p.ctx, s, &corev1.ServiceList{}).Items {
		objects["Service "+service.Name] = corev1.ServiceSpec{Selector: service.Spec.Selector, Ports: service.Spec.Ports}
	}
	for _, route := range list(p.ctx, s, &gatewayv1.HTTPRouteList{}).Items {
		objects["HTTPRoute "+route.Name] = route.Spec.Rules
	}
	for _, ingress := range list(p.ctx, s, &networkingv1.IngressList{}).Items {
		objects["Ingress "+ingress.Name] = ingress.Annotations
	}
	return objects
}

// compareVersions compares the versions of the pods that can serve.
func (p *play) compareVersions() error {
	weir, plain := p.weir.pods(p.ctx), p.plain.pods(p.ctx)
	versions := func(pods []pod) map[version]bool {
		set := map[version]bool{}
		for _, q := range pods {
			if q.config = 0; restartIsLost(p) { // Without Weir, a pod's config depends on when it started.
				q.secret = 0
			}
			set[q.version] = true
		}
		return set
	}
	return framework.Expect(maps.Equal(versions(weir), versions(plain)), "the pods are %s, and %s without Weir", describePods(weir), describePods(plain))
}

// comparePods is like compareVersions, but also compares the pods with what the team has applied.
func (p *play) comparePods() error {
	if err := p.compareVersions(); err != nil || !p.team.Whole() {
		return err
	}
	weir, plain := p.weir.pods(p.ctx), p.plain.pods(p.ctx)
	want := p.applied(p.team.Applied(parity.Deployment)[0])
	for _, q := range weir {
		if p.released(q.version) != p.released(want) || p.Versioned && readsSource(*q.Pod) {
			return fmt.Errorf("the pods are %s, but the team has applied image %d with config %d", describePods(weir), want.image, want.config)
		}
	}
	return p.compareCounts(weir, plain)
}

func (p *play) compareCounts(weir, plain []pod) error {
	if p.autoscaling {
		return framework.Expect(len(weir) > 0, "there are no pods")
	}
	return framework.Expect(len(weir) == p.replicas && len(plain) == p.replicas,
		"%d replicas have %d pods, and %d without Weir", p.replicas, len(weir), len(plain))
}

// describePods lists the image, config and secret of each pod.
func describePods(pods []pod) string {
	texts := make([]string, len(pods))
	for i, q := range pods {
		texts[i] = fmt.Sprintf("i%dc%ds%d", q.image, q.config, q.secret)
	}
	slices.Sort(texts)
	return fmt.Sprint(texts)
}
