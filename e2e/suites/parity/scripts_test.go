package parity

var stories = map[string]string{
	"RenameInRelease": "route; push image; settle; push deployment gap=2",
	"AbortAndRelabel": "service; push image; settle; abort; settle; push chart",
	"RotateAndScale":  "alb replace; push image; settle; scale 3; rotate",
	"PredecessorLast": "route chain; push image order=deployment gap=4; approve",
	"Incident":        "route init; push image; promote; settle; fail-fast 100; wait 3; rollback; wait 25; promote",
}

// kept has a short script for each fault that Weir once had.
var kept = map[string]string{
	"RenamedDeployment":       "route delay; push image; settle; push deployment gap=1",
	"RenamedService":          "route; push image; settle; push service gap=2",
	"RenamedServiceInTraffic": "service; push image; settle; push service gap=2",
	"RotationDuringRelease":   "route; push image; settle; rotate",
	"RenamedRoute":            "route; push image; settle; push route gap=2",
	"RelabeledInRollback":     "route; push image; settle; abort; wait 2; push chart",
	"ReinstallInRelease":      "route delay; push image; settle; reinstall",
	"ScalingBehindBalancer":   "route delay; autoscale; push image",
	"HalfAPush":               "route versioned hook; push image,configmap lose=deployment",
	"BackupInRelease":         "route versioned; push configmap; settle; restore",
	"BackupInHandover":        "route delay chain; push image,configmap gap=2; wait 3; restore; settle",
	"ScaledInRelease":         "service; push image; settle; scale 3",
	"RenamedAfterRestore":     "route; restore; push route gap=1",
	"ConfigMapDeleted":        "route; push image; settle; delete configmap; rotate",
	"RelabeledRevert":         "route labeled queue; push image; settle; revert",
	"RestartOfOnlyPod":        "route single slow; push image; settle; rotate",
	"RestartWithReplace":      "no-traffic replace slow; push image; settle; rotate",
	"RestartInBudget":         "route budget; push image; settle; rotate",
	"RefusedDeployment":       "route versioned checksum; push image,configmap lose=deployment; wait 20",
	"BothGoBack":              "route chain calls; push image; approve; settle; revert",
	"RevertOfFastErrors":      "route init single; push image; promote; settle; fail-fast 100; wait 60; undo",
	"RevertInGit":             "route init labeled; push image; promote; settle; fail-slow 50; wait 20; revert",
	"DrainInRelease":          "route slow spare; push image; settle; drain",
	"PrunedConfigMap":         "route hashed spare; push image,configmap; settle; abort; settle; drain",
	"EditWithChecksum":        "route checksum spare; push image,configmap; settle; abort; settle; drain",
	"RepeatedApplies":         "route; push image; settle; reapply 6",
	"RenamedInPromotion":      "route delay replace; push image; approve; wait 1; push image,service order=deployment,route gap=3",
}
