package v1alpha1

import (
	"encoding/json"
	"hash/fnv"
	"strconv"
)

// Extras holds the routing rules of a step: its matches, mirror and fault.
type Extras struct {
	// matches sends selected requests to the new version, regardless of the weight. Use it for
	// testers or for a group of users. A request must satisfy one of the matches, in addition
	// to the route's own rule.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	Matches []Match `json:"matches,omitempty"`
	// mirror sends copies of requests to the new version and discards its responses. The
	// analysis still counts them.
	// +optional
	Mirror *Mirror `json:"mirror,omitempty"`
	// fault delays or fails the requests that matches selects. Use it to test how callers of
	// the new version cope.
	// +optional
	Fault *Fault `json:"fault,omitempty"`
}

// Match selects requests that satisfy all of its conditions.
//
// +kubebuilder:validation:MinProperties=1
type Match struct {
	// headers matches request headers. Names are case-insensitive.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	Headers []ValueMatch `json:"headers,omitempty"`
	// cookies matches a request cookie. Only one is allowed, because all cookies share one
	// header and a route can match only one pattern per header.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=1
	Cookies []ValueMatch `json:"cookies,omitempty"`
	// queryParams matches query parameters in the URL.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	QueryParams []ValueMatch `json:"queryParams,omitempty"`
}

// MatchType says how a value is compared.
//
// +kubebuilder:validation:Enum=Exact;RegularExpression
type MatchType string

// Values of MatchType.
const (
	// MatchExact compares the whole value.
	MatchExact MatchType = "Exact"
	// MatchRegularExpression matches the whole value with an RE2 expression.
	MatchRegularExpression MatchType = "RegularExpression"
)

// ValueMatch matches the value of a header, cookie or query parameter.
type ValueMatch struct {
	// type says how the value is compared.
	// +optional
	// +default="Exact"
	Type MatchType `json:"type,omitempty"`
	// name of the header, cookie or parameter.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	// +kubebuilder:validation:XValidation:rule="self.matches('^[-A-Za-z0-9!#$%&\\x27*+.^_\\x60|~]+$')",message="use letters, digits and punctuation that HTTP allows in a header name, without spaces or colons, as in X-Canary"
	Name string `json:"name"`
	// value is the value to match, or a regular expression in RE2 syntax.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Value string `json:"value"`
}

// Mirror sends copies of requests.
type Mirror struct {
	// weight is the percentage of requests to copy, as a whole number.
	// +optional
	// +default=100
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Weight int32 `json:"weight,omitempty"`
}

// FaultType is the kind of a fault.
//
// +kubebuilder:validation:Enum=Delay;Abort
type FaultType string

// The kinds of faults.
const (
	FaultDelay FaultType = "Delay"
	FaultAbort FaultType = "Abort"
)

// Fault delays or fails requests.
//
// +kubebuilder:validation:XValidation:rule="has(self.delay) == (self.type == 'Delay') && has(self.abort) == (self.type == 'Abort')",message="a fault of type Delay has delay, and one of type Abort has abort"
type Fault struct {
	// type of the fault.
	// +required
	Type FaultType `json:"type"`
	// delay configures a fault of type Delay.
	// +optional
	Delay *FaultDelayed `json:"delay,omitempty"`
	// abort configures a fault of type Abort.
	// +optional
	Abort *FaultAborted `json:"abort,omitempty"`
	// weight is the percentage of matching requests that get the fault, as a whole number.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Weight int32 `json:"weight"`
}

// FaultDelayed delays requests.
type FaultDelayed struct {
	// duration is how long to delay each request.
	// +required
	// +kubebuilder:validation:XValidation:rule="!self.matches('^[0hms]*$')",message="duration must be longer than zero"
	Duration Duration `json:"duration"`
}

// FaultAborted answers requests with an HTTP status instead of forwarding them.
type FaultAborted struct {
	// httpStatus is the status code to respond with.
	// +required
	// +kubebuilder:validation:Minimum=200
	// +kubebuilder:validation:Maximum=599
	HTTPStatus int32 `json:"httpStatus"`
}

// ID returns a hash of the routing rules, or "" if there are none.
func (e *Extras) ID() string {
	if e == nil || len(e.Matches) == 0 && e.Mirror == nil && e.Fault == nil {
		return ""
	}
	text, _ := json.Marshal(e) // Marshaling strings and numbers cannot fail.
	h := fnv.New64a()
	_, _ = h.Write(text)
	return strconv.FormatUint(h.Sum64(), 36)
}

// Extras returns the routing rules with the given ID, or nil. Rules that were edited after the ID was
// recorded are not found.
func (s *RolloutSpec) Extras(id string) *Extras {
	if id == "" {
		return nil
	}
	for i := range s.Steps {
		if e := &s.Steps[i].Extras; e.ID() == id {
			return e
		}
	}
	return nil
}
