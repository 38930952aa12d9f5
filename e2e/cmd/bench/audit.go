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

// writes are the controller's writes that the API server took, by resource, and
// those that it refused (conflicts and failed preconditions).
type writes struct {
	taken   map[string]int
	refused int
}

func (w writes) total() (n int) {
	for _, count := range w.taken {
		n += count
	}
	return n
}

// auditReader counts what is new in the API server's audit log.
type auditReader struct {
	path   string
	offset int64
}

// next counts the controller's writes since the last call, Events and the lease
// of the leader election apart. With a namespace prefix it counts only those
// in such namespaces.
func (a *auditReader) next(prefix string) (writes, error) {
	w := writes{taken: map[string]int{}}
	return w, a.read(func(event *auditv1.Event) {
		if isFinished(event, prefix) && isWrite(event) {
			w.add(event)
		}
	})
}

// requests counts all that the controller asked since the last call in namespaces
// with the prefix, such as "get apps/deployments". Watches count when they end.
func (a *auditReader) requests(prefix string) (map[string]int, error) {
	asked := map[string]int{}
	return asked, a.read(func(event *auditv1.Event) {
		if isFinished(event, prefix) {
			asked[event.Verb+" "+strings.TrimPrefix(event.ObjectRef.APIGroup+"/"+resource(event), "/")]++
		}
	})
}

// read what is new in the log.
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
			return nil // a last line that is not whole is read the next time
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

// add counts a write.
func (w *writes) add(event *auditv1.Event) {
	if event.ResponseStatus != nil && event.ResponseStatus.Code >= 400 {
		w.refused++
		return
	}
	w.taken[resource(event)]++
}

// resource of a request, with its subresource.
func resource(event *auditv1.Event) string {
	if event.ObjectRef.Subresource == "" {
		return event.ObjectRef.Resource
	}
	return event.ObjectRef.Resource + "/" + event.ObjectRef.Subresource
}

// isFinished reports whether the event is the end of a request that the controller made
// in a namespace with the prefix.
func isFinished(event *auditv1.Event, prefix string) bool {
	return event.Stage == auditv1.StageResponseComplete && event.User.Username == chart.ControllerUsername &&
		event.ObjectRef != nil && strings.HasPrefix(event.ObjectRef.Namespace, prefix)
}

// isWrite reports whether a request is a write of a release. Events and leases are none.
func isWrite(event *auditv1.Event) bool {
	return event.ObjectRef.Resource != "events" && event.ObjectRef.Resource != "leases" &&
		slices.Contains([]string{"create", "update", "patch", "apply", "delete", "deletecollection"}, event.Verb)
}
