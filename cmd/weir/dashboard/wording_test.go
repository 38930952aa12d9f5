package dashboard

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/weir-dev/weir/apis/v1alpha1"
	"github.com/weir-dev/weir/cmd/weir/progress"
	"github.com/weir-dev/weir/rollout/explain"
)

// TestControllerWording feeds the page the messages in the controller's golden files, so that it fails if the
// controller rewords a message that the page parses.
func TestControllerWording(t *testing.T) {
	files, err := filepath.Glob("../../../rollout/decide/testdata/*.txt")
	if err != nil {
		t.Fatal(err)
	}
	var golden []byte
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		golden = append(golden, text...)
	}
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC) // The scenarios begin then.
	saying := func(message string) *subject {
		r := rolloutIn("web", v1alpha1.ReasonReleasing, v1alpha1.StageProgressing)
		r.Status.Release.Number, r.Status.Release.StartTime = 1, &metav1.Time{Time: now}
		r.Status.Conditions[0].Message, r.Status.WaitingFor = message, message
		return &subject{explain.SubjectOf(r)}
	}
	phrase := func(s *subject) string { return progress.Phrase(s.Subject, now) }
	headline := func(s *subject) string {
		text, _ := headlineOf(s, nil, now)
		return text
	}
	timeline := func(s *subject) string {
		return entriesOf(s, nil, []corev1.Event{{Message: s.Message, EventTime: metav1.NewMicroTime(now)}}, now)[0].Title
	}
	for _, tc := range []struct {
		line string
		show func(*subject) string
		want string
	}{
		{`waits \(Hold\): (.*)`, phrase, "soak time ends in "},
		{`\[Paused \w+\] waiting for (spec.*)`, phrase, "until someone resumes it"},
		{`StepStarted: (.*)`, timeline, "Step 2/"},
		{`= (Release .*approval sre 0/1.*)`, headline, "waiting for approval sre"},
		{`RollingBack: (.*alice.*)`, headline, "aborted by alice"},
		{`RolledBack: (.*alice.*)`, headline, "aborted by alice"},
		{`RolledBack: (.*requests failed.*)`, headline, "the analysis failed: "},
	} {
		if found := regexp.MustCompile(tc.line).FindSubmatch(golden); found == nil {
			t.Errorf("no golden file has a line that matches %s", tc.line)
		} else if got := tc.show(saying(string(found[1]))); !strings.HasPrefix(got, tc.want) {
			t.Errorf("%q is shown as %q, want the prefix %q", found[1], got, tc.want)
		}
	}
}
