package sim

import (
	"cmp"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/cassandra/decide"
	"github.com/weir-dev/weir/rollout/cassandra/ring"
	"github.com/weir-dev/weir/rollout/faults"
	"github.com/weir-dev/weir/rollout/gate"
)

// Limits on the size of an environment.
const (
	maxDatacenters = 3
	maxSets        = 9
	maxNodes       = 9
	maxTemplates   = 6
)

// template identifies a pod template: 0 is none, then A, B, C and so on. All StatefulSets share them.
type template uint8

func (t template) String() string { return string('A' + rune(t) - 1) }

// Precomputed object names.
var (
	datacenterNames = [maxDatacenters]string{"eu", "us", "ap"}
	setNames        [maxSets]string
	revisionNames   [maxSets][maxTemplates + 1]string
	podNames        [maxSets][maxNodes]string
)

func init() {
	for i := range setNames {
		setNames[i] = "r" + string('1'+rune(i))
		for t := range revisionNames[i] {
			if t > 0 {
				revisionNames[i][t] = setNames[i] + "-" + template(t).String()
			}
		}
		for j := range podNames[i] {
			podNames[i][j] = setNames[i] + "-" + string('0'+rune(j))
		}
	}
}

// templateNamed returns the template of a revision.
func templateNamed(revision string) template {
	if revision == "" {
		return 0
	}
	return template(revision[len(revision)-1] - 'A' + 1)
}

// set is a StatefulSet with its status.
type set struct {
	uid, rv              int32
	generation, observed int32
	template             template
	current, update      template
	partition            int32
	replicas             int8
	labelled             bool
	token                int64
	// partitionReset is true if a writer other than Weir has decreased the partition.
	partitionReset bool
	// pushedAt is when a user wrote the template.
	pushedAt time.Time
}

type pod struct {
	uid, rv            int32
	template           template
	ready, terminating bool
	requested          bool
	// changedAt is when readiness last changed. startsAt is when the container will have started or failed.
	changedAt, startsAt time.Time
	// failures counts consecutive container failures.
	failures int8
	// exits counts all exits of the container, and crashes those after Weir had seen the pod rejoin.
	exits, crashes int32
	// failedPods counts the node's consecutive earlier pods that had this template and were deleted unready.
	failedPods int8
	// createdAt is when the pod was created, and startedAt is when Cassandra read its configuration.
	createdAt, startedAt time.Time
	token                int64
	// exitedAt is when the container last exited, and crashedAt when it last did while it was ready.
	exitedAt, crashedAt time.Time
	// exitedAfter is when the process that last exited had started, and sidecarExitedAt is when the sidecar last exited.
	exitedAfter, sidecarExitedAt time.Time
	// isRejoined is true if the last crash came after Weir had updated the pod and seen it rejoin.
	isRejoined bool
	// wasOutdated is true if the StatefulSet had another template at the last crash.
	wasOutdated bool
	// isDoomed is true if the operator deletes the pod instead of letting it start again.
	isDoomed bool
}

// cannotStart reports whether the pod's container has failed three times in a row.
func (p *pod) cannotStart() bool { return !p.ready && p.failures >= 3 }

// hasFailed reports whether the node has failed to start three times in a row, in this pod or in earlier ones.
func (p *pod) hasFailed() bool { return p.cannotStart() || !p.ready && p.failedPods >= 3 }

type sets [maxSets]set

type pods [maxNodes]pod

// owner is the CassandraRollout, or none once it is deleted.
type owner struct {
	exists bool
	v1alpha1.CassandraRollout
}

// The kinds of objects.
const (
	kindOwner = faults.Owner
	kindSets  = faults.Kind(iota)
	kindPods
	kindApprovals
)

// place is the StatefulSet, ordinal and datacenter of a node.
type place struct {
	set        int
	ordinal    int32
	datacenter int
}

// environment is a ring in one Kubernetes cluster, or in one for each datacenter.
type environment struct {
	*faults.Environment
	cfg Config

	owner     faults.Versions[owner]
	sets      faults.Versions[sets]
	pods      faults.Versions[pods]
	approvals faults.Versions[[]v1alpha1.Approval]

	// places is indexed by node, and datacenters by StatefulSet.
	places      []place
	datacenters [maxSets]int
	first       [maxSets]int // the node with ordinal 0 in each StatefulSet
	nsets       int
	// names holds each StatefulSet's index into setNames. Names repeat across regions.
	names [maxSets]int
	// lost marks the regions that Weir cannot reach.
	lost [maxDatacenters]bool
	// majors are the major versions of the templates.
	majors    [maxTemplates + 1]int32
	noMetrics bool
	// hasTask is true while a task outside the ring blocks restarts.
	hasTask bool
	// memories is what a renamed CassandraRollout has left on the StatefulSets.
	memories []decide.Memory
	// jobs are the Jobs that Weir has created. failsNextJob makes the next one fail.
	jobs         []job
	failsNextJob bool
	// freezes says what a Freeze forbids. Only a user ends it.
	freezes gate.Freezes

	nodes     [maxNodes]cassandra
	addressed [maxNodes]addressed
	quality   [maxTemplates + 1]quality
	keyspaces []ring.Keyspace
	// tokens holds each node's ring tokens. owners lists the nodes in token order.
	tokens [maxNodes][tokensPerNode]string
	owners []int
	traffic

	// lead is the leader's reconciler. recoveryStarted is true once Breathe has woken it for the recovery phase.
	lead            *reconciler
	recoveryStarted bool
	controller      struct{ sets, pods faults.Version }
	lastUID         int32
	ledger          ledger
}

// newEnvironment returns a healthy ring at template A, and its CassandraRollout.
func newEnvironment(seed uint64, cfg Config) *environment {
	env := &environment{Environment: faults.New(seed), cfg: cfg, keyspaces: keyspaces[cfg.Factor]}
	now, start := env.Now, env.Now.Add(-time.Hour)
	for t := range env.majors {
		env.majors[t] = cmp.Or(cfg.Major, 5)
	}
	all, pods := env.sets.Next(), env.pods.Next()
	for dc := range cfg.Datacenters {
		for range cfg.Racks {
			i := env.nsets
			env.nsets++
			if env.names[i] = i; cfg.Regions {
				env.names[i] %= cfg.Racks
			}
			env.datacenters[i], env.first[i] = dc, len(env.places)
			all[i] = set{uid: int32(i) + 1, rv: 1, generation: 1, observed: 1, template: 1, current: 1, update: 1, replicas: int8(cfg.Nodes), partitionReset: true}
			for o := range int32(cfg.Nodes) {
				n := len(env.places)
				env.places = append(env.places, place{set: i, ordinal: o, datacenter: dc})
				env.lastUID++
				pods[n] = pod{uid: env.lastUID, rv: 1, template: 1, ready: true, changedAt: start, createdAt: start}
				env.ledger.had[n] = 1
				env.nodes[n] = cassandra{up: true, major: env.majors[1], host: n, generation: start.Unix() + int64(n)}
			}
		}
	}
	env.assignTokens()
	env.ledger.datacenterOf = map[string]string{}
	env.approvals.Next()
	o := env.owner.Next()
	o.exists = true
	o.Name, o.UID, o.Generation, o.CreationTimestamp = "shop", "u1", 1, metav1.NewTime(now)
	o.Spec = cfg.spec()
	env.controller.sets, env.controller.pods = env.sets.Head(), env.pods.Head()
	env.Others = []faults.Cache{{Kind: kindSets, Version: &env.controller.sets}, {Kind: kindPods, Version: &env.controller.pods}}
	env.Begin(func(p *faults.Process) faults.Reconciler {
		env.lead = &reconciler{Process: p, env: env, ring: ring.New(ring.Normal)}
		return env.lead
	}, &env.owner, &env.sets, &env.pods, &env.approvals)
	return env
}

// status returns the newest recorded status.
func (env *environment) status() *v1alpha1.CassandraRolloutStatus { return &env.owner.Live().Status }

func stageOf(st *v1alpha1.CassandraRolloutStatus) v1alpha1.Stage {
	if st.Release.Stage == "" {
		return v1alpha1.StageIdle
	}
	return st.Release.Stage
}

// nodeNamed returns the node for a name in a transcript, such as r1-0 or us/r1-0.
func (env *environment) nodeNamed(name string) int {
	return env.first[env.setNamed(name[:len(name)-2])] + int(name[len(name)-1]-'0')
}

// setNamed returns the StatefulSet for a name in a transcript, such as r1 or us/r1.
func (env *environment) setNamed(name string) int {
	datacenter, set := path.Split(name)
	return env.setOf(path.Clean(datacenter), set)
}

// setOf returns the index of a StatefulSet, given its name or the name of one of its pods.
func (env *environment) setOf(datacenter, name string) int {
	i := int(name[1] - '1')
	if env.cfg.Regions {
		i += env.cfg.Racks * slices.Index(datacenterNames[:], datacenter)
	}
	return i
}

func (env *environment) nodeOf(datacenter, pod string) int {
	return env.first[env.setOf(datacenter, pod)] + int(pod[len(pod)-1]-'0')
}

// restartIn returns the restart of a node in st, or nil.
func (env *environment) restartIn(st *v1alpha1.CassandraRolloutStatus, node int) *v1alpha1.RestartingNode {
	return st.RestartOf(datacenterNames[env.places[node].datacenter], env.podName(node))
}

// isRestarting reports whether the newest status lists a node as restarting.
func (env *environment) isRestarting(node int) bool { return env.restartIn(env.status(), node) != nil }

func (env *environment) setName(i int) string { return setNames[env.names[i]] }

func (env *environment) podName(node int) string {
	at := &env.places[node]
	return podNames[env.names[at.set]][at.ordinal]
}

// allowed returns the lowest partition that the newest status allows for StatefulSet i.
func (env *environment) allowed(i int) int32 { return env.allowedIn(env.status(), i) }

func (env *environment) allowedIn(st *v1alpha1.CassandraRolloutStatus, i int) int32 {
	if k := env.knownIn(st, i); k != nil && k.Partition != nil {
		return *k.Partition
	}
	return decide.Held
}

// known returns the entry for StatefulSet i in the newest status, or nil.
func (env *environment) known(i int) *v1alpha1.StatefulSetStatus { return env.knownIn(env.status(), i) }

func (env *environment) knownIn(st *v1alpha1.CassandraRolloutStatus, i int) *v1alpha1.StatefulSetStatus {
	for d := range st.Datacenters {
		for s := range st.Datacenters[d].StatefulSets {
			if k := &st.Datacenters[d].StatefulSets[s]; env.setOf(st.Datacenters[d].Name, k.Name) == i {
				return k
			}
		}
	}
	return nil
}

var podUIDs = func() (names [4096]types.UID) {
	for i := range names {
		names[i] = types.UID("p" + strings.Repeat("x", i%7) + string(rune('0'+i%10)) + string(rune('a'+i/10%26)) + string(rune('a'+i/260%26)))
	}
	return names
}()

// podUID converts a pod's serial number to its Kubernetes UID.
func podUID(n int32) types.UID {
	if n == 0 {
		return ""
	}
	return podUIDs[int(n)%len(podUIDs)]
}

// Config describes the ring, the spec and the fault rates of one schedule.
type Config struct {
	Datacenters, Racks, Nodes int
	// Factor is the replication factor of the keyspace shop in each datacenter.
	Factor int
	Allow  bool
	// ByRack sets spec.restartBy. SplitRacks puts the first node of each StatefulSet in a rack of its own.
	ByRack, SplitRacks bool
	// Pause is spec.pauseAfterNode, and Deadline is spec.progressDeadline.
	Pause, Deadline v1alpha1.Duration
	// HintWindow is how long a node may be down without missing writes.
	HintWindow time.Duration
	// Parallel sets podManagementPolicy: Parallel on all StatefulSets.
	Parallel   bool
	Kubernetes version
	// Policy is true if admission holds new templates. Otherwise admission rejects them while a
	// partition is open.
	Policy  bool
	Steps   []v1alpha1.CassandraStep
	Between *v1alpha1.Gates
	Mutant  Mutant
	// LastSteps, if set, replaces Steps in the last datacenter.
	LastSteps []v1alpha1.CassandraStep
	// Regions puts each datacenter into a cluster of its own.
	Regions bool
	// Major is the ring's initial major version. If it is 0, all templates have version 5. Untagged
	// hides the version from image tags.
	Major    int32
	Untagged bool
	// OnFailure is empty if there is no analysis.
	OnFailure v1alpha1.FailurePolicy
	// Operator deletes a pod as soon as Cassandra has failed in it, as cass-operator does.
	Operator bool
	// SharedConfig gives each StatefulSet a ConfigMap that users edit in place with each template.
	SharedConfig bool
	// ConfigHasChecksum puts its checksum into the templates. The ConfigMap then decides whether a node starts.
	ConfigHasChecksum bool
	// Relabels makes C and D differ from B only in an informational label.
	Relabels bool
	// Edits lets users change the gates and the order of datacenters.
	Edits bool
	// LateFaults adds templates whose nodes crash after they have rejoined or lack their data, compactions and rejections.
	LateFaults bool
	// IsChangeGood is true if no failure of a node comes from a template.
	IsChangeGood bool
	// ChangesSidecar makes each template change the sidecar too.
	ChangesSidecar bool
	// Checksums makes all templates change the same field, to another value in each datacenter.
	Checksums bool
	// Fields makes the templates differ in several fields: see severalFields.
	Fields bool
	// FollowsFields enables K27 and K28, which need pushes that Weir sees one by one.
	FollowsFields bool
	// Jobs sets all of spec.jobs.
	Jobs bool
	// Fast speeds up the simulation, mostly in the recovery phase. It skips polls that cannot find
	// anything new, and runs Kubernetes without waiting for Weir.
	Fast bool
	// Cooperative makes users fix all faults and approve all gates after the fault phase.
	Cooperative bool
	Rates       faultRates
}

// version is a range of Kubernetes versions whose StatefulSet controllers behave alike.
type version uint8

const (
	before135 version = iota
	early135          // 1.35.0 to 1.35.3
	from137
	versions
)

func (c *Config) spec() v1alpha1.CassandraRolloutSpec {
	spec := v1alpha1.CassandraRolloutSpec{Steps: c.Steps, Between: c.Between, PauseAfterNode: c.Pause, ProgressDeadline: c.Deadline}
	if c.Jobs {
		spec.Jobs = allJobs
	}
	if c.ByRack {
		spec.RestartBy = v1alpha1.RestartByRack
	}
	for i := range c.Datacenters {
		spec.Datacenters = append(spec.Datacenters, v1alpha1.CassandraDatacenter{Name: datacenterNames[i]})
		if c.Regions {
			spec.Datacenters[i].ClusterRef = &v1alpha1.ClusterReference{Name: datacenterNames[i]}
		}
	}
	spec.Datacenters[c.Datacenters-1].Steps = c.LastSteps
	if c.OnFailure != "" {
		spec.Analysis, spec.OnFailure = &v1alpha1.Analysis{}, c.OnFailure
	}
	if c.Allow {
		spec.AllowUnavailable = []string{"*"}
	}
	return spec
}

// randomConfig draws a ring of at most nine nodes, most of which can be rolled.
func randomConfig(r *rand.Rand) Config {
	c := Config{Datacenters: 1 + r.IntN(3), Racks: 1 + r.IntN(3), Nodes: 1 + r.IntN(3), Factor: 3}
	for c.Datacenters*c.Racks > maxSets || c.Datacenters*c.Racks*c.Nodes > maxNodes {
		c.Datacenters, c.Racks, c.Nodes = 1+r.IntN(3), 1+r.IntN(3), 1+r.IntN(3)
	}
	if c.Racks*c.Nodes < 3 {
		c.Allow = r.IntN(8) > 0
	} else if r.IntN(16) == 0 {
		c.Factor = 1 + r.IntN(2)
	}
	c.Parallel, c.Kubernetes, c.Policy = r.IntN(2) == 0, version(r.IntN(int(versions))), r.IntN(4) > 0
	c.Steps = stepLists[r.IntN(len(stepLists))]
	if r.IntN(2) == 0 {
		c.Between = &v1alpha1.Gates{Approvals: []v1alpha1.ApprovalGate{{Name: "next"}}}
	}
	c.HintWindow = []time.Duration{20 * time.Minute, 3 * time.Hour}[r.IntN(2)]
	c.Rates, c.Cooperative = randomFaultRates(r), r.IntN(3) > 0
	c.Regions, c.Fast = r.IntN(2) == 0, r.IntN(16) > 0
	if r.IntN(4) == 0 {
		c.Major, c.Untagged = 4+r.Int32N(5)/4, r.IntN(3) == 0
	}
	c.OnFailure = [8]v1alpha1.FailurePolicy{v1alpha1.FailureHold, v1alpha1.FailureRollback}[r.IntN(8)]
	c.ByRack, c.SplitRacks = r.IntN(3) == 0, r.IntN(4) == 0
	if r.IntN(10) == 0 { // Few of the rings above have racks that may restart at once.
		c.Datacenters, c.Racks, c.Nodes, c.ByRack, c.Parallel = 1, 3, 2+r.IntN(2), true, true
	}
	if r.IntN(16) == 0 {
		c.Pause = "1m"
	}
	return c
}
