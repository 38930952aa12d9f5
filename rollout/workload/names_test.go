package workload

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestNames(t *testing.T) {
	long := strings.Repeat("x", 60)
	cases := map[string]struct {
		reason string
		got    string
		want   string
	}{
		"Service": {
			reason: "The canary Service is named after the user's Service.",
			got:    CanaryServiceName("web"),
			want:   "web-canary",
		},
		"LongService": {
			reason: "A name that would be too long is cut, and made unique by a hash.",
			got:    CanaryServiceName(long),
			want:   strings.Repeat("x", 47) + "-42f2d973-canary",
		},
		"Set": {
			reason: "The set is named after the Deployment and the revision.",
			got:    replicaSetName("web", "w123456789"),
			want:   "web-w123456789",
		},
		"Pod": {
			reason: "Pods are named after their ReplicaSet.",
			got:    PodNamePrefix("web", "w123456789"),
			want:   "web-w123456789-",
		},
		"LongPod": {
			reason: "The API server truncates the prefix to make room for its random suffix.",
			got:    PodNamePrefix(long[:55], "w123456789"),
			want:   long[:55] + "-w1",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tc.want, tc.got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.reason, diff)
			}
			if len(tc.got) > 63 {
				t.Errorf("name %q has %d characters", tc.got, len(tc.got))
			}
		})
	}
	if CanaryServiceName(long) == CanaryServiceName(long+"y") {
		t.Error("different Services need different canary Services")
	}
}
