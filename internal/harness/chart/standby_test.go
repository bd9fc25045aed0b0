package chart

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/pages"
)

const (
	inVolume    = "file:///var/lib/drover"
	inAPIServer = "kubernetes://fleet-system/autoscaler"
)

// layout is how the autoscaler is installed.
type layout struct {
	Pods                 int32
	Claim, Standby       bool
	State, PreviousState string
	// MayStore: it has the rights for StateObjects.
	MayStore bool
}

var (
	alone       = layout{Pods: 1, Claim: true, State: inVolume}
	withStandby = layout{Pods: 2, Standby: true, State: inAPIServer, MayStore: true}
)

func (c *cluster) wantLayout(when string, want layout) {
	c.t.Helper()
	set, err := c.clients.AppsV1().StatefulSets(system).Get(c.t.Context(), "drover-autoscaler", metav1.GetOptions{})
	c.check(err)
	file, err := c.clients.CoreV1().ConfigMaps(system).Get(c.t.Context(), "drover-autoscaler-config", metav1.GetOptions{})
	c.check(err)
	var config configv1alpha1.AutoscalerConfiguration
	c.check(configv1alpha1.Decode([]byte(file.Data["autoscaler.yaml"]), &config))
	_, err = c.clients.RbacV1().RoleBindings(system).Get(c.t.Context(), "drover-autoscaler-state", metav1.GetOptions{})
	got := layout{Pods: *set.Spec.Replicas, Claim: len(set.Spec.VolumeClaimTemplates) > 0, Standby: config.Standby.Enabled,
		State: config.State, PreviousState: config.PreviousState, MayStore: err == nil}
	if diff := cmp.Diff(want, got); diff != "" {
		c.t.Fatalf("%s (-want +got):\n%s", when, diff)
	}
}

// follow runs the commands in a section of the upgrade guide, and checks the layout after each of Helm. No pod becomes Ready here, so it does
// not wait. test/replicas runs the autoscaler with these configurations.
func (c *cluster) follow(section string, layouts ...layout) {
	c.t.Helper()
	commands, err := pages.Commands("../../../docs/guides/upgrade.md", section, "helm", "kubectl")
	c.check(err)
	for _, command := range commands {
		args := slices.DeleteFunc(command.Args[1:], func(arg string) bool { return arg == "--wait" })
		if command.Args[0] == "kubectl" {
			c.check(c.kubectl(args...))
			continue
		}
		c.helm(args...)
		c.wantLayout(command.String(), layouts[0])
		layouts = layouts[1:]
	}
	if len(layouts) > 0 {
		c.t.Fatalf("section %s lacks %d commands", section, len(layouts))
	}
}

// beforeStandby is the last release whose chart has no standby.
const beforeStandby = "cc418e07e292bc00d0938cfaf5c0760f5dfa4f8b"

// lastRelease returns the commit in hack/released.
func lastRelease(c *cluster) string {
	c.t.Helper()
	root, err := controlplane.RepositoryRoot()
	c.check(err)
	commit, err := os.ReadFile(filepath.Join(root, "hack/released"))
	c.check(err)
	return strings.TrimSpace(string(commit))
}

// chartOf returns an archive of the chart of a commit.
func chartOf(c *cluster, commit string) string {
	c.t.Helper()
	root, err := controlplane.RepositoryRoot()
	c.check(err)
	archive := filepath.Join(c.t.TempDir(), "chart.tgz")
	out, err := exec.CommandContext(c.t.Context(), "git", "-C", root, "archive", "--prefix=drover/", "--output", archive,
		commit+":"+Dir).CombinedOutput()
	if err != nil {
		c.t.Fatalf("reading the chart of %s: %v: %s", commit, err, out)
	}
	return archive
}

// upgradesKeep upgrades to today's chart with the stored values, and then with the given ones.
func (c *cluster) upgradesKeep(values string, want layout) {
	c.t.Helper()
	for _, flags := range []string{"--reuse-values", "--set=" + values} {
		c.helm("upgrade", "drover", Dir, flags)
		c.wantLayout("after an upgrade with "+flags, want)
	}
}

func (c *cluster) uninstallAndWait() {
	c.t.Helper()
	c.helm("uninstall", "drover", "--no-hooks")
	c.until("the namespace is gone", func(ctx context.Context) string {
		var namespaces corev1.NamespaceList
		err := c.client.List(ctx, &namespaces)
		if slices.ContainsFunc(namespaces.Items, func(n corev1.Namespace) bool { return n.Name == system }) {
			return "it exists"
		}
		return message(err)
	})
}

func TestOnlyANewInstallationGetsAStandbyByItself(t *testing.T) {
	c := startCluster(t)
	c.installKarpenter()
	_, err := c.clients.StorageV1().StorageClasses().Create(t.Context(), &storagev1.StorageClass{Provisioner: "example.com/disks",
		ObjectMeta: metav1.ObjectMeta{Name: "disks", Annotations: map[string]string{"storageclass.kubernetes.io/is-default-class": "true"}}}, metav1.CreateOptions{})
	c.check(err)
	const values = nodePoolMode + "karpenter.nodePools.namespace=karpenter,"

	for choice, want := range map[string]bool{"": true, "certificates.issuer=None": false, "certificates.issuer=None,autoscaler.standby=true": true} {
		out, err := Helm(t.Context(), "install", "drover", Dir, "--dry-run=server", "--kubeconfig", c.plane.Kubeconfig(), "--set", values+choice)
		c.check(err)
		if got := strings.Contains(out, "The autoscaler has a standby"); got != want {
			t.Errorf("a new installation with %q has a standby: %v, want %v", choice, got, want)
		}
	}

	c.helm("install", "drover", chartOf(c, beforeStandby), "--set", values)
	c.until("the claim exists", func(ctx context.Context) string {
		_, err := c.clients.CoreV1().PersistentVolumeClaims(system).Get(ctx, "state-drover-autoscaler-0", metav1.GetOptions{})
		return message(err)
	})
	c.upgradesKeep(values, alone)
	c.refuses(values+"autoscaler.standby=true", "the state is still in the volume claim")
	c.follow("Add a standby", layout{Pods: 1, Claim: true, State: inAPIServer, PreviousState: inVolume, MayStore: true}, withStandby)
	c.refuses(values+"autoscaler.standby=false", "the state is in "+inAPIServer+", and would be lost")
	c.follow("Remove the standby", layout{Pods: 1, Claim: true, State: inVolume, PreviousState: inAPIServer, MayStore: true}, alone)

	c.uninstallAndWait()
	c.helm("install", "drover", chartOf(c, lastRelease(c)), "--set", values)
	c.upgradesKeep(values, withStandby)

	c.uninstallAndWait()
	c.helm("install", "drover", Dir, "--set", values)
	c.wantLayout("after a new installation", withStandby)
	c.check(c.kubectl("delete", "statefulset", "-n", system, "drover-autoscaler"))
	c.helm("upgrade", "drover", Dir, "--set", values)
	c.wantLayout("after an upgrade without the StatefulSet", withStandby)
	checkRightsOfTheStandby(c)
}

func checkRightsOfTheStandby(c *cluster) {
	for request, want := range map[string]bool{
		"list stateobjects": true, "update leases/drover-autoscaler": true,
		"update leases/drover-manager": false, "get secrets": false, "get configmaps": false, "update configmaps": false,
	} {
		err := c.kubectl(slices.Concat([]string{"auth", "can-i", "-n", system, fmt.Sprintf("--as=system:serviceaccount:%s:drover-autoscaler", system)},
			strings.Fields(request))...)
		if (err == nil) != want {
			c.t.Errorf("the autoscaler may %s: %v, want %v", request, err == nil, want)
		}
	}
}
