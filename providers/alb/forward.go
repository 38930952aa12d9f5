package alb

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/providers"
)

const (
	// AWS limits the weight of a target group, and the target groups of an action.
	maxWeight, maxGroups = 999, 5

	full    = int64(v1alpha1.FullWeight)
	percent = full / 100
)

// object is a JSON object with all its fields, known or not.
type object map[string]json.RawMessage

// with returns a copy of o with a field set. The AWS controller ignores the case of keys, so with
// replaces every spelling.
func (o object) with(key string, value any) object {
	out := maps.Clone(o)
	maps.DeleteFunc(out, func(k string, _ json.RawMessage) bool { return strings.EqualFold(k, key) })
	out[key] = encode(value)
	return out
}

func encode(value any) []byte {
	text, _ := json.Marshal(value) // Strings, integers and parsed JSON cannot fail.
	return text
}

// group is a target group of an action. service is empty if it is given by ARN or name.
type group struct {
	service, port string
	weight        int64
	raw           object
}

// forward is the content of an action. Redirects and fixed responses have no groups.
type forward struct {
	groups      []group
	sticky      bool
	raw, config object
}

// parse reads an action. It returns an error if the AWS controller, or AWS, would reject its target groups.
func parse(text string) (forward, error) {
	var (
		f     forward
		outer struct{ ForwardConfig object }
		inner struct {
			Type                            string
			TargetGroupARN, TargetGroupName *string
			ForwardConfig                   struct {
				TargetGroups                []json.RawMessage
				TargetGroupStickinessConfig struct {
					Enabled         bool
					DurationSeconds int32
				}
			}
		}
	)
	if err := decode([]byte(text), &f.raw, &outer, &inner); err != nil {
		return forward{}, err
	}
	switch {
	case inner.Type == "redirect", inner.Type == "fixed-response":
		return forward{}, nil
	case inner.Type != "forward":
		return forward{}, fmt.Errorf("type %q is not forward, redirect or fixed-response", inner.Type)
	case (outer.ForwardConfig == nil) == (inner.TargetGroupARN == nil && inner.TargetGroupName == nil):
		return forward{}, errors.New("it needs either forwardConfig, or a target group's ARN or name")
	}
	f.config, f.sticky = outer.ForwardConfig, inner.ForwardConfig.TargetGroupStickinessConfig.Enabled
	for i, raw := range inner.ForwardConfig.TargetGroups {
		g, err := parseGroup(raw, len(inner.ForwardConfig.TargetGroups) == 1)
		if err != nil {
			return forward{}, fmt.Errorf("targetGroups[%d]: %w", i, err)
		}
		f.groups = append(f.groups, g)
	}
	return f, nil
}

func parseGroup(text []byte, alone bool) (group, error) {
	var g group
	var fields struct {
		ServiceName, TargetGroupARN, TargetGroupName *string
		ServicePort                                  *intstr.IntOrString
		Weight                                       *int64
	}
	if err := decode(text, &g.raw, &fields); err != nil {
		return g, err
	}
	g.service, g.port, g.weight = ptr.Deref(fields.ServiceName, ""), fields.ServicePort.String(), ptr.Deref(fields.Weight, 1)
	switch {
	case (fields.ServiceName == nil) == (fields.TargetGroupARN == nil && fields.TargetGroupName == nil):
		return g, errors.New("it needs either serviceName, or a target group's ARN or name")
	case fields.ServiceName != nil && fields.ServicePort == nil:
		return g, errors.New("servicePort is missing")
	case fields.Weight == nil && !alone:
		return g, errors.New("weight is missing")
	case g.weight < 0 || g.weight > maxWeight:
		return g, fmt.Errorf("weight %d is not between 0 and %d", g.weight, maxWeight)
	}
	return g, nil
}

// decode unmarshals text into each of the values.
func decode(text []byte, values ...any) error {
	for _, value := range values {
		err := json.Unmarshal(text, value)
		if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			return errors.New(strings.TrimSpace(wrong.Field + " cannot be a JSON " + wrong.Value))
		} else if err != nil {
			return fmt.Errorf("invalid JSON: %w", err)
		}
	}
	return nil
}

// String returns the action as JSON. It must have groups.
func (f forward) String() string {
	groups := make([]object, len(f.groups))
	for i, g := range f.groups {
		if groups[i] = g.raw.with("weight", g.weight); g.service != "" {
			groups[i] = groups[i].with("serviceName", g.service)
		}
	}
	return string(encode(f.raw.with("forwardConfig", f.config.with("targetGroups", groups))))
}

// pairs are the Services of one workload.
type pairs []providers.Pair

// canaryOf returns the canary Service of a stable Service, or "".
func (p pairs) canaryOf(service string) string {
	if i := slices.IndexFunc(p, func(pair providers.Pair) bool { return pair.Stable == service }); i >= 0 {
		return p[i].Canary
	}
	return ""
}

// stableOf returns the stable Service of a canary Service, or "".
func (p pairs) stableOf(service string) string {
	if i := slices.IndexFunc(p, func(pair providers.Pair) bool { return pair.Canary == service }); i >= 0 {
		return p[i].Stable
	}
	return ""
}

func (f forward) hasStable(p pairs) bool {
	return slices.ContainsFunc(f.groups, func(g group) bool { return p.canaryOf(g.service) != "" })
}

func (f forward) hasCanary(p pairs) bool {
	return slices.ContainsFunc(f.groups, func(g group) bool { return p.stableOf(g.service) != "" })
}

// split returns f with a canary group for each stable group, at a weight that is rounded down. It scales
// the user's weights until whole percentages are exact, as far as maxWeight allows.
func (f forward) split(p pairs, weight int32) forward {
	var unit, stableUnit, largest int64
	for _, g := range f.groups {
		unit, largest = gcd(unit, g.weight), max(largest, g.weight)
		if p.canaryOf(g.service) != "" {
			stableUnit = gcd(stableUnit, g.weight)
		}
	}
	unit = max(unit, 1)
	factor := min(100/gcd(100, stableUnit/unit), maxWeight/max(largest/unit, 1))
	var users, canaries []group
	for _, g := range f.groups {
		g.weight = g.weight / unit * factor
		if name := p.canaryOf(g.service); name != "" {
			canary := group{service: name, port: g.port, weight: g.weight * int64(weight) / full, raw: g.raw}
			canaries, g.weight = append(canaries, canary), g.weight-canary.weight
		}
		users = append(users, g)
	}
	f.groups = slices.Concat(users, canaries)
	return f
}

// merged returns f with the weight of each canary group moved to its stable group.
func (f forward) merged(p pairs) forward {
	all := f.groups
	f.groups = slices.DeleteFunc(slices.Clone(all), func(g group) bool { return p.stableOf(g.service) != "" })
	done := map[int]bool{}
	for _, canary := range all {
		if canary.service = p.stableOf(canary.service); canary.service == "" {
			continue
		}
		i := 0
		for i < len(f.groups) && (done[i] || f.groups[i].service != canary.service) {
			i++
		}
		if done[i] = true; i == len(f.groups) {
			f.groups = append(f.groups, canary)
		} else {
			f.groups[i].weight = min(f.groups[i].weight+canary.weight, maxWeight)
		}
	}
	return f
}

// share returns the canary's share of the workload's traffic, rounded up, and whether there is any traffic.
func (f forward) share(p pairs) (int32, bool) {
	var canary, total int64
	for _, g := range f.groups {
		if p.stableOf(g.service) != "" {
			canary += g.weight
		} else if p.canaryOf(g.service) == "" {
			continue
		}
		total += g.weight
	}
	if total == 0 {
		return 0, false
	}
	return int32((canary*full + total - 1) / total), true
}

func gcd(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
