package webhook

import (
	"fmt"
	"strings"
	"time"

	"sigs.k8s.io/json"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/rollout/people"
	"github.com/weir-dev/weir/rollout/words"
)

// maxAnswer is the maximum size of a response body.
const maxAnswer = 64 << 10

// actions maps the values of "answer" to actions.
var actions = map[string]v1alpha1.ApprovalAction{"allow": v1alpha1.ActionApprove, "deny": v1alpha1.ActionReject, "wait": ""}

// parseAnswer decodes the response to an approval request. It rejects ambiguous input, such as duplicate fields.
func parseAnswer(body []byte) (people.Reply, error) {
	if len(body) == 0 {
		return people.Reply{}, unclear("an empty answer")
	}
	if len(body) > maxAnswer {
		return people.Reply{}, unclear(fmt.Sprintf("more than %d KiB", maxAnswer>>10))
	}
	var answer struct {
		Answer     string `json:"answer"`
		Reason     string `json:"reason"`
		RetryAfter string `json:"retryAfter"`
	}
	twice, err := json.UnmarshalStrict(body, &answer, json.DisallowDuplicateFields)
	if err != nil || len(twice) > 0 {
		return people.Reply{}, unclear("something else")
	}
	action, known := actions[answer.Answer]
	if !known {
		return people.Reply{}, unclear(`an unknown "answer"`)
	}
	reply := people.Reply{Action: action, Reason: strings.TrimSpace(words.Line(answer.Reason))}
	if answer.RetryAfter != "" {
		if reply.RetryAfter, err = time.ParseDuration(answer.RetryAfter); err != nil || reply.RetryAfter < 0 {
			return people.Reply{}, unclear("a retryAfter that is not a duration such as 60s")
		}
	}
	return reply, nil
}

// unclear returns the Refusal for an invalid answer. It does not quote the untrusted body.
func unclear(what string) error {
	return &people.Refusal{Reason: "Unclear", Message: "it answers with " + what + `: Weir expects {"answer": "allow"}, "deny" or "wait"`}
}
