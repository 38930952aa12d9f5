// Package load is the sandbox's load generator and the reader of its log.
//
// The generator is open-loop: it sends requests on schedule, evenly spaced or as a Poisson process,
// without waiting for responses. Latency is measured from when a request was due, so a stall in the
// server or the generator shows in every request that it delays.
//
// Requests are never retried, not even by net/http. Each produces exactly one Response, which has code 0 and a
// reason if no complete response arrived. A request that could not be sent, because too many were in flight or
// the generator stalled, is counted separately as unsent, since it reveals nothing about the server.
//
// The log consists of JSON lines: a header, a bucket for every 100 ms, and the totals. A bucket has
// counts by version and code, for users and jq, and the individual responses, which Log can query by
// time. If the generator is still running or was killed, the totals are missing but the log is readable.
package load
