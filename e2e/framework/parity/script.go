// Package parity is the part of the suite e2e/suites/parity that needs no cluster: scripts of what a team
// does to an app, their generator, the writes that they lead to, and the comparison of two logs of requests.
//
// A script has a text form, which does not depend on the generator. The setup comes first:
//
//	route delay; push image; settle; push route order=rollout,prune gap=2 lose=service; approve
package parity

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A Script is what a team does to an app that is installed and serves.
type Script struct {
	Setup
	Steps []Step
}

// Setup is how the app is deployed.
type Setup struct {
	Traffic Traffic
	// Delay, Replace and Versioned set the Rollout's propagationDelay, capacity.type and versionedConfigMaps.
	Delay, Replace, Versioned bool
	// Hook makes the ConfigMap a hook of Helm, which is written before the rest of a push.
	Hook bool
	// Chain adds the API, which the Rollout names in releaseAfter. Both Deployments have weir.dev/change-ref.
	Chain bool
	// Calls makes the app of a chain need an API that is at least as new. The app's steps take longer than the API's.
	Calls bool
	// Single starts with one replica, Slow pods take a while to become ready, and Budget allows few evictions.
	Single, Slow, Budget bool
	// Labeled changes the chart's label with each commit, and Checksum puts one of the ConfigMap into the template.
	Labeled, Checksum bool
	// Hashed puts a hash of the ConfigMap's content into its name, so that a sync prunes the old one. It excludes Versioned.
	Hashed bool
	// Spare adds a budget that spares all pods but one. It excludes Budget.
	Spare bool
	// Queue sets the Rollout's onNewVersion.
	Queue bool
	// Init replaces the Rollout and its approval by what 'kubectl weir init' prints. It needs ByRoute, and no option
	// that belongs to the Rollout or adds the API.
	Init bool
}

// Traffic is what the Rollout's spec.traffic names.
type Traffic string

// The values of Traffic.
const (
	NoTraffic Traffic = "no-traffic"
	ByService Traffic = "service"
	ByRoute   Traffic = "route"
	ByALB     Traffic = "alb"
)

// An Action is one thing that a team does.
type Action string

// The actions. Times are in ticks, which last a second on a quiet machine.
const (
	Push      Action = "push"      // Commit changes of the parts, and sync.
	Revert    Action = "revert"    // Revert the last commit, and sync.
	Sync      Action = "sync"      // Apply the manifests, and prune what is no longer among them.
	Reapply   Action = "reapply"   // Sync N times, a few ticks apart, as a tool does that runs on a timer.
	Drain     Action = "drain"     // Evict all pods, as fast as the budget allows. It needs Spare.
	Reinstall Action = "reinstall" // Delete all objects, wait for N ticks, and sync.
	Replace   Action = "replace"   // Delete one part, and create it again after N ticks.
	Delete    Action = "delete"    // Delete one part. It stays in Git.
	Scale     Action = "scale"     // Scale to N replicas.
	Autoscale Action = "autoscale" // Add and remove a replica all the time, from now on.
	Rotate    Action = "rotate"    // Change the Secret and restart the pods.
	Restore   Action = "restore"   // Back up by label, recreate the namespace, and restore.
	Approve   Action = "approve"   // Settle, and give the approval if one is asked for.
	Abort     Action = "abort"     // Abort the release, if there is one.
	Promote   Action = "promote"   // Run 'kubectl weir promote'.
	FailFast  Action = "fail-fast" // From now on, the image in Git fails N percent of its requests at once. It needs Init.
	FailSlow  Action = "fail-slow" // The same, but a failure takes much longer than a success.
	Undo      Action = "undo"      // Go back with 'kubectl weir undo', and with 'kubectl rollout undo' without Weir.
	Rollback  Action = "rollback"  // Go back with 'kubectl rollout undo'.
	Settle    Action = "settle"    // Wait until nothing moves without a person.
	Wait      Action = "wait"      // Wait for N ticks.
)

// A Part is a kind of object, or something else that a step can name. A push of Deployment, Service or
// Route renames that object, and a push of ConfigMap or API edits it.
type Part string

// The parts.
const (
	Secret     Part = "secret"
	ConfigMap  Part = "configmap"
	Service    Part = "service"
	Deployment Part = "deployment"
	Route      Part = "route"
	Rollout    Part = "rollout"
	API        Part = "api"   // A second Deployment with the same image, and its Rollout.
	Prune      Part = "prune" // The deletions of a sync.
	Image      Part = "image"
	Chart      Part = "chart" // The pods' label helm.sh/chart.
)

var (
	traffics = []Traffic{NoTraffic, ByService, ByRoute, ByALB}
	// helmOrder is the order of a sync's writes, unless the step has its own.
	helmOrder = []Part{Secret, ConfigMap, Service, API, Deployment, Route, Rollout, Prune}
	// partsOf has every action, and the parts that it can name.
	partsOf = map[Action][]Part{
		Push:    {Image, ConfigMap, Chart, Deployment, Service, Route, API},
		Replace: {Deployment, Service, Route},
		Delete:  {Deployment, Service, Route, Rollout, ConfigMap},
		Revert:  nil, Sync: nil, Reapply: nil, Drain: nil, Reinstall: nil, Scale: nil, Autoscale: nil, Rotate: nil, Restore: nil,
		Approve: nil, Abort: nil, Promote: nil, FailFast: nil, FailSlow: nil, Undo: nil, Rollback: nil, Settle: nil, Wait: nil,
	}
)

// A Step is an action with its arguments.
type Step struct {
	Action Action
	Parts  []Part
	N      int
	// Order lists the writes of a sync that come first, and Lose those that never arrive.
	Order, Lose []Part
	// Gap is the number of ticks between two writes of a sync that change something.
	Gap int
}

// An option is a word of a setup, and the field that it sets.
type option struct {
	word string
	set  *bool
}

func (s *Setup) options() []option {
	return []option{
		{"delay", &s.Delay}, {"replace", &s.Replace}, {"versioned", &s.Versioned}, {"hook", &s.Hook}, {"chain", &s.Chain}, {"calls", &s.Calls},
		{"single", &s.Single}, {"slow", &s.Slow}, {"budget", &s.Budget}, {"labeled", &s.Labeled}, {"checksum", &s.Checksum}, {"queue", &s.Queue},
		{"hashed", &s.Hashed}, {"spare", &s.Spare}, {"init", &s.Init},
	}
}

// String returns the text that [Parse] reads.
func (s Script) String() string {
	text := string(s.Traffic)
	for _, o := range s.options() {
		if *o.set {
			text += " " + o.word
		}
	}
	for _, step := range s.Steps {
		text += "; " + step.String()
	}
	return text
}

// String returns the step as it appears in a script.
func (s Step) String() string {
	words := []string{string(s.Action)}
	add := func(prefix, value string) {
		if value != "" && value != "0" {
			words = append(words, prefix+value)
		}
	}
	add("", join(s.Parts))
	add("", strconv.Itoa(s.N))
	add("order=", join(s.Order))
	add("gap=", strconv.Itoa(s.Gap))
	add("lose=", join(s.Lose))
	return strings.Join(words, " ")
}

func join(parts []Part) string {
	words := make([]string, len(parts))
	for i, p := range parts {
		words[i] = string(p)
	}
	return strings.Join(words, ",")
}

// Parse reads a script.
func Parse(text string) (Script, error) {
	var s Script
	clauses := strings.Split(text, ";")
	options := s.options()
	for i, word := range strings.Fields(clauses[0]) {
		if i == 0 {
			s.Traffic = Traffic(word)
			continue
		}
		at := slices.IndexFunc(options, func(o option) bool { return o.word == word })
		if at < 0 {
			return s, fmt.Errorf("the setup has the option %q: see the fields of parity.Setup", word)
		}
		*options[at].set = true
	}
	if !slices.Contains(traffics, s.Traffic) {
		return s, fmt.Errorf("the script begins with %q: use one of %v", s.Traffic, traffics)
	}
	for _, clause := range clauses[1:] {
		step, err := parseStep(clause)
		if err != nil {
			return s, fmt.Errorf("step %q: %w", strings.TrimSpace(clause), err)
		}
		s.Steps = append(s.Steps, step)
	}
	return s, nil
}

func parseStep(text string) (s Step, err error) {
	action, arguments, _ := strings.Cut(strings.TrimSpace(text), " ")
	s.Action = Action(action)
	parts, known := partsOf[s.Action]
	if !known {
		return s, fmt.Errorf("%q is no action: see the constants of parity.Action", action)
	}
	for word := range strings.FieldsSeq(arguments) {
		switch key, value, _ := strings.Cut(word, "="); {
		case key == "order":
			s.Order, err = parseParts(value, helmOrder)
		case key == "lose":
			s.Lose, err = parseParts(value, helmOrder)
		case key == "gap":
			s.Gap, err = strconv.Atoi(value)
		case word[0] >= '0' && word[0] <= '9':
			s.N, err = strconv.Atoi(word)
		default:
			s.Parts, err = parseParts(word, parts)
		}
		if err != nil {
			return s, err
		}
	}
	if len(parts) > 0 && len(s.Parts) == 0 {
		return s, fmt.Errorf("it names nothing: add one of %v", parts)
	}
	return s, nil
}

func parseParts(list string, allowed []Part) (parts []Part, err error) {
	for word := range strings.SplitSeq(list, ",") {
		if !slices.Contains(allowed, Part(word)) {
			return nil, fmt.Errorf("%q does not fit here: use one of %v", word, allowed)
		}
		parts = append(parts, Part(word))
	}
	return parts, nil
}
