package chaos

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/drover-sh/drover/internal/harness/process"
)

// An admission is the webhook of the coordinators behind one address, like a Service.
type admission struct {
	certDir string
	ca      []byte
	address string
	ports   []int
}

func (a *admission) caFile() string { return filepath.Join(a.certDir, "ca.crt") }
func (a *admission) cert() string   { return filepath.Join(a.certDir, "tls.crt") }
func (a *admission) key() string    { return filepath.Join(a.certDir, "tls.key") }

// admit installs the policies of the manifests, and gives the webhook a certificate and an address.
func (c *cluster) admit(root string, coordinators int) {
	c.t.Helper()
	serving := &envtest.WebhookInstallOptions{}
	if err := serving.PrepWithoutInstalling(); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = serving.Cleanup() })
	a := &c.admission
	a.certDir = serving.LocalServingCertDir
	a.ca = serving.LocalServingCAData
	if err := os.WriteFile(a.caFile(), a.ca, 0o600); err != nil {
		c.t.Fatal(err)
	}
	var targets []string
	for range coordinators {
		port, err := process.FreePort()
		if err != nil {
			c.t.Fatal(err)
		}
		a.ports = append(a.ports, port)
		targets = append(targets, fmt.Sprintf("127.0.0.1:%d", port))
	}
	a.address = newLink(c.t, targets...).Address()
	var objects []client.Object
	for _, file := range []string{"mutating_policy.yaml", "policy.yaml"} {
		for _, u := range c.manifest(filepath.Join(root, "manifests/chart/coordinator", file)) {
			objects = append(objects, u)
		}
	}
	for _, o := range objects {
		if err := c.client.Create(c.t.Context(), o); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *cluster) manifest(path string) []*unstructured.Unstructured {
	c.t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		c.t.Fatal(err)
	}
	var found []*unstructured.Unstructured
	for dec := yaml.NewYAMLOrJSONDecoder(strings.NewReader(string(text)), 4096); ; {
		u := &unstructured.Unstructured{}
		switch err := dec.Decode(u); {
		case errors.Is(err, io.EOF):
			return found
		case err != nil:
			c.t.Fatalf("%s: %v", path, err)
		}
		found = append(found, u)
	}
}
