package httpjson

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common"
	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/overloads"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/common/types/traits"
	"github.com/google/cel-go/interpreter"
	"github.com/google/cel-go/parser"

	"github.com/weir-dev/weir/metrics"
)

// Limits of one evaluation of an expression.
const (
	maxCost     = 100_000
	maxDuration = time.Second
)

var environment = sync.OnceValues(func() (*cel.Env, error) {
	return cel.NewEnv(cel.Variable("response", cel.DynType), cel.CrossTypeNumericComparisons(true))
})

// expression is a compiled CEL expression.
type expression struct {
	field, text string
	program     cel.Program
}

// compile compiles an expression whose result must be of type want, a number or a string.
func compile(field, text string, want *cel.Type) (*expression, error) {
	env, err := environment()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", field, err)
	}
	checked, issues := env.Compile(text)
	if issues.Err() != nil {
		first := issues.Errors()[0]
		return nil, fmt.Errorf(`%s: column %d: %s in %.80q: write CEL, such as response.rate or response["error-rate"]`,
			field, first.Location.Column()+1, strings.TrimSuffix(first.Message, " (in container '')"), text)
	}
	if got := checked.OutputType(); !slices.ContainsFunc([]*cel.Type{want, cel.DynType, cel.DoubleType, cel.IntType, cel.UintType, cel.StringType}, got.IsExactType) {
		return nil, fmt.Errorf("%s gives a %s, not a %s: for a test, write TEST ? 1 : 0", field, got, want)
	}
	if err := checkBounded(text); err != nil {
		return nil, fmt.Errorf("%s: %w", field, err)
	}
	program, err := env.Program(checked, cel.CostTracking(sizeCost{}), cel.CostLimit(maxCost), cel.InterruptCheckFrequency(100))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", field, err)
	}
	return &expression{field: field, text: text, program: program}, nil
}

// checkBounded rejects what could make a single call take minutes: regular expressions, and literals
// that repeat a value. The cost limit applies only between calls.
func checkBounded(text string) error {
	p, err := parser.NewParser() // Without macros, which expand to lists.
	if err != nil {
		return fmt.Errorf("cannot parse it: %w", err)
	}
	parsed, _ := p.Parse(common.NewTextSource(text)) // The text has compiled.
	isComputed := func(e ast.NavigableExpr) bool { return e.Kind() != ast.LiteralKind }
	for _, e := range ast.MatchDescendants(ast.NavigateAST(parsed), ast.AllMatcher()) {
		switch kind := e.Kind(); {
		case kind == ast.CallKind && e.AsCall().FunctionName() == overloads.Matches:
			return errors.New("matches is not available: use contains, startsWith or endsWith")
		case (kind == ast.ListKind || kind == ast.MapKind || kind == ast.StructKind) && slices.ContainsFunc(e.Children(), isComputed):
			return errors.New("list and map literals may hold only constants")
		}
	}
	return nil
}

// sizeCost charges a call for the size of its arguments. The default charges 1 if their types are not
// declared, which lets a short expression double a string until memory runs out.
type sizeCost struct{}

// CallCost implements interpreter.ActualCostEstimator.
func (sizeCost) CallCost(function, _ string, args []ref.Val, _ ref.Val) *uint64 {
	cost := uint64(1)
	for i, arg := range args {
		// Appending to a list and taking its size do not read its elements.
		if _, isList := arg.(traits.Lister); !isList || i > 0 || function != operators.Add && function != overloads.Size {
			addSize(&cost, arg)
		}
	}
	return &cost
}

// addSize adds the size of v and its elements to cost. It stops at maxCost.
func addSize(cost *uint64, v ref.Val) {
	const bytesPerUnit = 10
	switch v := v.(type) {
	case types.String:
		*cost += uint64(len(v) / bytesPerUnit)
	case types.Bytes:
		*cost += uint64(len(v) / bytesPerUnit)
	case traits.Iterable:
		for it := v.Iterator(); *cost <= maxCost && it.HasNext() == types.True; *cost++ {
			element := it.Next()
			addSize(cost, element)
			if m, ok := v.(traits.Mapper); ok {
				addSize(cost, m.Get(element))
			}
		}
	}
}

// eval returns a result that is not null. It replaces CEL's errors, which may quote the response.
func (e *expression) eval(ctx context.Context, response any) (ref.Val, error) {
	ctx, cancel := context.WithTimeout(ctx, maxDuration)
	defer cancel()
	result, _, err := e.program.ContextEval(ctx, map[string]any{"response": response})
	if err == nil {
		if result.Type() == types.NullType {
			return nil, failure(metrics.NoSeries, "%s is null", e.field)
		}
		return result, nil
	}
	_, isCanceled := errors.AsType[interpreter.EvalCancelledError](err)
	switch key, lacksKey := strings.CutPrefix(err.Error(), "no such key: "); {
	case isCanceled || ctx.Err() != nil:
		return nil, failure(metrics.BadQuery, "%s is too expensive: simplify it, or ask the endpoint for less", e.field)
	case lacksKey && strings.Contains(e.text, key):
		return nil, failure(metrics.NoSeries, "%s: the response has no field %q", e.field, key)
	case lacksKey || strings.HasPrefix(err.Error(), "index out of"):
		return nil, failure(metrics.NoSeries, "%s: the response has no such element", e.field)
	}
	return nil, failure(metrics.NotANumber, "%s does not fit the response: a field is null or has another type or format (write 100.0 for 100, and double(FIELD) for a number in a string)", e.field)
}

// number evaluates the expression to a finite number.
func (e *expression) number(ctx context.Context, response any) (float64, error) {
	result, err := e.eval(ctx, response)
	if err != nil {
		return 0, err
	}
	value, ok := result.ConvertToType(types.DoubleType).Value().(float64)
	switch {
	case !ok:
		return 0, failure(metrics.NotANumber, "%s gives a %s, not a number", e.field, result.Type().TypeName())
	case math.IsNaN(value) || math.IsInf(value, 0):
		return 0, failure(metrics.NotANumber, "%s is not a finite number: does it divide by zero?", e.field)
	}
	return value, nil
}

// timestamp evaluates the expression to a timestamp, an RFC 3339 string, or Unix seconds.
func (e *expression) timestamp(ctx context.Context, response any) (time.Time, error) {
	result, err := e.eval(ctx, response)
	if err != nil {
		return time.Time{}, err
	}
	if seconds, ok := result.ConvertToType(types.DoubleType).(types.Double); ok {
		result = seconds.ConvertToType(types.IntType)
	}
	at, ok := result.ConvertToType(types.TimestampType).(types.Timestamp)
	if !ok {
		return time.Time{}, failure(metrics.StaleData, "%s must give a timestamp, an RFC 3339 string, or Unix seconds", e.field)
	}
	return at.Time, nil
}
