// Package statustest shows that nothing depends on the wording of a status. It is only for tests.
package statustest

import (
	"reflect"
	"slices"
	"strings"

	"github.com/weir-dev/weir/rollout/explain"
)

// values are the string fields of a status that hold a name, a hash or a figure. Every other field of type string
// counts as a message, so a new one is scrambled until it is listed here.
var values = strings.Fields(`
	Name Type Reason State Gate Job Pod Datacenter UnreachableDatacenter Rack Version Position Updated
	Revision FailedRevision QueuedRevision PreviousRevision From Fields Replaced Core ReplacedCore ReplacedVersionHash VersionHash RestartMarks RestartRequest StandIn
	Pending PendingApprovals SkippedApprovals ClassApprovals Desired Configured Accepted Images Findings`)

// misleading are texts that suggest another state, or a command.
var misleading = []string{
	"xq",
	"canary pods to be available: container web of pod web-1 does not stay up",
	"hold until 2020-01-01T00:00:00Z",
	"Release 9 of revision x is at step 1/2 with 5% of the traffic; waiting for approval sre 0/1",
	"r4-0 (us) has received nothing from r1-0 (eu). Weir cannot reach datacenter us: the service is down",
	"web 1 to 2, Revision x is stable. Run 'kubectl weir promote web -n shop' or 'kubectl delete deploy web -n shop'.",
}

// Scrambled returns copies of o in which every message of the status is replaced. Empty ones stay empty.
func Scrambled(o explain.Object) []explain.Object {
	all := make([]explain.Object, len(misleading))
	for i, text := range misleading {
		all[i] = o.DeepCopyObject().(explain.Object)
		replace(reflect.ValueOf(all[i]).Elem().FieldByName("Status"), text)
	}
	return all
}

func replace(v reflect.Value, text string) {
	switch v.Kind() {
	case reflect.Pointer:
		replace(v.Elem(), text)
	case reflect.Slice:
		for i := range v.Len() {
			replace(v.Index(i), text)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() && !slices.Contains(values, f.Name) {
				replace(v.Field(i), text)
			}
		}
	case reflect.String:
		if v.Type() == reflect.TypeFor[string]() && v.Len() > 0 {
			v.SetString(text)
		}
	default:
	}
}
