// Package test holds black-box tests of the sandbox. Build the binaries with `make all` in the parent
// directory, then run:
//
//	go test -tags e2e ./test
package test
