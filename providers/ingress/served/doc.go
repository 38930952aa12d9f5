// Package served probes an Ingress controller with requests to find out what it serves.
//
// For each IngressClass the chart creates two Ingresses for one host. Both lead to Weir's own
// pods: the first to a port that answers "stable", the second to one that answers "canary". The
// second is a canary Ingress with weight 0 that matches a number in a header.
//
// A controller obeys the canary annotations if it answers "canary" to a request with the number
// and "stable" to one without. One that ignores them gives both the same answer.
//
// Controllers see Ingresses in the order in which they were written. So after a release changes its
// canary Ingress, the check writes the next number. Once the controller knows that number, it knows the
// change too. Only one number is pending at a time, across all releases. A slow controller thus still
// matches the previous number, unlike a controller that ignores the annotations.
package served
