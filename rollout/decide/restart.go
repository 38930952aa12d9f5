package decide

// Restart is how far a requested restart of the stable pods has come.
type Restart struct{}
