//go:build linux

package main

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestCgroupsAreChildrenOfTheCaller(t *testing.T) {
	all, err := parseHierarchies("3:name=systemd:/a.slice\n2:cpu,cpuacct:/\n1:memory:/a/b:c\n0::/a.slice\n")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, h := range all {
		got = append(got, h.path("node"))
	}
	want := []string{"/sys/fs/cgroup/systemd/a.slice/node", "/sys/fs/cgroup/cpu,cpuacct/node", "/sys/fs/cgroup/memory/a/b:c/node"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("cgroups (-want +got):\n%s", diff)
	}
}

func TestCgroupV2IsRefused(t *testing.T) {
	for _, procCgroup := range []string{"0::/a.slice\n", "1:name=systemd:/\n0::/\n"} {
		if _, err := parseHierarchies(procCgroup); err == nil || !strings.Contains(err.Error(), "cgroup v2") {
			t.Errorf("%q: got error %v, want one that names cgroup v2", procCgroup, err)
		}
	}
}
