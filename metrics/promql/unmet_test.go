package promql

import "testing"

// TestUnmet checks that a wrong selector is distinguished from a selector whose events have not occurred yet.
func TestUnmet(t *testing.T) {
	codes := []map[string]string{{"__name__": "r", "code": "200", "path": "/a", "pod": "web-1"}, {"__name__": "r", "code": "404", "path": "/b", "pod": "web-1"}}
	calls := []map[string]string{{"__name__": "r", "grpc_code": "OK", "pod": "web-1"}}
	classes := []map[string]string{{"__name__": "r", "status": "2xx"}}
	jobs := []map[string]string{{"__name__": "r", "result": "done"}}
	cases := map[string]struct {
		reason, selector string
		series           []map[string]string
		want             string
	}{
		"Healthy":        {"no request has failed yet", `r{code=~"5.."}`, codes, ""},
		"HealthyOne":     {"nor with this code", `r{code="503"}`, codes, ""},
		"HealthyWord":    {"any word may come", `r{result="failed"}`, jobs, ""},
		"HealthyCall":    {"a call may yet fail", `r{grpc_code=~"Internal|Unavailable"}`, calls, ""},
		"HealthyOwnWord": {"a service may have words of its own in addition to OK", `r{grpc_code="ERROR"}`, calls, ""},
		"HealthyOwnCode": {"or codes other than 0", `r{code="1001"}`, []map[string]string{{"__name__": "r", "code": "0"}}, ""},
		"HealthyClass":   {"a class is a value, too", `r{status=~"5.."}`, classes, ""},
		"HealthyPath":    {"a path with a dot is no pattern", `r{path="/v1.2/a"}`, codes, ""},
		"ErrorLabel":     {"only errors have this label", `r{error_type!=""}`, codes, ""},
		"ErrorCode":      {"whatever its values are", `r{error_type=~"5.."}`, codes, ""},
		"Absent":         {"a label that has to be absent", `r{flag!="x"}`, codes, ""},
		"Label":          {"the label has another name", `r{status=~"5.."}`, codes, `no series of r has the label status: write code=~"5.."`},
		"LabelOnly":      {"no label can be suggested", `r{outcome="failed"}`, jobs, `no series of r has the label outcome: there are result`},
		"Equal":          {"a pattern behind an equals sign", `r{code="5.."}`, codes, `no series of r can match code="5..": write code=~"5.."`},
		"EqualPath":      {"whatever the label", `r{path="/api/.*"}`, codes, `no series of r can match path="/api/.*": write path=~"/api/.*"`},
		"EqualList":      {"or the pattern", `r{code="500|503"}`, codes, `no series of r can match code="500|503": write code=~"500|503"`},
		"Class":          {"a class where there are codes", `r{code="5xx"}`, codes, `no series of r can match code="5xx": write code=~"5.."`},
		"Code":           {"a code where there are classes", `r{status="500"}`, classes, `no series of r can match status="500": its values are such as 2xx`},
		"Words":          {"numbers where there are words", `r{grpc_code=~"5.."}`, calls, `no series of r can match grpc_code=~"5..": its values are such as OK`},
		"Digits":         {"codes have three digits", `r{code=~"5."}`, codes, `no series of r can match code=~"5.": its values are such as 200, 404`},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			s, err := ParseSelector(tc.selector)
			if err != nil {
				t.Fatal(err)
			}
			if got := s.Unmet(Describe(tc.series)); got != tc.want {
				t.Errorf("%s: %s: got %q, want %q", tc.reason, tc.selector, got, tc.want)
			}
		})
	}
}

// TestIdle checks that negative matchers on nonexistent labels are reported.
func TestIdle(t *testing.T) {
	m := Describe([]map[string]string{{"__name__": "r", "code": "200", "path": "/"}})
	for text, want := range map[string]string{
		`r{status!~"2.."}`:              `no series of r has the label status: write code!~"2.."`,
		`r{path="/",status!="200"}`:     `no series of r has the label status: write code!="200"`,
		`r{code!~"2.."}`:                "",
		`r{code!~"2..",synthetic!="1"}`: "",
		`r{path="/"}`:                   "",
		`r{error!=""}`:                  "",
	} {
		bad, err := ParseSelector(text)
		if err != nil {
			t.Fatal(err)
		}
		total, err := ParseSelector(`r{path="/"}`)
		if err != nil {
			t.Fatal(err)
		}
		if got := bad.Idle(total, m); got != want {
			t.Errorf("%s among %s: got %q, want %q", bad, total, got, want)
		}
	}
}

// TestIsPattern checks that ordinary label values are not mistaken for regular expressions.
func TestIsPattern(t *testing.T) {
	for value, want := range map[string]bool{
		"5..": true, "2..|3..": true, "/api/.*": true, "50[234]": true, `\\d+`: true, "^a": true, "a$": true, "api|web": true, "web-.+": true,
		"500": false, "v1.2": false, "example.com.": false, "[::1]:80": false, "timeout (30s)": false, "waiting...": false, "../x": false, "": false,
	} {
		if got := IsPattern(value); got != want {
			t.Errorf("%q: got %t, want %t", value, got, want)
		}
	}
}

// TestParts checks Divisions, Selectors, Counts and Alternative.
func TestParts(t *testing.T) {
	const query = `1 - (sum(rate(a{x="1"}[5m] offset 1h)) / sum(rate(a[5m])) / 60)`
	if d := Divisions(query); len(d) != 1 || d[0] != (Division{`sum(rate(a{x="1"}[5m] offset 1h))`, `sum(rate(a[5m]))`}) {
		t.Errorf("want only the division of the two rates, not the division by a constant: got %+v", d)
	}
	if s := Selectors(query); len(s) != 2 || s[0].String() != `a{x="1"}` || s[1].String() != "a" {
		t.Errorf("got %v", s)
	}
	if !Counts(query) || Counts("max(a)") || Alternative(query) || !Alternative("a or vector(0)") {
		t.Error("want Counts to be true only for rate, and Alternative only for the or operator")
	}
	if Divisions("a /") != nil || Selectors("a{") != nil {
		t.Error("an invalid query must have no parts")
	}
}
