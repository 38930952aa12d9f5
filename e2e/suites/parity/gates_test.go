package parity

import (
	"errors"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/parity"
)

// A version has passed the gate if it gives this many answers in a row, over this many ticks. Before its
// approval it has at most half of the pods, so chance does that once in 10^9.
const (
	passedAnswers = 30
	passedTicks   = 8
)

// A ledger is the team's own record of which versions may serve. Versions are read from the pods' answers.
type ledger struct {
	// images and configs may have all requests.
	images, configs map[int]bool
	// pushed has the pairs of an image and a config that the team has committed or applied together.
	pushed  map[version]bool
	aborted []*abortedVersion
	// unapproved counts the latest answers in a row that came from versions without an approval.
	unapproved, unapprovedSince int
	// answered is the question that the team has last answered.
	answered question
}

// A question is a release that waits for its approval.
type question struct {
	rollout types.UID
	release int64
}

type abortedVersion struct {
	version
	// barred is false if its pods may run all the same.
	barred bool
	// gone is true once it had no pods, and back counts the ticks in which it had some since.
	gone bool
	back int
}

func newLedger() ledger {
	return ledger{images: map[int]bool{}, configs: map[int]bool{}, pushed: map[version]bool{}}
}

// released returns the parts of a version that go through a release.
func (p *play) released(v version) version {
	if !p.Versioned {
		v.config = 0
	}
	v.secret = 0
	return v
}

// approved reports whether a version may have all requests. The caller holds the mutex.
func (p *play) approved(v version) bool {
	return p.images[v.image] && (!p.Versioned || p.configs[v.config])
}

func (p *play) isApproved(v version) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.approved(v)
}

// checkAnswer checks the result of a request to Weir's side. The caller holds the mutex.
func (p *play) checkAnswer(v version, ok bool) {
	if !ok || p.approved(v) {
		p.unapproved, p.unapprovedSince = 0, now()
		return
	}
	if p.unapproved++; p.unapproved >= passedAnswers && now()-p.unapprovedSince >= passedTicks {
		p.fail(ruleGate, "the last %d answers came from versions that nobody has approved, such as %s", p.unapproved, v)
	}
	newPair := !p.pushed[p.released(v)] && !p.configs[v.config]
	if newPair && p.Versioned && !editIsReleased(p.Setup, v.config) {
		p.fail(rulePushed, "%s has answered", v)
	}
}

// awaitApprovedAnswer gives a version that has all requests the time to be found out.
func (p *play) awaitApprovedAnswer() {
	p.mu.Lock()
	before := p.requests
	p.mu.Unlock()
	_ = p.retry(patience, func() error { // checkAnswer gives the verdict.
		p.mu.Lock()
		defer p.mu.Unlock()
		return framework.Expect(p.requests-before > p.unapproved, "none yet")
	})
}

// committed records the version that is in Git.
func (p *play) committed() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pushed[p.released(version{image: p.team.Desired(parity.Deployment).Image, config: p.team.Desired(parity.ConfigMap).Content})] = true
}

// allowCommitted records that the version that is in Git may have all requests.
func (p *play) allowCommitted() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.images[p.team.Desired(parity.Deployment).Image], p.configs[p.team.Desired(parity.ConfigMap).Content] = true, true
}

// applied returns the version of a Deployment's manifest with the ConfigMap that was last applied.
func (p *play) applied(deployment parity.Manifest) version {
	v := version{image: deployment.Image}
	if p.Hashed {
		v.config = deployment.Content
		return v
	}
	for _, m := range p.team.Applied(parity.ConfigMap) {
		v.config = m.Content
	}
	return v
}

// beforeWrite records the versions that a write lets serve without an approval.
func (p *play) beforeWrite(w parity.Write) {
	var free []version
	deployments := p.team.Applied(parity.Deployment)
	switch {
	case w.Kind == parity.Rollout && w.Delete:
		for _, m := range deployments {
			if m.Name == w.Name {
				free = append(free, p.applied(m))
			}
		}
	case w.Kind == parity.Deployment && !w.Delete:
		if !p.guarded(w.Name) {
			free = append(free, p.applied(w.Manifest))
		}
	case w.Kind == parity.ConfigMap && !w.Delete && p.Versioned:
		unguarded := slices.ContainsFunc(deployments, func(m parity.Manifest) bool { return !p.guarded(m.Name) })
		if unguarded || slices.ContainsFunc(list(p.ctx, p.weir, &corev1.PodList{}).Items, readsSource) {
			free = append(free, version{config: w.Content})
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.noteChecksum(w)
	if w.Kind == parity.Deployment && !w.Delete {
		v := p.released(p.applied(w.Manifest))
		p.pushed[v] = true
		// With another checksum, an aborted image is a version of its own.
		isNew := !slices.ContainsFunc(deployments, func(m parity.Manifest) bool { return m.Content == w.Content })
		for _, a := range p.aborted {
			a.barred = a.barred && (!isNew || p.Versioned || a.version != v)
		}
	}
	for _, v := range free {
		p.images[v.image], p.configs[v.config] = true, true
		for _, a := range p.aborted {
			a.barred = false
		}
	}
}

// guarded reports whether a Deployment has a version to keep, and a Rollout that knows of it.
func (p *play) guarded(name string) bool {
	var (
		d   appsv1.Deployment
		r   v1alpha1.Rollout
		key = client.ObjectKey{Namespace: p.weir.namespace, Name: name}
	)
	if err := errors.Join(api.Get(p.ctx, key, &d), api.Get(p.ctx, key, &r)); err != nil {
		return false
	}
	knows := r.Status.Workload.UID == d.UID && r.Status.Stable.Revision != ""
	return knows && r.DeletionTimestamp == nil && d.Status.AvailableReplicas > 0
}

// readsSource reports whether a pod reads the team's ConfigMap itself.
func readsSource(p corev1.Pod) bool {
	return p.Labels["app"] == app && p.DeletionTimestamp == nil && p.Spec.Containers[0].Env[0].ValueFrom.ConfigMapKeyRef.Name == app
}

// canary returns the version of a release's pods, and those of the other pods.
func (p *play) canary(r *v1alpha1.Rollout) (v version, others []version) {
	for _, q := range p.weir.pods(p.ctx) {
		if q.Labels[appsv1.DefaultDeploymentUniqueLabelKey] == r.Status.Canary.Revision {
			v = q.version
		} else {
			others = append(others, p.released(q.version))
		}
	}
	return v, others
}

func (p *play) approveAny() bool { return p.approve(func(version) bool { return true }) }

// approve gives an approval that Weir asks for, if the team wants the version that the canary answers with.
func (p *play) approve(wanted func(version) bool) bool {
	for _, r := range p.rollouts() {
		q := question{r.UID, r.Status.Release.Number}
		if framework.State(r) != v1alpha1.ReasonWaitingForApproval || p.answered == q {
			continue
		}
		if v, _ := p.canary(r); v.image != 0 && wanted(v) {
			p.mu.Lock()
			p.images[v.image], p.configs[v.config] = true, true
			p.mu.Unlock()
			if p.decide(r, v1alpha1.ActionApprove, gate) {
				p.answered = q
			}
			return true
		}
	}
	return false
}

// abort aborts the app's releases that are under way.
func (p *play) abort() {
	for _, r := range p.rollouts() {
		v, others := p.canary(r)
		if r.Name == string(parity.API) || !r.Status.Release.Stage.GoesUp() || !p.decide(r, v1alpha1.ActionAbort, "") {
			continue
		}
		for _, m := range p.team.Applied(parity.Deployment) {
			if v.image == 0 && m.Name == r.Name { // It has no pod yet.
				v, others = p.applied(m), append(others, p.released(p.applied(m)))
			}
		}
		onlyVersion := len(others) == 0 || slices.Contains(others, p.released(v))
		p.restartAborted = p.restartAborted || onlyVersion && p.team.Desired(parity.Secret).Content > 1
		// With another checksum, a queued template is a version of its own, although it has the same image.
		isQueuedAgain := p.Checksum && r.Status.Release.QueuedRevision != "" && slices.ContainsFunc(p.team.Applied(parity.Deployment), func(m parity.Manifest) bool {
			return m.Name == r.Name && p.released(p.applied(m)) == p.released(v) && m.Content != v.config
		})
		p.mu.Lock()
		p.aborted = append(p.aborted, &abortedVersion{version: p.released(v), barred: !onlyVersion && !isQueuedAgain})
		p.mu.Unlock()
	}
}

// decide records a decision about a release as the plugin does, and reports whether Weir has accepted it.
func (p *play) decide(r *v1alpha1.Rollout, action v1alpha1.ApprovalAction, gate string) bool {
	a := &v1alpha1.Approval{
		ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, GenerateName: r.Name + "-"},
		Spec: v1alpha1.ApprovalSpec{
			TargetRef: v1alpha1.ApprovalTarget{Kind: v1alpha1.KindRollout, Name: r.Name, UID: r.UID},
			Release:   r.Status.Release.Number, Revision: r.Status.Canary.Revision, Action: action, Gate: gate,
			Approver: &v1alpha1.Approver{Username: string(framework.Admin)},
		},
	}
	if err := p.retry(patience, func() error { return api.Create(p.ctx, a) }); err != nil {
		p.fail(ruleRefused, "cannot %s release %d: %v", action, a.Spec.Release, err)
	}
	var answer *metav1.Condition
	err := p.retry(patience, func() error {
		for _, seen := range list(p.ctx, p.weir, &v1alpha1.ApprovalList{}).Items {
			if seen.UID == a.UID {
				answer = meta.FindStatusCondition(seen.Status.Conditions, v1alpha1.ConditionAccepted)
			}
		}
		exists := slices.ContainsFunc(p.rollouts(), func(live *v1alpha1.Rollout) bool { return live.UID == r.UID })
		return framework.Expect(answer != nil || !exists, "Weir does not answer")
	})
	if err != nil {
		p.fail(ruleRefused, "cannot %s release %d: %v", action, a.Spec.Release, err)
	}
	accepted := answer != nil && answer.Status == metav1.ConditionTrue
	p.logf("  %s release %d of %s, accepted: %t", action, a.Spec.Release, r.Name, accepted)
	return accepted
}

// checkAborted checks that an aborted version gets no pods again.
func (p *play) checkAborted(pods []pod) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range p.aborted {
		if !slices.ContainsFunc(pods, func(q pod) bool { return p.released(q.version) == a.version }) {
			a.gone = true
		} else if a.gone && a.barred {
			if a.back++; a.back > parity.InFlight {
				p.fail(ruleAborted, "image %d is among the pods %s", a.image, describePods(pods))
			}
		}
	}
}

// wasAborted reports whether the team has aborted a version, and whether it must have no pods.
func (p *play) wasAborted(v version) (aborted, barred bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range p.aborted {
		same := a.version == p.released(v)
		aborted = aborted || same || p.Hook && a.image == v.image // A hook's new content waits for a push.
		barred = barred || same && a.barred
	}
	return aborted, barred
}
