package controller

import (
	"fmt"
	"strings"
	"testing"
)

func TestIngressFlag(t *testing.T) {
	var o IngressOptions
	for _, value := range []string{"nginx=http://old.example", "nginx=https://new.example:8443"} {
		if err := o.add(value); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := fmt.Sprint(o.Classes), "map[nginx:[http://old.example https://new.example:8443]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for value, want := range map[string]string{
		"http://a.example":            "use CLASS=URL",
		"nginx":                       "use http://HOST",
		"nginx=a.example:80":          "use http://HOST",
		"nginx=http://a.example/path": "use http://HOST",
		"nginx=http://me@a.example":   "use http://HOST",
	} {
		if err := o.add(value); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", value, err, want)
		}
	}
}
