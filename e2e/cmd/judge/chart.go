package main

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
	"unicode/utf8"
)

// chart has two logarithmic axes. Its colours can be read on white and on black.
type chart struct {
	title, x, y    string
	xTicks, yTicks []tick // the first and the last are the ends of the axis
	series         []series
}

type tick struct {
	at   float64
	text string
}

// series is a line, or one point.
type series struct {
	name   string
	points []point
}

type point struct {
	x, y float64
	text string // beside it
}

const (
	chartWidth, chartHeight  = 820.0, 450.0
	plotLeft, plotRight      = 100.0, 640.0
	plotTop, plotBottom      = 50.0, 390.0
	grey                     = "#7d8590"
	legendLeft, legendHeight = 672.0, 22.0
	// Text beside points is so high, and each letter about so wide.
	textHeight, letterWidth = 11.0, 7.3
)

var colours = []string{"#2f81f7", "#e0701a", "#22a06b", "#a45cf0", "#e5484d", "#b58900", "#1b9aaa", "#d6409f"}

// place a value between two ends of the page, at one of them if it is beyond: a
// logarithmic axis has no 0.
func place(value float64, ticks []tick, from, to float64) float64 {
	low, high := ticks[0].at, ticks[len(ticks)-1].at
	share := math.Log(value/low) / math.Log(high/low)
	return from + (to-from)*min(1, max(0, share))
}

// on the page are the points of a series.
func (c *chart) on(s series) []point {
	out := make([]point, len(s.points))
	for i, p := range s.points {
		out[i] = point{place(p.x, c.xTicks, plotLeft, plotRight), place(p.y, c.yTicks, plotBottom, plotTop), p.text}
	}
	return out
}

// svg is the whole chart.
func (c *chart) svg() string {
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %g %g" font-family="system-ui, sans-serif" font-size="13" fill="%s">`+"\n",
		chartWidth, chartHeight, grey)
	write(&b, plotLeft, 24, `font-size="15" font-weight="600"`, c.title)
	c.axes(&b)
	var taken []box
	for i, s := range c.series {
		taken = append(taken, line(&b, c.on(s), colours[i%len(colours)], i == 0)...)
	}
	c.names(&b, taken)
	b.WriteString("</svg>\n")
	return b.String()
}

// names of lines are in the legend, and those of single points beside them. What is
// beside the points of lines takes the room that is left.
func (c *chart) names(b *strings.Builder, taken []box) {
	legend := plotTop + 10
	for i, s := range c.series {
		if len(s.points) == 1 {
			p := c.on(s)[0]
			p.text = s.name
			taken = label(b, p, colours[i%len(colours)], taken)
			continue
		}
		dot(b, legendLeft, legend-4, 4, colours[i%len(colours)])
		write(b, legendLeft+12, legend, "", s.name)
		legend += legendHeight
	}
	for i, s := range c.series {
		for _, p := range c.on(s) {
			if len(s.points) > 1 {
				taken = label(b, p, colours[i%len(colours)], taken)
			}
		}
	}
}

func (c *chart) axes(b *strings.Builder) {
	for _, t := range c.xTicks {
		x := place(t.at, c.xTicks, plotLeft, plotRight)
		rule(b, x, plotTop, x, plotBottom)
		write(b, x, plotBottom+18, `text-anchor="middle"`, t.text)
	}
	for _, t := range c.yTicks {
		y := place(t.at, c.yTicks, plotBottom, plotTop)
		rule(b, plotLeft, y, plotRight, y)
		write(b, plotLeft-8, y+4, `text-anchor="end"`, t.text)
	}
	write(b, (plotLeft+plotRight)/2, plotBottom+42, `text-anchor="middle"`, c.x)
	write(b, 0, 0, fmt.Sprintf(`text-anchor="middle" transform="translate(16 %g) rotate(-90)"`, (plotTop+plotBottom)/2), c.y)
}

// line through points, and the room that it takes.
func line(b *strings.Builder, points []point, colour string, bold bool) []box {
	width, radius := 2.0, 4.0
	if bold {
		width, radius = 3.5, 5.5
	}
	var path []string
	var taken []box
	for i, p := range points {
		path = append(path, fmt.Sprintf("%.1f,%.1f", p.x, p.y))
		last := points[max(0, i-1)]
		steps := math.Ceil(math.Hypot(p.x-last.x, p.y-last.y)/4) + 1
		for step := range int(steps) {
			part := float64(step+1) / steps
			taken = append(taken, around(last.x+part*(p.x-last.x), last.y+part*(p.y-last.y), 3))
		}
		taken = append(taken, around(p.x, p.y, radius))
	}
	fmt.Fprintf(b, `<polyline points="%s" fill="none" stroke="%s" stroke-width="%g"/>`+"\n", strings.Join(path, " "), colour, width)
	for _, p := range points {
		dot(b, p.x, p.y, radius, colour)
	}
	return taken
}

// box is a part of the page.
type box struct{ left, top, right, bottom float64 }

func around(x, y, radius float64) box { return box{x - radius, y - radius, x + radius, y + radius} }

func (b box) meets(other box) bool {
	return b.left < other.right && other.left < b.right && b.top < other.bottom && other.top < b.bottom
}

// label writes the text of a point beside it, where there is room. Else it is left out:
// those of its neighbours tell enough.
func label(b *strings.Builder, p point, colour string, taken []box) []box {
	if p.text == "" {
		return taken
	}
	width := letterWidth * float64(utf8.RuneCountInString(p.text))
	for _, to := range []point{{x: 8, y: -3}, {x: -8 - width, y: 12}, {x: 8, y: 12}, {x: -8 - width, y: -3}, {x: -width / 2, y: -9}, {x: -width / 2, y: 19}} {
		x, y := p.x+to.x, p.y+to.y
		room := box{x, y - textHeight + 2, x + width, y + 2}
		if room.left < plotLeft || slices.ContainsFunc(taken, room.meets) {
			continue
		}
		write(b, x, y, fmt.Sprintf(`font-size="11" fill="%s"`, colour), p.text)
		return append(taken, room)
	}
	return taken
}

func dot(b *strings.Builder, x, y, radius float64, colour string) {
	fmt.Fprintf(b, `<circle cx="%.1f" cy="%.1f" r="%g" fill="%s"/>`+"\n", x, y, radius, colour)
}

func rule(b *strings.Builder, x1, y1, x2, y2 float64) {
	fmt.Fprintf(b, `<line x1="%.1f" y1="%.1f" x2="%.1f" y2="%.1f" stroke="%s" stroke-opacity="0.3"/>`+"\n", x1, y1, x2, y2, grey)
}

func write(b *strings.Builder, x, y float64, attributes, text string) {
	fmt.Fprintf(b, `<text x="%.1f" y="%.1f" %s>%s</text>`+"\n", x, y, attributes, html.EscapeString(text))
}
