// Package control defines the protocol of a sandbox's supervisor and provides a client.
//
// A message is a JSON value sent over the supervisor's Unix socket, optionally with file descriptors.
// This lets the supervisor open a connection or listener inside the sandbox's network and pass it to a
// caller outside, which then uses it directly.
package control

import "time"

// SocketName is the name of the supervisor's socket in the state directory.
const SocketName = "control.sock"

// Op is the operation of a request.
type Op string

// The supported operations.
const (
	OpStatus   Op = "status"   // report all processes
	OpStart    Op = "start"    // start Process, or Name with its previous command
	OpSignal   Op = "signal"   // send Signal to Name
	OpStop     Op = "stop"     // SIGTERM, then SIGKILL after Grace; wait for exit
	OpKill     Op = "kill"     // SIGKILL; wait for exit
	OpPause    Op = "pause"    // SIGSTOP
	OpResume   Op = "resume"   // SIGCONT
	OpRestart  Op = "restart"  // stop, then start with the same command
	OpExec     Op = "exec"     // run Process with the attached stdin, stdout and stderr
	OpDial     Op = "dial"     // dial Address and return the connection
	OpListen   Op = "listen"   // listen on Address and return the listener
	OpDetach   Op = "detach"   // let the sandbox outlive its creator
	OpShutdown Op = "shutdown" // end every process, remove the state, exit
)

// Request is a message from a client to the supervisor.
type Request struct {
	Op      Op       `json:"op"`
	Name    string   `json:"name,omitempty"`
	Process *Process `json:"process,omitempty"`
	// Signal is the number of the signal to send, for OpSignal.
	Signal int `json:"signal,omitempty"`
	// Network is tcp or udp, for OpDial and OpListen.
	Network string `json:"network,omitempty"`
	// Address is the host:port to dial or listen on.
	Address string `json:"address,omitempty"`
	// LocalAddress, when set, is the IP address to dial from.
	LocalAddress string `json:"localAddress,omitempty"`
	// Grace is how long OpStop and OpRestart wait before SIGKILL. Zero means
	// DefaultGrace.
	Grace time.Duration `json:"grace,omitempty"`
}

// DefaultGrace is how long a process has to exit after SIGTERM.
const DefaultGrace = 10 * time.Second

// Response is the supervisor's reply. OpExec gets two: one when the process starts, and one with
// ExitCode when it exits.
type Response struct {
	// Error is empty on success.
	Error     string   `json:"error,omitempty"`
	Processes []Status `json:"processes,omitempty"`
	ExitCode  *int     `json:"exitCode,omitempty"`
}

// Process describes a process to run inside the sandbox.
type Process struct {
	// Name is unique among the supervised processes.
	Name string   `json:"name,omitempty"`
	Path string   `json:"path"`
	Args []string `json:"args,omitempty"`
	// Env is the whole environment, KEY=VALUE.
	Env []string `json:"env,omitempty"`
	Dir string   `json:"dir,omitempty"`
	// Component marks the sandbox's own processes. They have no state to save, so a shutdown kills them
	// immediately.
	Component bool `json:"component,omitempty"`
	// Nice lowers the priority of a supervised process, as nice(1) does.
	Nice int `json:"nice,omitempty"`
}

// State is the run state of a supervised process.
type State string

// The states of a supervised process.
const (
	Running State = "running"
	Paused  State = "paused"
	Exited  State = "exited"
)

// Status is the state of one supervised process.
type Status struct {
	Name  string `json:"name"`
	State State  `json:"state"`
	// PID is the process ID inside the sandbox, or zero after exit.
	PID     int       `json:"pid,omitempty"`
	Started time.Time `json:"started"`
	// Starts counts how often the process was started.
	Starts int `json:"starts"`
	// ExitCode is set after exit. It is 128+N if signal N killed the process.
	ExitCode int `json:"exitCode,omitempty"`
	// CPU is the processor time used so far, user and system.
	CPU time.Duration `json:"cpuNanoseconds,omitempty"`
	// RSS is the resident memory in bytes.
	RSS int64  `json:"rssBytes,omitempty"`
	Log string `json:"log"`
	// Component is true for the sandbox's own processes.
	Component bool `json:"component,omitempty"`
}
