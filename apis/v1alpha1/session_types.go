package v1alpha1

// SessionAffinity keeps each user on one version while traffic is split. HTTPRoutes and
// VirtualServices support it. A GRPCRoute in the same Rollout is split by weight alone,
// because gRPC clients do not keep cookies.
//
// A request without the cookie is assigned a version by the step's weight, and the
// response sets the cookie (Path=/, HttpOnly, SameSite=Lax). The cookie holds no secret
// and omits Secure, so it also works without TLS. Users of the new version stay on it
// until the release ends. When the weight rises, users of the stable version are assigned
// again, so that the share of all users matches the weight. A rollback ends all sessions
// on the new version at once. Old cookies have no effect on later releases or retries.
//
// In an HTTPRoute, session rules match the cookie in addition to the user's matches. Weir
// refuses the route if they would take requests from another of its rules. It does not
// check other HTTPRoutes for the same host. A newer route that matches the same path and
// one header loses the requests that carry the cookie.
//
// Clients that ignore cookies are assigned on every request. The status shows the measured
// share of requests, but steps do not wait for it, because some users send more requests
// than others.
type SessionAffinity struct {
	// cookieName is the name of the cookie. Rollouts that share a host need different names.
	// Defaults to weir-ROLLOUT_NAME.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	// +kubebuilder:validation:XValidation:rule="self.matches('^[A-Za-z0-9][-A-Za-z0-9._]*$')",message="use letters, digits, hyphens, dots and underscores, and begin with a letter or digit, as in weir-checkout"
	CookieName string `json:"cookieName,omitempty"`
	// maxAge is how long a session lasts, in whole seconds. After that, the user is assigned a
	// version again. Defaults to 24h.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!self.matches('^[0hms]*$') && !self.contains('ms')",message="maxAge must be at least one second, and in whole seconds: omit it for the default of 24h"
	MaxAge Duration `json:"maxAge,omitempty"`
}
