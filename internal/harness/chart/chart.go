// Package chart renders the Helm chart in manifests/chart, for tests. Start reading at Render.
package chart

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/drover-sh/drover/internal/harness/controlplane"
)

// Dir is the directory of the chart in the repository.
const Dir = "manifests/chart"

// oneOffering has the values for a valid offering.
const oneOffering = "autoscaler.offerings[0].name=a,autoscaler.offerings[0].allocatable.cpu=4,autoscaler.offerings[0].domains[0].name=a"

// Combinations are the combinations of values in the documentation, by name.
var Combinations = map[string]string{
	"default":             "",
	"cert-manager":        "certificates.issuer=CertManager",
	"clusterapi":          "clusterapi.enabled=true,clusterapi.clusters[0].id=east,clusterapi.clusters[0].namespace=default," + oneOffering,
	"default-scheduler":   "scheduler.defaultFor=AllNamespaces",
	"dispatcher":          "kueue.dispatcher=true",
	"external-autoscaler": "autoscaler.enabled=false,manager.config.autoscaler.address=autoscaler.fleet.example:9443",
	"kueue":               "kueue.enabled=true",
	"nodepools":           "karpenter.enabled=true,karpenter.nodePools.enabled=true",
	"scheduler-only":      "manager.enabled=false,autoscaler.enabled=false",
	"sharded-autoscaler":  "autoscaler.sharded=true,autoscaler.replicas=3,coordinator.enabled=true,autoscaler.config.state=s3://drover",
	"sharded-manager":     "manager.sharded=true,manager.replicas=3,coordinator.enabled=true",
	"karpenter-fleet":     "karpenter.enabled=true,karpenter.nodePools.enabled=true,karpenter.clusters[0].id=east,karpenter.reservations.cr-1=4",
	"karpenter-served":    "karpenter.enabled=true,karpenter.nodePools.enabled=true,autoscaler.enabled=false,manager.config.autoscaler.address=fleet.example.com:9443",
	"kueue-standalone":    "kueue.standalone=true",
	"kwok":                "kwok.enabled=true",
	"no-standby":          "autoscaler.standby=false",
	"vnaffinity":          "manager.enabled=false,autoscaler.enabled=false,vnaffinity.enabled=true",
	"watchgroup":          "scheduler.enabled=false,manager.enabled=false,autoscaler.enabled=false,coordinator.enabled=true",
}

// Render returns the objects of the chart. values are as for Helm's flag --set, and flags are more flags of `helm template`.
func Render(ctx context.Context, values string, flags ...string) ([]*unstructured.Unstructured, error) {
	out, err := Helm(ctx, append([]string{"template", "drover", Dir, "--set", values}, flags...)...)
	if err != nil {
		return nil, err
	}
	var objects []*unstructured.Unstructured
	decoder := yaml.NewYAMLOrJSONDecoder(strings.NewReader(out), 4096)
	for {
		u := &unstructured.Unstructured{}
		if err := decoder.Decode(u); errors.Is(err, io.EOF) {
			return objects, nil
		} else if err != nil {
			return nil, fmt.Errorf("reading the output of helm template for %s: %w", values, err)
		}
		if len(u.Object) > 0 {
			objects = append(objects, u)
		}
	}
}

// Helm runs Helm in the root of the repository, and returns its output.
func Helm(ctx context.Context, args ...string) (string, error) {
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		return "", err
	}
	path := filepath.Join(root, "bin", "tools", "helm")
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("%w: run `make helm`", err)
	}
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Dir = root
	var stdout, stderr bytes.Buffer
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("helm %s: %w\n%s", strings.Join(args, " "), err, stderr.String())
	}
	return stdout.String(), nil
}
