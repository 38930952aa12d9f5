package admission

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/e2e/framework"
)

func TestBadClassesAndFreezesAreRefused(t *testing.T) {
	admin := client.WithFieldValidation(newNamespace(t).client(t, framework.Admin), metav1.FieldValidationStrict)
	const (
		class, freeze = "RolloutClass", "Freeze"
		end           = "endTime: '2026-11-30T08:00:00Z'"
		useIANA       = "use a name from the IANA time zone database"
	)
	defaults := func(text string) string { return "spec: {defaults: {" + text + "}}" }
	policy := func(text string) string { return "spec: {policy: {" + text + "}}" }
	window := func(text string) string { return policy("windows: [{" + text + "}]") }
	zone := func(name string) string { return window("from: '08:00', to: '17:00', timeZone: '" + name + "'") }
	longName := "metadata: {name: " + strings.Repeat("a", 64) + "}\n"

	cases := map[string]struct{ kind, manifest, want string }{
		"MisspelledZone":    {class, zone("Europe/Berln"), useIANA},
		"LocalZone":         {class, zone("Local"), useIANA},
		"Offset":            {class, zone("+02:00"), useIANA},
		"NoZone":            {class, window("from: '08:00', to: '17:00'"), "timeZone: Required value"},
		"ShortHour":         {class, window("from: '8:00', to: '17:00', timeZone: UTC"), "write the time as HH:MM"},
		"OpensAt24":         {class, window("from: '24:00', to: '17:00', timeZone: UTC"), "from '00:00' to '23:59'"},
		"ClosesAfter24":     {class, window("from: '08:00', to: '24:30', timeZone: UTC"), "from '00:00' to '24:00'"},
		"EmptyWindow":       {class, window("from: '08:00', to: '08:00', timeZone: UTC"), "for a whole day, write"},
		"Day":               {class, window("days: [Monday], from: '08:00', to: '17:00', timeZone: UTC"), `supported values: "Mon"`},
		"NoWindows":         {class, policy("windows: []"), "windows in body should have at least 1 items"},
		"HoldWithoutWindow": {class, policy("holdOutsideWindows: AllProgress"), "add a window, or remove it"},
		"ZeroLimit":         {class, policy("maxConcurrentReleases: 0"), "should be greater than or equal to 1"},
		"NoBeforeWeight":    {class, policy("approvals: [{name: a}]"), "beforeWeight: Required value"},
		"BeforeWeight":      {class, policy("approvals: [{name: a, beforeWeight: 101}]"), "should be less than or equal to 100"},
		"ApprovalTwice":     {class, policy("approvals: [{name: a, beforeWeight: 1}, {name: a, beforeWeight: 2}]"), "Duplicate value"},
		"ApprovalName":      {class, policy("approvals: [{name: status, beforeWeight: 1}]"), "give the gate another name"},
		"SystemTwice":       {class, policy("approvals: [{name: a, beforeWeight: 1, channelRef: {name: b}, minApprovals: 2}]"), "needs one approval"},
		"WeightsGoDown":     {class, defaults("steps: [{weight: 25}, {weight: 5}]"), "weights may not go down"},
		"Mirror":            {class, defaults("steps: [{mirror: {weight: 5}}]"), "write such steps in its Rollout"},
		"RevertsWithin":     {class, defaults("expedite: {revertsWithin: 9000h}"), "168h"},
		"Traffic":           {class, defaults("traffic: {}"), `unknown field "spec.defaults.traffic"`},
		"LongClassName":     {class, longName, "a Namespace names its class in a label"},

		"EndsBeforeStart": {freeze, "spec: {reason: a, startTime: '2026-12-01T08:00:00Z', " + end + "}", "endTime must be later than startTime"},
		"EndsAtStart":     {freeze, "spec: {reason: a, startTime: '2026-11-30T07:00:00-01:00', " + end + "}", "endTime must be later than startTime"},
		"NeverEnds":       {freeze, "spec: {reason: a}", "spec.endTime: Required value"},
		"NoReason":        {freeze, "spec: {" + end + "}", "spec.reason: Required value"},
		"Hold":            {freeze, "spec: {reason: a, hold: All, " + end + "}", `supported values: "NewReleases", "AllProgress"`},
		"LongFreezeName":  {freeze, longName + "spec: {reason: a, " + end + "}", "put the details in spec.reason"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			err := admin.Create(t.Context(), object(t, "", tc.kind, tc.manifest), client.DryRunAll)
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("%s: want a refusal with %q, got %v", tc.manifest, tc.want, err)
			}
		})
	}
}

// TestFreezeTimesCanBeDecoded checks that admission accepts only times that Go clients can decode.
// One stored Freeze with any other time would keep the controller from listing all of them.
func TestFreezeTimesCanBeDecoded(t *testing.T) {
	admin := newNamespace(t).client(t, framework.Admin)
	for _, text := range []string{
		"2026-11-30T08:00:00Z", "2026-11-30T08:00:00.5+05:30", "2026-11-30T08:00:00-08:00",
		"2026-11-30", "2026-11-30T08:00Z", "2026-11-30T08:00:00", "2026-11-31T08:00:00Z", "2026-11-30T24:00:00Z",
		"2026-11-30t08:00:00z", "2026-11-30T08:00:00z", "2026-11-30T08:00:00+99:00", "2026-11-30T08:00:00:00Z", "2026-11-30T08:00:00ZT",
	} {
		decodable := new(metav1.Time).UnmarshalQueryParameter(text) == nil
		for _, times := range []string{"endTime: '" + text + "'", "startTime: '" + text + "', endTime: '2027-01-01T00:00:00Z'"} {
			err := admin.Create(t.Context(), object(t, "", "Freeze", "spec: {reason: a, "+times+"}"), client.DryRunAll)
			if decodable && err != nil || !decodable && !apierrors.IsInvalid(err) {
				t.Errorf("%s: decodable: %t, but admission returns %v", times, decodable, err)
			}
		}
	}
}

// TestLargestClassIsAccepted checks that the largest class stays within the API server's CEL cost limits.
func TestLargestClassIsAccepted(t *testing.T) {
	long := func(i int) string { return fmt.Sprintf("n%062d", i) }
	class := &v1alpha1.RolloutClass{ObjectMeta: metav1.ObjectMeta{Name: long(0)}}
	for i := range 30 {
		step := framework.Hold(i, "99999h99999h99999h99999h")
		step.Name = long(i)
		for j := range 4 {
			job := v1alpha1.JobGate{Name: long(i*4 + j), CronJobRef: v1alpha1.CronJobReference{Name: "smoke"}}
			step.Gates.Jobs = append(step.Gates.Jobs, job)
			step.Gates.Approvals = append(step.Gates.Approvals, v1alpha1.ApprovalGate{Name: long(i*4 + j)})
		}
		class.Spec.Defaults.Steps = append(class.Spec.Defaults.Steps, step)
	}
	policy := &class.Spec.Policy
	for range 16 {
		policy.Windows = append(policy.Windows, v1alpha1.ReleaseWindow{From: "00:00", To: "24:00", TimeZone: "America/Argentina/Buenos_Aires"})
	}
	for i := range 4 {
		policy.Approvals = append(policy.Approvals, v1alpha1.ClassApproval{ApprovalGate: v1alpha1.ApprovalGate{Name: long(i)}, BeforeWeight: 100})
	}
	framework.Must(t, newNamespace(t).client(t, framework.Admin).Create(t.Context(), class, client.DryRunAll))
}

// TestWhoMayExpedite checks that expediting needs the role weir-expediter, which allows no other action.
func TestWhoMayExpedite(t *testing.T) {
	c, pay := newPay(t)
	c.kubectl(t, framework.Admin, "", "create", "rolebinding", "on-call", "--clusterrole=weir-expediter", "--user=bob")
	c.kubectl(t, framework.Admin, "", "create", "rolebinding", "owner", "--clusterrole=admin", "--user=carol")
	c.awaitRight(t, framework.Bob, right{verb: "expedite", group: "weir.dev", resource: "rollouts"})
	c.awaitRight(t, framework.Carol, right{verb: "delete", group: "weir.dev", resource: "approvals"})
	for _, kind := range []string{"Rollout", "CassandraRollout"} {
		decide := func(user framework.User, action v1alpha1.ApprovalAction) error {
			a := approval(pay, action, "", string(user))
			a.Spec.TargetRef.Kind = kind
			return c.client(t, user).Create(t.Context(), a)
		}
		framework.Must(t, decide(framework.Bob, v1alpha1.ActionExpedite))
		if err := decide(framework.Bob, v1alpha1.ActionPromote); !apierrors.IsForbidden(err) {
			t.Errorf("an expediter promotes a %s: want a refusal, got %v", kind, err)
		}
		want := "it needs verb expedite on " + strings.ToLower(kind) + "s"
		for _, user := range []framework.User{framework.Alice, framework.GitOps, framework.Carol} {
			if err := decide(user, v1alpha1.ActionExpedite); !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s expedites: want a refusal with %q, got %v", user, want, err)
			}
		}
	}
}

// TestEveryoneReadsClassesAndFreezes checks that a user without any role can read both kinds, and that
// neither such a user nor the controller can write them.
func TestEveryoneReadsClassesAndFreezes(t *testing.T) {
	c := newNamespace(t)
	for _, user := range []framework.User{framework.Alice, framework.Weir} {
		cl := c.client(t, user)
		for _, resource := range []string{"rolloutclasses", "freezes"} {
			for verb, want := range map[string]bool{"get": true, "list": true, "watch": true, "create": false, "patch": false, "update": false, "delete": false} {
				if got := may(t, cl, "", right{verb: verb, group: "weir.dev", resource: resource}); got != want {
					t.Errorf("%s may %s %s: %t, want %t", user, verb, resource, got, want)
				}
			}
		}
	}
}
