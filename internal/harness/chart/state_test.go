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
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
)

const (
	inVolume    = "file:///var/lib/drover"
	inAPIServer = "kubernetes://fleet-system/autoscaler"
	claim       = "pvc/state-drover-autoscaler-0"
)

// layout is how the autoscaler is installed.
type layout struct {
	Kind                 string
	Pods                 int32
	State, PreviousState string
	// MovesFrom is the source of the Job that moves the state.
	MovesFrom string
	// Recreates is true if the old pods end before a new one starts.
	Recreates bool
}

var (
	withClaim   = layout{Kind: "StatefulSet", Pods: 1, State: inVolume}
	withStandby = layout{Kind: "Deployment", Pods: 2, State: inAPIServer}
	moving      = layout{Kind: "Deployment", Pods: 2, State: inAPIServer, MovesFrom: inVolume}
)

func (c *cluster) wantLayout(when string, want layout) {
	c.t.Helper()
	ctx := c.t.Context()
	file, err := c.clients.CoreV1().ConfigMaps(system).Get(ctx, "drover-autoscaler-config", metav1.GetOptions{})
	c.check(err)
	var config configv1alpha1.AutoscalerConfiguration
	c.check(configv1alpha1.Decode([]byte(file.Data["autoscaler.yaml"]), &config))
	got := layout{State: config.State, PreviousState: config.PreviousState}
	if set, err := c.clients.AppsV1().StatefulSets(system).Get(ctx, "drover-autoscaler", metav1.GetOptions{}); err == nil {
		got.Kind += "StatefulSet"
		got.Pods += *set.Spec.Replicas
	}
	if deployment, err := c.clients.AppsV1().Deployments(system).Get(ctx, "drover-autoscaler", metav1.GetOptions{}); err == nil {
		got.Kind += "Deployment"
		got.Pods += *deployment.Spec.Replicas
		got.Recreates = deployment.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType
	}
	jobs, err := c.clients.BatchV1().Jobs(system).List(ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=drover-move-state"})
	c.check(err)
	for _, job := range jobs.Items {
		args := job.Spec.Template.Spec.Containers[0].Args
		got.MovesFrom += strings.TrimPrefix(args[len(args)-1], "--from=")
	}
	if diff := cmp.Diff(want, got); diff != "" {
		c.t.Fatalf("%s (-want +got):\n%s", when, diff)
	}
}

// releasedChart returns an archive of the chart of the commit in hack/released.
func releasedChart(c *cluster) string {
	c.t.Helper()
	root, err := controlplane.RepositoryRoot()
	c.check(err)
	released, err := os.ReadFile(filepath.Join(root, "hack/released"))
	c.check(err)
	commit := strings.TrimSpace(string(released))
	archive := filepath.Join(c.t.TempDir(), "chart.tgz")
	out, err := exec.CommandContext(c.t.Context(), "git", "-C", root, "archive", "--prefix=drover/", "--output", archive,
		commit+":"+Dir).CombinedOutput()
	if err != nil {
		c.t.Fatalf("reading the chart of %s: %v: %s", commit, err, out)
	}
	return archive
}

// No pod runs here. TestRelease on kind runs the Job and the autoscaler.
func TestAnUpgradeLeavesNoStateAndNoNodesBehind(t *testing.T) {
	c := startCluster(t)
	released := releasedChart(c)
	c.helm("install", "drover", released, "--set", "autoscaler.storage=VolumeClaim,autoscaler.volumeClaim.volumeName=disk")
	c.until("the claim exists", func(context.Context) string { return message(c.kubectl("get", "-n", system, claim)) })
	c.wantLayout("in the release", withClaim)

	createNode := func(name, providerID string) {
		const node = "{apiVersion: v1, kind: Node, metadata: {name: %[1]s, labels: {fleet.lucy.sh/provisioned: %[1]s}}, spec: {providerID: %[2]q}}"
		c.check(c.kubectl("create", "-f", writeFile(t, t.TempDir(), "node.yaml", fmt.Sprintf(node, name, providerID))))
	}
	createNode("a-real-one", "hosts://a") // it does not count for kwok, so that its own provider can come back
	createNode("launched", "kwok://cluster-1/launched")
	c.refuses("image.tag=new", "kwok.enabled=true: required while the provider kwok has Nodes (1, such as launched)")
	c.refuses("grpc.address=provider:1", "with the provider grpc, nothing would remove them")

	upgrade := func(values string) {
		c.helm("upgrade", "drover", Dir, "--set", "kwok.enabled=true,image.tag=new,"+values)
	}
	upgrade("")
	c.wantLayout("after the upgrade", moving)
	upgrade("image.tag=other")
	c.wantLayout("after another upgrade before the end of the move", moving)
	c.check(c.kubectl("annotate", "-n", system, claim, "drover.sh/state-moved-to="+inAPIServer))
	upgrade("")
	c.wantLayout("after the move", withStandby)
	checkRightsOfTheStandby(c)

	c.helm("rollback", "drover", "1")
	c.wantLayout("after a rollback", withClaim)
	upgrade("")
	c.wantLayout("after the rollback and an upgrade", moving)

	c.check(c.kubectl("annotate", "-n", system, claim, "drover.sh/state-moved-to="+inAPIServer, "--overwrite"))
	c.refuses("kwok.enabled=true,autoscaler.config.state=s3://b", "the state is in "+inAPIServer+", and would be lost")
	upgrade("autoscaler.standby=false,autoscaler.config.state=s3://b,autoscaler.config.previousState=" + inAPIServer)
	c.wantLayout("during a move to a bucket", layout{Kind: "Deployment", Pods: 1, State: "s3://b", PreviousState: inAPIServer, Recreates: true})
	upgrade("autoscaler.config.state=s3://b")
	c.wantLayout("after the pod without a Lease", layout{Kind: "Deployment", Pods: 2, State: "s3://b", Recreates: true})
	upgrade("autoscaler.config.state=s3://b")
	c.wantLayout("with a bucket", layout{Kind: "Deployment", Pods: 2, State: "s3://b"})
	c.refuses("kwok.enabled=true", "the state is in s3://b, and would be lost")
}

// Argo CD renders the chart without the cluster. The init container then names the value that adds the Job.
func TestWithoutAClusterAValueMovesTheState(t *testing.T) {
	for values, wantJob := range map[string]bool{"": false, "autoscaler.config.previousState=" + inVolume: true} {
		objects, err := Render(t.Context(), values)
		if err != nil {
			t.Fatal(err)
		}
		got := texts(t, objects)
		if hasJob := strings.Contains(fmt.Sprint(got), `"claimName":"state-drover-autoscaler-0"`); hasJob != wantJob {
			t.Errorf("%q: a Job mounts the claim: %v, want %v", values, hasJob, wantJob)
		}
		if pods := got["Deployment autoscaler"]; !strings.Contains(pods, `"initContainers":[{"args":["state","wait","--namespace=fleet-system"]`) {
			t.Errorf("%q: the autoscaler does not wait for its state: %s", values, pods)
		}
		if config := got["ConfigMap autoscaler-config"]; strings.Contains(config, "previousState") {
			t.Errorf("%q: the autoscaler would move the state itself: %s", values, config)
		}
	}
}

func checkRightsOfTheStandby(c *cluster) {
	for request, want := range map[string]bool{
		"list stateobjects": true, "update leases/drover-autoscaler": true, "patch " + claim: true, "get pods/drover-autoscaler-0": true,
		"update leases/drover-manager": false, "get secrets": false, "get configmaps": false, "update configmaps": false,
	} {
		err := c.kubectl(slices.Concat([]string{"auth", "can-i", "-n", system, fmt.Sprintf("--as=system:serviceaccount:%s:drover-autoscaler", system)},
			strings.Fields(request))...)
		if (err == nil) != want {
			c.t.Errorf("the autoscaler may %s: %v, want %v", request, err == nil, want)
		}
	}
}
