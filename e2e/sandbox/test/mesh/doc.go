// Package mesh tests the optional istiod and Envoy by sending requests through real proxies.
package mesh
