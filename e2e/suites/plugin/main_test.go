// Package plugin tests the kubectl plugin as users run it: through kubectl, and in a terminal.
package plugin

import (
	"os"
	"testing"

	"github.com/weir-dev/weir/e2e/framework"
)

var environment *framework.Environment

func TestMain(m *testing.M) {
	os.Exit(framework.MainWithWeir(m, &environment, "plugin", framework.Options{}))
}
