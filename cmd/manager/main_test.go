package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The error has the configuration file, the field and its value.
func TestErrorNamesAMissingFile(t *testing.T) {
	dir := t.TempDir()
	config := filepath.Join(dir, "manager.yaml")
	kubeconfig := filepath.Join(dir, "kubeconfig")
	for path, content := range map[string]string{config: `
apiVersion: config.drover.sh/v1alpha1
kind: ManagerConfiguration
clusterID: cluster-1
autoscaler: {address: "127.0.0.1:1", tls: {caFile: /nowhere/ca.crt}}
`, kubeconfig: `
apiVersion: v1
kind: Config
clusters: [{name: a, cluster: {server: "http://127.0.0.1:1"}}]
contexts: [{name: a, context: {cluster: a}}]
current-context: a
`} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cmd := command()
	cmd.SetArgs([]string{"--config", config, "--kubeconfig", kubeconfig})
	err := cmd.ExecuteContext(t.Context())
	for _, part := range []string{config, "autoscaler.tls.caFile", "/nowhere/ca.crt"} {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("error %v does not mention %s", err, part)
		}
	}
}
