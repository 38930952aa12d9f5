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

// maxAnswer is how long an answer may be.
const maxAnswer = 64 << 10

// actions are the decisions by their words. To wait is none.
var actions = map[string]v1alpha1.ApprovalAction{"allow": v1alpha1.ActionApprove, "deny": v1alpha1.ActionReject, "wait": ""}

// parseAnswer reads an answer. What is not clear is refused: of a field that is there twice,
// nobody knows which was meant.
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

// unclear is the refusal of an answer. It does not repeat it, since that may be anything.
func unclear(what string) error {
	return &people.Refusal{Reason: "Unclear", Message: "it answers with " + what + `: Weir expects {"answer": "allow"}, "deny" or "wait"`}
}
