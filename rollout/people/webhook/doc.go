// Package webhook sends requests to external systems, signed according to Standard Webhooks.
//
//	hook.go    reads a Channel's Secret and sends requests
//	answer.go  parses the response to an approval request
package webhook
