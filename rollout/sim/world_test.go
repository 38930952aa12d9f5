package sim

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/decide"
	"github.com/weir-dev/weir/rollout/faults"
)

// version numbers the states of one kind of objects.
type version = faults.Version

// history is the newest states of one kind of objects.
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

// template of the workload: 0 is none, then A, B, C and so on.
type template uint8

// maxTemplates bounds the templates, and with them the ReplicaSets.
const maxTemplates = 5

// hash of a ReplicaSet: of the Deployment's own scheme, or of Weir's.
type hash struct {
	template template
	weir     bool
}

var hashNames = func() (names [2][maxTemplates + 1]string) {
	for t := range template(maxTemplates + 1) {
		names[0][t] = "d" + string('A'+rune(t)-1)
		names[1][t] = "w" + string('A'+rune(t)-1)
	}
	names[1][0] = v1alpha1.PinBoth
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

// String is the value of the label pod-template-hash.
func (h hash) String() string { return hashNames[h.index()][h.template] }

// name of the ReplicaSet with this hash.
func (h hash) name() string { return setNames[h.index()][h.template] }

// hashNamed is the hash of a revision.
func hashNamed(revision string) hash {
	if revision == v1alpha1.PinBoth {
		return both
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
	paused, vetoed       bool
	// mark says whose pause it is.
	mark pauser
	// actsPaused is the condition by which the controller says what it has seen.
	actsPaused bool
	labelled   bool
	// author of the newest change, and the number of changes of the template.
	author  string
	changes int
	// statusReplicas as the controller last wrote it.
	statusReplicas int32
	created        time.Time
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
	// labelled: its labels match the Deployment's selector.
	labelled, vetoed      bool
	size, pods, available int32
	created               int64
	stamp                 int64
	desired, max          int32 // annotations of the Deployment controller, -1 when absent
	crash                 bool
	obstacle              bool
	// faltering: pods that served have failed by themselves. moved is when its pods last came,
	// got available or went.
	faltering bool
	moved     time.Time
	ownerUID  int
	failure   podFailure
	// used says that it has had a pod. Pods take long to end, some for ever.
	used bool
	// late means that a process created it by a record that was no longer the newest.
	late bool
}

// sets is all ReplicaSets.
type sets struct {
	list [2 * maxTemplates]set
	n    int
}

// find gives the set of a hash, nil if there is none.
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
	// extras by their ID.
	extras string
	// session is the weight at which users are drawn, 0 for none.
	session int32
	stamp   int64
	// generation, and the one that the gateway has accepted. served is the weight
	// that its data plane sends to the canary, and servedExtras what else it does.
	generation, accepted int32
	served               int32
	servedExtras         string
	servedGeneration     int32
	foreign              bool
	// changed is when it got its generation.
	changed time.Time
}

// routes is all routes; n is 0 for the native provider.
type routes struct {
	list [2]route
	n    int
}

// service is one Service: the user's or the canary's.
type service struct {
	rv     int32
	exists bool
	// pin is the revision that it is narrowed to.
	pin   hash
	stamp int64
	// ownerUID is the Deployment with which the canary's Service goes.
	ownerUID int
	// ownerRollout is the Rollout with which the preview goes.
	ownerRollout types.UID
	// hidden says that the canary's Service was last written while the user's took its
	// pods as well, and so without what monitoring finds it by.
	hidden bool
	// asked is where its user has it lead, and lead where it does.
	asked, lead port
}

// services: the user's, its twin, and the preview.
type services struct {
	user, canary, preview service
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
}

// World is the cluster.
type World struct {
	*faults.World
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
	// hasOutage says that whichever version has the traffic fails.
	hasOutage bool
	// pruned says of which templates the ConfigMap is gone; pruning says that old ones are
	// about to be taken away.
	pruned  [maxTemplates + 1]bool
	pruning bool
	// few says that the canary gets too few requests for a verdict, and idle that it gets
	// none while stable pods do.
	few, idle bool
	// testsHang says that smoke tests do not end, and barredUntil how long none may begin.
	testsHang   bool
	barredUntil time.Time
	// frozen means that the data plane does not follow the routes.
	frozen bool
	// resting says that nothing moves any more.
	resting bool
	// lookedAgain says that the calm goes on after the leader was called once more.
	lookedAgain bool

	dc     deploymentController
	leader *process
	ledger ledger
	// touched says that something changed since the last look at the state.
	touched bool
}

// newWorld makes a cluster with one Deployment at template A, all up, and its
// Rollout.
func newWorld(seed uint64, cfg Config) *World {
	w := &World{World: faults.New(seed), cfg: cfg, metricsUp: !cfg.Blind, few: cfg.Few, idle: cfg.Idle}
	n := cfg.Replicas
	*w.target.next() = target{uid: 1, generation: 1, observed: 1, template: 1, replicas: n, statusReplicas: n, labelled: cfg.Labelled}
	s := w.sets.next()
	if !cfg.Fresh {
		w.lastID++
		s.list[0] = set{id: w.lastID, rv: 1, hash: hash{template: 1}, owner: decide.OwnerTarget, labelled: true, ownerUID: 1,
			size: n, pods: n, available: n, created: w.Now.Unix(), desired: n, max: n + cfg.Surge}
		s.n = 1
	} else {
		w.target.live().observed = 0
		w.target.live().statusReplicas = 0
	}
	r := w.routes.next()
	r.n = cfg.Routes
	for i := range r.n {
		r.list[i] = route{rv: 1, generation: 1, accepted: 1, servedGeneration: 1, changed: w.Now}
		if cfg.Silent {
			r.list[i].accepted = 0
		}
	}
	w.services.next().user = service{rv: 1, exists: true}
	if cfg.Turns {
		first := template(1).port()
		w.services.live().user.asked, w.services.live().user.lead = first, first
	}
	w.slices.next()
	w.approvals.next()
	w.jobs.next()
	ro := w.rollout.next()
	ro.exists = true
	ro.Name, ro.UID, ro.Generation = "web", "u1", 1
	ro.CreationTimestamp = metav1.NewTime(w.Now)
	ro.Spec = cfg.spec()
	w.ledger.blessed[1] = true
	w.syncSlices()
	w.dc.target, w.dc.sets = w.target.Head(), w.sets.Head()
	w.Others = []faults.Cache{{Kind: kindTarget, Version: &w.dc.target}, {Kind: kindSets, Version: &w.dc.sets}}
	we := &cfg.Weather
	w.Faults = faults.Rates{Crash: we.crash, SplitRead: we.splitRead, LostAnswer: we.flaky, Depose: we.depose, Lag: we.lag, Skew: we.skew}
	// In the order of the kinds.
	objects := []interface{ Head() version }{&w.rollout, &w.target, &w.sets, &w.routes, &w.services, &w.slices, &w.approvals}
	if cfg.Tests {
		objects = append(objects, &w.jobs)
	}
	w.Begin(w.start, objects...)
	return w
}

// routed says whether the traffic is split by routes.
func (w *World) routed() bool { return w.cfg.Routes > 0 }

// provider of the traffic.
func (w *World) provider() v1alpha1.TrafficProvider {
	if w.routed() {
		return v1alpha1.ProviderGatewayAPI
	}
	if w.cfg.Switched {
		return v1alpha1.ProviderService
	}
	return v1alpha1.ProviderKubernetes
}

// status is the newest recorded status.
func (w *World) status() *v1alpha1.RolloutStatus { return &w.rollout.live().Status }

// stage is the newest recorded stage.
func (w *World) stage() v1alpha1.Stage {
	if s := w.status().Release.Stage; s != "" {
		return s
	}
	return v1alpha1.StageIdle
}

// chance is true with a probability of n in m.
func (w *World) chance(n, m int) bool { return w.Chance(n, m) }

// log adds a line to the trace.
func (w *World) log(format string, args ...any) { w.Log(format, args...) }
