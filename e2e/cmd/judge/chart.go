package main

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
	"unicode/utf8"
)

// chart is a log-log plot. Its colors are legible on light and dark backgrounds.
type chart struct {
	title, x, y    string
	xTicks, yTicks []tick // the first and last ticks set the axis range
	series         []series
}

type tick struct {
	at   float64
	text string
}

// series is a line or a single point.
type series struct {
	name   string
	points []point
}

type point struct {
	x, y float64
	text string // label
}

const (
	chartWidth, chartHeight  = 820.0, 450.0
	plotLeft, plotRight      = 100.0, 640.0
	plotTop, plotBottom      = 50.0, 390.0
	gray                     = "#7d8590"
	legendLeft, legendHeight = 672.0, 22.0
	// The height of a point label, and the approximate width of each letter.
	textHeight, letterWidth = 11.0, 7.3
)

var colors = []string{"#2f81f7", "#e0701a", "#22a06b", "#a45cf0", "#e5484d", "#b58900", "#1b9aaa", "#d6409f"}

// scale maps value to a page coordinate between from and to. It clamps values outside the axis, such as 0.
func scale(value float64, ticks []tick, from, to float64) float64 {
	low, high := ticks[0].at, ticks[len(ticks)-1].at
	share := math.Log(value/low) / math.Log(high/low)
	return from + (to-from)*min(1, max(0, share))
}

// project returns the points of s in page coordinates.
func (c *chart) project(s series) []point {
	out := make([]point, len(s.points))
	for i, p := range s.points {
		out[i] = point{scale(p.x, c.xTicks, plotLeft, plotRight), scale(p.y, c.yTicks, plotBottom, plotTop), p.text}
	}
	return out
}

// svg renders the chart.
func (c *chart) svg() string {
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %g %g" font-family="system-ui, sans-serif" font-size="13" fill="%s">`+"\n",
		chartWidth, chartHeight, gray)
	write(&b, plotLeft, 24, `font-size="15" font-weight="600"`, c.title)
	c.axes(&b)
	var taken []box
	for i, s := range c.series {
		taken = append(taken, line(&b, c.project(s), colors[i%len(colors)], i == 0)...)
	}
	c.drawLabels(&b, taken)
	b.WriteString("</svg>\n")
	return b.String()
}

// drawLabels names lines in the legend and single points in place. It then labels the points on lines
// wherever space remains.
func (c *chart) drawLabels(b *strings.Builder, taken []box) {
	legend := plotTop + 10
	for i, s := range c.series {
		if len(s.points) == 1 {
			p := c.project(s)[0]
			p.text = s.name
			taken = label(b, p, colors[i%len(colors)], taken)
			continue
		}
		dot(b, legendLeft, legend-4, 4, colors[i%len(colors)])
		write(b, legendLeft+12, legend, "", s.name)
		legend += legendHeight
	}
	for i, s := range c.series {
		for _, p := range c.project(s) {
			if len(s.points) > 1 {
				taken = label(b, p, colors[i%len(colors)], taken)
			}
		}
	}
}

func (c *chart) axes(b *strings.Builder) {
	for _, t := range c.xTicks {
		x := scale(t.at, c.xTicks, plotLeft, plotRight)
		rule(b, x, plotTop, x, plotBottom)
		write(b, x, plotBottom+18, `text-anchor="middle"`, t.text)
	}
	for _, t := range c.yTicks {
		y := scale(t.at, c.yTicks, plotBottom, plotTop)
		rule(b, plotLeft, y, plotRight, y)
		write(b, plotLeft-8, y+4, `text-anchor="end"`, t.text)
	}
	write(b, (plotLeft+plotRight)/2, plotBottom+42, `text-anchor="middle"`, c.x)
	write(b, 0, 0, fmt.Sprintf(`text-anchor="middle" transform="translate(16 %g) rotate(-90)"`, (plotTop+plotBottom)/2), c.y)
}

// line draws a line through points and returns the area that it covers.
func line(b *strings.Builder, points []point, color string, bold bool) []box {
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
	fmt.Fprintf(b, `<polyline points="%s" fill="none" stroke="%s" stroke-width="%g"/>`+"\n", strings.Join(path, " "), color, width)
	for _, p := range points {
		dot(b, p.x, p.y, radius, color)
	}
	return taken
}

// box is a rectangle on the page.
type box struct{ left, top, right, bottom float64 }

func around(x, y, radius float64) box { return box{x - radius, y - radius, x + radius, y + radius} }

func (b box) overlaps(other box) bool {
	return b.left < other.right && other.left < b.right && b.top < other.bottom && other.top < b.bottom
}

// label draws p's text next to p and appends its area to taken. It omits a label that does not fit.
func label(b *strings.Builder, p point, color string, taken []box) []box {
	if p.text == "" {
		return taken
	}
	width := letterWidth * float64(utf8.RuneCountInString(p.text))
	for _, to := range []point{{x: 8, y: -3}, {x: -8 - width, y: 12}, {x: 8, y: 12}, {x: -8 - width, y: -3}, {x: -width / 2, y: -9}, {x: -width / 2, y: 19}} {
		x, y := p.x+to.x, p.y+to.y
		room := box{x, y - textHeight + 2, x + width, y + 2}
		if room.left < plotLeft || slices.ContainsFunc(taken, room.overlaps) {
			continue
		}
		write(b, x, y, fmt.Sprintf(`font-size="11" fill="%s"`, color), p.text)
		return append(taken, room)
	}
	return taken
}

func dot(b *strings.Builder, x, y, radius float64, color string) {
	fmt.Fprintf(b, `<circle cx="%.1f" cy="%.1f" r="%g" fill="%s"/>`+"\n", x, y, radius, color)
}

func rule(b *strings.Builder, x1, y1, x2, y2 float64) {
	fmt.Fprintf(b, `<line x1="%.1f" y1="%.1f" x2="%.1f" y2="%.1f" stroke="%s" stroke-opacity="0.3"/>`+"\n", x1, y1, x2, y2, gray)
}

func write(b *strings.Builder, x, y float64, attributes, text string) {
	fmt.Fprintf(b, `<text x="%.1f" y="%.1f" %s>%s</text>`+"\n", x, y, attributes, html.EscapeString(text))
}
