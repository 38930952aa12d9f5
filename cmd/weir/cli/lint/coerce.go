package lint

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
)

// coerceTypes converts fields to their schema types if the intent is clear, and returns the corrections.
// Examples are quoted numbers, unquoted strings, and a bare name in place of {name: ...}.
func (k *kind) coerceTypes(ctx context.Context, object map[string]any) []Finding {
	c := corrector{brokenRule: func(s *schema.Structural, text string) string { return k.brokenRule(ctx, s, text) }}
	for name, value := range object {
		if property, ok := k.structural.Properties[name]; ok && name != "metadata" {
			object[name] = c.value(value, &property, name)
		}
	}
	slices.SortFunc(c.all, func(a, b Finding) int { return strings.Compare(a.Field, b.Field) })
	return c.all
}

// brokenRule returns the message of the first rule of s that text breaks, or "".
func (k *kind) brokenRule(ctx context.Context, s *schema.Structural, text string) string {
	key := fmt.Sprint(s.XValidations)
	cached, _ := k.fieldRules.Load(key)
	rules, ok := cached.(*cel.Validator)
	if !ok {
		rules = cel.NewValidator(s, false, celconfig.PerCallLimit)
		k.fieldRules.Store(key, rules)
	}
	if errs, _ := rules.Validate(ctx, nil, s, text, nil, celconfig.RuntimeCELCostBudget); len(errs) > 0 {
		return errs[0].Detail
	}
	return ""
}

type corrector struct {
	all        []Finding
	brokenRule func(s *schema.Structural, text string) string
}

func (c *corrector) note(at, format string, args ...any) {
	c.all = append(c.all, Finding{Field: at, Message: fmt.Sprintf(format, args...)})
}

// value returns value converted to the type of s, or unchanged if the intent is unclear.
func (c *corrector) value(value any, s *schema.Structural, at string) any {
	if list, ok := value.([]any); ok {
		for i := range list {
			if s.Items != nil {
				list[i] = c.value(list[i], s.Items, fmt.Sprintf("%s[%d]", at, i))
			}
		}
		return list
	}
	if s.Type == "array" && value != nil && s.Items != nil {
		c.note(at, "this is a list: write each of its items after a dash")
		return []any{c.value(value, s.Items, at+"[0]")}
	}
	switch v := value.(type) {
	case map[string]any:
		for name, child := range v {
			if property, ok := s.Properties[name]; ok {
				v[name] = c.value(child, &property, at+"."+name)
			}
		}
	case string:
		return c.text(v, s, at)
	case int64, float64, bool:
		if s.Type == "string" {
			text := plain(v)
			if message := c.brokenRule(s, text); message != "" { // Use the rule's message, because other errors may keep the rule from running.
				c.note(at, "%s", message)
			} else {
				c.note(at, "write %q, in quotes", text)
			}
			return text
		}
	}
	return value
}

// text converts a string to the type of s, if possible.
func (c *corrector) text(text string, s *schema.Structural, at string) any {
	switch s.Type {
	case "integer":
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			c.note(at, "write %d, without quotes", n)
			return n
		}
	case "boolean":
		if text == "true" || text == "false" {
			c.note(at, "write %s, without quotes", text)
			return text == "true"
		}
	case "object":
		if _, ok := s.Properties["name"]; ok {
			c.note(at, "write {name: %s}", text)
			return map[string]any{"name": text}
		}
	}
	return text
}

// plain formats a number or boolean without an exponent.
func plain(value any) string {
	if f, ok := value.(float64); ok {
		return strconv.FormatFloat(f, 'f', -1, 64)
	}
	return fmt.Sprint(value)
}
