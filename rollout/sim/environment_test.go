package sim

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/internal/simtest/chain"
	"github.com/weir-dev/weir/rollout/internal/simtest/versioning"
)

// version numbers the states of one kind of objects.
type version = faults.Version

// history holds the recent states of one kind of object.
type history[T any] struct{ faults.Versions[T] }

func (h *history[T]) live() *T        { return h.Live() }
func (h *history[T]) next() *T        { return h.Next() }
func (h *history[T]) at(v version) *T { return h.At(v) }

// The kinds of objects, each with a cache of its own.
const (
	kindRollout faults.Kind = iota
	kindTarget
	kindSets
	kindRoutes
	kindServices
	kindSlices
	kindApprovals
	kindJobs
)

// template identifies a pod template: 0 is none, then A, B, C and so on.
type template uint8

// maxTemplates bounds the templates, and with them the ReplicaSets.
const maxTemplates = 5

// hash is the pod-template-hash of a ReplicaSet, computed by the Deployment controller or by Weir.
type hash struct {
	template template
	weir     bool
}

// pending is a pin that selects no pod.
var pending = hash{template: maxTemplates + 1}

var hashNames = func() (names [2][maxTemplates + 2]string) {
	for t := range template(maxTemplates + 1) {
		names[0][t] = "d" + string('A'+rune(t)-1)
		names[1][t] = "w" + string('A'+rune(t)-1)
	}
	names[1][0], names[0][pending.template] = v1alpha1.PinBoth, decide.PendingRevision
	return names
}()

var setNames = func() (names [2][maxTemplates + 1]string) {
	for i := range names {
		for t := range names[i] {
			names[i][t] = "web-" + hashNames[i][t]
		}
	}
	return names
}()

func (h hash) index() int {
	if h.weir {
		return 1
	}
	return 0
}

// String returns the value of the pod-template-hash label.
func (h hash) String() string { return hashNames[h.index()][h.template] }

// name returns the name of the ReplicaSet with this hash.
func (h hash) name() string { return setNames[h.index()][h.template] }

// hashNamed returns the hash of a revision.
func hashNamed(revision string) hash {
	switch revision {
	case v1alpha1.PinBoth:
		return both
	case decide.PendingRevision:
		return pending
	}
	for i := range hashNames {
		for t := 1; t <= maxTemplates; t++ {
			if hashNames[i][t] == revision {
				return hash{template: template(t), weir: i == 1}
			}
		}
	}
	return hash{}
}

func (t template) String() string { return string('A' + rune(t) - 1) }

// target is the Deployment.
type target struct {
	uid                  int
	generation, observed int64
	template             template
	replicas             int32
	paused, locked       bool
	// mark is the annotation that names who paused the Deployment.
	mark pauser
	// actsPaused is true if the Deployment controller has acknowledged the pause in a condition.
	actsPaused bool
	labelled   bool
	// author made the latest template change. changes counts the template changes.
	author         string
	changes        int
	statusReplicas int32
	created        time.Time
	// changeRef is the annotation weir.dev/change-ref.
	changeRef string
}

// pauser is who has paused the Deployment, as its annotation says.
type pauser uint8

const (
	unmarked pauser = iota
	byWeir
	byRollback
	byUser
)

// pausers are the values of the annotation.
var pausers = [...]string{"", v1alpha1.PausedByWeir, v1alpha1.PausedByRollback, "alice"}

// set is a ReplicaSet.
type set struct {
	id    int32
	rv    int32
	hash  hash
	owner decide.Owner
	// labelled is true if the ReplicaSet's labels match the Deployment's selector.
	labelled, locked      bool
	size, pods, available int32
	created               int64
	token                 int64
	desired, max          int32 // annotations of the Deployment controller, -1 when absent
	crash                 bool
	obstacle              bool
	// faltering is true if available pods have failed on their own. moved is when a pod was last
	// created, removed or became available.
	faltering bool
	moved     time.Time
	ownerUID  int
	failure   podFailure
	// used is true if the ReplicaSet has ever had a pod. Such a pod may never finish terminating.
	used bool
	// late is true if a process with a stale status created the ReplicaSet.
	late bool
	// attached is true if the Deployment controls the ReplicaSet, which still has Weir's label.
	attached bool
	// fullSince is when obstacle last became true.
	fullSince time.Time
}

// sets is all ReplicaSets.
type sets struct {
	list [2 * maxTemplates]set
	n    int
}

// find returns the ReplicaSet with hash h, or nil.
func (s *sets) find(h hash) *set {
	for i := range s.n {
		if s.list[i].hash == h {
			return &s.list[i]
		}
	}
	return nil
}

func (s *sets) byID(id int32) *set {
	for i := range s.n {
		if s.list[i].id == id {
			return &s.list[i]
		}
	}
	return nil
}

func (s *sets) remove(id int32) {
	for i := range s.n {
		if s.list[i].id == id {
			copy(s.list[i:], s.list[i+1:s.n])
			s.n--
			return
		}
	}
}

// route is one route with one rule.
type route struct {
	rv     int32
	split  bool
	weight int32
	// rules is the ID of the routing rules.
	rules string
	// session is the weight at which new sessions go to the canary, or 0 without session affinity.
	session int32
	token   int64
	// accepted is the last generation that the gateway has accepted. served and servedRules are the
	// canary weight and the routing rules in the data plane.
	generation, accepted int32
	served               int32
	servedRules          string
	servedGeneration     int32
	foreign              bool
	// rewrittenAt is the time in the managedFields of the tool that has undone the split.
	rewrittenAt time.Time
	// changed is when Weir last changed the generation.
	changed time.Time
}

// routes is all routes; n is 0 for the native provider.
type routes struct {
	list [2]route
	n    int
	// renamed is true if the routes have their other name.
	renamed bool
}

// service is one Service: the user's or the canary's.
type service struct {
	rv     int32
	exists bool
	// pin is the revision that the Service selects.
	pin   hash
	token int64
	// ownerUID is the Deployment that owns the canary Service.
	ownerUID int
	// ownerRollout is the Rollout that owns the preview Service.
	ownerRollout types.UID
	// hidden is true if the canary Service is hidden from monitoring, because the user's Service
	// selected the same pods when it was last written.
	hidden bool
	// asked is the target port in the user's manifest. targetPort is the actual one.
	asked, targetPort port
	// isLeftBehind is true if a deleted Rollout has left another target port than the user's.
	isLeftBehind bool
}

type services struct {
	user, canary, preview service
	// renames counts how often the user's Service was renamed.
	renames int
}

// slice is the EndpointSlices of one Service.
type slice struct {
	seen  hash
	ready [2 * maxTemplates]struct {
		hash  hash
		ready int32
	}
	n int
}

func (s *slice) count(h hash) int32 {
	for i := range s.n {
		if s.ready[i].hash == h {
			return s.ready[i].ready
		}
	}
	return 0
}

type slicesOf struct {
	user, canary, preview slice
}

// rolloutObject is the Rollout, or none once it is deleted.
type rolloutObject struct {
	exists bool
	v1alpha1.Rollout
	// class and stored are what the spec was resolved from. Both are nil without a class.
	class  *v1alpha1.RolloutClass
	stored *v1alpha1.RolloutSpec
}

// environment is the simulated cluster.
type environment struct {
	// accepted is what users have accepted, and acceptances how often that has ended a hold.
	accepted    []acceptance
	acceptances int

	*faults.Environment
	cfg Config

	rollout   history[rolloutObject]
	target    history[target]
	sets      history[sets]
	routes    history[routes]
	services  history[services]
	slices    history[slicesOf]
	approvals history[[]v1alpha1.Approval]
	jobs      history[[]job]

	lastID    int32
	quality   [maxTemplates + 1]quality
	metricsUp bool
	sight     sight
	incident  incident
	// hasOutage makes every version fail its analysis.
	hasOutage bool
	// pruned marks the templates whose ConfigMap is deleted. pruning is true while a prune is pending.
	pruned  [maxTemplates + 1]bool
	pruning bool
	// kept marks the templates whose new pods get a copy of their ConfigMap.
	kept [maxTemplates + 1]bool
	// configFault is what is wrong with the versioned ConfigMaps.
	configFault versioning.Fault
	// few is true if the canary gets too few requests for a verdict. idle is true if only stable pods get any.
	few, idle bool
	// testsHang keeps smoke tests from finishing. None may start before barredUntil.
	testsHang   bool
	barredUntil time.Time
	// frozen means that the data plane does not follow the routes.
	frozen bool
	// resting is true while the settled state is being checked.
	resting bool
	// resettling is true while CheckRest lets the system settle a second time.
	resettling bool

	dc       deploymentController
	leader   *process
	ledger   ledger
	fleet    fleet
	config   sharedConfig
	balancer balancer
	removal  removal
	// sourceDownSince is zero while the MetricSource answers.
	sourceDownSince time.Time
	// hasNarrowQuery is true while an autoscaler measures only the stable Service.
	hasNarrowQuery bool
	queryWait      queryWait
	// member is nil unless the Rollout is part of a chain.
	member *chain.Member
	// touched is true if an object has changed since the last CheckState.
	touched bool
}

// newEnvironment returns a cluster with a healthy Deployment at template A, and its Rollout.
func newEnvironment(seed uint64, cfg Config) *environment {
	env := &environment{Environment: faults.New(seed), cfg: cfg, metricsUp: !cfg.NoMetrics, few: cfg.Few, idle: cfg.Idle}
	n := cfg.Replicas
	*env.target.next() = target{uid: 1, generation: 1, observed: 1, template: 1, replicas: n, statusReplicas: n, labelled: cfg.Labelled}
	s := env.sets.next()
	if !cfg.Fresh {
		env.lastID++
		s.list[0] = set{id: env.lastID, rv: 1, hash: hash{template: 1}, owner: decide.OwnerTarget, labelled: true, ownerUID: 1,
			size: n, pods: n, available: n, created: env.Now.Unix(), desired: n, max: n + cfg.Surge}
		s.n = 1
	} else {
		env.target.live().observed = 0
		env.target.live().statusReplicas = 0
	}
	r := env.routes.next()
	r.n = cfg.Routes
	for i := range r.n {
		r.list[i] = route{rv: 1, generation: 1, accepted: 1, servedGeneration: 1, changed: env.Now}
		if cfg.Silent {
			r.list[i].accepted = 0
		}
	}
	env.services.next().user = service{rv: 1, exists: true}
	if cfg.PortChanges {
		first := template(1).port()
		env.services.live().user.asked, env.services.live().user.targetPort = first, first
	}
	env.slices.next()
	env.approvals.next()
	env.jobs.next()
	ro := env.rollout.next()
	ro.exists = true
	ro.Name, ro.UID, ro.Generation = "web", "u1", 1
	ro.CreationTimestamp = metav1.NewTime(env.Now)
	ro.Spec = cfg.spec()
	env.ledger.mayRun[1] = true
	env.syncSlices()
	env.configurePods()
	env.balancer.endpoints[0][1].user.lasts = !cfg.Fresh
	env.dc.target, env.dc.sets = env.target.Head(), env.sets.Head()
	env.Others = []faults.Cache{{Kind: kindTarget, Version: &env.dc.target}, {Kind: kindSets, Version: &env.dc.sets}}
	freq := &cfg.Rates
	env.Faults = faults.Rates{Crash: freq.crash, SplitRead: freq.splitRead, LostAnswer: freq.flaky, Depose: freq.depose, Lag: freq.lag, Skew: freq.skew}
	// The order must match the kind constants.
	objects := []interface{ Head() version }{&env.rollout, &env.target, &env.sets, &env.routes, &env.services, &env.slices, &env.approvals}
	if cfg.Tests {
		objects = append(objects, &env.jobs)
	}
	env.Begin(env.start, objects...)
	return env
}

// routed reports whether routes split the traffic.
func (env *environment) routed() bool { return env.cfg.Routes > 0 }

func (env *environment) provider() v1alpha1.TrafficProvider {
	if env.routed() {
		return v1alpha1.ProviderGatewayAPI
	}
	if env.cfg.Switched {
		return v1alpha1.ProviderService
	}
	return v1alpha1.ProviderKubernetes
}

// status returns the newest recorded status.
func (env *environment) status() *v1alpha1.RolloutStatus { return &env.rollout.live().Status }

// stage returns the newest recorded stage.
func (env *environment) stage() v1alpha1.Stage {
	if s := env.status().Release.Stage; s != "" {
		return s
	}
	return v1alpha1.StageIdle
}

// chance returns true with a probability of n in m.
func (env *environment) chance(n, m int) bool { return env.Chance(n, m) }

// log adds a line to the trace.
func (env *environment) log(format string, args ...any) { env.Log(format, args...) }
