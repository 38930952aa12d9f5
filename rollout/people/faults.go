package people

import "sync"

// reasonButtonsFail is the Ready reason of a Channel that delivers messages but loses button presses.
const reasonButtonsFail = "ButtonsFail"

// ButtonFaults records why the buttons of Slack apps do not work, keyed by the app's Secret name. Socket
// listeners write it, and the Sender copies it to the status of Channels.
type ButtonFaults struct{ bySecret sync.Map }

// Set records a fault. An empty one means that the buttons work.
func (f *ButtonFaults) Set(secret, fault string) { f.bySecret.Store(secret, fault) }

// of returns the fault of an app, or "".
func (f *ButtonFaults) of(secret string) string {
	stored, _ := f.bySecret.Load(secret)
	fault, _ := stored.(string)
	return fault
}
