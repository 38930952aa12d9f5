// Package tally counts the events of each version of a workload from raw counter and histogram samples.
//
// A Measure defines the bad and total events. A VersionSelector identifies the series of one version. A
// History accumulates counts, so that each evaluation reads only recent samples. Past holds the counts
// from before a release. Package evaluate interprets the results.
package tally
