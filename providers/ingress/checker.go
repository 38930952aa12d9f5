package ingress

import (
	"context"

	"k8s.io/apimachinery/pkg/types"
)

// Checker tests the controllers of IngressClasses with requests, because no controller reports
// which annotations it supports or when it has applied them.
type Checker interface {
	// Knows reports whether the controller of a class has a known address.
	Knows(class string) bool
	// Follow reports on a subject of a known class, and keeps checking while the subject needs
	// it. For a release without a canary Ingress it may wait some seconds for the first verdict.
	Follow(ctx context.Context, class string, subject Subject) Report
}

// Subject is a canary Ingress, which may not exist.
type Subject struct {
	Rollout types.NamespacedName
	Name    string
	// State changes whenever the canary Ingress does. It is empty if there is none.
	State string
	// Releasing is true if the canary Ingress may be created soon.
	Releasing bool
	// Watching is true while the controller's metrics are read after a release.
	Watching bool
}

// Verdict is the result of checking a controller.
type Verdict int

// The verdicts.
const (
	// Unchecked means that there is no result yet.
	Unchecked Verdict = iota
	// Obeys means that the controller follows the canary annotations.
	Obeys
	// Ignores means that it treats a canary Ingress like any other.
	Ignores
	// Silent means that it has not answered for some seconds.
	Silent
)

// Controller is a product that serves Ingresses. It is empty for an unknown one, or for several.
type Controller string

// The controllers with known metrics.
const (
	NGINX   Controller = "ingress-nginx"
	Traefik Controller = "Traefik"
)

// Report is what a Checker knows about a subject and its controller.
type Report struct {
	Verdict    Verdict
	Controller Controller
	// InForce is true once the controller has applied the subject's current state.
	InForce bool
	// Trouble explains what keeps the check from making progress, if anything does.
	Trouble string
}

// mayBeTraefik reports whether nothing rules out that Traefik serves the subject.
func (r Report) mayBeTraefik() bool { return r.Controller != NGINX }
