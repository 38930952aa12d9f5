package sim

import "testing"

// hunts say where each defect is found: by random search within so many schedules, or by the
// transcript that was written for it. Confirmation and stamp cover for each other.
var hunts = []struct {
	mutant     Mutant
	schedules  uint64
	transcript string
	reason     string
}{
	{NoFailedRevision, 20000, "", "a template that has failed is tried over and over"},
	{NoArithmetic, 20000, "", "a keyspace loses its quorum"},
	{NoPairs, 20000, "", "a node restarts while others are cut off"},
	{UnknownIsUp, 20000, "", "a node restarts while nobody knows about another one"},
	{NoCancel, 20000, "", "two nodes go down"},
	{NoCAS, 20000, "", "one decision overwrites another"},
	{NoSeal, 20000, "", "a write that was on its way takes down a second node"},
	{NoObservation, 20000, "", "decisions rest on what a controller has yet to see"},
	{NoGuard, 20000, "", "a lost pod returns with a template that nobody released"},
	{NoCure, 20000, "", "a ring stays ill although its template would mend it"},
	{NoPolicy, 20000, "", "a template takes all pods that the one before was allowed to"},
	{LostIsGone, 20000, "", "a release forgets the nodes of a region"},
	{NoTags, 20000, "", "a node gets another major version before the schema is frozen"},
	{NoTables, 0, "upgrade", "a node restarts that cannot come back"},
	{AnyVerdict, 20000, "", "a step passes on the metrics of another"},
	{NoStamp, 0, "trap-stamp", "a process that was stopped lets a node restart after the release has ended"},
	{NoConfirm, 0, "trap-confirm", "a process that was stopped lets a node restart that its successor holds"},
}

// TestMutants shows that each defect is found.
func TestMutants(t *testing.T) {
	if len(hunts) != int(mutants)-1 {
		t.Fatalf("%d defects are hunted, there are %d", len(hunts), mutants-1)
	}
	for _, h := range hunts {
		t.Run(h.mutant.String(), func(t *testing.T) {
			if h.transcript != "" {
				huntInTranscript(t, h.mutant, h.transcript, h.reason)
				return
			}
			r := search(1, h.schedules, h.mutant)
			if len(r.Violations) == 0 {
				t.Fatalf("%d schedules do not show that %s", h.schedules, h.reason)
			}
			t.Logf("seed %d: %s", r.Seed, r.Violations[0])
		})
	}
}
