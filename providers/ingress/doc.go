// Package ingress splits the traffic of an Ingress with the canary annotations of
// ingress-nginx, which Traefik supports since 3.7.
//
// It never writes the user's Ingress. For each one it creates a canary Ingress that holds the weight, the
// fencing token, and the paths that lead to the workload. Deleting the canary Ingress ends the split.
//
// A create cannot be fenced, so a canary Ingress starts at weight 0, and only an update increases it. A
// controller that ignores the annotations may send it all traffic even then. So nothing is created until
// the controller has passed a check: see Checker, and package served.
package ingress
