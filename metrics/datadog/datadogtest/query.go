package datadogtest

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

type query struct {
	metric   string
	matches  filter
	interval int64
}

type filter func(tags []string) bool

var (
	// Of a count, percentiles are refused. Other aggregators than sum are accepted, but not modeled.
	firstQuery = regexp.MustCompile(`^(?:sum|avg|min|max):([\w.]+)\{([^{}]+)\}(?:\.as_count\(\))?(?:\.fill\(null\))?(?:\.rollup\((?:sum,)?(\d+)\))?(?:,|$)`)
	list       = regexp.MustCompile(`^([\w./-]+) (NOT )?IN \(([\w./, -]+)\)$`)
	tag        = regexp.MustCompile(`^[\w./:*-]+$`)
	keyword    = regexp.MustCompile(`\b(AND|OR|NOT|IN) `)
)

// parse reads queries that are separated by commas.
func parse(text string) ([]query, error) {
	var queries []query
	for text != "" {
		m := firstQuery.FindStringSubmatch(text)
		if m == nil || len(queries) == maxQueries {
			return nil, errors.New("invalid query input")
		}
		scope := m[2]
		if !keyword.MatchString(scope) { // Otherwise commas and ! are errors.
			scope = strings.NewReplacer(",", " AND ", "!", "NOT ").Replace(scope)
		}
		matches, err := parseFilter(scope)
		if err != nil {
			return nil, err
		}
		interval, _ := strconv.ParseInt(m[3], 10, 64) // Zero without a rollup.
		queries, text = append(queries, query{m[1], matches, interval}), text[len(m[0]):]
	}
	return queries, nil
}

func parseFilter(text string) (filter, error) {
	text = strings.TrimSpace(text)
	for _, operator := range []string{" OR ", " AND "} {
		for i := range text {
			if !strings.HasPrefix(text[i:], operator) || strings.Count(text[:i], "(") != strings.Count(text[:i], ")") {
				continue
			}
			a, errA := parseFilter(text[:i])
			b, errB := parseFilter(text[i+len(operator):])
			if operator == " OR " {
				return func(tags []string) bool { return a(tags) || b(tags) }, errors.Join(errA, errB)
			}
			return func(tags []string) bool { return a(tags) && b(tags) }, errors.Join(errA, errB)
		}
	}
	switch m := list.FindStringSubmatch(text); {
	case m != nil:
		return parseFilter(m[2] + "(" + m[1] + ":" + strings.NewReplacer(" ", "", ",", " OR "+m[1]+":").Replace(m[3]) + ")")
	case strings.HasPrefix(text, "NOT "):
		f, err := parseFilter(text[len("NOT "):])
		return func(tags []string) bool { return !f(tags) }, err
	case strings.HasPrefix(text, "(") && strings.HasSuffix(text, ")"):
		return parseFilter(text[1 : len(text)-1])
	case !tag.MatchString(text):
		return nil, fmt.Errorf("invalid scope %q", text)
	case !strings.Contains(text, "*"):
		return func(tags []string) bool { return slices.Contains(tags, text) }, nil
	}
	return func(tags []string) bool {
		return slices.ContainsFunc(tags, func(t string) bool {
			ok, _ := path.Match(text, t) // A tag is a valid pattern.
			return ok
		})
	}, nil
}
