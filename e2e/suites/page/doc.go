// Package page tests 'kubectl weir dashboard' in a browser, as its users do.
package page
