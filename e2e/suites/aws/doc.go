// Package aws reads what Weir writes to an Ingress with the code of the AWS Load Balancer Controller.
// It needs neither a cluster nor AWS. It is a module of its own, to keep the AWS SDK out of Weir's.
package aws
