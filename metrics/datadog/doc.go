// Package datadog measures Conditions with Datadog's API for metric queries, GET /api/v1/query.
//
// Datadog limits the requests of a whole organization. A Source therefore remembers the Conditions that
// it is asked about, and reads many of them in one request whenever its Budget allows.
//
// No text of a user is sent as written. A query is parsed, and each metric in it is requested with its
// own rollup and without interpolation. The arithmetic is done here, because the result of a formula
// does not show which of its operands had data.
package datadog
