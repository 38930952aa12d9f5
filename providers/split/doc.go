// Package split splits traffic by writing the weights of a route's backends. Most providers build on it,
// and describe their kinds of route with a [Dialect].
//
// # What is written
//
// In every rule that names the user's Service, the entry of weight W becomes
// two: the user's own, and a copy of it (port, filters and all) at the end of
// the list that names the canary Service. Nothing else of the rule changes:
//
//	backendRefs:                    backendRefs:
//	- name: web                     - name: web
//	  port: 80                        port: 80
//	  weight: 1                       weight: 95
//	                                - name: web-canary
//	                                  port: 80
//	                                  weight: 5
//
// Lists in routes are atomic, so server-side apply cannot own a single entry. Weir uses one JSON patch
// per rule instead, which tests the entries it changes and the resourceVersion.
//
// Any entry that names the canary Service counts as Weir's, whoever wrote it. Raise adds it even at
// weight 0, and only Restore removes it.
//
// # Routing rules
//
// Weir recognizes a step's routing rules by their form, so it records nothing about them. For matches, it
// generates a copy of each rule, named weir-<index>-<owner>, with added conditions and only canary backends. If
// the first matching rule wins, the copy goes directly before the original. A mirror is an entry in the user's
// rule that names the canary Service.
//
// # The split policy
//
// The chart's admission policies add Weir's changes to other clients' writes. They add the weights and
// canary backends to every rule. They keep generated rules and mirrors if the user's rule still has the
// same index, name, matches and backends; otherwise the controller regenerates them. A test on a real
// API server checks that policy and controller agree, so tools see no drift. Without the policy, such a
// write removes the split until the controller restores it.
//
// # Sessions
//
// Generated rules also keep users on their version. For the user's rule 0 they are:
//
//	weir-0c-<owner>  has the cookie canary-<release>: all to the canary
//	weir-0s-<owner>  stable-<release>-<weight>, of this weight: all to stable
//	weir-0r-<owner>  stable-<release>-<any other>: reassigned, see Session.Again
//	weir-0d-<owner>  all others: assigned at the weight
//
// <release> combines the canary revision and the release number, so a retry of the same template starts without
// sessions. The last two rules set the cookie. They change in the same write as the weight of the user's rule,
// so no session is lost. The last rule has the same matches as the user's rule and directly precedes it. The
// user's rule is still split, in case another writer removes the generated rules.
//
// # Numbers
//
// Weights in a route are relative to each other. To split an entry finely all
// weights of its rule are multiplied by one factor: the first of 1, 100, 1,000
// and 10,000 that gives whole numbers, as far as the limit of 1,000,000 allows.
// So the shares between the user's backends never move, and at 0 % and 100 %
// the numbers are the user's own. A data plane that rounds small weights gets a
// larger factor; see [Kind.TotalWeight] and grid.go.
//
// # Annotations
//
// Several Rollouts may share a route, so each annotation is a list by owner.
//
//	weir.dev/split           "<owner> <stable> <canary> <weight> <rules>", joined by ";":
//	                         weight in parts per 10,000; rules are names joined
//	                         by ",", or * for all. The split policy reads it.
//	weir.dev/seq             "<owner>=<token>", joined by ";"
//	weir.dev/split-original  JSON: the user's weights of each split rule, so that
//	                         they come back as they were written
//	weir.dev/split-total     the result of Kind.TotalWeight, if any, for the policy
//
// A split route also has the label weir.dev/split=active, which the policy selects. If an operator sets
// it to off, the policy ignores the route, and only its rules determine whether it is split.
package split
