// Command sandbox-kubectl is kubectl, at the version of the sandbox's control plane.
//
// It is a program of its own because the demo does not need it, and because tests start it
// hundreds of times: inside the control plane's binary, each start would initialize all servers.
package main

import (
	"os"

	_ "k8s.io/client-go/plugin/pkg/client/auth" // Users' own kubeconfigs may use exec plugins.
	"k8s.io/component-base/cli"
	"k8s.io/component-base/logs"
	"k8s.io/kubectl/pkg/cmd"
	"k8s.io/kubectl/pkg/cmd/util"
)

func main() {
	os.Args[0] = "kubectl" // The default field manager and the user agent come from this name.
	_, _ = logs.GlogSetter(cmd.GetLogVerbosity(os.Args))
	util.CheckErr(cli.RunNoErrOutput(cmd.NewDefaultKubectlCommand()))
}
