package machines

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/process"
)

const leaseName = "karpenter-leader-election"

// NextKarpenter returns the directory with the program and the CRDs of `make test-next-karpenter`; empty in other tests.
func NextKarpenter() string { return os.Getenv("DROVER_NEXT_KARPENTER") }

func awsProgram(root string) string {
	if dir := NextKarpenter(); dir != "" {
		return filepath.Join(dir, "aws")
	}
	return filepath.Join(root, "bin/machines/aws")
}

// AWSCRDs returns the directory with the CustomResourceDefinitions of Karpenter and its AWS provider.
func AWSCRDs(root string) (string, error) {
	if dir := NextKarpenter(); dir != "" {
		return filepath.EvalSymlinks(filepath.Join(dir, "crds"))
	}
	dir, err := controlplane.ModuleDir(filepath.Join(root, "hack/machines"), "github.com/aws/karpenter-provider-aws")
	return filepath.Join(dir, "pkg/apis/crds"), err
}

// AWS is two replicas of Karpenter with its AWS provider, which share a fake EC2.
type AWS struct {
	// Metrics has the URL of each replica's metrics, by the name of its pod and process.
	Metrics map[string]string

	replicas *Controllers
	clients  kubernetes.Interface
	state    string
	settings EC2
}

// awsEnv keeps the AWS SDK from looking for a region or credentials, should a later version of the provider create a client.
func awsEnv(more ...string) []string {
	return append(more, "AWS_EC2_METADATA_DISABLED=true", "AWS_REGION=us-west-2", "AWS_ACCESS_KEY_ID=none", "AWS_SECRET_ACCESS_KEY=none")
}

// NewAWS creates a Pod in kube-system for each replica. node is a Node of kwok, from which the Pods get the address 127.0.0.1.
func NewAWS(ctx context.Context, root string, group *process.Group, cp *controlplane.ControlPlane, node string, settings ...func(*EC2)) (_ *AWS, err error) {
	a := &AWS{Metrics: map[string]string{}, state: filepath.Join(group.LogDir(), "ec2.json")}
	if a.replicas, err = newControllers(group); err != nil {
		return nil, err
	}
	if a.clients, err = cp.Clientset(); err != nil {
		return nil, err
	}
	for _, change := range settings {
		if err := a.Change(change); err != nil {
			return nil, err
		}
	}
	gates := "--feature-gates=" + a.settings.FeatureGates
	for i, name := range []string{"karpenter-0", "karpenter-1"} {
		ports, err := freePorts(2)
		if err != nil {
			return nil, err
		}
		health := ports[0]
		metrics := ports[1]
		a.replicas.add(root, "aws", health, awsEnv("KUBECONFIG="+cp.Kubeconfig(), "POD_NAME="+name, "EC2_STATE="+a.state),
			fmt.Sprint("--health-probe-port=", health), fmt.Sprint("--metrics-port=", metrics), gates)
		a.replicas.parts[i].Name = name
		a.replicas.parts[i].Path = awsProgram(root)
		a.Metrics[name] = fmt.Sprintf("http://127.0.0.1:%d/metrics", metrics)
		pod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"app.kubernetes.io/name": "karpenter"}},
			Spec: corev1.PodSpec{NodeName: node, HostNetwork: true, Containers: []corev1.Container{{Name: "controller", Image: "karpenter", Args: []string{gates},
				Ports: []corev1.ContainerPort{{Name: "http-metrics", ContainerPort: int32(metrics)}}}}},
		}
		if _, err := a.clients.CoreV1().Pods(metav1.NamespaceSystem).Create(ctx, pod, metav1.CreateOptions{}); err != nil {
			return nil, fmt.Errorf("creating the Pod %s: %w", name, err)
		}
	}
	return a, nil
}

// Start starts the replicas that are not running, and waits until they are ready.
func (a *AWS) Start(ctx context.Context) error { return a.replicas.Start(ctx) }

// Kill kills these replicas. Without names, it kills both. If the leader is among them, its Lease expires after a second.
func (a *AWS) Kill(replicas ...string) error {
	ctx := context.Background()
	leader, err := a.Leader(ctx)
	if err = errors.Join(err, a.replicas.Kill(replicas...)); err != nil || (len(replicas) > 0 && !slices.Contains(replicas, leader)) {
		return err
	}
	_, err = a.clients.CoordinationV1().Leases(metav1.NamespaceSystem).Patch(ctx, leaseName, types.MergePatchType,
		[]byte(`{"spec": {"leaseDurationSeconds": 1}}`), metav1.PatchOptions{})
	return err
}

// Leader returns the replica that holds Karpenter's Lease.
func (a *AWS) Leader(ctx context.Context) (string, error) {
	lease, err := a.clients.CoordinationV1().Leases(metav1.NamespaceSystem).Get(ctx, leaseName, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	name, _, _ := strings.Cut(*lease.Spec.HolderIdentity, "_")
	return name, nil
}

// Change changes the settings of EC2. Launches see them at once, and Karpenter's metrics and node classes after about a second.
func (a *AWS) Change(change func(*EC2)) error {
	change(&a.settings)
	return writeJSON(a.replicas.settings, a.settings)
}

// StateFile returns the file with the instances.
func (a *AWS) StateFile() string { return a.state }

// Launches returns all launches in their order, also those that EC2 has refused.
func (a *AWS) Launches() ([]Launch, error) {
	data, err := os.ReadFile(a.state)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var state struct{ Launches []Launch }
	if err == nil {
		err = json.Unmarshal(data, &state)
	}
	return state.Launches, err
}
