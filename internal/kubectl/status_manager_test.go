package kubectl

import (
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/base/terminal"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
)

func TestStatusSaysThatNoManagerIsInstalled(t *testing.T) {
	const node = "apiVersion: v1\nkind: Node\nmetadata: {name: a}"
	for name, test := range map[string]struct {
		objects, forbidden string
		want               bool
	}{
		"after an uninstall":     {objects: node, want: true},
		"a tenant cannot tell":   {objects: node, forbidden: "Deployment"},
		"with the Deployment":    {objects: "apiVersion: apps/v1\nkind: Deployment\nmetadata: {namespace: own, name: drover-manager}"},
		"outside of the cluster": {objects: "apiVersion: fleet.lucy.sh/v1alpha1\nkind: AvailableCapacity\nmetadata: {namespace: own, name: small}"},
	} {
		c := &testCluster{refuses: map[string]error{}}
		c.Reader = readerOf(t, c.decode(t, test.objects))
		if test.forbidden != "" {
			c.forbid(test.forbidden)
		}
		if out := c.run("status"); strings.Contains(out, "No manager is installed") != test.want || !strings.Contains(out, "Shortfalls") {
			t.Errorf("%s: the output is:\n%s", name, out)
		}
	}
}

func TestStatusHasTheNextStepsOnce(t *testing.T) {
	const problem = "it has no provider" + providerevent.NextSteps
	for _, providerError := range []string{problem, problem + ". Machines of an earlier provider: 1", ""} {
		var out strings.Builder
		status := Status{ProviderError: providerError, Shortfalls: []Shortfall{{Reason: problem + ". Its plan lacks nodes"}}}
		status.print(terminal.NewPrinter(&out))
		if strings.Count(out.String(), "kwok.enabled=true") != 1 || !strings.Contains(out.String(), ". Its plan lacks nodes") {
			t.Errorf("the output is:\n%s", &out)
		}
	}
}
