// Package kubelet runs pods as plain processes. One process acts as the kubelet for every node in a sandbox.
//
// Containers share the machine's files and the sandbox's network without isolation, so they must listen on their
// pod's IP. Restart policies, back-off, probes, init containers, sidecars, graceful termination, pod conditions
// and readiness gates behave as in the real kubelet. Volumes, resource limits and security contexts are ignored.
// kubectl logs and port-forward work, but kubectl exec does not.
//
// Bulk nodes run no processes. Their pods become ready and terminate immediately, so scale tests can
// create thousands. A bulk pod annotated weir.dev/ready: "false" is Running but never ready.
//
// If the kubelet dies, its pods' processes die too, as if all nodes had lost power. The next kubelet
// restarts them according to their restart policy.
package kubelet
