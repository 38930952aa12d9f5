package split

import (
	"slices"
	"testing"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// FuzzAnnotations checks that a rollback finishes and removes all canary traffic, however a route's annotations
// were edited. The user's backends must keep their shares, unless the annotations record different ones.
func FuzzAnnotations(f *testing.F) {
	f.Add("cart cart cart-canary 500 *", "cart=1;web=7", `{"cart":[{"rule":0,"weights":[1]}]}`)
	f.Add("web web web-canary 10 a,b;cart cart cart-canary 10001 *", "cart=x;=;cart=2", `{"cart":[{"rule":-1,"weights":[],"unset":[9]}]}`)
	f.Add("", "", "null")
	f.Add("cart  legacy 0 *", "", "")
	f.Add("cart cart-canary cart 500 *", "", "")
	f.Add("cart cart cart 500 *;cart legacy cart-canary 0 *", "", "")
	f.Add("cart legacy web 500 *;cart web legacy 0 *", "", "")
	f.Add("cart cart cart-canary 500 *", "", `{"cart":[{"rule":0,"weights":[1],"zero":[0]}]}`)
	f.Fuzz(func(t *testing.T, splits, tokens, originals string) {
		if text := formatSplits(parseSplits(splits)); len(parseSplits(text)) != len(parseSplits(splits)) {
			t.Errorf("%q is written as %q, which has other splits", splits, text)
		}
		if text := withToken(tokens, "cart", 3); tokenOf(text, "cart") != 3 || tokenOf(withToken(text, "cart", 0), "cart") != 0 {
			t.Errorf("%q with cart=3 is %q", tokens, text)
		}
		start := shop(t)
		_, versions := run(t, start, cart, increasing(500, 1))
		u := last(versions)
		u.SetAnnotations(map[string]string{v1alpha1.SplitAnnotation: splits, v1alpha1.SeqAnnotation: tokens, originalAnnotation: originals})
		_, versions = run(t, u, cart, decreasing(0, 2))
		checkReached(t, last(versions), 0, true)
		_, versions = run(t, last(versions), cart, restoring(3))
		edited := newRoute(plain("HTTPRoute"), u, cart.Routes[0], cart)
		believed := len(edited.pairs) > 1 || slices.ContainsFunc(edited.originals(), func(o original) bool { return len(o.Unset)+len(o.Zero) > 0 })
		before := newRoute(plain("HTTPRoute"), start, cart.Routes[0], cart)
		for i, v := range newRoute(plain("HTTPRoute"), last(versions), cart.Routes[0], cart).views {
			want, _ := before.views[i].totals()
			got, _ := v.totals()
			if v.split() || !believed && !sameShares(want, got) {
				t.Errorf("rule %d had the weights %v, and is restored as %v", i, want, v.Raw)
			}
		}
	})
}

// sameShares reports whether two lists of weights divide the traffic alike.
func sameShares(a, b []int64) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if (a[i] == 0) != (b[i] == 0) || a[i]*b[0] != b[i]*a[0] {
			return false
		}
	}
	return true
}
