package progress

import (
	"cmp"

	"github.com/weir-dev/weir/apis/v1alpha1"
)

// ToneOf returns the tone of a state, a verdict or a result, as the API spells it. Other words are neutral.
func ToneOf(word string) Tone {
	if word == string(v1alpha1.ResultPromoted) {
		return ToneGood
	}
	return cmp.Or(states[word].Tone, verdicts[v1alpha1.VerdictValue(word)].Tone, ToneStable)
}
