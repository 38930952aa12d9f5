package v1alpha1

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func TestValidateSpec(t *testing.T) {
	weights := func(values ...intstr.IntOrString) *RolloutSpec {
		spec := &RolloutSpec{}
		for i := range values {
			spec.Steps = append(spec.Steps, Step{Weight: &values[i]})
		}
		return spec
	}
	pods := func(values ...intstr.IntOrString) *RolloutSpec {
		spec := &RolloutSpec{}
		for i := range values {
			spec.Steps = append(spec.Steps, Step{Replicas: &values[i]})
		}
		return spec
	}
	cases := map[string]struct {
		reason string
		spec   *RolloutSpec
		want   []string
	}{
		"Rising": {
			reason: "weights may increase or stay equal, whether written as numbers or as percentages",
			spec:   weights(intstr.FromString("0.1%"), intstr.FromString("0.25%"), intstr.FromInt32(1), intstr.FromInt32(1), intstr.FromInt32(100)),
		},
		"FallingBelowOne": {
			reason: "the schema cannot check the order of two weights below one percent",
			spec:   weights(intstr.FromString("0.5%"), intstr.FromString("0.25%")),
			want:   []string{"spec.steps[1].weight"},
		},
		"NotAPercentage": {
			reason: "a weight that is not a percentage is reported",
			spec:   weights(intstr.FromString("half")),
			want:   []string{"spec.steps[0].weight"},
		},
		"FewerPods": {
			reason: "without routes, fewer pods would decrease the exposure",
			spec:   pods(intstr.FromString("50%"), intstr.FromString("10%"), intstr.FromInt32(3), intstr.FromInt32(2)),
			want:   []string{"spec.steps[1].replicas", "spec.steps[3].replicas"},
		},
		"FewerPodsBehindARoute": {
			reason: "with routes, fewer pods do not decrease the exposure",
			spec: func() *RolloutSpec {
				spec := pods(intstr.FromInt32(3), intstr.FromInt32(2))
				spec.Traffic = &Traffic{RouteRefs: []RouteReference{{Kind: "HTTPRoute", Name: "web"}}}
				return spec
			}(),
		},
		"Matches": {
			reason: "a gateway may reject the whole route for one such value",
			spec: &RolloutSpec{Steps: []Step{{Extras: Extras{Matches: []Match{{
				Headers: []ValueMatch{
					{Type: MatchRegularExpression, Value: "*Firefox*"}, {Value: "*Firefox*"}, {Type: MatchRegularExpression, Value: ".*Firefox.*"}, {Value: "qa\n"},
				},
				Cookies:     []ValueMatch{{Type: MatchRegularExpression, Value: `\Qa`}},
				QueryParams: []ValueMatch{{Type: MatchRegularExpression, Value: "(?!a)"}},
			}}}}}},
			want: []string{
				"spec.steps[0].matches[0].headers[0].value", "spec.steps[0].matches[0].headers[3].value",
				"spec.steps[0].matches[0].cookies[0].value", "spec.steps[0].matches[0].queryParams[0].value",
			},
		},
		"Hold": {
			reason: "an invalid soak time is reported with its field path",
			spec:   &RolloutSpec{Steps: []Step{{Gates: &Gates{Hold: "soon"}}}},
			want:   []string{"spec.steps[0].gates.hold"},
		},
		"ApprovalTimeout": {
			reason: "an invalid gate timeout is reported with its field path",
			spec:   &RolloutSpec{Steps: []Step{{Gates: &Gates{Approvals: []ApprovalGate{{Name: "a", Timeout: "8"}}}}}},
			want:   []string{"spec.steps[0].gates.approvals[0].timeout"},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, err := range ValidateSpec(tc.spec) {
				got = append(got, err.Field)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s: fields -want +got:\n%s", tc.reason, diff)
			}
		})
	}
}

func TestValidateCassandraSpec(t *testing.T) {
	share := func(values ...intstr.IntOrString) *CassandraRolloutSpec {
		spec := &CassandraRolloutSpec{}
		for i := range values {
			spec.Steps = append(spec.Steps, CassandraStep{Nodes: values[i]})
		}
		return spec
	}
	cases := map[string]struct {
		reason string
		spec   *CassandraRolloutSpec
		want   []string
	}{
		"Rising": {
			reason: "shares are compared as numbers, not as text",
			spec:   share(intstr.FromString("9%"), intstr.FromInt32(7), intstr.FromString("10%"), intstr.FromString("100%")),
		},
		"Falling": {
			reason: "a step may not have fewer nodes than the previous step",
			spec:   share(intstr.FromString("100%"), intstr.FromString("20%")),
			want:   []string{"spec.steps[1].nodes"},
		},
		"Between": {
			reason: "an invalid soak time is reported with its field path",
			spec:   &CassandraRolloutSpec{Between: &Gates{Hold: "soon"}},
			want:   []string{"spec.between.hold"},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, err := range ValidateCassandraSpec(tc.spec) {
				got = append(got, err.Field)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s: fields -want +got:\n%s", tc.reason, diff)
			}
		})
	}
}
