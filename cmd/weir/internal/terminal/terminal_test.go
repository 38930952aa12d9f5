package terminal

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLayoutCountsColumns(t *testing.T) {
	red := Palette{enabled: true}.Paint(Bad, "no")
	got := slices.Concat(Table([][]string{{"山田", "a"}, {red, "b"}, {"a long last cell"}}, 1), Fill([]string{"山田", "", red, "x"}, " ", 7))
	if diff := cmp.Diff([]string{"山田 a", red + "   b", "a long last cell", "山田 " + red, "x"}, got); diff != "" {
		t.Errorf("-want, +got:\n%s", diff)
	}
	for line, want := range map[string]int{"": 1, "abc": 1, "abcd": 2, "a" + red: 1, "山田山": 3} {
		if got := Height([]string{line}, 3); got != want {
			t.Errorf("%q takes %d rows of 3 columns, want %d", line, got, want)
		}
	}
}

func TestDrawWritesOnlyChanges(t *testing.T) {
	var out strings.Builder
	var width int
	s := &Screen{out: &out, size: func() (int, int) { return width, 4 }}
	for _, step := range []struct {
		width                 int
		lines, want, unwanted string
	}{
		{5, "title command one extra", "\x1b[4;1Hone", "extra"},
		{5, "title command two", "\x1b[4;1Htwo", "command"},
		{7, "title command two", "command\x1b[3;1H", enterScreen},
		{7, "title", "\x1b[2;1H" + eraseBelow, "two"},
	} {
		out.Reset()
		width = step.width
		err := s.Draw(func(int, int) []string { return strings.Fields(step.lines) })
		if got := out.String(); err != nil || !strings.Contains(got, step.want) || strings.Contains(got, step.unwanted) {
			t.Errorf("%q: wrote %q (%v), want %q without %q", step.lines, got, err, step.want, step.unwanted)
		}
	}
}
