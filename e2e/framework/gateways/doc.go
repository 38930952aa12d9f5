// Package gateways tests the Gateway API provider against the conformance reports of all implementations, and
// generates the manual's table of gateways. It runs no gateway.
package gateways
