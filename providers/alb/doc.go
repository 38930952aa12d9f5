// Package alb splits the traffic of an Ingress that the AWS Load Balancer Controller serves.
//
// The weights are JSON in the annotation alb.ingress.kubernetes.io/actions.NAME. The provider adds a target
// group for the canary Service to each action that leads to the workload. It never changes the spec, and
// never calls AWS, so all weights are unconfirmed.
//
// A split Ingress has the marks of package split, and up to two annotations per action:
//
//	weir.dev/actions.NAME  the user's text, from which the split action was made
//	weir.dev/pending.NAME  a newer text of the user's, which is not split yet
//
// The chart's split policy cannot parse JSON. If a tool writes an action without the canary, the policy keeps
// the split action, and saves a changed text as pending. The provider's next write applies it.
package alb
