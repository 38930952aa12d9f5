package gitops

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/argoproj/argo-cd/gitops-engine/pkg/health"
	"github.com/itchyny/gojq"
	lua "github.com/yuin/gopher-lua"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"
)

// argoSettings holds the chart's entries for Argo CD's ConfigMap. Argo CD's own loader depends on git, cloud and
// database clients, so the tests run the entries directly, with the same Lua interpreter, libraries and jq.
type argoSettings map[string]string

func readArgoSettings(t testing.TB) argoSettings {
	t.Helper()
	var patch struct {
		Data argoSettings `json:"data"`
	}
	shipped(t, "argocd-cm.yaml", &patch)
	return patch.Data
}

// of returns a setting such as "health" for a kind, or "" if it is not set.
func (s argoSettings) of(setting string, kind schema.GroupVersionKind) string {
	return s[argoKey(setting, kind.GroupKind())]
}

// argoKey returns the key of a kind's setting in Argo CD's ConfigMap.
func argoKey(setting string, kind schema.GroupKind) string {
	return "resource.customizations." + setting + "." + strings.TrimPrefix(kind.Group+"_", "_") + kind.Kind
}

// GetResourceHealth runs the health script of a kind, if there is one.
func (s argoSettings) GetResourceHealth(obj *unstructured.Unstructured) (*health.HealthStatus, error) {
	script := s.of("health", obj.GroupVersionKind())
	if script == "" {
		return nil, nil //nolint:nilnil // Argo CD expects nil if there is no health check.
	}
	state := lua.NewState(lua.Options{SkipOpenLibs: true})
	defer state.Close()
	for name, open := range map[string]lua.LGFunction{
		lua.LoadLibName: lua.OpenPackage, lua.BaseLibName: lua.OpenBase, lua.TabLibName: lua.OpenTable,
	} {
		if err := state.CallByParam(lua.P{Fn: state.NewFunction(open), Protect: true}, lua.LString(name)); err != nil {
			return nil, fmt.Errorf("cannot open the library %s: %w", name, err)
		}
	}
	state.SetGlobal("obj", luaValue(state, obj.Object))
	if err := state.DoString(script); err != nil {
		return nil, fmt.Errorf("cannot run the script: %w", err)
	}
	table, ok := state.Get(-1).(*lua.LTable)
	if !ok {
		return nil, errors.New("the script returns no table")
	}
	return &health.HealthStatus{
		Status: health.HealthStatusCode(lua.LVAsString(table.RawGetString("status"))), Message: lua.LVAsString(table.RawGetString("message")),
	}, nil
}

// luaValue converts a JSON value to a Lua value.
func luaValue(state *lua.LState, value any) lua.LValue {
	switch v := value.(type) {
	case map[string]any:
		table := state.NewTable()
		for key, item := range v {
			table.RawSetString(key, luaValue(state, item))
		}
		return table
	case []any:
		table := state.NewTable()
		for _, item := range v {
			table.Append(luaValue(state, item))
		}
		return table
	case string:
		return lua.LString(v)
	case bool:
		return lua.LBool(v)
	case int64:
		return lua.LNumber(v)
	case float64:
		return lua.LNumber(v)
	default:
		return lua.LNil
	}
}

// Normalize removes the fields that Argo CD's diff ignores for the object's kind.
func (s argoSettings) Normalize(obj *unstructured.Unstructured) error {
	var ignored struct {
		Paths []string `json:"jqPathExpressions"`
	}
	if err := yaml.UnmarshalStrict([]byte(s.of("ignoreDifferences", obj.GroupVersionKind())), &ignored); err != nil {
		return fmt.Errorf("cannot read what is ignored: %w", err)
	}
	for _, path := range ignored.Paths {
		query, err := gojq.Parse("del(" + path + ")")
		if err != nil {
			return fmt.Errorf("cannot parse %s: %w", path, err)
		}
		// jq does not support int64.
		text, err := json.Marshal(obj.Object)
		if err != nil {
			return fmt.Errorf("cannot read the object: %w", err)
		}
		var plain map[string]any
		if err := json.Unmarshal(text, &plain); err != nil {
			return fmt.Errorf("cannot read the object: %w", err)
		}
		result, _ := query.Run(plain).Next()
		changed, ok := result.(map[string]any)
		if !ok {
			return fmt.Errorf("%s gives no object: %v", path, result)
		}
		obj.Object = changed
	}
	return nil
}

// TestArgoHealthInOutage checks that an outage between releases cannot fail the sync that brings its fix.
func TestArgoHealthInOutage(t *testing.T) {
	for wait, want := range map[string]health.HealthStatusCode{"Nothing": health.HealthStatusProgressing, "Revert": health.HealthStatusDegraded} {
		rollout := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte(`{apiVersion: weir.dev/v1alpha1, kind: Rollout, metadata: {name: web, namespace: shop, generation: 1}, status: {observedGeneration: 1,
  wait: {reason: `+wait+`}, conditions: [{type: Ready, status: "False", reason: ServiceDown, message: down}]}}`), &rollout.Object); err != nil {
			t.Fatal(err)
		}
		if got, err := readArgoSettings(t).GetResourceHealth(rollout); err != nil || got.Status != want {
			t.Errorf("waiting for %s: got %+v and %v, want %s", wait, got, err, want)
		}
	}
}

// TestArgoMessage checks that a message depends on no part of the status that can change while the health stays,
// unless it describes the past.
func TestArgoMessage(t *testing.T) {
	const why = "For the current state, run: kubectl weir why web -n shop"
	for _, tc := range []struct{ kind, ready, want string }{
		{"Rollout", `status: "True", reason: Stable`, why},
		{"Rollout", `status: "True", reason: WaitingForApproval`, why},
		{"Rollout", `status: Unknown, reason: Releasing`, why},
		{"Rollout", `status: "False", reason: RolledBack`, "Release 7 was rolled back: errors\n" + why},
		{"Rollout", `status: "False", reason: Unsupported`, "Weir reported Unsupported: detail\n" + why},
		{"CassandraRollout", `status: "True", reason: Releasing`, "For the current state, run: kubectl weir why wcr/web -n shop"},
		{"RolloutClass", `status: "True", reason: Valid`, "For the current state, run: kubectl describe rolloutclass web"},
	} {
		obj := object(t, `{apiVersion: weir.dev/v1alpha1, kind: `+tc.kind+`, metadata: {name: web, namespace: shop, generation: 1},
  status: {observedGeneration: 1, release: {number: 7, message: errors}, conditions: [{type: Ready, message: detail, `+tc.ready+`}]}}`)
		if got, err := readArgoSettings(t).GetResourceHealth(obj); err != nil || got.Message != tc.want {
			t.Errorf("%s with %s: got %+v and %v, want %q", tc.kind, tc.ready, got, err, tc.want)
		}
	}
}
