package gitopsreal

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
	"github.com/weir-dev/weir/e2e/framework/fakering"
)

const (
	approvalsPage = "gates/approvals.md"
	byArgoCD      = " by system:serviceaccount:argocd:argocd-server"
	// staleForm ends the refusal of a form that was opened for something else.
	staleForm = "Open the menu again"
)

var (
	releaserOnce sync.Once
	// releaser is the token of a user of Argo CD who has only the manual's role.
	releaser string
)

// installButtons must run before Argo CD starts. If its settings change while it first lists the cluster,
// version 3.5 can apply watch events out of order from then on.
func installButtons(t testing.TB) {
	t.Helper()
	patch, err := framework.ManualBlock(approvalsPage, "$ kubectl patch configmap")
	framework.Must(t, err)
	command := strings.Fields(patch)
	actions := readFile(t, root+command[len(command)-1])
	if framework.PausedMode() {
		actions = replace(t, actions, "-- approver", "approver")
	}
	kubectl(t, actions, append(command[2:len(command)-1], "/dev/stdin")...)
}

func createReleaser(r *repository) {
	policy := r.block(approvalsPage, "p, role:releaser") + "g, dana, role:releaser"
	kubectl(r.T, "", "patch", "configmap", "-n", "argocd", "argocd-rbac-cm", "-p", fmt.Sprintf("data: {policy.csv: %q}", policy))
	kubectl(r.T, "", "patch", "configmap", "-n", "argocd", "argocd-cm", "-p", "data: {accounts.dana: apiKey}")
	var created struct{ Token string }
	r.Eventually("a token", func(ctx context.Context) error {
		return callArgoCD(ctx, argoAdmin, http.MethodPost, "account/dana/token", struct{}{}, &created)
	})
	releaser = created.Token
}

// A menu makes the requests of Argo CD's web page for the actions of one object.
type menu struct {
	*repository
	kind string
}

// A button is an item of a menu, as it was when the menu was opened.
type button struct {
	Name, DisplayName string
	Disabled          bool
	Params            []struct{ Name string }
}

// deployWithButtons deploys the repository with the manual's Application, buttons and rights.
func (r *repository) deployWithButtons(kind string) menu {
	r.T.Helper()
	r.deployWithArgoCD(r.application())
	if releaserOnce.Do(func() { createReleaser(r) }); releaser == "" {
		r.T.Fatal("the releaser has no account")
	}
	r.ApplyYAML(r.block(approvalsPage, "apiVersion: rbac"))
	return menu{r, kind}
}

func (m menu) resource() map[string]any {
	return map[string]any{"group": "weir.dev", "version": "v1alpha1", "kind": m.kind, "namespace": m.Namespace, "resourceName": framework.Name}
}

// open waits until exactly the wanted buttons are enabled, and returns all buttons by their labels.
func (m menu) open(want ...string) map[string]button {
	m.T.Helper()
	query, buttons := url.Values{}, map[string]button{}
	for key, value := range m.resource() {
		query.Set(key, fmt.Sprint(value))
	}
	slices.Sort(want)
	m.Eventually(fmt.Sprintf("the buttons %q", want), func(ctx context.Context) error {
		var list struct{ Actions []button }
		if err := callArgoCD(ctx, releaser, http.MethodGet, m.rename("applications/prod-web/resource/actions?")+query.Encode(), nil, &list); err != nil {
			return err
		}
		clear(buttons)
		for _, b := range list.Actions {
			buttons[b.DisplayName] = b
		}
		enabled := slices.DeleteFunc(slices.Sorted(maps.Keys(buttons)), func(label string) bool { return buttons[label].Disabled })
		return framework.Expect(slices.Equal(enabled, want), "the menu offers %q", enabled)
	})
	return buttons
}

// submit sends the form of a button with a text in its field.
func (m menu) submit(b button, text string) error {
	var fields []map[string]string
	for _, p := range b.Params {
		fields = append(fields, map[string]string{"name": p.Name, "value": text})
	}
	request := m.resource()
	request["action"], request["resourceActionParameters"] = b.Name, fields
	return callArgoCD(m.T.Context(), releaser, http.MethodPost, m.rename("applications/prod-web/resource/actions/v2"), request, nil)
}

func (m menu) click(b button) {
	m.T.Helper()
	m.Must(m.submit(b, "yes"))
}

func (m menu) expectRefusal(b button, text, want string) {
	m.T.Helper()
	if err := m.submit(b, text); err == nil || !strings.Contains(err.Error(), want) {
		framework.Unsafe(m.T, "%s: want a refusal with %q, got %v", b.DisplayName, want, err)
	}
}

// atGates returns the buttons of a release that waits at gates.
func atGates(release int, gates ...string) []string {
	labels := []string{"pause", fmt.Sprint("abort release ", release)}
	for _, gate := range gates {
		labels = append(labels, fmt.Sprintf("approve gate %s of release %d", gate, release), fmt.Sprintf("reject gate %s of release %d", gate, release))
	}
	return labels
}

// releaseWithButtons begins the first release of a Rollout.
func (r *repository) releaseWithButtons(spec string) menu {
	r.T.Helper()
	r.writeShop(goodImage, "v1")
	r.writeRollout(spec)
	m := r.deployWithButtons(v1alpha1.KindRollout)
	r.awaitFirstVersion()
	m.open("pause")
	r.writeShop(goodImage, "v2")
	r.commit()
	return m
}

// TestButtons uses each button, both in its release and too late.
func TestButtons(t *testing.T) {
	t.Parallel()
	m := newRepository(t, "buttons").releaseWithButtons(
		"syncID: first\nsteps: [{weight: 50, gates: {hold: 1s, approvals: [{name: team}, {name: leads}]}}, {weight: 100, gates: {hold: 1s}}]")
	first := m.open(atGates(1, "team", "leads")...)
	m.Must(m.submit(first["reject gate team of release 1"], "the migration has not run"))
	m.Await("the reason", framework.Mentions("the migration has not run"))
	m.click(m.open("pause", "retry release 1")["retry release 1"])

	second := m.open(atGates(2, "team", "leads")...)
	for _, b := range first {
		m.expectRefusal(b, "yes", staleForm)
		b.Params = nil // as from Argo CD's command line
		m.expectRefusal(b, "", staleForm)
	}
	m.click(second["abort release 2"])
	m.click(m.open("pause", "retry release 2")["retry release 2"])

	third := m.open(atGates(3, "team", "leads")...)
	m.click(third["approve gate team of release 3"])
	m.open(atGates(3, "leads")...)
	m.expectRefusal(third["approve gate team of release 3"], "yes", staleForm)
	m.expectRefusal(third["approve gate leads of release 3"], "yes", "you may not answer gate leads")

	// A sync with pruning keeps both the pause and the Approvals.
	m.expectRefusal(third["pause"], "no", "type yes")
	m.click(third["pause"])
	m.edit("deploy/rollout.yaml", "syncID: first", "syncID: second")
	m.commit()
	m.awaitApplication("Healthy", "Succeeded")
	m.Await("the pause", framework.InState(v1alpha1.ReasonPaused))
	m.Consistently("the pause", 10*time.Second, framework.InState(v1alpha1.ReasonPaused))
	m.AwaitApprovals("team"+byArgoCD, byArgoCD, byArgoCD, byArgoCD, "team"+byArgoCD)
	m.click(third["resume"])
	m.Weir(0, framework.Admin, "approve", framework.Name, "leads")
	m.Await("the promotion", framework.Promoted(3))
	if events := kubectl(t, "", "get", "events", "-n", "argocd"); !strings.Contains(events, "dana ran action approve") {
		t.Errorf("no event names the person:\n%s", events)
	}

	m.edit("deploy/rollout.yaml", "syncID: second", "paused: false")
	m.commit()
	m.awaitApplication("Healthy", "Succeeded")
	m.expectRefusal(m.open("pause")["pause"], "yes", "Git sets spec.paused")
}

// TestButtonsAreNobody checks that Weir counts no click for a gate that must tell people apart, although RBAC allows it.
func TestButtonsAreNobody(t *testing.T) {
	t.Parallel()
	const approve = "approve gate team of release 1"
	for name, tc := range map[string]struct{ step, class string }{
		"buttons-author": {step: "{name: team, changeAuthor: Excluded}"},
		"buttons-class":  {step: "{name: team}", class: "{name: team, beforeWeight: 100, minApprovals: 2}"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRepository(t, name)
			spec, enabled := "steps: [{weight: 50, gates: {hold: 1s, approvals: ["+tc.step+"]}}, {weight: 100}]", atGates(1, "team")
			if tc.class == "" {
				enabled = slices.DeleteFunc(enabled, func(label string) bool { return label == approve })
			} else {
				r.ApplyYAML(fmt.Sprintf("apiVersion: weir.dev/v1alpha1\nkind: RolloutClass\nmetadata: {name: %s}\nspec: {policy: {approvals: [%s]}}", name, tc.class))
				spec += "\nrolloutClassName: " + name
			}
			m := r.releaseWithButtons(spec)
			buttons := m.open(enabled...)
			if tc.class != "" {
				m.Weir(0, framework.Admin, "approve", framework.Name, "team")
			}
			m.click(buttons[approve]) // Argo CD's server also runs disabled actions.
			m.Eventually("the controller's answer", func(context.Context) error {
				answers := m.MustKubectl(framework.Admin, "", "get", "approvals", "-o", "jsonpath={..message}")
				return framework.Expect(strings.Contains(answers, "a shared account does not count"), "the answers are %q", answers)
			})
			m.Consistently("the gate", 5*time.Second, framework.InState(v1alpha1.ReasonWaitingForApproval))
		})
	}
}

// TestButtonsOfRing uses the buttons of a CassandraRollout with simulated nodes.
func TestButtonsOfRing(t *testing.T) {
	t.Parallel()
	r := newRepository(t, "buttons-ring")
	r.write("deploy/ring.yaml", `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: eu-1, labels: {dc: eu-1}}
spec:
  selector: {matchLabels: {dc: eu-1}}
  template:
    metadata: {labels: {dc: eu-1}}
    spec:
      # Like Cassandra, the pod takes time to stop. Weir restores the old template in that time.
      terminationGracePeriodSeconds: 5
      containers: [{name: cassandra, image: "cassandra:v1", command: [sh, -c, "trap '' TERM; exec sleep 3600"]}]
---
apiVersion: weir.dev/v1alpha1
kind: CassandraRollout
metadata: {name: shop}
spec:
  datacenters: [{name: eu-1, selector: {matchLabels: {dc: eu-1}}}]
  steps: [{nodes: 100%, gates: {approvals: [{name: team}]}}]
`)
	m := r.deployWithButtons(v1alpha1.KindCassandraRollout)
	ring := fakering.Reconcile(r.Fixture, framework.Name, 250*time.Millisecond)
	awaitState := func(state string) {
		ring.Await(state, func(c *v1alpha1.CassandraRollout) bool {
			ready := meta.FindStatusCondition(c.Status.Conditions, v1alpha1.ConditionReady)
			return ready != nil && ready.Reason == state
		})
	}
	awaitState(v1alpha1.ReasonStable)
	r.edit("deploy/ring.yaml", "3600", "3601")
	r.commit()
	first := m.open(append(atGates(1, "team"), "retry release 1")...)
	m.click(first["abort release 1"])
	awaitState(v1alpha1.ReasonRolledBack)
	m.click(first["retry release 1"])

	second := m.open(append(atGates(2, "team"), "retry release 2")...)
	m.expectRefusal(first["approve gate team of release 1"], "yes", staleForm)
	m.click(second["pause"])
	awaitState(v1alpha1.ReasonPaused)
	m.click(second["resume"])
	awaitState(v1alpha1.ReasonWaitingForApproval)
	m.click(second["approve gate team of release 2"])
	awaitState(v1alpha1.ReasonStable)
	m.AwaitApprovals(byArgoCD, byArgoCD, "team"+byArgoCD)
}
