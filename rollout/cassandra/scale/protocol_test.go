package scale

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

// This file implements the subset of CQL native protocol v4 that Weir uses.

// Opcodes of frames.
const (
	opError, opStartup, opReady, opOptions, opSupported = 0x00, 0x01, 0x02, 0x05, 0x06
	opQuery, opResult, opPrepare, opExecute             = 0x07, 0x08, 0x09, 0x0a
)

// types maps column types to their wire encoding.
var types = map[string][]byte{
	"bigint": {0, 0x02}, "boolean": {0, 0x04}, "int": {0, 0x09}, "timestamp": {0, 0x0b}, "uuid": {0, 0x0c}, "text": {0, 0x0d}, "inet": {0, 0x10},
	"list": {0, 0x20, 0, 0x0d}, "map": {0, 0x21, 0, 0x0d, 0, 0x0d}, "set": {0, 0x22, 0, 0x0d},
}

type uuid = gocql.UUID

// A table has columns such as "rack text", and a function for the rows of one node.
type table struct {
	columns []string
	rows    func(*node) [][]any
}

var selection = regexp.MustCompile(`^SELECT (.+) FROM ([a-z_0-9.]+)`)

// serve answers the requests on a connection concurrently, until it or the node's process ends.
func serve(conn net.Conn, n *node) {
	defer func() { _ = conn.Close() }()
	for {
		header := make([]byte, 9)
		if _, err := io.ReadFull(conn, header); err != nil {
			return
		}
		body := make([]byte, binary.BigEndian.Uint32(header[5:]))
		if _, err := io.ReadFull(conn, body); err != nil {
			return
		}
		go func() {
			time.Sleep(n.latency())
			if !n.isServing() {
				_ = conn.Close()
				return
			}
			opcode, answer := respond(n, header[4], body)
			time.Sleep(n.latency())
			_, _ = conn.Write(append(appendInt([]byte{0x84, 0, header[2], header[3], opcode}, len(answer)), answer...))
		}()
	}
}

// readToken coordinates the read of a token from system_traces. It returns the body of an error, or nil.
func readToken(n *node, parameters []byte) []byte {
	if n.refusesProbes {
		return appendString(appendInt(nil, gocql.ErrCodeUnauthorized), "User weir has no SELECT permission on <table system_traces.sessions> or any of its parents")
	}
	// Skip the flags, the value count and the first value's length.
	consistency, token := gocql.Consistency(binary.BigEndian.Uint16(parameters)), int64(binary.BigEndian.Uint64(parameters[9:]))
	if consistency != gocql.All || n.readFromOwner(token) { // At a lower level, another replica may serve it.
		return nil
	}
	time.Sleep(rangeTimeout)
	out := append(appendString(appendInt(nil, gocql.ErrCodeReadTimeout), "Operation timed out"), parameters[:2]...)
	return append(appendInt(appendInt(out, 1), 2), 1) // One of two replicas has answered, with data.
}

// respond answers one request. The ID of a prepared statement is its text.
func respond(n *node, opcode byte, body []byte) (byte, []byte) {
	var statement string
	switch opcode {
	case opOptions:
		return opSupported, []byte{0, 0}
	case opStartup:
		return opReady, nil
	case opQuery, opPrepare:
		statement = string(body[4:][:binary.BigEndian.Uint32(body)])
	case opExecute:
		statement = string(body[2:][:binary.BigEndian.Uint16(body)])
	}
	t, selected, err := parse(statement)
	if err != nil {
		const invalid = 0x2200
		return opError, appendString(appendInt(nil, invalid), err.Error())
	}
	columns := make([]string, len(selected))
	for i, at := range selected {
		columns[i] = t.columns[at]
	}
	byToken := strings.Contains(statement, "WHERE token(")
	if opcode == opPrepare {
		const prepared = 4
		parameters := slices.Repeat([]string{"in list"}, strings.Count(statement, "?"))
		if byToken {
			parameters = []string{"token bigint"}
		}
		out := appendColumns(appendString(appendInt(nil, prepared), statement), parameters, 0)
		return opResult, appendColumns(out, columns)
	}
	if byToken {
		if failure := readToken(n, body[2+len(statement):]); failure != nil {
			return opError, failure
		}
	}
	const withRows = 2
	rows := t.rows(n)
	out := appendInt(appendColumns(appendInt(nil, withRows), columns), len(rows))
	for _, row := range rows {
		for _, at := range selected {
			out = appendValue(out, row[at])
		}
	}
	return opResult, out
}

// parse returns the table of a statement and the indexes of its columns.
func parse(statement string) (t table, selected []int, err error) {
	match := selection.FindStringSubmatch(statement)
	if match == nil || tables[match[2]].rows == nil {
		return t, nil, fmt.Errorf("no table for %q", statement)
	}
	t = tables[match[2]]
	for name := range strings.SplitSeq(match[1], ", ") {
		before := len(selected)
		for i, column := range t.columns {
			if name == "*" || strings.HasPrefix(column, strings.Trim(name, `"`)+" ") {
				selected = append(selected, i)
			}
		}
		if len(selected) == before {
			return t, nil, fmt.Errorf("undefined column name %s in table %s", name, match[2])
		}
	}
	return t, selected, nil
}

// appendColumns appends column metadata. For parameters, keys is the number of partition keys.
func appendColumns(out []byte, columns []string, keys ...int) []byte {
	const oneTable = 1
	for _, n := range append([]int{oneTable, len(columns)}, keys...) {
		out = appendInt(out, n)
	}
	out = appendString(appendString(out, "keyspace"), "table")
	for _, column := range columns {
		name, kind, _ := strings.Cut(column, " ")
		out = append(appendString(out, name), types[kind]...)
	}
	return out
}

func appendInt(out []byte, n int) []byte { return binary.BigEndian.AppendUint32(out, uint32(n)) }

func appendString(out []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(out, uint16(len(s))), s...)
}

// appendValue appends a cell.
func appendValue(out []byte, value any) []byte {
	start := len(out)
	out = appendInt(out, 0)
	switch v := value.(type) {
	case string:
		out = append(out, v...)
	case int:
		out = appendInt(out, v)
	case int64:
		out = binary.BigEndian.AppendUint64(out, uint64(v))
	case uuid:
		out = append(out, v[:]...)
	case net.IP:
		out = append(out, v.To4()...)
	case []string:
		out = appendInt(out, len(v))
		for _, element := range v {
			out = appendValue(out, element)
		}
	case map[string]string:
		out = appendInt(out, len(v))
		for key, element := range v {
			out = appendValue(appendValue(out, key), element)
		}
	default:
		panic(fmt.Sprintf("no encoding for %T", value))
	}
	binary.BigEndian.PutUint32(out[start:], uint32(len(out)-start-4))
	return out
}
