package plugin

import (
	"context"
	"fmt"
	"html"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/weir-dev/weir/e2e/framework"
)

// A recording is a series of captured screens without wide characters.
type recording struct {
	columns int
	frames  []recordedFrame
	length  time.Duration
	// poster is the time of the frame that is shown without animation.
	poster time.Duration
}

type recordedFrame struct {
	rows       []string
	begin, end time.Duration
}

// The sizes are in pixels.
const cellWidth, cellHeight, recordingMargin, recordingTop = 9, 20, 20, 60

// add appends a screen that is shown for the given time.
func (r *recording) add(screen string, length time.Duration) {
	r.frames = append(r.frames, recordedFrame{recordedRows(screen), r.length, r.length + length})
	r.length += length
}

// captureUntil adds the pane's screen every two seconds, until its text matches pattern.
func (r *recording) captureUntil(p pane, pattern string) {
	p.T.Helper()
	end := regexp.MustCompile("(?m)" + pattern)
	var captured time.Time
	p.Eventually(pattern, func(context.Context) error {
		if time.Since(captured) >= 2*time.Second {
			captured = time.Now()
			r.add(p.screen(), 600*time.Millisecond)
		}
		text := p.text()
		return framework.Expect(end.MatchString(text), "got:\n%s", text)
	})
}

// screenToken matches an SGR sequence, a bar, a phrase in ASCII, or any other character.
var screenToken = regexp.MustCompile(`\x1b\[([\d;]*)m|█+|░+|[!-~]+(?: [!-~]+)*|.`)

// recordedRows converts each row of a screen to SVG. Each phrase has a position and a length, so that
// columns line up in any font.
func recordedRows(screen string) []string {
	var rows []string
	var weight, color string
	for line := range strings.SplitSeq(strings.TrimRight(screen, "\n"), "\n") {
		var b strings.Builder
		x := recordingMargin
		for _, token := range screenToken.FindAllStringSubmatch(line, -1) {
			width, class := utf8.RuneCountInString(token[0])*cellWidth, strings.TrimSpace(weight+" "+color)
			switch first, _ := utf8.DecodeRuneInString(token[0]); first {
			case '\x1b':
				for code := range strings.SplitSeq(token[1], ";") {
					switch code {
					case "", "0":
						weight, color = "", ""
					case "1", "2":
						weight = "s" + code
					case "39":
						color = ""
					case "49": // the default background
					default:
						color = "s" + code
					}
				}
				continue
			case ' ':
			case '░':
				class = "shade"
				fallthrough
			case '█':
				fmt.Fprintf(&b, `<rect x="%d" y="-12" width="%d" height="14" class=%q/>`, x, width, class)
			default:
				fmt.Fprintf(&b, `<text x="%d" textLength="%d" class=%q>%s</text>`, x, width, class, html.EscapeString(token[0]))
			}
			x += width
		}
		rows = append(rows, strings.ReplaceAll(b.String(), ` class=""`, ""))
	}
	return rows
}

// svg returns the recording as an image that CSS animates, since GitHub runs no scripts. A row is
// stored once, and stays visible for as long as it does not change.
func (r *recording) svg(title string) []byte {
	var defs, body, animations strings.Builder
	ids, height := map[string]int{}, 0
	has := func(frame, y int, row string) bool {
		return frame >= 0 && frame < len(r.frames) && y < len(r.frames[frame].rows) && r.frames[frame].rows[y] == row
	}
	for first, frame := range r.frames {
		height = max(height, recordingTop+len(frame.rows)*cellHeight)
		until := map[int]string{}
		for y, row := range frame.rows {
			if row == "" || has(first-1, y, row) {
				continue
			}
			if ids[row] == 0 {
				ids[row] = len(ids) + 1
				fmt.Fprintf(&defs, "<g id=\"r%d\">%s</g>\n", ids[row], row)
			}
			last := first
			for has(last+1, y, row) {
				last++
			}
			until[last] += fmt.Sprintf(`<use href="#r%d" y="%d"/>`, ids[row], recordingTop+y*cellHeight)
		}
		for _, last := range slices.Sorted(maps.Keys(until)) {
			end, opacity := r.frames[last].end, 0
			if frame.begin <= r.poster && r.poster < end {
				opacity = 1
			}
			fmt.Fprintf(&animations, "@keyframes f%d-%d{0%%{opacity:0}%.1f%%{opacity:1}%.1f%%,to{opacity:0}}\n",
				first, last, 100*frame.begin.Seconds()/r.length.Seconds(), 100*end.Seconds()/r.length.Seconds())
			fmt.Fprintf(&body, "<g opacity=\"%d\" style=\"animation-name:f%d-%d\">%s</g>\n", opacity, first, last, until[last])
		}
	}
	return fmt.Appendf(nil, recordingSVG, r.columns*cellWidth+2*recordingMargin, height, html.EscapeString(title), r.length.Seconds(), &animations, &defs, &body)
}

const recordingSVG = `<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" role="img">
<title>%[3]s</title>
<style>
svg{font:15px ui-monospace,Menlo,Consolas,"DejaVu Sans Mono",monospace;fill:#e6edf3}
.s1{font-weight:700}.s2{fill:#9198a1}.s31{fill:#ff7b72}.s32{fill:#3fb950}.s33{fill:#e3b341}.s94{fill:#58a6ff}.shade{fill:#3d4757}
@media (prefers-reduced-motion:no-preference){svg>g{animation:%.1[4]fs step-end infinite}}
%[5]s</style>
<rect width="100%%" height="100%%" rx="8" fill="#151b23"/>
<path d="M0 34h%[1]d" stroke="#3d444d"/>
<text x="50%%" y="22" text-anchor="middle" font-size="13" class="s2">%[3]s</text>
<defs>
%[6]s</defs>
%[7]s</svg>
`
