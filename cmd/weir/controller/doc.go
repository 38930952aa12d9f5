// Package controller wires the controller: flags, caches, watches, leader
// election, providers, metric sources and reconcilers. It decides nothing.
package controller
