// Package apierror makes the validation errors of Kubernetes easier to read.
package apierror

import "regexp"

// regexpNote matches what apimachinery appends to a rule that it has already given in words.
var regexpNote = regexp.MustCompile(`, regex used for validation is '[^']*'| \(regex used for validation is '[^']*'\)`)

// Message returns the text of err without the regular expressions of Kubernetes' rules for names and labels.
func Message(err error) string { return regexpNote.ReplaceAllString(err.Error(), "") }
