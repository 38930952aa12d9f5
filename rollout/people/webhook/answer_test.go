package webhook

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/people"
)

func TestParseAnswer(t *testing.T) {
	cases := map[string]struct {
		reason, body string
		want         people.Reply
		err          string
	}{
		"Allow":     {reason: "only this value approves", body: `{"answer": "allow"}`, want: people.Reply{Action: v1alpha1.ActionApprove}},
		"Deny":      {reason: "the reason is sanitized", body: `{"answer": "deny", "reason": "stocktaking\n\u001b[2Juntil Monday"}`, want: people.Reply{Action: v1alpha1.ActionReject, Reason: "stocktaking [2Juntil Monday"}},
		"Wait":      {reason: "the response sets the delay", body: "{\"answer\": \"wait\", \"retryAfter\": \"60s\"}\n", want: people.Reply{RetryAfter: time.Minute}},
		"More":      {reason: "unknown fields are ignored", body: `{"answer": "allow", "ticket": 7}`, want: people.Reply{Action: v1alpha1.ActionApprove}},
		"Empty":     {reason: "a queue may send an empty response before any decision is made", err: "an empty answer"},
		"Object":    {reason: "an empty object contains no decision", body: `{}`, err: `an unknown "answer"`},
		"Null":      {reason: "null contains no decision", body: `null`, err: `an unknown "answer"`},
		"Yes":       {reason: "yes is not a valid decision", body: `{"answer": "yes"}`, err: `an unknown "answer"`},
		"Case":      {reason: "values are case-sensitive", body: `{"answer": "Allow"}`, err: `an unknown "answer"`},
		"FieldCase": {reason: "field names are case-sensitive", body: `{"Answer": "allow"}`, err: `an unknown "answer"`},
		"Type":      {reason: "the decision must be a string", body: `{"answer": true}`, err: "something else"},
		"List":      {reason: "one answer is expected", body: `[{"answer": "allow"}]`, err: "something else"},
		"Twice":     {reason: "a duplicate field is ambiguous", body: `{"answer": "deny", "answer": "allow"}`, err: "something else"},
		"Two":       {reason: "two objects are ambiguous", body: `{"answer": "allow"}{"answer": "deny"}`, err: "something else"},
		"Page":      {reason: "a login page is not a decision", body: `<html>allow</html>`, err: "something else"},
		"Huge":      {reason: "an oversized response is rejected", body: `{"answer": "allow", "reason": "` + strings.Repeat("x", maxAnswer) + `"}`, err: "more than 64 KiB"},
		"Later":     {reason: "a delay needs a unit", body: `{"answer": "wait", "retryAfter": "60"}`, err: "not a duration such as 60s"},
		"Earlier":   {reason: "a delay cannot be negative", body: `{"answer": "wait", "retryAfter": "-60s"}`, err: "not a duration such as 60s"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			got, err := parseAnswer([]byte(tc.body))
			if got != tc.want || (err == nil) != (tc.err == "") || err != nil && !strings.Contains(err.Error(), tc.err) {
				t.Errorf("%s: want %+v and an error with %q, got %+v, %v", tc.reason, tc.want, tc.err, got, err)
			}
		})
	}
}

// FuzzParseAnswer checks that encoding/json reads every accepted answer the same way.
func FuzzParseAnswer(f *testing.F) {
	for _, seed := range []string{
		`{"answer": "allow"}`, `{"answer": "deny", "reason": "no\u0000"}`, `{"answer": "wait", "retryAfter": "1h"}`, `{"answer": "deny", "answer": "allow"}`,
		`{"ANSWER": "allow"}`, `{"\u0061nswer": "allow"}`, `[`, "\xff", strings.Repeat("[", 1000),
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		reply, err := parseAnswer(body)
		if err != nil {
			if reply != (people.Reply{}) {
				t.Errorf("%q is refused, and read as %+v", body, reply)
			}
			return
		}
		var decoded map[string]any
		words := map[v1alpha1.ApprovalAction]string{v1alpha1.ActionApprove: "allow", v1alpha1.ActionReject: "deny", "": "wait"}
		if err := json.Unmarshal(body, &decoded); err != nil || decoded["answer"] != words[reply.Action] {
			t.Errorf("%q is read as %+v, and by others as %v, %v", body, reply, decoded, err)
		}
		if strings.ContainsFunc(reply.Reason, func(r rune) bool { return !unicode.IsPrint(r) }) || reply.RetryAfter < 0 {
			t.Errorf("%q is read as %+v", body, reply)
		}
	})
}
