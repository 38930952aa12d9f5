package generate

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/internal/shell"
	"github.com/weir-dev/weir/cmd/weir/internal/topology"
)

// datacenterLabel tells the StatefulSets of a datacenter from others, if no label of the user does.
const datacenterLabel = "cassandra-datacenter"

// object is a JSON object.
type object = map[string]any

// quoteJSON returns a value that consists of maps, slices, strings and numbers as one word for a shell.
func quoteJSON(value any) string {
	text, _ := json.Marshal(value) // Such a value always has an encoding.
	return shell.Quote(string(text))
}

// podsOf returns the names of a datacenter's pods.
func podsOf(dc *topology.Datacenter) (names []string) {
	for _, set := range dc.Sets {
		first := ptr.Deref(set.Spec.Ordinals, appsv1.StatefulSetOrdinals{}).Start
		for i := range ptr.Deref(set.Spec.Replicas, 1) {
			names = append(names, fmt.Sprint(set.Name, "-", first+i))
		}
	}
	return names
}

// exec returns the beginning of a command that runs in the Cassandra container of a pod.
func (g *ringGenerator) exec(dc *topology.Datacenter, pod string) string {
	container := "cassandra"
	if len(dc.Sets) > 0 {
		container = topology.Container(&dc.Sets[0].Spec.Template.Spec).Name
	}
	return g.kubectl(dc.Context) + " exec " + pod + " -c " + container
}

// selectorOf returns the labels that select a datacenter. If it has none, a step adds one.
func (g *ringGenerator) selectorOf(dc *topology.Datacenter) map[string]string {
	if dc.Selector != nil {
		return dc.Selector
	}
	command := g.kubectl(dc.Context) + " label statefulset"
	for _, set := range dc.Sets {
		command += " " + set.Name
	}
	value := dc.Sets[0].Name
	g.step(fmt.Sprintf("No label tells the StatefulSets of datacenter %s from all others. Add one, here and in their manifests. This restarts nothing", dc.Name),
		command+" "+datacenterLabel+"="+value+" --overwrite")
	return map[string]string{datacenterLabel: value}
}

// askName adds a step that replaces the name of the datacenter at an index with the one that a node reports.
func (g *ringGenerator) askName(dc *topology.Datacenter, index int) {
	pods := podsOf(dc)
	if len(pods) == 0 {
		g.warn("no object states the name of datacenter %s: correct it in spec.datacenters if the check names another", dc.Name)
		return
	}
	if len(dc.Sets) > 1 && dc.Object == "" {
		g.warn("the StatefulSets of datacenter %s are assumed to form one datacenter: if the check finds several, give them the label datacenter in their pod templates", dc.Name)
	}
	g.step(fmt.Sprintf("No object states the name of datacenter %s. Ask a node, and copy the name into any saved manifest", g.rollout.Spec.Datacenters[index].Name),
		fmt.Sprintf(`name=$(%s -- nodetool info | sed -n 's/^Data Center *: //p') && echo "$name" && %s patch wcr %s --type=json -p '[{"op":"replace","path":"/spec/datacenters/%d/name","value":"'"$name"'"}]'`,
			g.exec(dc, pods[0]), g.kubectl(""), g.Key.Name, index))
}

// requireRollingUpdate adds a step for the StatefulSets that a partition cannot hold.
func (g *ringGenerator) requireRollingUpdate(dc *topology.Datacenter) {
	patch := object{"spec": object{"updateStrategy": object{"type": appsv1.RollingUpdateStatefulSetStrategyType, "rollingUpdate": object{"partition": v1alpha1.HeldPartition}}}}
	var commands []string
	for _, set := range dc.Sets {
		if set.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType {
			commands = append(commands, g.kubectl(dc.Context)+" patch statefulset "+set.Name+" --type=merge -p "+quoteJSON(patch))
		}
	}
	g.step(fmt.Sprintf("Change the update strategy of datacenter %s from OnDelete to RollingUpdate, here and then in its manifests. "+
		"Weir then releases any template that has not reached all pods", dc.Name), commands...)
}

// oldImage matches the images whose tag shows a version of Cassandra before 4.1.
var oldImage = regexp.MustCompile(`^[^@]*:v?([23]|4\.0)([.-][^/@]*)?(@.*)?$`)

// warnOfOldVersion warns if Weir would hold the StatefulSets of a datacenter, but never update them.
func (g *ringGenerator) warnOfOldVersion(dc *topology.Datacenter) {
	for _, set := range dc.Sets {
		if image := topology.Container(&set.Spec.Template.Spec).Image; oldImage.MatchString(image) {
			g.warn("datacenter %s runs %s, but Weir needs Cassandra 4.1 or newer and would block every update: upgrade before you apply this", dc.Name, image)
			return
		}
	}
}

// addLabel says how the StatefulSets get Weir's label from their source, which holds one that is created again.
func (g *ringGenerator) addLabel() {
	label := labels.Set{v1alpha1.RolloutLabel: g.Key.Name}
	var commands, places []string
	for _, dc := range g.ring.Datacenters {
		switch {
		case dc.Owner != "" && g.ring.K8ssandra != nil:
		case len(dc.Sets) > 0 && dc.Sets[0].Spec.Template.Labels[v1alpha1.RolloutLabel] != "": // Weir itself labels no template.
		case dc.Owner != "":
			places = append(places, "metadata.commonLabels of each datacenter in K8ssandraCluster "+dc.Owner+", which restarts every node")
		case dc.Object != "":
			commands = append(commands, g.kubectl(dc.Context)+" patch cassandradatacenter "+shell.Quote(dc.Object)+" --type=merge -p "+quoteJSON(object{"spec": object{"additionalLabels": label}}))
		case dc.IsBitnami:
			places = append(places, "commonLabels in the chart's values, which restarts every node")
		default:
			places = append(places, "the manifests of the StatefulSets")
		}
	}
	if k := g.ring.K8ssandra; k != nil {
		var patch []object
		for i, d := range k.Spec.Cassandra.Datacenters {
			// The labels of the whole K8ssandraCluster would also reach Reaper.
			if own := d.Metadata.CommonLabels; own[v1alpha1.RolloutLabel] == "" {
				all := labels.Merge(own, label)
				patch = append(patch, object{"op": "add", "path": fmt.Sprintf("/spec/cassandra/datacenters/%d/metadata/commonLabels", i), "value": all})
			}
		}
		if len(patch) > 0 {
			commands = append(commands, g.kubectl("")+" patch k8ssandracluster "+k.Name+" --type=json -p "+quoteJSON(patch))
		}
	}
	if len(places) > 0 {
		g.note("Weir labels the StatefulSets %s=%s. To also hold one that is deleted and created again, add that label to %s",
			v1alpha1.RolloutLabel, g.Key.Name, strings.Join(slices.Compact(places), ", and to "))
	}
	g.step("Once the check passes, let the operator set Weir's label, which holds a StatefulSet that it creates again. Do the same in your manifests. "+
		"This is the first release, and RESTARTS EVERY NODE", commands...)
}

// addApprover adds a step that lets the user answer the approval between datacenters.
func (g *ringGenerator) addApprover(ctx context.Context) {
	between := g.rollout.Spec.Between
	if between == nil || !slices.ContainsFunc(between.Approvals, func(a v1alpha1.ApprovalGate) bool { return a.Name == nextDatacenter }) {
		return
	}
	kubectl, name := g.kubectl(""), "weir-"+g.Key.Name+"-approver"
	binding := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "rbac.authorization.k8s.io/v1", Kind: "RoleBinding"}}
	if g.Local.Get(ctx, client.ObjectKey{Namespace: g.Key.Namespace, Name: name}, binding) == nil {
		return
	}
	role := object{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role", "metadata": object{"name": name}, "rules": []object{{
		"apiGroups": []string{v1alpha1.GroupVersion.Group}, "resources": []string{"cassandrarollouts/" + nextDatacenter},
		"resourceNames": []string{g.Key.Name}, "verbs": []string{"approve"},
	}}}
	g.step("Let yourself approve the next datacenter. This takes an administrator of the cluster, who can add --group for a team",
		"echo "+quoteJSON(role)+" | "+kubectl+" apply -f -",
		fmt.Sprintf(`%[1]s create rolebinding %[2]s --role=%[2]s --user="$(%[1]s auth whoami -o jsonpath='{.status.userInfo.username}')"`, kubectl, name))
}
