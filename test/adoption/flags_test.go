package adoption

import "fmt"

// withFlags is the setup of KubeRay. It is configured by flags, and its webhooks are off by default.
type withFlags struct{}

// flagsInstallation is the default installation without the Deployment, and in a namespace of its own.
const flagsInstallation = `
namespace: %s
resources: [../config/crd, ../config/rbac]
`

func (withFlags) kustomization(c *cluster) string {
	return fmt.Sprintf(flagsInstallation, c.namespace())
}

func (withFlags) arguments(c *cluster, _, health string) []string {
	return []string{"--health-probe-bind-address=" + health, "--metrics-addr=0", "--leader-election-namespace=" + c.namespace()}
}

func (withFlags) mount(*cluster) {}
