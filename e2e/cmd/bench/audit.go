package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"

	"github.com/weir-dev/weir/e2e/framework/chart"
)

// writes counts the controller's accepted writes by resource, and its refused writes, such as conflicts
// and failed preconditions.
type writes struct {
	accepted map[string]int
	refused  int
}

func (w writes) total() (n int) {
	for _, count := range w.accepted {
		n += count
	}
	return n
}

// auditReader reads the API server's audit log incrementally.
type auditReader struct {
	path   string
	offset int64
}

// next counts the controller's writes since the last call in the namespaces that start with prefix. It
// ignores Events and Leases.
func (a *auditReader) next(prefix string) (writes, error) {
	w := writes{accepted: map[string]int{}}
	return w, a.read(func(event *auditv1.Event) {
		if isFinished(event, prefix) && isWrite(event) {
			w.add(event)
		}
	})
}

// requests counts the controller's requests since the last call in the namespaces that start with
// prefix. Keys look like "get apps/deployments". A watch is counted when it ends.
func (a *auditReader) requests(prefix string) (map[string]int, error) {
	counts := map[string]int{}
	return counts, a.read(func(event *auditv1.Event) {
		if isFinished(event, prefix) {
			counts[event.Verb+" "+strings.TrimPrefix(event.ObjectRef.APIGroup+"/"+resource(event), "/")]++
		}
	})
}

// read calls each for every event logged since the last call.
func (a *auditReader) read(each func(*auditv1.Event)) error {
	file, err := os.Open(a.path)
	if err != nil {
		return fmt.Errorf("cannot open the audit log: %w", err)
	}
	defer file.Close() //nolint:errcheck // it was only read
	if _, err := file.Seek(a.offset, io.SeekStart); err != nil {
		return fmt.Errorf("cannot read the audit log: %w", err)
	}
	lines := bufio.NewReader(file)
	for {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return nil // The next call reads an incomplete last line again.
		}
		if err != nil {
			return fmt.Errorf("cannot read the audit log: %w", err)
		}
		a.offset += int64(len(line))
		var event auditv1.Event
		if err := json.Unmarshal(line, &event); err != nil {
			return fmt.Errorf("cannot read the audit log: %w", err)
		}
		each(&event)
	}
}

func (w *writes) add(event *auditv1.Event) {
	if event.ResponseStatus != nil && event.ResponseStatus.Code >= 400 {
		w.refused++
		return
	}
	w.accepted[resource(event)]++
}

// resource returns the request's resource, including any subresource.
func resource(event *auditv1.Event) string {
	if event.ObjectRef.Subresource == "" {
		return event.ObjectRef.Resource
	}
	return event.ObjectRef.Resource + "/" + event.ObjectRef.Subresource
}

// isFinished reports whether event completes a controller request in a namespace that starts with prefix.
func isFinished(event *auditv1.Event, prefix string) bool {
	return event.Stage == auditv1.StageResponseComplete && event.User.Username == chart.ControllerUsername &&
		event.ObjectRef != nil && strings.HasPrefix(event.ObjectRef.Namespace, prefix)
}

// isWrite reports whether the request writes anything other than an Event or a Lease.
func isWrite(event *auditv1.Event) bool {
	return event.ObjectRef.Resource != "events" && event.ObjectRef.Resource != "leases" &&
		slices.Contains([]string{"create", "update", "patch", "apply", "delete", "deletecollection"}, event.Verb)
}
