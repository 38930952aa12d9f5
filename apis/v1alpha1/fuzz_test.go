package v1alpha1

import (
	"math/big"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/intstr"
)

// FuzzParseWeight checks that an accepted weight is in range, is exactly the number that was written,
// and survives FormatWeight.
func FuzzParseWeight(f *testing.F) {
	for _, seed := range []string{"5", "100", "101", "-1", "0.1%", "0.05%", "007.5%", "100.01%", "1e1%", "5%\n", "٥%", ".5%"} {
		f.Add(seed, int32(25))
	}
	f.Fuzz(func(t *testing.T, text string, number int32) {
		for _, w := range []intstr.IntOrString{intstr.FromString(text), intstr.FromInt32(number)} {
			got, err := ParseWeight(&w)
			if err != nil {
				if got != 0 || w.Type == intstr.Int && number >= 0 && number <= 100 {
					t.Errorf("%q: got %d, %v", w.String(), got, err)
				}
				continue
			}
			written, ok := new(big.Rat).SetString(strings.TrimSuffix(w.String(), "%"))
			if !ok || written.Cmp(big.NewRat(int64(got), 100)) != 0 || got < 0 || got > FullWeight {
				t.Errorf("%q is read as %d parts per 10,000", w.String(), got)
			}
			if again, err := ParseWeight(new(intstr.FromString(FormatWeight(got)))); err != nil || again != got {
				t.Errorf("%d is written as %s, and read as %d, %v", got, FormatWeight(got), again, err)
			}
		}
	})
}
