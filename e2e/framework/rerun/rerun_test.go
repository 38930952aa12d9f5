package rerun

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	fail := func(test string) string { return fmt.Sprintf(`{"Action":"fail","Test":%q}`+"\n", test) }
	mark := func(test, value string) string {
		return fmt.Sprintf(`{"Action":"attr","Test":%q,"Key":"rerun","Value":%q}`+"\n", test, value)
	}
	timeout := func(test string) string { return mark(test, Allowed) + fail(test) }
	for name, tc := range map[string]struct{ events, wantErr string }{
		"timeout":                     {events: timeout("TestA")},
		"timeout of a subtest":        {events: timeout("TestA/x") + fail("TestA")},
		"other failure":               {fail("TestA"), "TestA did not fail by a timeout"},
		"other failure of a sibling":  {timeout("TestA/x") + fail("TestA/y") + fail("TestA"), "TestA/y did not fail"},
		"name is a prefix":            {timeout("TestAbort") + fail("TestA"), "TestA did not fail"},
		"lost request after timeout":  {mark("TestA", Allowed) + mark("TestA", Forbidden) + fail("TestA"), "lost a request"},
		"lost request in parent test": {timeout("TestA/x") + mark("TestA", Forbidden) + fail("TestA"), "lost a request"},
		"TestMain":                    {fail(""), "outside its tests"},
		"not JSON":                    {timeout("TestA") + "panic\n", "cannot read"},
	} {
		t.Run(name, func(t *testing.T) {
			err := Check([]byte(tc.events + fail("")))
			if (err == nil) != (tc.wantErr == "") || err != nil && !strings.Contains(err.Error(), tc.wantErr) {
				t.Errorf("Check() = %v, want %q", err, tc.wantErr)
			}
		})
	}
}
