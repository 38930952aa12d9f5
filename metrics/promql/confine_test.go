package promql

import (
	"strings"
	"testing"
)

var team = Scope{Namespace: "team", Labels: []string{"namespace", "exported_namespace", "k8s.namespace.name"}, PodLabel: "pod"}

// confined maps queries to the expected result of Confine.
var confined = map[string]string{
	`sum(r)`:                        `sum(r{namespace="team"})`,
	`{__name__=~".+"}`:              `{__name__=~".+",namespace="team"}`,
	`r{namespace=~".*"}`:            `r{namespace="team",namespace=~".*"}`,
	`r{namespace=~"team|other"}`:    `r{namespace="team",namespace=~"team|other"}`,
	`r{exported_namespace="team"}`:  `r{exported_namespace="team"}`,
	`r{exported_namespace=~"team"}`: `r{exported_namespace=~"team"}`,
	`r{unlisted="team"}`:            `r{namespace="team",unlisted="team"}`,
	`r # {namespace="other"}`:       `r{namespace="team"}`,
	`topk(scalar(a), -(b))`:         `topk(scalar(a{namespace="team"}), -(b{namespace="team"}))`,
	`r{namespace="team"} + on () b`: `r{namespace="team"} + on () b{namespace="team"}`,
	`r{pod=~"a|b"} or vector(0)`:    `r{namespace="team",pod=~"a|b"} or vector(0)`,

	`{"a.b","k8s.namespace.name"="team"}`:           `{"k8s.namespace.name"="team",__name__="a.b"}`,
	`max_over_time(rate(r[1m] offset 1h)[5m:1m])`:   `max_over_time(rate(r{namespace="team"}[1m] offset 1h)[5m:1m])`,
	`label_replace(r, "namespace", "team", "", "")`: `label_replace(r{namespace="team"}, "namespace", "team", "", "")`,
}

// refused maps queries to a part of their error.
var refused = map[string]string{
	`sum(r{namespace="other"})`:        `r{namespace="other"} selects series outside namespace team: select namespace="{{namespace}}"`,
	`r{namespace!="team"}`:             "outside namespace team",
	`r{namespace=""}`:                  "outside namespace team",
	`r{exported_namespace="other"}`:    "outside namespace team",
	`sum(alerts) or vector(0)`:         "has a value even if it finds nothing",
	`absent(alerts)`:                   "has a value even if it finds nothing",
	`vector(1) unless on () alerts`:    "has a value even if it finds nothing",
	`info(r{namespace="team"})`:        "cannot parse",
	`r{namespace="team" or job="any"}`: "cannot parse", // MetricsQL
	`WITH (f = r) f{namespace="team"}`: "cannot parse",
}

func TestConfine(t *testing.T) {
	for query, want := range confined {
		if got, err := team.Confine(query); got != want || err != nil {
			t.Errorf("%s: got %s, %v, want %s", query, got, err, want)
		}
		if err := team.Check(query); (err == nil) != (strings.Count(query, "team") == strings.Count(want, "team")) {
			t.Errorf("%s becomes %s, but Check returns %v", query, want, err)
		}
	}
	for query, want := range refused {
		if got, err := team.Confine(query); err == nil || !strings.Contains(err.Error(), want) || team.Check(query) == nil {
			t.Errorf("%s: got %s, %v, want an error with %q", query, got, err, want)
		}
	}
	if err := (Scope{Labels: team.Labels}).Check(`r{namespace=""}`); err == nil {
		t.Error("the empty namespace may read series without a namespace")
	}
}

// FuzzConfine checks that every selector in a confined query is limited to the namespace.
func FuzzConfine(f *testing.F) {
	for _, queries := range []map[string]string{confined, refused} {
		for query := range queries {
			f.Add(query)
		}
	}
	f.Fuzz(func(t *testing.T, query string) {
		got, err := team.Confine(query)
		if err != nil {
			return
		}
		if _, outside, _ := team.outside(got); len(outside) > 0 {
			t.Errorf("%q becomes %q, in which %s is not confined", query, got, outside[0])
		}
	})
}

func TestUnquotedDots(t *testing.T) {
	const hint = `goes in quotes inside the braces: "error.type"`
	_, err := ParseSelector(`r{host="a.b",error.type!=""}`)
	for _, err := range []error{err, Check(`sum(r{host="a.b",error.type!=""})`)} {
		if err == nil || !strings.Contains(err.Error(), hint) {
			t.Errorf("got %v, want %s", err, hint)
		}
	}
}
