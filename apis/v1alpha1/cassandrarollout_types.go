package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// CassandraRollout rolls out changes to the StatefulSets of a Cassandra ring, one
// datacenter at a time and, by default, one node at a time. A node restarts only while all
// other nodes are up and connected. You keep managing the StatefulSets yourself.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:shortName=wcr,categories=weir
// +kubebuilder:printcolumn:name="Status",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name="Datacenter",type=string,JSONPath=`.status.datacenter`
// +kubebuilder:printcolumn:name="Updated",type=string,JSONPath=`.status.updated`
// +kubebuilder:printcolumn:name="Waiting For",type=string,JSONPath=`.status.waitingFor`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Message",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
// +kubebuilder:validation:XValidation:rule="self.metadata.name != 'off'",message="metadata.name may not be off: the label weir.dev/rollout=off takes a StatefulSet out of Weir's hands"
// +kubebuilder:validation:XValidation:rule="size(self.metadata.name) <= 52",message="metadata.name may have at most 52 characters: choose a shorter one"
// +kubebuilder:validation:XValidation:rule="!has(oldSelf.status) || !has(oldSelf.status.release) || !has(oldSelf.status.release.stage) || !(oldSelf.status.release.stage in ['Progressing', 'RollingBack']) || oldSelf.spec.datacenters.all(d, d in self.spec.datacenters || has(oldSelf.status.datacenters) && !oldSelf.status.datacenters.exists(s, s.name == d.name && has(s.statefulSets) && s.statefulSets.exists(k, has(k.from))))",message="a datacenter with a new template may not change while a release is under way: wait until it has ended, or abort it first. To abort it, run 'kubectl weir abort wcr/NAME', and apply again when the rollback has ended",fieldPath=".spec.datacenters"
type CassandraRollout struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec lists the datacenters of the ring and configures releases.
	// +required
	Spec CassandraRolloutSpec `json:"spec"`
	// status is the observed state. Only the controller writes it.
	// +optional
	Status CassandraRolloutStatus `json:"status,omitzero"`
}

// CassandraRolloutList is a list of CassandraRollouts.
//
// +kubebuilder:object:root=true
type CassandraRolloutList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []CassandraRollout `json:"items"`
}

// CassandraRolloutSpec lists the datacenters of a ring and configures releases.
//
// +kubebuilder:validation:XValidation:rule="!has(self.steps) || !has(self.between) || !has(self.between.approvals) || self.between.approvals.all(b, self.steps.all(s, !has(s.gates) || !has(s.gates.approvals) || s.gates.approvals.all(a, a.name != b.name)))",message="the name of an approval may be there only once in steps and between, since an Approval names its gate: rename one of them",fieldPath=".between"
// +kubebuilder:validation:XValidation:rule="has(self.analysis) || !has(self.steps) || self.steps.all(s, !has(s.gates) || !has(s.gates.analysis))",message="gates.analysis needs spec.analysis: add it, or use hold and approvals",fieldPath=".steps"
type CassandraRolloutSpec struct {
	// datacenters lists every datacenter of the ring, in the order in which releases update
	// them. During a release, you cannot edit or remove one that has a new template.
	// +required
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	Datacenters []CassandraDatacenter `json:"datacenters"`

	// steps run in each datacenter. A step restarts nodes until enough are updated, and then waits for
	// its gates. If the last step is not 100%, Weir adds one that is. Defaults to one node and then all
	// nodes, with a soak time of 5m after each step.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=10
	// +kubebuilder:validation:XValidation:rule="self.map(s, type(s.nodes) == int ? int(s.nodes) : 0).filter(n, n > 0).isSorted()",message="nodes may not go down: each step says how many nodes are new by then, those of the steps before among them"
	// +kubebuilder:validation:XValidation:rule="self.all(s, !has(s.name) || self.exists_one(t, has(t.name) && t.name == s.name))",message="the name of a step may be there only once: rename one of the steps, or omit its name"
	// +kubebuilder:validation:XValidation:rule="self.all(s, !has(s.gates) || !has(s.gates.approvals) || s.gates.approvals.all(a, self.exists_one(t, has(t.gates) && has(t.gates.approvals) && t.gates.approvals.exists(b, b.name == a.name))))",message="the name of an approval may be there only once in all steps, since an Approval names its gate: rename one of them"
	Steps []CassandraStep `json:"steps,omitempty"`

	// between lists the gates that must pass before the next datacenter starts. Defaults to a soak
	// time of 1h. For no gates, set hold to 0s.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!has(self.analysis)",message="there is no analysis between datacenters: put it in a step, or use hold and approvals",fieldPath=".analysis"
	// +kubebuilder:validation:XValidation:rule="!has(self.jobs)",message="a CassandraRollout runs no jobs as gates: use spec.jobs",fieldPath=".jobs"
	// +kubebuilder:validation:XValidation:rule="!has(self.approvals) || self.approvals.all(a, !(a.name in ['unhealthy', 'irreversible', 'repaired', 'schema-frozen']))",message="unhealthy, irreversible, repaired and schema-frozen are approvals that Weir itself asks for: give yours another name",fieldPath=".approvals"
	Between *Gates `json:"between,omitempty"`

	// jobs run a command for each node, such as a snapshot before its restart. They need the chart value
	// jobGates.enabled.
	// +optional
	Jobs *CassandraJobs `json:"jobs,omitempty"`

	// restartBy is Node or Rack. With Rack, the nodes of a rack restart together if every token
	// range of every keyspace keeps its quorum without that rack. The first node of a datacenter
	// still restarts alone. Defaults to Node.
	// +optional
	RestartBy RestartUnit `json:"restartBy,omitempty"`

	// pauseAfterNode is how long a node must be ready before the next one restarts, so that
	// clients reconnect and caches warm up. If minReadySeconds of its StatefulSet is longer,
	// that applies. Defaults to no pause.
	// +optional
	PauseAfterNode Duration `json:"pauseAfterNode,omitempty"`

	// analysis compares the metrics of the updated nodes of a datacenter with those of its
	// other nodes, while a step waits for its gates.
	// +optional
	Analysis *Analysis `json:"analysis,omitempty"`

	// onFailure is what happens when the analysis fails. Hold stops the release and leaves
	// the updated nodes running. Rollback also restarts the updated nodes of the current
	// datacenter with their old template. Defaults to Hold.
	// +optional
	OnFailure FailurePolicy `json:"onFailure,omitempty"`

	// allowUnavailable lists keyspaces that may lose their quorum while a node restarts. This
	// happens with replication factor 1 or 2. "*" allows all keyspaces, which a single-node
	// ring needs.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=48
	AllowUnavailable []string `json:"allowUnavailable,omitempty"`

	// cql configures how Weir connects to the nodes. Defaults to port 9042 with no password
	// and no TLS.
	// +optional
	CQL *CassandraCQL `json:"cql,omitempty"`

	// progressDeadline is how long a node may take to restart before the release reports Held.
	// Weir does not stop the node, because it may be replaying its commit log. The time during
	// which a region is unreachable does not count. Defaults to 30m.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!self.matches('^[0hms]*$')",message="progressDeadline must be longer than zero: omit it for 30m"
	ProgressDeadline Duration `json:"progressDeadline,omitempty"`

	// readyWhen controls whether tools such as Helm and Flux wait for a release. With Started,
	// Ready is True during a release, so they do not. With Promoted, Ready is Unknown and
	// Reconciling is True until all nodes are updated, and Stalled is True after a rollback.
	// Defaults to Started, whatever the chart's value readyWhen is.
	// +optional
	ReadyWhen ReadyWhen `json:"readyWhen,omitempty"`

	// syncID is any text that changes with every push, such as Helm's release revision or a
	// commit hash. It starts nothing. A change gives this object a new generation, so tools do not
	// take the status from before the push for the result of the push.
	// +optional
	// +kubebuilder:validation:MaxLength=512
	SyncID string `json:"syncID,omitempty"`

	// paused prevents further restarts of healthy nodes, also in a rollback, unless a user aborts the release
	// during the pause. A restart that has begun is completed.
	// +optional
	Paused bool `json:"paused,omitempty"`

	// notifications lists the Channels that report releases. Defaults to the cluster's
	// default Channels.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	Notifications []Notification `json:"notifications,omitempty"`
}

// RestartUnit is the group of nodes that restarts at a time.
//
// +kubebuilder:validation:Enum=Node;Rack
type RestartUnit string

// Values of RestartUnit.
const (
	RestartByNode RestartUnit = "Node"
	RestartByRack RestartUnit = "Rack"
)

// CassandraDatacenter is one datacenter of the ring.
type CassandraDatacenter struct {
	// name is the name of the datacenter in Cassandra, as nodetool status shows it.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=48
	Name string `json:"name"`
	// selector selects the StatefulSets of the datacenter, in the namespace of the
	// CassandraRollout. There can be one StatefulSet for all racks or one per rack.
	// +required
	// +kubebuilder:validation:XValidation:rule="has(self.matchLabels) && size(self.matchLabels) > 0 || has(self.matchExpressions) && size(self.matchExpressions) > 0",message="selector may not be empty, since it would find every StatefulSet of the namespace: name a label in matchLabels"
	Selector metav1.LabelSelector `json:"selector"`
	// clusterRef names the RemoteCluster that runs this datacenter, in a namespace with the
	// same name as that of the CassandraRollout. Defaults to the cluster that Weir runs in.
	// +optional
	ClusterRef *ClusterReference `json:"clusterRef,omitempty"`
	// cqlPort overrides spec.cql.port for this datacenter.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	CQLPort int32 `json:"cqlPort,omitempty"`
	// steps overrides spec.steps for this datacenter.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=10
	Steps []CassandraStep `json:"steps,omitempty"`
	// metricSourceName names the MetricSource that has the metrics of this datacenter. It
	// overrides the source of every analysis template for Prometheus.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	MetricSourceName string `json:"metricSourceName,omitempty"`
}

// Datacenter returns the datacenter with a name, or nil.
func (s *CassandraRolloutSpec) Datacenter(name string) *CassandraDatacenter {
	for i := range s.Datacenters {
		if s.Datacenters[i].Name == name {
			return &s.Datacenters[i]
		}
	}
	return nil
}

// ClusterOf returns the name of the RemoteCluster that runs a datacenter. It is empty for
// the cluster that Weir runs in.
func (s *CassandraRolloutSpec) ClusterOf(datacenter string) string {
	if d := s.Datacenter(datacenter); d != nil && d.ClusterRef != nil {
		return d.ClusterRef.Name
	}
	return ""
}

// GatesBetween returns the gates between datacenters, with their default.
func (s *CassandraRolloutSpec) GatesBetween() *Gates {
	if s.Between == nil {
		return &Gates{Hold: "1h"}
	}

	return s.Between
}

// StepsOf returns the steps that the spec lists for a datacenter, without defaults.
func (s *CassandraRolloutSpec) StepsOf(datacenter string) []CassandraStep {
	if d := s.Datacenter(datacenter); d != nil && len(d.Steps) > 0 {
		return d.Steps
	}
	return s.Steps
}

// CassandraStep restarts nodes of a datacenter until enough of them are new, and then
// waits for its gates.
//
// +kubebuilder:validation:XValidation:rule="!has(self.gates) || !has(self.gates.jobs)",message="a CassandraRollout runs no jobs as gates: use spec.jobs",fieldPath=".gates"
// +kubebuilder:validation:XValidation:rule="!has(self.gates) || !has(self.gates.approvals) || self.gates.approvals.all(a, !(a.name in ['unhealthy', 'irreversible', 'repaired', 'schema-frozen']))",message="unhealthy, irreversible, repaired and schema-frozen are approvals that Weir itself asks for: give yours another name",fieldPath=".gates"
type CassandraStep struct {
	// name identifies the step in the status and in messages. It must be a DNS label.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="use lowercase letters, digits and hyphens, and begin and end with a letter or digit, as in first-node"
	Name string `json:"name,omitempty"`

	// The next rule lists the valid strings. A regular expression would exceed the CEL cost
	// budget of Kubernetes 1.30, which ignores the maxLength of an int-or-string.

	// nodes is how many nodes of the datacenter are updated by the end of this step, including
	// those of earlier steps. Use a number, or a percentage such as "50%", which is rounded
	// up. StatefulSets that do not get the change do not count.
	// +required
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=4
	// +kubebuilder:validation:XValidation:rule="type(self) in [string] ? self in ['1%','2%','3%','4%','5%','6%','7%','8%','9%','10%','11%','12%','13%','14%','15%','16%','17%','18%','19%','20%','21%','22%','23%','24%','25%','26%','27%','28%','29%','30%','31%','32%','33%','34%','35%','36%','37%','38%','39%','40%','41%','42%','43%','44%','45%','46%','47%','48%','49%','50%','51%','52%','53%','54%','55%','56%','57%','58%','59%','60%','61%','62%','63%','64%','65%','66%','67%','68%','69%','70%','71%','72%','73%','74%','75%','76%','77%','78%','79%','80%','81%','82%','83%','84%','85%','86%','87%','88%','89%','90%','91%','92%','93%','94%','95%','96%','97%','98%','99%','100%'] : self >= 1",message="nodes is a number from 1, or a share of the datacenter's nodes from '1%' to '100%' without decimals, such as 2 or '50%'"
	Nodes intstr.IntOrString `json:"nodes"`
	// gates must pass after the nodes have rejoined. Defaults to a soak time of 5m.
	// +optional
	Gates *Gates `json:"gates,omitempty"`
}

// CassandraCQL configures how Weir connects to the nodes.
type CassandraCQL struct {
	// port is the CQL port of the nodes.
	// +optional
	// +default=9042
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	Port int32 `json:"port,omitempty"`
	// credentialsSecretRef names a Secret with the keys username and password. The role needs
	// LOGIN, and SELECT on some tables of system_views, which kubectl weir check lists.
	// +optional
	CredentialsSecretRef *LocalSecretReference `json:"credentialsSecretRef,omitempty"`
	// tls enables TLS for connections to the nodes.
	// +optional
	TLS *CassandraTLS `json:"tls,omitempty"`
}

// CassandraTLS configures TLS for connections to the nodes.
type CassandraTLS struct {
	// secretRef names a Secret with the key ca.crt. For mutual TLS, add tls.crt and tls.key.
	// Weir accepts any certificate from this CA, because node certificates rarely include pod
	// addresses.
	// +required
	SecretRef LocalSecretReference `json:"secretRef"`
}

// LocalSecretReference names a Secret in the same namespace.
type LocalSecretReference struct {
	// name of the Secret.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
}

// Names of the approvals that Weir asks for by itself.
const (
	// GateUnhealthy is asked before nodes that are down get a new template.
	GateUnhealthy = "unhealthy"
	// GateIrreversible is asked after the first node that writes data which the old
	// version cannot read, and before the last datacenter.
	GateIrreversible = "irreversible"
	// GateRepaired is asked when a node was down for so long that it has missed writes.
	GateRepaired = "repaired"
	// GateSchemaFrozen is asked before an upgrade to another major version, and again if the
	// schema changes during the upgrade.
	GateSchemaFrozen = "schema-frozen"
)

// ReasonBlocked is the reason of the Ready condition if no release is in progress and none could start.
const ReasonBlocked = "Blocked"
