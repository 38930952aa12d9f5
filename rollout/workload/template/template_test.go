package template

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// parse reads a template from JSON.
func parse(t *testing.T, text string) Template {
	t.Helper()
	var out map[string]any
	if err := json.Unmarshal([]byte(text), &out); err != nil {
		t.Fatal(err)
	}
	return out
}

func TestDigest(t *testing.T) {
	const base = `{"metadata":{"labels":{"app":"web"}},"spec":{"containers":[{"name":"web","image":"web:v1","resources":{}}]}}`
	cases := map[string]struct {
		reason string
		other  string
		equal  bool
	}{
		"Itself": {
			reason: "A template equals itself.",
			other:  base,
			equal:  true,
		},
		"OtherOrder": {
			reason: "The order of keys in the JSON text does not matter.",
			other:  `{"spec":{"containers":[{"resources":{},"image":"web:v1","name":"web"}]},"metadata":{"labels":{"app":"web"}}}`,
			equal:  true,
		},
		"HashLabel": {
			reason: "A ReplicaSet's template differs from the Deployment's by the hash label alone.",
			other:  `{"metadata":{"labels":{"app":"web","pod-template-hash":"7d9f8c5b4"}},"spec":{"containers":[{"name":"web","image":"web:v1","resources":{}}]}}`,
			equal:  true,
		},
		"Nulls": {
			reason: "Older API servers write creationTimestamp: null into templates.",
			other:  `{"metadata":{"creationTimestamp":null,"labels":{"app":"web"}},"spec":{"containers":[{"name":"web","image":"web:v1","resources":{}}]}}`,
			equal:  true,
		},
		"EmptyList": {
			reason: "An empty list equals an absent list, as it does for the Deployment controller.",
			other:  `{"metadata":{"labels":{"app":"web"}},"spec":{"containers":[{"name":"web","image":"web:v1","resources":{},"env":[]}]}}`,
			equal:  true,
		},
		"EmptySecurityContext": {
			reason: "The Deployment controller distinguishes an empty container securityContext from an absent one.",
			other:  `{"metadata":{"labels":{"app":"web"}},"spec":{"containers":[{"name":"web","image":"web:v1","resources":{},"securityContext":{}}]}}`,
		},
		"Annotation": {
			reason: "kubectl rollout restart adds an annotation: that is a new template.",
			other:  `{"metadata":{"labels":{"app":"web"},"annotations":{"kubectl.kubernetes.io/restartedAt":"now"}},"spec":{"containers":[{"name":"web","image":"web:v1","resources":{}}]}}`,
		},
		"UnknownField": {
			reason: "A field that the client library does not know yet counts as any other.",
			other:  `{"metadata":{"labels":{"app":"web"}},"spec":{"fieldOfTheFuture":1,"containers":[{"name":"web","image":"web:v1","resources":{}}]}}`,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			want, err := parse(t, base).Digest()
			if err != nil {
				t.Fatal(err)
			}
			got, err := parse(t, tc.other).Digest()
			if err != nil {
				t.Fatal(err)
			}
			if (got == want) != tc.equal {
				t.Errorf("%s\nequal = %t, want %t", tc.reason, got == want, tc.equal)
			}
		})
	}
}

func TestDigestLeavesTemplate(t *testing.T) {
	const text = `{"metadata":{"creationTimestamp":null,"labels":{"app":"web","pod-template-hash":"x"}},"spec":{"containers":[]}}`
	got := parse(t, text)
	if _, err := got.Digest(); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(parse(t, text), got); diff != "" {
		t.Errorf("digest must not change the template (-want +got):\n%s", diff)
	}
}

func TestHashLabels(t *testing.T) {
	base := parse(t, `{"metadata":{"labels":{"app":"web"}},"spec":{"fieldOfTheFuture":{"a":[1,2]}}}`)
	with := base.WithHash("w123456789")
	want := parse(t, `{"metadata":{"labels":{"app":"web","pod-template-hash":"w123456789"}},"spec":{"fieldOfTheFuture":{"a":[1,2]}}}`)
	if diff := cmp.Diff(want, with); diff != "" {
		t.Errorf("the copy must have every field and the hash (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(base, with.WithoutHash()); diff != "" {
		t.Errorf("taking the hash off must give the original (-want +got):\n%s", diff)
	}
}

func TestRevision(t *testing.T) {
	digest, err := parse(t, `{"spec":{"containers":[{"name":"web","image":"web:v1"}]}}`).Digest()
	if err != nil {
		t.Fatal(err)
	}
	revision := Revision(digest)
	if !regexp.MustCompile(`^w[bcdfghjklmnpqrstvwxz2456789]{9}$`).MatchString(revision) {
		t.Errorf("revision %q is not of Weir's form", revision)
	}
	seen := map[string]bool{}
	for _, digit := range "0123456789abcdef" {
		revision := Revision(strings.Repeat(string(digit), 32))
		if strings.Trim(revision, "bcdfghjklmnpqrstvwxz2456789") != "" || seen[revision] {
			t.Errorf("revision %q has a character that Kubernetes does not use, or names two digests", revision)
		}
		seen[revision] = true
	}
	// The Deployment controller maps each decimal digit of its hash into this alphabet. No digit maps to w.
	const alphabet = "bcdfghjklmnpqrstvwxz2456789"
	for digit := '0'; digit <= '9'; digit++ {
		if strings.HasPrefix(revision, string(alphabet[int(digit)%len(alphabet)])) {
			t.Errorf("revision %q could be mistaken for a hash from the Deployment controller", revision)
		}
	}
}
