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
)

// Bounds of a world.
const (
	maxDatacenters = 3
	maxSets        = 9
	maxNodes       = 9
	maxTemplates   = 6
)

// template of a StatefulSet: 0 is none, then A, B, C and so on. All sets get the same ones.
type template uint8

func (t template) String() string { return string('A' + rune(t) - 1) }

// The names of everything, made once.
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

// templateNamed is the template of a revision.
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
	stamp                int64
	// loose says that somebody other than Weir has lowered the partition.
	loose bool
}

// pod of a node.
type pod struct {
	uid, rv            int32
	template           template
	ready, terminating bool
	requested          bool
	// changedAt is when it became ready or stopped being so, and startsAt when its container
	// will have started or failed.
	changedAt, startsAt time.Time
	// failures of its container in a row.
	failures int8
	stamp    int64
}

// cannotStart says that the pod's container has ended three times.
func (p *pod) cannotStart() bool { return !p.ready && p.failures >= 3 }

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

// place is the set and the ordinal of a node.
type place struct {
	set        int
	ordinal    int32
	datacenter int
}

// World is a ring in one Kubernetes cluster, or in one for each datacenter.
type World struct {
	*faults.World
	cfg Config

	owner     faults.Versions[owner]
	sets      faults.Versions[sets]
	pods      faults.Versions[pods]
	approvals faults.Versions[[]v1alpha1.Approval]

	// places of the nodes, and the sets' datacenters.
	places      []place
	datacenters [maxSets]int
	first       [maxSets]int // node of each set with ordinal 0
	nsets       int
	// names are the indexes of the sets' names, which repeat in each region.
	names [maxSets]int
	// lost regions cannot be reached by Weir.
	lost [maxDatacenters]bool
	// majors are the major versions of the templates.
	majors [maxTemplates + 1]int32
	// blind says that there are no metrics.
	blind bool
	// hasTask says that something outside the ring keeps nodes from restarting.
	hasTask bool

	nodes     [maxNodes]cassandra
	addressed [maxNodes]addressed
	quality   [maxTemplates + 1]quality
	keyspaces []ring.Keyspace
	// tokens of each node, and owners the nodes in the order of their tokens.
	tokens [maxNodes][tokensPerNode]string
	owners []int
	traffic

	// lead is the shell of the leader. calmed says that it knows of the calm.
	lead       *shell
	calmed     bool
	controller struct{ sets, pods faults.Version }
	lastUID    int32
	ledger     ledger
}

// newWorld makes a ring at template A, all up, and its CassandraRollout.
func newWorld(seed uint64, cfg Config) *World {
	w := &World{World: faults.New(seed), cfg: cfg, keyspaces: keyspaces[cfg.Factor]}
	now, start := w.Now, w.Now.Add(-time.Hour)
	for t := range w.majors {
		w.majors[t] = cmp.Or(cfg.Major, 5)
	}
	all, pods := w.sets.Next(), w.pods.Next()
	for dc := range cfg.Datacenters {
		for range cfg.Racks {
			i := w.nsets
			w.nsets++
			if w.names[i] = i; cfg.Regions {
				w.names[i] %= cfg.Racks
			}
			w.datacenters[i], w.first[i] = dc, len(w.places)
			all[i] = set{uid: int32(i) + 1, rv: 1, generation: 1, observed: 1, template: 1, current: 1, update: 1, replicas: int8(cfg.Nodes), loose: true}
			for o := range int32(cfg.Nodes) {
				n := len(w.places)
				w.places = append(w.places, place{set: i, ordinal: o, datacenter: dc})
				w.lastUID++
				pods[n] = pod{uid: w.lastUID, rv: 1, template: 1, ready: true, changedAt: start}
				w.ledger.had[n] = 1
				w.nodes[n] = cassandra{up: true, major: w.majors[1], host: n, generation: start.Unix() + int64(n)}
			}
		}
	}
	w.assignTokens()
	w.approvals.Next()
	o := w.owner.Next()
	o.exists = true
	o.Name, o.UID, o.Generation, o.CreationTimestamp = "shop", "u1", 1, metav1.NewTime(now)
	o.Spec = cfg.spec()
	w.controller.sets, w.controller.pods = w.sets.Head(), w.pods.Head()
	w.Others = []faults.Cache{{Kind: kindSets, Version: &w.controller.sets}, {Kind: kindPods, Version: &w.controller.pods}}
	w.Begin(func(p *faults.Process) faults.Shell {
		w.lead = &shell{Process: p, w: w, ring: ring.New(ring.Normal)}
		return w.lead
	}, &w.owner, &w.sets, &w.pods, &w.approvals)
	return w
}

// status is the newest record.
func (w *World) status() *v1alpha1.CassandraRolloutStatus { return &w.owner.Live().Status }

func stageOf(st *v1alpha1.CassandraRolloutStatus) v1alpha1.Stage {
	if st.Release.Stage == "" {
		return v1alpha1.StageIdle
	}
	return st.Release.Stage
}

// nodeNamed finds a node as transcripts name it: r1-0, or us/r1-0.
func (w *World) nodeNamed(name string) int {
	return w.first[w.setNamed(name[:len(name)-2])] + int(name[len(name)-1]-'0')
}

// setNamed finds a set as transcripts name it: r1, or us/r1.
func (w *World) setNamed(name string) int {
	datacenter, set := path.Split(name)
	return w.setOf(path.Clean(datacenter), set)
}

// setOf finds a set by its name, or that of one of its pods.
func (w *World) setOf(datacenter, name string) int {
	i := int(name[1] - '1')
	if w.cfg.Regions {
		i += w.cfg.Racks * slices.Index(datacenterNames[:], datacenter)
	}
	return i
}

func (w *World) nodeOf(datacenter, pod string) int {
	return w.first[w.setOf(datacenter, pod)] + int(pod[len(pod)-1]-'0')
}

// restartIn returns what a record says of the restart of a node, or nil.
func (w *World) restartIn(st *v1alpha1.CassandraRolloutStatus, node int) *v1alpha1.RestartingNode {
	return st.RestartOf(datacenterNames[w.places[node].datacenter], w.podName(node))
}

// isRestarting reports whether the newest record names a node.
func (w *World) isRestarting(node int) bool { return w.restartIn(w.status(), node) != nil }

func (w *World) setName(i int) string { return setNames[w.names[i]] }

func (w *World) podName(node int) string {
	at := &w.places[node]
	return podNames[w.names[at.set]][at.ordinal]
}

// allowed is the partition that the newest record allows.
func (w *World) allowed(i int) int32 { return w.allowedIn(w.status(), i) }

func (w *World) allowedIn(st *v1alpha1.CassandraRolloutStatus, i int) int32 {
	if k := w.knownIn(st, i); k != nil && k.Partition != nil {
		return *k.Partition
	}
	return decide.Held
}

// known is what the newest record says of a set.
func (w *World) known(i int) *v1alpha1.StatefulSetStatus { return w.knownIn(w.status(), i) }

func (w *World) knownIn(st *v1alpha1.CassandraRolloutStatus, i int) *v1alpha1.StatefulSetStatus {
	for d := range st.Datacenters {
		for s := range st.Datacenters[d].StatefulSets {
			if k := &st.Datacenters[d].StatefulSets[s]; w.setOf(st.Datacenters[d].Name, k.Name) == i {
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

// podUID is the UID of a pod as people see it.
func podUID(n int32) types.UID {
	if n == 0 {
		return ""
	}
	return podUIDs[int(n)%len(podUIDs)]
}

// Config is what a schedule is about.
type Config struct {
	Datacenters, Racks, Nodes int
	// Factor is the replication factor of the keyspace shop in each datacenter.
	Factor int
	Allow  bool
	// ByRack is spec.restartBy. With SplitRacks, the first node of each set is a rack of its own.
	ByRack, SplitRacks bool
	// Pause is spec.pauseAfterNode.
	Pause v1alpha1.Duration
	// HintWindow is for how long a node may be down and miss no writes.
	HintWindow time.Duration
	// Parallel is the management policy of all sets, and Kubernetes its version.
	Parallel   bool
	Kubernetes version
	// Policy says that admission holds new templates. Without it templates are refused while
	// a partition is lowered.
	Policy  bool
	Steps   []v1alpha1.CassandraStep
	Between *v1alpha1.Gates
	Mutant  Mutant
	// Regions puts each datacenter into a cluster of its own.
	Regions bool
	// Major is the version that the ring starts with; 0 for a ring in which all templates have 5.
	// Untagged images do not show it.
	Major    int32
	Untagged bool
	// OnFailure is empty where there is no analysis.
	OnFailure v1alpha1.FailurePolicy
	// Brisk saves time, mostly in the calm: it leaves out polls that can find nothing new, and
	// Kubernetes acts without waiting for Weir.
	Brisk bool
	// Kind says that people mend and approve everything when the storm is over.
	Kind bool
	// Weather is how often things happen.
	Weather weather
}

// version of Kubernetes, as far as its StatefulSet controllers differ.
type version uint8

const (
	before135 version = iota
	early135          // 1.35.0 to 1.35.3
	from137
	versions
)

func (c *Config) spec() v1alpha1.CassandraRolloutSpec {
	spec := v1alpha1.CassandraRolloutSpec{Steps: c.Steps, Between: c.Between, PauseAfterNode: c.Pause}
	if c.ByRack {
		spec.RestartBy = v1alpha1.RestartByRack
	}
	for i := range c.Datacenters {
		spec.Datacenters = append(spec.Datacenters, v1alpha1.CassandraDatacenter{Name: datacenterNames[i]})
		if c.Regions {
			spec.Datacenters[i].ClusterRef = &v1alpha1.ClusterReference{Name: datacenterNames[i]}
		}
	}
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
	c.Weather, c.Kind = randomWeather(r), r.IntN(3) > 0
	c.Regions, c.Brisk = r.IntN(2) == 0, r.IntN(16) > 0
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
