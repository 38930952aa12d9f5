// Package server wires up `weir server`, the process that talks to chats and external systems. The
// controller does not depend on it, so an unresponsive chat cannot delay a release.
package server
