package upgrade

import (
	"strings"

	"github.com/weir-dev/weir/e2e/framework"
)

// Exit codes of the status command.
const exitDone, exitFailed, exitWaiting = 0, 3, 4

// expectPlugins checks that the previous plugin and the new one both show a state, whichever controller runs.
// Their explanations must contain phrase.
func expectPlugins(f *framework.Fixture, name string, exitCode int, state, phrase string) {
	f.T.Helper()
	for version, weir := range map[string]func(int, framework.User, ...string) string{"previous": f.PreviousWeir, "new": f.Weir} {
		expect := func(code int, want string, args ...string) {
			f.T.Helper()
			if out := weir(code, framework.Admin, append(args, name)...); !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
				f.T.Errorf("%s: %v of the %s plugin lacks %q:\n%s", f.Namespace, args, version, want, out)
			}
		}
		expect(exitCode, state, "status")
		expect(0, state, "get")
		expect(0, `"state": "`+state+`"`, "why", "-o", "json")
		expect(0, phrase, "why")
		if exitCode != exitWaiting {
			expect(exitCode, state, "status", "--wait")
			expect(0, phrase, "watch", "--until-end")
		}
	}
}
