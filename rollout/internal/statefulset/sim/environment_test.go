package sim

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/internal/simtest/chain"
	"github.com/weir-dev/weir/rollout/internal/simtest/versioning"
)

const (
	maxReplicas = 12
	held        = v1alpha1.HeldPartition
	name        = "db"
	// versions is the number of versions. Each has a template with a restart annotation and one without.
	versions  = 4
	templates = 2*versions + 1
	soakTime  = 30 * time.Second
)

// template numbers the pod templates from 1.
type template uint8

var templateNames = [templates]string{"", "A", "B", "C", "D", "a", "b", "c", "d"}

func (t template) String() string { return templateNames[t] }

// core returns the template without its restart annotation.
func (t template) core() template { return (t-1)%versions + 1 }

// templateOf returns the template of a revision, or 0.
func templateOf(revision string) template {
	if len(revision) != 1 {
		return 0
	}
	return template(strings.IndexByte("ABCDabcd", revision[0]) + 1)
}

// quality is how the pods of a version behave.
type quality uint8

const (
	good     quality = iota
	stuck            // never ready
	crashing         // ready for a while
	failing          // ready, with bad metrics
	qualities
)

// set is the StatefulSet.
type set struct {
	uid                  types.UID
	generation, token    int64
	replicas, partition  int32
	template, rolledBack template
	label, changeRef     string
	pushed               time.Duration
	// pushedGeneration is the generation that the template came with.
	pushedGeneration int64
	// pin is Weir's annotation, and pinned is its last write of a current revision other than the stable one.
	pin, pinned pin
	// wasCurrent is the current revision at the last push.
	wasCurrent template
	setStatus
	origin
}

// pin is a template for the pods from an ordinal up.
type pin struct {
	template template
	from     int32
}

type setStatus struct {
	observed                        int64
	current, update                 template
	pods, ready, available, updated int32
}

// origin is what the checks know about the last writes of the partition and the current revision.
type origin struct {
	// unheld is true if no policy has checked the last change, and reapplied if a manifest has raised the partition.
	unheld, reapplied bool
	// granted and grantedOf are the template and the replicas for which Weir wrote the partition.
	// updatedFrom is the lowest of the consecutive updated pods that it knew of.
	granted                template
	grantedOf, updatedFrom int32
	// currentBy is the exemption that covers the current revision, if the controller has written it.
	currentBy string
	// corrected is true if Weir has raised the partition in order to write the current revision.
	corrected bool
}

// templateAt returns the template from which a pod would be created.
func (s *set) templateAt(i int32) template {
	if i < s.partition {
		return s.current
	}
	return s.template
}

// pod has its times as durations since the epoch. due is when its kubelet acts next, or 0 for never.
type pod struct {
	created, changed, due       time.Duration
	token                       int64
	uid, rv                     int32
	template                    template
	ready, terminating, crashed bool
	// restarted is when a repair has last started its containers.
	restarted time.Duration
	// misconfigured is true for a stable pod that has started with the ConfigMap of a newer version.
	misconfigured bool
	relabeled     bool
	// excess is true if the pod has got a version that Weir had pinned for other pods.
	excess bool
	// added is true if a scale-up has given the pod a version that is not stable.
	added bool
}

// label returns the template that the pod's label names, or 0.
func (p *pod) label() template {
	if p.relabeled {
		return 0
	}
	return p.template
}

func (p *pod) exists() bool { return p.uid != 0 && !p.terminating }

type pods [maxReplicas]pod

var podNames = func() (names [maxReplicas]string) {
	for i := range names {
		names[i] = name + "-" + strconv.Itoa(i)
	}
	return names
}()

// config is what stays the same during a schedule.
type config struct {
	// Delay is spec.propagationDelay.
	Delay                    v1alpha1.Duration
	Replicas, MaxUnavailable int32 // MaxUnavailable is 0 if its feature gate is off.
	History                  int
	MinReady                 time.Duration
	Parallel                 bool
	// Validating is true without mutating policies. Empty is true if no pod exists at first.
	Validating, Empty bool
	// Autoscaled and Flaky turn on changes of the replicas, and faults of pods.
	Autoscaled, Flaky bool
	// SharedConfig makes all versions name one ConfigMap, which each push overwrites.
	SharedConfig bool
	// Versioned gives the Rollout versioned ConfigMaps, whose copies come late or fail.
	Versioned bool
	// Relabels makes D differ from B only in an informational label.
	Relabels bool
	// Fleet turns on Freezes, a limit and an approval of the class.
	Fleet bool
	// Orderly leaves the pushes of other versions to a chain, and lets nobody bypass the hold.
	Orderly bool
	// Steps lists pod counts, such as "1,50%!,100%". A ! asks for an approval in addition to the soak time.
	Steps                      string
	Analysis, Hold, HoldIfDown bool
	Quality                    [versions + 1]quality
	Mutant                     mutant
	// Doubt makes the analysis doubt each version until the release is held for that.
	Doubt bool
}

// The kinds that Weir watches. It does not watch pods.
const (
	kindSet faults.Kind = iota + 1
	kindApprovals
	kindVerdict
)

type environment struct {
	*faults.Environment
	cfg       config
	rollout   faults.Versions[*v1alpha1.Rollout] // nil once it is gone
	set       faults.Versions[set]
	approvals faults.Versions[[]v1alpha1.Approval]
	verdict   faults.Versions[struct{}]
	pods      faults.Versions[pods]
	// history has the templates that have a ControllerRevision, oldest first.
	history []template
	// saved is the template of which Weir has a copy.
	saved template
	// configFault is what is wrong with the versioned ConfigMaps.
	configFault versioning.Fault
	// sick marks the ordinals whose node keeps a pod from being ready.
	sick [maxReplicas]bool
	// cached and wrote are the versions that the StatefulSet controller sees, and has last written.
	cached, wrote struct{ set, pods faults.Version }
	lastUID       int32
	lead          *reconciler
	// until ends Settle at that time, unless it is 0. cooperative makes users approve and repair in the recovery phase.
	until                 time.Duration
	cooperative, repaired bool
	// lagging keeps Weir from reconciling while pods restart, except in the fault phase. That saves time.
	lagging bool
	// compared is the start of the latest comparison, or zero.
	compared time.Time
	// judged is the time of the last verdict, and calmAt the start of the recovery phase.
	judged, calmAt time.Duration
	fleet          decide.Fleet
	ledger
	story
	restartStory
	deletion
	// outages has the second in which Degraded became True, for each outage.
	outages []int64
	// member is nil unless the Rollout is part of a chain.
	member *chain.Member
}

func newEnvironment(base *faults.Environment, cfg config) *environment {
	env := &environment{Environment: base, cfg: cfg, history: []template{1}}
	*env.rollout.Live() = cfg.rollout()
	s := env.set.Live()
	*s = set{uid: "set", generation: 1, replicas: cfg.Replicas, template: 1, origin: origin{unheld: true}}
	if cfg.Validating {
		s.partition = held
	}
	for i := int32(0); i < cfg.Replicas && !cfg.Empty; i++ {
		env.lastUID++
		env.pods.Live()[i] = pod{uid: env.lastUID, template: 1, ready: true, created: -time.Hour, changed: -time.Hour}
	}
	env.stepCluster()
	env.Begin(func(p *faults.Process) faults.Reconciler {
		env.lead = &reconciler{Process: p, env: env}
		return env.lead
	}, &env.rollout, &env.set, &env.approvals, &env.verdict)
	return env
}

func (cfg *config) rollout() *v1alpha1.Rollout {
	r := &v1alpha1.Rollout{}
	r.Name, r.Namespace, r.UID, r.Generation = name, "shop", "rollout", 1
	r.Spec = v1alpha1.RolloutSpec{
		WorkloadRef: v1alpha1.WorkloadReference{APIVersion: "apps/v1", Kind: v1alpha1.KindStatefulSet, Name: name},
		Steps:       parseSteps(cfg.Steps), ProgressDeadline: "2m", PropagationDelay: cfg.Delay,
	}
	if cfg.Analysis {
		r.Spec.Analysis, r.Spec.WatchAfterPromotion = &v1alpha1.Analysis{TemplateRefs: []v1alpha1.TemplateReference{{Name: "errors"}}}, "0s"
	}
	if cfg.Hold {
		r.Spec.OnFailure = v1alpha1.FailureHold
	}
	if cfg.HoldIfDown {
		r.Spec.OnStableDown = v1alpha1.StableDownHold
	}
	return r
}

func parseSteps(text string) []v1alpha1.Step {
	if text == "" {
		return nil
	}
	var steps []v1alpha1.Step
	for field := range strings.SplitSeq(text, ",") {
		count, asks := strings.CutSuffix(field, "!")
		replicas, gates := intstr.Parse(count), &v1alpha1.Gates{Hold: v1alpha1.Duration(soakTime.String())}
		if asks {
			gates.Approvals = []v1alpha1.ApprovalGate{{Name: "sre"}}
		}
		steps = append(steps, v1alpha1.Step{Replicas: &replicas, Gates: gates})
	}
	return steps
}

func (env *environment) elapsed() time.Duration {
	return time.Duration(env.Now.UnixNano() - faults.Epoch.UnixNano())
}

var noRollout v1alpha1.Rollout

// live returns the Rollout, or an empty one if it is gone.
func (env *environment) live() *v1alpha1.Rollout { return cmp.Or(*env.rollout.Live(), &noRollout) }

func (env *environment) editRollout() *v1alpha1.Rollout {
	r := *env.live()
	*env.rollout.Next() = &r
	return &r
}

func (env *environment) editSet() *set {
	env.changedAt = env.elapsed()
	return env.set.Next()
}

func (env *environment) editPod(i int32) *pod {
	env.changedAt = env.elapsed()
	p := &env.pods.Next()[i]
	p.rv++
	return p
}

func (env *environment) isAvailable(p *pod) bool {
	return p.ready && env.elapsed() >= p.changed+env.cfg.MinReady
}

// unavailable returns the lowest of the replicas that is not available, other than except, or -1.
func (env *environment) unavailable(except int32) int32 {
	for i := range env.set.Live().replicas {
		if i != except && !env.isAvailable(&env.pods.Live()[i]) {
			return i
		}
	}
	return -1
}

// picture shows the pods by ordinal: _ is missing, ! is not ready, and ~ terminates.
func (env *environment) picture() string {
	var b strings.Builder
	for i, p := range env.pods.Live() {
		switch b.WriteString(p.template.String()); {
		case p.uid == 0 && int32(i) < env.set.Live().replicas:
			b.WriteByte('_')
		case p.terminating:
			b.WriteByte('~')
		case p.uid != 0 && !p.ready:
			b.WriteByte('!')
		}
	}
	return cmp.Or(b.String(), "none")
}
