package adoption

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/internal/harness/link"
)

// withWebhooks is the setup of JobSet and LeaderWorkerSet. They read a file of configuration, serve webhooks, and make their own
// certificate.
type withWebhooks struct{}

// webhookInstallation is the default installation without the Deployment, and with a Service that points to this machine.
const webhookInstallation = `
resources: [../config/default]
patches:
- target: {kind: Deployment}
  patch: |
    {$patch: delete, apiVersion: apps/v1, kind: Deployment, metadata: {name: any}}
- target: {kind: Service, name: %[1]s-webhook-service}
  patch: |
    - {op: replace, path: /spec, value: {type: ExternalName, externalName: 127.0.0.1, ports: [{port: %[2]s}]}}
replacements:
- source: {kind: Service, name: %[1]s-webhook-service, fieldPath: spec.ports.0.port}
  targets:
  - select: {kind: MutatingWebhookConfiguration}
    fieldPaths: [webhooks.*.clientConfig.service.port]
    options: {create: true}
  - select: {kind: ValidatingWebhookConfiguration}
    fieldPaths: [webhooks.*.clientConfig.service.port]
    options: {create: true}
`

func (withWebhooks) kustomization(c *cluster) string {
	c.t.Helper()
	var ports []int
	for _, name := range replicas {
		c.ports[name] = c.port()
		ports = append(ports, c.ports[name])
	}
	_, port, _ := strings.Cut(c.forward(ports...), ":")
	return fmt.Sprintf(webhookInstallation, c.upstream.name, port)
}

// forward forwards calls of webhooks to the first program that responds, as a Service would.
func (c *cluster) forward(ports ...int) string {
	c.t.Helper()
	var targets []string
	for _, port := range ports {
		targets = append(targets, address(port))
	}
	l, err := link.New(targets...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(l.Close)
	return l.Address()
}

// arguments names the installed configuration, with other addresses and paths.
func (withWebhooks) arguments(c *cluster, replica, health string) []string {
	c.t.Helper()
	var installed corev1.ConfigMap
	key := client.ObjectKey{Namespace: c.namespace(), Name: c.upstream.name + "-manager-config"}
	if err := c.client.Get(c.t.Context(), key, &installed); err != nil {
		c.t.Fatal(err)
	}
	config := map[string]any{}
	if err := yaml.Unmarshal([]byte(installed.Data["controller_manager_config.yaml"]), &config); err != nil {
		c.t.Fatal(err)
	}
	config["health"] = map[string]any{"healthProbeBindAddress": health}
	config["metrics"] = map[string]any{"bindAddress": "0"}
	config["webhook"] = map[string]any{"host": "127.0.0.1", "port": c.ports[replica], "certDir": c.certificates()}
	config["leaderElection"].(map[string]any)["resourceNamespace"] = c.namespace()
	text, err := yaml.Marshal(config)
	if err != nil {
		c.t.Fatal(err)
	}
	file := filepath.Join(c.dir, replica+".yaml")
	if err := os.WriteFile(file, text, 0o644); err != nil {
		c.t.Fatal(err)
	}
	return []string{"--config=" + file, "--zap-log-level=2"}
}

func (c *cluster) certificates() string { return filepath.Join(c.dir, "certificates") }

// mount writes the Secret with the replicas' certificate to the directory where they read it, as kubelet does.
func (withWebhooks) mount(c *cluster) {
	c.t.Helper()
	var secret corev1.Secret
	c.eventually("the certificate is made", func(ctx context.Context) error {
		key := client.ObjectKey{Namespace: c.namespace(), Name: c.upstream.name + "-webhook-server-cert"}
		if err := c.client.Get(ctx, key, &secret); err != nil {
			return err
		}
		if len(secret.Data) == 0 {
			return errors.New("the Secret is empty")
		}
		return nil
	})
	if err := os.MkdirAll(c.certificates(), 0o700); err != nil {
		c.t.Fatal(err)
	}
	for name, data := range secret.Data {
		path := filepath.Join(c.certificates(), name)
		if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, data) {
			continue
		}
		if err := os.WriteFile(path, data, 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
}
