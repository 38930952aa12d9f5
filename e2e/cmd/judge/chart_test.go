package main

import (
	"regexp"
	"strings"
	"testing"
)

// TestLabels checks that labels overlap neither points nor other labels.
func TestLabels(t *testing.T) {
	var b strings.Builder
	var taken []box
	points := []point{{300, 200, "first"}, {310, 205, "second"}, {305, 195, "third"}, {302, 201, "fourth"}, {306, 199, "fifth"}, {304, 203, "sixth"}}
	for _, p := range points {
		taken = append(taken, around(p.x, p.y, 4))
	}
	for _, p := range points {
		taken = label(&b, p, "#000000", taken)
	}
	texts := taken[len(points):]
	for i, text := range texts {
		for _, other := range taken[:len(points)+i] {
			if text.overlaps(other) {
				t.Errorf("a text at %+v covers what is at %+v", text, other)
			}
		}
	}
	if written := len(regexp.MustCompile("<text").FindAllString(b.String(), -1)); written != len(texts) || written < 3 || written == len(points) {
		t.Errorf("%d texts are written and %d have room, want the same, most of them and not all", written, len(texts))
	}
}
