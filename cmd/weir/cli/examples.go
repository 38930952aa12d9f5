package cli

// examples holds the examples in the help of the commands that define none themselves.
var examples = map[string]string{
	"get": `  # List the Rollouts of a team, and then each change
  kubectl weir get -A -l team=shop -w

  # List what waits, beginning with what needs a person
  kubectl weir get -A --waiting

  # Pause all Rollouts of a team
  kubectl weir get -l team=shop -o name | xargs -n1 kubectl weir pause`,

	"why": `  # Explain the state of a Rollout
  kubectl weir why web

  # Find the Rollout by its workload
  kubectl weir why deploy/web -n shop`,

	"history": `  # List how the latest releases ended
  kubectl weir history web

  # Print them for a script
  kubectl weir history rollout/web -o json`,

	"fleet": `  # Count the Rollouts of all namespaces
  kubectl weir fleet`,

	"reject": `  # Roll back, and tell the authors why
  kubectl weir reject web sre-leads --reason "the migration has not run"`,

	"promote": `  # Finish release 7, unless a newer one has begun
  kubectl weir promote web --release 7`,

	"abort": `  # Return all traffic to the stable version
  kubectl weir abort web --reason "checkout is slow"

  # Also restore the workload's template
  kubectl weir abort web --revert`,

	"retry": `  # Try the same version again
  kubectl weir retry web --reason "the database was down"`,

	"pause": `  # Stay at the current step
  kubectl weir pause web`,

	"resume": `  # Continue from the current step
  kubectl weir resume web`,

	"undo": `  # Go back to the previous version
  kubectl weir undo web`,

	"restart": `  # Restart the pods of a Rollout
  kubectl weir restart web

  # Restart one datacenter of a Cassandra ring
  kubectl weir restart wcr/orders --datacenter eu-1`,

	"lint": `  # Check a folder
  kubectl weir lint -f manifests/

  # Check what Kustomize renders
  kubectl kustomize . | kubectl weir lint -f -`,

	"check": `  # See whether the ring can be restarted safely
  kubectl weir check wcr/orders`,

	"version": `  # Print the version
  kubectl weir version`,
}
