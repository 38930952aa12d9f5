// Package supervisor implements the root process of a sandbox. It runs in new network, PID and mount namespaces,
// plus a user namespace if the caller is not root. It sets up the network, starts processes on request and
// reports their status. It never restarts a process automatically, because tests kill components on purpose.
//
// The supervisor is PID 1 in its namespace, so the kernel kills all sandbox processes when it exits. If
// PID namespaces are unusable, as in a container that masks parts of /proc, it relies on parent-death
// signals and adopts and kills orphans itself.
package supervisor
