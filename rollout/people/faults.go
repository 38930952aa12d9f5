package people

import "sync"

// reasonButtonsFail is the reason of a Channel that delivers messages and does not get all presses.
const reasonButtonsFail = "ButtonsFail"

// ButtonFaults records why the buttons of Slack apps do not work, by the name of the app's Secret.
// Those who listen for presses write it, and the Sender shows it in the status of Channels.
type ButtonFaults struct{ bySecret sync.Map }

// Set records a fault. An empty one means that the buttons work.
func (f *ButtonFaults) Set(secret, fault string) { f.bySecret.Store(secret, fault) }

// of returns the fault of an app, or "".
func (f *ButtonFaults) of(secret string) string {
	stored, _ := f.bySecret.Load(secret)
	fault, _ := stored.(string)
	return fault
}
